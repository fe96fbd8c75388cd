//! Formats brace-delimited languages: indents by depth, trims trailing whitespace, and collapses runs of blank lines.
//!
//! Lines are never joined or split, so comments stay where their author put them.

use super::INDENT;

/// Formats a `.proto` or `.avdl` file, or JSON with comments.
pub fn braces(text: &str) -> String {
    let mut output = String::with_capacity(text.len() + text.len() / 8);
    let mut state = State::default();
    let mut empty_lines = 0;
    for line in text.trim_start_matches('\u{feff}').lines() {
        let inside_comment = state.in_comment;
        let trimmed = line.trim();
        if trimmed.is_empty() {
            empty_lines += 1;
            continue;
        }
        let closes = is_closing(trimmed) && !inside_comment;
        if empty_lines > 0 && !output.is_empty() && !closes {
            output.push('\n');
        }
        empty_lines = 0;
        let depth = if closes { state.depth.saturating_sub(1) } else { state.depth };
        let original = line.chars().take_while(|character| character.is_whitespace()).count();
        let indent = match inside_comment {
            false => depth * INDENT,
            true if trimmed.starts_with('*') => depth * INDENT + 1,
            // The lines of a block comment keep their indentation relative to its first line.
            true => (original + state.comment.formatted).saturating_sub(state.comment.original),
        };
        if !inside_comment {
            state.comment = Indent { original, formatted: indent };
        }
        output.extend(std::iter::repeat_n(' ', indent));
        output.push_str(trimmed);
        output.push('\n');
        state.read(trimmed);
    }
    output
}

fn is_closing(line: &str) -> bool {
    line.starts_with(['}', ']', ')'])
}

/// The lexer state at the end of a line.
#[derive(Default)]
struct State {
    depth: usize,
    in_comment: bool,
    /// The indentation of the line on which the current comment began.
    comment: Indent,
}

/// The indentation of a line before and after formatting.
#[derive(Default)]
struct Indent {
    original: usize,
    formatted: usize,
}

impl State {
    fn read(&mut self, line: &str) {
        let mut characters = line.chars().peekable();
        let mut quote = None;
        while let Some(character) = characters.next() {
            let next = characters.peek().copied();
            if self.in_comment {
                if (character, next) == ('*', Some('/')) {
                    characters.next();
                    self.in_comment = false;
                }
            } else if let Some(open) = quote {
                if character == '\\' {
                    characters.next();
                } else if character == open {
                    quote = None;
                }
            } else {
                match (character, next) {
                    ('/', Some('/')) => return,
                    ('/', Some('*')) => {
                        characters.next();
                        self.in_comment = true;
                    }
                    ('"' | '\'', _) => quote = Some(character),
                    ('{' | '[' | '(', _) => self.depth += 1,
                    ('}' | ']' | ')', _) => self.depth = self.depth.saturating_sub(1),
                    _ => {}
                }
            }
        }
    }
}
