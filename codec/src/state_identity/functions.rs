//! Finds the items of a `functions` file that an expression can reach, so that editing any other item does not change
//! an identity.
//!
//! Names are not resolved: an identifier reaches every item of that name, in any module. This can include too many
//! items, but never too few.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{is_word, references, tokens};
use super::{Properties, digest};

/// The items of a `functions` file, and of the files that it includes.
#[derive(Debug, Default)]
pub struct FunctionIndex<'s> {
    items: Vec<Item<'s>>,
    /// The digests of the glob imports, which can provide any name.
    globs: BTreeSet<String>,
}

#[derive(Debug)]
struct Item<'s> {
    /// The identifiers that reach the item. An item without any is always reachable, because it can be used without
    /// being named.
    names: Vec<&'s str>,
    tokens: Vec<&'s str>,
    /// Whether the item is a trait implementation. Its names are then the local types and traits in its header.
    is_implementation: bool,
}

/// The items that are reachable from a set of names.
#[derive(Debug, Default)]
pub struct Reachable<'s> {
    /// The digests of the items with each name.
    items: BTreeMap<&'s str, BTreeSet<String>>,
    /// All identifiers and keywords in the items.
    pub words: BTreeSet<&'s str>,
    /// The identifiers in the return types of the functions among the items.
    pub returned: BTreeSet<&'s str>,
}

impl<'s> FunctionIndex<'s> {
    /// Indexes files, given as path and content. The first file is parsed as Rust, and so is every other file that ends
    /// in `.rs`.
    pub fn new(files: impl IntoIterator<Item = (&'s str, &'s str)>) -> Self {
        let mut index = Self::default();
        for (position, (path, text)) in files.into_iter().enumerate() {
            if position == 0 || path.rsplit('.').next() == Some("rs") {
                index.add(&tokens(text));
            } else {
                index.push(Vec::new(), vec![text]);
            }
        }
        let declared = index.items.iter().flat_map(|item| item.tokens.windows(2));
        let types: BTreeSet<&str> =
            declared.filter(|pair| matches!(pair[0], "struct" | "enum" | "trait")).map(|pair| pair[1]).collect();
        for item in index.items.iter_mut().filter(|item| item.is_implementation) {
            item.names.retain(|name| types.contains(name));
        }
        index
    }

    /// Whether an item has this name.
    pub fn defines(&self, name: &str) -> bool {
        self.items.iter().any(|item| item.names.contains(&name))
    }

    /// Whether a glob import can provide names that no item has.
    pub fn has_glob_imports(&self) -> bool {
        !self.globs.is_empty()
    }

    /// A digest of the glob imports, if there are any. Adding the first or removing the last one is not a difference,
    /// because code that compiles without glob imports does not depend on them.
    pub(super) fn glob_imports(&self) -> Option<(String, String)> {
        self.has_glob_imports().then(|| ("a glob import in `functions`".to_owned(), digest(&self.globs)))
    }

    /// The items that these names reach, directly or through other items.
    pub fn reachable<'n>(&self, names: impl IntoIterator<Item = &'n str>) -> Reachable<'s> {
        let (roots, mut referenced): (BTreeSet<&str>, BTreeSet<&str>) = (names.into_iter().collect(), BTreeSet::new());
        let (mut unreached, mut reachable) = (Vec::from_iter(&self.items), Reachable::default());
        loop {
            let is_named = |name: &&str| roots.contains(*name) || referenced.contains(*name);
            let reached: Vec<&Item<'s>> =
                unreached.extract_if(.., |item| item.names.is_empty() || item.names.iter().any(is_named)).collect();
            if reached.is_empty() {
                return reachable;
            }
            for item in reached {
                let own: Vec<&str> = references(&item.tokens).into_iter().map(|(name, _)| name).collect();
                reachable.add(item, &own);
                referenced.extend(own);
            }
        }
    }

    fn add(&mut self, file: &[&'s str]) {
        // The item lists that remain to be indexed, each with the header of its enclosing `impl`.
        let mut lists: Vec<(&[&'s str], &[&'s str])> = vec![(&[], file)];
        while let Some((owner, mut rest)) = lists.pop() {
            while !rest.is_empty() {
                let (keyword, length) = next_item(rest);
                let (item, start) = (&rest[..length], keyword.unwrap_or(length));
                rest = &rest[length..];
                if item[..start]
                    .windows(4)
                    .any(|words| matches!(words, ["cfg", "(", "test", ")"] | ["#", "[", "test", "]"]))
                {
                    continue;
                }
                let header = item[start..].split(|token| *token == "{").next().unwrap_or_default();
                let body = item.get(start + header.len() + 1..length - 1).unwrap_or_default();
                let words = header.iter().copied().filter(|token| is_word(token) && *token != "mut");
                match header.first().copied() {
                    Some("use") => self.add_imports(&item[start + 1..]),
                    Some("mod") => lists.push((&[], body)),
                    Some("impl") if header.contains(&"for") => {
                        self.items.push(Item {
                            names: words.collect(),
                            tokens: item.to_vec(),
                            is_implementation: true,
                        });
                    }
                    Some("impl") => lists.push((header, body)),
                    Some("trait") => {
                        let methods = body.windows(2).filter(|pair| pair[0] == "fn").map(|pair| pair[1]);
                        self.push(words.skip(1).take(1).chain(methods).collect(), item.to_vec());
                    }
                    _ if item == [";"] => {}
                    _ => self.push(words.skip(1).take(1).collect(), [owner, item].concat()),
                }
            }
        }
    }

    /// Adds an item for each name that a `use` imports. Plain imports from generated code and from the runtime are
    /// skipped, because their meaning is fixed.
    fn add_imports(&mut self, tree: &[&'s str]) {
        let (mut path, mut prefixes) = (Vec::new(), Vec::new());
        for &token in tree {
            match token {
                "{" => prefixes.push(path.len()),
                "," | "}" | ";" => {
                    let is_generated = matches!(path.first(), Some(&("crate" | "topology_runtime")));
                    let is_leaf = path.len() > prefixes.last().copied().unwrap_or_default();
                    if is_leaf && (!is_generated || path.contains(&"as") || path.contains(&"functions")) {
                        match path.iter().copied().rfind(|word| *word != "self") {
                            Some("*") => drop(self.globs.insert(digest(&path))),
                            name => self.push(Vec::from_iter(name), path.clone()),
                        }
                    }
                    prefixes.pop_if(|_| token == "}");
                    path.truncate(prefixes.last().copied().unwrap_or_default());
                }
                ":" => {}
                _ => path.push(token),
            }
        }
    }

    fn push(&mut self, names: Vec<&'s str>, tokens: Vec<&'s str>) {
        self.items.push(Item { names, tokens, is_implementation: false });
    }
}

impl<'s> Reachable<'s> {
    /// Whether no item is reached.
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// One digest for each name, and a digest of all items, which also changes when an item is added or removed.
    pub(super) fn properties(&self) -> Properties {
        let named = self.named_digests().into_iter().map(|(name, digest)| (format!("`{name}` in `functions`"), digest));
        let all = ("the code in `functions`".to_owned(), digest(self.items.values().flatten()));
        named.chain((!self.is_empty()).then_some(all)).collect()
    }

    pub(super) fn named_digests(&self) -> Vec<(String, String)> {
        let named = self.items.iter().filter(|(name, _)| !name.is_empty());
        named.map(|(name, digests)| ((*name).to_owned(), digest(digests))).collect()
    }

    fn add(&mut self, item: &Item<'s>, references: &[&'s str]) {
        self.items.entry(item.names.first().copied().unwrap_or_default()).or_default().insert(digest(&item.tokens));
        self.words.extend(item.tokens.iter().filter(|token| is_word(token)).chain(references));
        let header = item.tokens.split(|token| *token == "{").next().unwrap_or_default();
        let arrow = header.windows(2).position(|signs| signs == ["-", ">"]);
        self.returned.extend(header[arrow.unwrap_or(header.len())..].iter().filter(|token| is_word(token)));
    }
}

/// Returns the position of the first item's keyword (`None` for a macro call), and the length of that item in tokens.
fn next_item(tokens: &[&str]) -> (Option<usize>, usize) {
    let (mut depth, mut keyword) = (0_usize, None);
    for (position, token) in tokens.iter().enumerate() {
        match *token {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth = depth.saturating_sub(1),
            _ if depth > 0 || keyword.is_some() => {}
            // A `const` without a colon after its name starts a `const fn`.
            "const" if tokens.get(position + 2) == Some(&":") => keyword = Some(position),
            "enum" | "fn" | "impl" | "macro_rules" | "mod" | "static" | "struct" | "trait" | "type" | "use" => {
                keyword = Some(position);
            }
            _ => {}
        }
        let needs_semicolon =
            keyword.is_some_and(|keyword| matches!(tokens[keyword], "const" | "static" | "type" | "use"));
        if depth == 0 && (*token == ";" || (*token == "}" && !needs_semicolon)) {
            return (keyword, position + 1);
        }
    }
    (keyword, tokens.len())
}
