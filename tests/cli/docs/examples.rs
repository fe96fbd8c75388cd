//! Executes the examples of the manual: the files, commands and expected output come from the pages.
//!
//! "Executed examples" in `CONTRIBUTING.md` describes the notation.

mod files;
mod terminal;
mod transcript;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use topology_tests::binary;

pub(super) use self::files::write_file;
use self::terminal::Terminal;
pub(super) use self::transcript::missing_line;
use super::manual::{self, Block, Page};

/// Blocks that are executed in order, in one directory.
struct Example<'a> {
    toolchain: Option<Toolchain>,
    has_cluster: bool,
    blocks: Vec<&'a Block>,
}

/// What an example needs besides `topology`. Each toolchain has its own test, and so its own tier.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Toolchain {
    Rust,
    /// Rust in a workspace of its own, which compiles all its dependencies.
    Axum,
    Python,
    NodeAndGo,
}

#[test]
fn plain_examples_print_what_their_pages_show() {
    follow_all(None, tempfile::tempdir().expect("a temporary directory").path());
}

fn follow_all(toolchain: Option<Toolchain>, directory: &Path) {
    let pages: Vec<Page> = manual::pages().into_iter().filter(|page| manual::is_selected(&page.path)).collect();
    assert!(!pages.is_empty(), "TOPOLOGY_DOCS_PAGE matches no page; it is a path such as docs/install.md");
    let mut mismatches = Vec::new();
    for example in pages.iter().flat_map(examples).filter(|example| example.toolchain == toolchain) {
        if directory.exists() {
            fs::remove_dir_all(directory).expect("the previous example can be removed");
        }
        fs::create_dir_all(directory).expect("the directory is writable");
        mismatches.extend(Terminal::follow(&example, directory));
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

/// The numbers of the lines in the executed blocks of a page.
pub(super) fn executed_lines(page: &Page) -> BTreeSet<usize> {
    examples(page).into_iter().flat_map(|example| example.blocks).flat_map(|block| block.lines.clone()).collect()
}

fn examples(page: &Page) -> Vec<Example<'_>> {
    let is_boundary = |line: &str| line.starts_with("<!-- example") || line == "<!-- end -->";
    let mut boundaries = page.prose.iter().filter(|(_, line)| is_boundary(line)).peekable();
    let mut examples = Vec::new();
    while let Some((start, line)) = boundaries.next() {
        let Some(options) = line.strip_prefix("<!-- example") else { continue };
        let lines = *start..boundaries.peek().map_or(usize::MAX, |(end, _)| *end);
        let blocks = page.blocks.iter().filter(|block| lines.contains(&block.lines.start));
        let blocks = blocks.filter(|block| block.introduction != "<!-- skip -->").collect();
        let mut example = Example { toolchain: None, has_cluster: false, blocks };
        for option in options.split_whitespace() {
            match option {
                ":" | "-->" => {}
                "cluster" => example.has_cluster = true,
                "rust" => example.toolchain = Some(Toolchain::Rust),
                "axum" => example.toolchain = Some(Toolchain::Axum),
                "python" => example.toolchain = Some(Toolchain::Python),
                "node-and-go" => example.toolchain = Some(Toolchain::NodeAndGo),
                _ => panic!("{}:{start}: `{option}` is not `cluster` or a toolchain", page.path),
            }
        }
        examples.push(example);
    }
    examples
}

#[cfg(test)]
mod other_languages {
    use super::*;

    #[test]
    fn python_examples_print_what_their_pages_show() {
        follow_all(Some(Toolchain::Python), tempfile::tempdir().expect("a temporary directory").path());
    }

    #[test]
    fn typescript_and_go_examples_print_what_their_pages_show() {
        follow_all(Some(Toolchain::NodeAndGo), tempfile::tempdir().expect("a temporary directory").path());
    }
}

#[cfg(test)]
mod compiled {
    use super::*;

    #[test]
    fn rust_examples_print_what_their_pages_show() {
        // Within the repository, its toolchain and its cargo configuration apply.
        follow_all(Some(Toolchain::Rust), &binary::repository().join("target/it-tutorial"));
    }

    #[test]
    fn axum_examples_print_what_their_pages_show() {
        follow_all(Some(Toolchain::Axum), &binary::repository().join("target/it-axum"));
    }
}
