//! Reads a processor's `functions` file, whose Rust functions its expressions can call.
//!
//! The function names are extracted, so that a call to an unknown function is reported before anything is built. The
//! source text is retained, because it is part of the identity of each state store that depends on it.

use std::collections::BTreeSet;

use codec::state_identity::included_paths;
use proc_macro2::{Delimiter, Ident, TokenStream, TokenTree};
use schema::Span;

use super::super::contract::{Project, file};
use super::super::fields::Field;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::Functions;
use crate::limit;
use crate::source::Location;

/// The maximum number of files that are followed from one `functions` file.
const MAX_FILES: usize = 256;

pub(super) fn resolve(field: &Field<'_>, project: &mut Project<'_>, findings: &mut Findings) -> Option<Functions> {
    let named = field.text("the path of a file such as `functions.rs`", findings)?;
    let path = file::path(&named, field, project, findings)?;
    let source = file::read_named(project, &path, field, findings)?;
    let tokens = project.sources.get(source).text.parse::<TokenStream>();
    match tokens {
        Ok(tokens) => Some(Functions {
            files: with_included(project, (path.clone(), project.sources.get(source).text.clone())),
            path,
            declared: field.location(),
            aggregates: aggregates(tokens.clone()),
            logs: logs(tokens.clone()),
            reads_settings: reads_settings(tokens.clone()),
            names: public(tokens),
        }),
        Err(error) => {
            let place = Location { file: source, span: Span::from(error.span().byte_range()) };
            findings.push(
                Diagnostic::error("flow::functions", format!("file `{path}` is not valid Rust"))
                    .label(place, "syntax error here")
                    .label(field.location(), "the file is named here")
                    .help("fix the syntax error; `rustfmt` reports more details"),
            );
            None
        }
    }
}

/// A file and the files that it includes, each as its path and text. Unreadable files are skipped, because the compiler
/// reports them.
fn with_included(project: &Project<'_>, first: (String, String)) -> Vec<(String, String)> {
    let (mut files, mut next) = (vec![first], 0);
    while let Some((path, text)) = files.get(next).filter(|_| files.len() < MAX_FILES) {
        let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
        let paths = included_paths(text, name.trim_end_matches(".rs"));
        let paths: Vec<String> = paths.iter().filter_map(|path| file::joined(directory, path)).collect();
        for path in paths {
            let bytes = project.files.read(&path).ok().filter(|bytes| bytes.len() <= limit::FILE_BYTES);
            let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
            let is_new = files.iter().all(|(known, _)| *known != path);
            files.extend(text.filter(|_| is_new).map(|text| (path, text)));
        }
        next += 1;
    }
    files
}

fn logs(tokens: TokenStream) -> bool {
    tokens.into_iter().any(|token| match token {
        TokenTree::Ident(ident) => ident == "tracing",
        TokenTree::Group(group) => logs(group.stream()),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

fn reads_settings(tokens: TokenStream) -> bool {
    let mut words = Vec::new();
    flatten(tokens, &mut words);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let has_other_files = words.windows(3).any(|words| matches!(words, ["mod", _, ";"] | ["include", "!", _]));
    has_other_files || (words.contains(&"current") && words.iter().any(|word| word.ends_with("Settings")))
}

/// The types `X` of all `impl Aggregate for X`; `None` if macros, other files or renamed imports may hide an
/// implementation.
fn aggregates(tokens: TokenStream) -> Option<BTreeSet<String>> {
    let mut words = Vec::new();
    flatten(tokens, &mut words);
    let (mut found, mut renamed) = (BTreeSet::new(), BTreeSet::new());
    for (index, word) in words.iter().enumerate() {
        let next = |distance: usize| words.get(index + distance).map_or("", String::as_str);
        match (word.as_str(), next(1)) {
            ("Aggregate", "for") => {
                let path = words[index + 2..].iter().take_while(|word| !["{", "where"].contains(&word.as_str()));
                found.extend(path.last().cloned());
            }
            ("Aggregate", "as") | ("include" | "macro_rules", "!") => return None,
            ("mod", _) if next(2) == ";" => return None,
            ("as", name) => drop(renamed.insert(name.to_owned())),
            _ => {}
        }
    }
    found.is_disjoint(&renamed).then_some(found)
}

/// Flattens a file to its identifiers and punctuation.
fn flatten(tokens: TokenStream, words: &mut Vec<String>) {
    for token in tokens {
        match token {
            TokenTree::Group(group) => {
                words.extend((group.delimiter() == Delimiter::Brace).then(|| "{".to_owned()));
                flatten(group.stream(), words);
            }
            TokenTree::Literal(_) => {}
            TokenTree::Ident(_) | TokenTree::Punct(_) => words.push(token.to_string()),
        }
    }
}

/// The names of a module's public functions.
fn public(tokens: TokenStream) -> BTreeSet<String> {
    let is = |ident: Option<&Ident>, word: &str| ident.is_some_and(|ident| ident == word);
    let mut names = BTreeSet::new();
    let (mut is_public, mut last): (bool, Option<Ident>) = (false, None);
    for token in tokens {
        match token {
            TokenTree::Ident(ident) => {
                if is(last.as_ref(), "fn") && is_public {
                    names.insert(ident.to_string());
                }
                is_public |= ident == "pub";
                last = Some(ident);
            }
            // A `;` or a braced block ends an item. Neither can occur between `pub` and `fn`, as in `pub(crate) const
            // fn`.
            TokenTree::Punct(punct) if punct.as_char() == ';' => (is_public, last) = (false, None),
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                (is_public, last) = (false, None);
            }
            _ => {}
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_public_functions() {
        let text = "use std::fmt;\npub fn risk(a: f64) -> f64 { fn inner() {} a }\nfn own() {}\npub(crate) const fn two<T>() {}\n\
                    pub struct S { x: fn(u8) -> u8 }\nimpl S { pub fn method() {} }\npub static N: u8 = 1;\nfn late() {}";
        let names: Vec<String> = public(text.parse().expect("the source is valid Rust")).into_iter().collect();
        assert_eq!(names, ["risk", "two"]);
    }

    #[test]
    fn finds_the_deciders_of_aggregates() {
        let found = |text: &str| {
            aggregates(text.parse().expect("the source is valid Rust")).map(|names| names.into_iter().collect())
        };
        let names = |names: &[&str]| Some(names.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(
            found("use crate::events::Account as State;\nimpl crate::Aggregate for crate::Account { fn a() {} }"),
            names(&["Account"])
        );
        assert_eq!(found("mod rules { impl Aggregate for A {} impl Other for B {} }"), names(&["A"]));
        assert_eq!(found("pub fn change() {}"), names(&[]));
        for elsewhere in [
            "mod rules;",
            "use crate::Aggregate as Rules; impl Rules for Account {}",
            "use crate::{Account as A}; impl Aggregate for A {}",
            "macro_rules! rules { () => { impl Aggregate for Account {} } }",
        ] {
            assert_eq!(found(elsewhere), None, "{elsewhere}");
        }
    }
}
