//! Recovers the structure of YAML that may not parse, because the user is still typing.
//!
//! Indentation takes precedence over punctuation: an unclosed bracket or quote ends at the next line that is not
//! indented deeper than its key, and a word without a colon is a key. Aliases and escapes are not resolved, so an
//! outline must not be used to compute edits.

use std::ops::Range;

/// The index of the node for the whole file.
pub(super) const ROOT: usize = 0;

/// The keys, list items and scalars of a file.
pub(super) struct Outline<'t> {
    pub(super) text: &'t str,
    pub(super) nodes: Vec<Node>,
}

/// An entry of a mapping, or an item of a list.
#[derive(Default)]
pub(super) struct Node {
    pub(super) parent: usize,
    pub(super) children: Vec<usize>,
    /// `None` for a list item.
    pub(super) key: Option<Range<usize>>,
    /// The value, if it is a scalar.
    pub(super) value: Option<Range<usize>>,
}

impl<'t> Outline<'t> {
    pub(super) fn of(text: &'t str) -> Self {
        let mut outline = Self { text, nodes: vec![Node::default()] };
        let mut open = Vec::new();
        let mut start = text.len() - text.trim_start_matches('\u{feff}').len();
        while start < text.len() {
            let end = outline.line(start, &mut open);
            start = outline.line_end(end) + 1;
        }
        outline
    }

    /// The key of a node, without quotes.
    pub(super) fn key(&self, node: usize) -> Option<&'t str> {
        self.nodes[node].key.clone().map(|range| self.unquoted(range))
    }

    /// The scalar value of a node, without quotes.
    pub(super) fn value(&self, node: usize) -> Option<&'t str> {
        self.nodes[node].value.clone().map(|range| self.unquoted(range))
    }

    pub(super) fn children(&self, node: usize) -> impl Iterator<Item = usize> {
        self.nodes[node].children.iter().copied()
    }

    pub(super) fn child(&self, node: usize, key: &str) -> Option<usize> {
        self.children(node).find(|child| self.key(*child) == Some(key))
    }

    /// The scalar under a key, or the first item of the list under it.
    pub(super) fn get(&self, node: usize, key: &str) -> Option<&'t str> {
        let child = self.child(node, key)?;
        self.value(child).or_else(|| self.value(self.children(child).next()?))
    }

    /// The nodes from a top-level key down to `node`.
    pub(super) fn path(&self, node: usize) -> Vec<usize> {
        let ancestors = std::iter::successors(Some(node), |node| Some(self.nodes[*node].parent));
        let mut path: Vec<usize> = ancestors.take_while(|node| *node != ROOT).collect();
        path.reverse();
        path
    }

    fn unquoted(&self, range: Range<usize>) -> &'t str {
        self.text[range].trim().trim_matches(['"', '\''])
    }

    /// Reads the line at `start` and the lines that continue its value. `open` has the enclosing nodes with their columns.
    /// Returns a position on the last line that was read.
    fn line(&mut self, start: usize, open: &mut Vec<(usize, usize)>) -> usize {
        let end = self.line_end(start);
        let mut at = self.skip_spaces(start);
        if at == end || self.byte(at) == b'#' || self.text[start..end].trim_end() == "---" {
            return end;
        }
        let mut is_item = false;
        while self.byte(at) == b'-' && self.is_separator(at + 1) {
            // A list may be indented no deeper than its key, so a key in the same column stays open.
            let column = at - start;
            while open
                .pop_if(|(own, node)| *own > column || (*own == column && self.nodes[*node].key.is_none()))
                .is_some()
            {}
            let item = self.add(open.last().map_or(ROOT, |(_, node)| *node), None);
            open.push((column, item));
            (at, is_item) = (self.skip_spaces(at + 1), true);
        }
        let column = at - start;
        open.truncate(open.partition_point(|(own, _)| *own < column));
        let key_end = self.scalar_end(at..end, b":");
        let has_colon = self.byte(self.skip_spaces(key_end)) == b':';
        if matches!(self.byte(at), b'{' | b'[') || (is_item && !has_colon) {
            return self.block_value(at, open.last().copied());
        }
        let node = self.add(open.last().map_or(ROOT, |(_, node)| *node), Some(at..key_end));
        if !has_colon {
            return end;
        }
        open.push((column, node));
        self.block_value(self.skip_spaces(key_end) + 1, Some((column, node)))
    }

    /// Reads a value and returns its end. `owner` is the column and node of its key or list item, or `None` at the top
    /// level.
    fn block_value(&mut self, at: usize, owner: Option<(usize, usize)>) -> usize {
        let mut at = self.skip_spaces(at);
        if self.byte(at) == b'&' {
            at = self.skip_spaces(self.word_end(at));
        }
        if matches!(self.byte(at), b'\n' | b'#') {
            return at;
        }
        let (end, node) = owner.map_or((self.text.len(), ROOT), |(column, node)| (self.block_end(at, column), node));
        if matches!(self.byte(at), b'{' | b'[') {
            return self.flow(at..end, node);
        }
        let end = if matches!(self.byte(at), b'|' | b'>') { end } else { self.scalar_end(at..end, b"") };
        self.nodes[node].value = Some(at..end);
        end
    }

    /// Reads a flow collection as the value of `owner`. Returns its end.
    fn flow(&mut self, Range { start: mut at, end }: Range<usize>, owner: usize) -> usize {
        let mut open: Vec<(usize, u8)> = Vec::new();
        let mut entry = Some(owner);
        while at < end {
            let (parent, bracket) = open.last().copied().unwrap_or((owner, b'['));
            let mut next = at + 1;
            match self.byte(at) {
                b' ' | b'\t' | b'\r' | b'\n' | b':' => {}
                b'#' => next = self.line_end(at),
                b'&' => next = self.word_end(at),
                b',' => entry = None,
                opening @ (b'{' | b'[') => open.push((entry.take().unwrap_or_else(|| self.add(parent, None)), opening)),
                b'}' | b']' if open.len() == 1 => return at,
                b'}' | b']' => {
                    open.pop();
                    entry = None;
                }
                _ => {
                    next = self.scalar_end(at..end, b":,[]{}\n");
                    if entry.is_none() && bracket == b'{' {
                        entry = Some(self.add(parent, Some(at..next)));
                    } else {
                        let node = *entry.get_or_insert_with(|| self.add(parent, None));
                        self.nodes[node].value.get_or_insert(at..next).end = next;
                    }
                }
            }
            at = next.max(at + 1);
        }
        end
    }

    /// The end of a scalar: its closing quote, a comment, or one of `stops`. A colon counts only if whitespace follows
    /// it.
    fn scalar_end(&self, Range { start, end }: Range<usize>, stops: &[u8]) -> usize {
        let quote = self.byte(start);
        if !matches!(quote, b'"' | b'\'') {
            let ends = |at: &usize| match self.byte(*at) {
                b'#' => *at > start && self.is_separator(at - 1),
                b':' => stops.contains(&b':') && self.is_separator(at + 1),
                byte => stops.contains(&byte),
            };
            return (start..end).find(ends).unwrap_or(end);
        }
        let mut at = start + 1;
        while at < end {
            match (quote, self.byte(at), self.byte(at + 1)) {
                (b'"', b'\\', _) | (b'\'', b'\'', b'\'') => at += 2,
                (_, byte, _) if byte == quote => return at + 1,
                _ => at += 1,
            }
        }
        end
    }

    /// The end of the value that starts at `at`, including the following lines that are indented deeper than its key's
    /// `column`.
    fn block_end(&self, at: usize, column: usize) -> usize {
        let mut end = self.line_end(at);
        while end < self.text.len() {
            let first = self.skip_spaces(end + 1);
            if first - (end + 1) <= column && !matches!(self.byte(first), b'\n' | b'#' | b'}' | b']') {
                break;
            }
            end = self.line_end(first);
        }
        end
    }

    fn add(&mut self, parent: usize, key: Option<Range<usize>>) -> usize {
        let node = self.nodes.len();
        self.nodes.push(Node { parent, key, ..Node::default() });
        self.nodes[parent].children.push(node);
        node
    }

    /// The byte at a position; a line feed past the end.
    fn byte(&self, at: usize) -> u8 {
        self.text.as_bytes().get(at).copied().unwrap_or(b'\n')
    }

    fn is_separator(&self, at: usize) -> bool {
        self.byte(at).is_ascii_whitespace()
    }

    fn find(&self, from: usize, stops: impl Fn(u8) -> bool) -> usize {
        (from..self.text.len()).find(|at| stops(self.byte(*at))).unwrap_or(self.text.len())
    }

    fn skip_spaces(&self, at: usize) -> usize {
        self.find(at, |byte| !matches!(byte, b' ' | b'\t' | b'\r'))
    }

    fn word_end(&self, at: usize) -> usize {
        self.find(at, |byte| byte.is_ascii_whitespace())
    }

    fn line_end(&self, at: usize) -> usize {
        self.find(at, |byte| byte == b'\n')
    }
}
