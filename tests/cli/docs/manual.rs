//! Checks the manual: its manifests pass `lint`, its command lines parse, its links resolve, and the changelog is grouped.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{env, fs};

use topology_tests::binary;
use topology_tests::project::copy;

use super::examples;

pub(crate) struct Page {
    /// The path from the root of the repository.
    pub(super) path: String,
    pub(super) text: String,
    /// The lines outside of code blocks, with their numbers.
    pub(super) prose: Vec<(usize, String)>,
    pub(crate) blocks: Vec<Block>,
}

/// A fenced code block.
pub(crate) struct Block {
    /// The page and the line, for messages.
    pub(crate) location: String,
    /// The second-level heading above the block; empty before the first.
    pub(crate) section: String,
    /// The last line of prose before the block.
    pub(crate) introduction: String,
    pub(crate) language: String,
    pub(crate) text: String,
    /// The numbers of the lines of `text`.
    pub(super) lines: Range<usize>,
}

/// The checkout whose manual is checked.
pub(super) fn root() -> PathBuf {
    env::var_os("TOPOLOGY_DOCS_ROOT").map_or_else(binary::repository, PathBuf::from)
}

/// Whether a path or location is on a page that `TOPOLOGY_DOCS_PAGE` selects. By default, all are.
pub(super) fn is_selected(location: &str) -> bool {
    location.starts_with(&env::var("TOPOLOGY_DOCS_PAGE").unwrap_or_default())
}

impl Page {
    pub(crate) fn read(path: &str) -> Self {
        let text = fs::read_to_string(root().join(path)).expect("valid UTF-8");
        let (mut prose, mut blocks) = (Vec::<(usize, String)>::new(), Vec::new());
        let mut open: Option<Block> = None;
        for (line, number) in text.lines().zip(1_usize..) {
            match (&mut open, line.strip_prefix("```")) {
                (None, Some(language)) => {
                    let section = prose.iter().rev().find_map(|(_, line)| line.strip_prefix("## "));
                    open = Some(Block {
                        location: format!("{path}:{number}"),
                        section: section.unwrap_or_default().to_owned(),
                        introduction: prose.last().map_or_default(|(_, line)| line.clone()),
                        language: language.to_owned(),
                        text: String::new(),
                        lines: number + 1..number + 1,
                    });
                }
                (Some(_), Some(_)) => blocks.extend(open.take()),
                (Some(block), None) => {
                    block.text.extend([line, "\n"]);
                    block.lines.end += 1;
                }
                (None, None) => prose.extend((!line.is_empty()).then(|| (number, line.to_owned()))),
            }
        }
        assert!(open.is_none(), "{path}: a code block is not closed");
        Self { path: path.to_owned(), text, prose, blocks }
    }

    /// The targets of the relative links, with their line numbers.
    fn links(&self) -> Vec<(usize, String)> {
        let mut links = Vec::new();
        for (number, line) in &self.prose {
            let without_code: String = line.split('`').step_by(2).collect();
            let targets = without_code.split("](").skip(1).filter_map(|rest| rest.split(')').next());
            links.extend(targets.filter(|target| !target.contains("://")).map(|target| (*number, target.to_owned())));
        }
        links
    }

    /// The anchors of the headings, as GitHub and mdBook derive them.
    fn anchors(&self) -> BTreeSet<String> {
        let mut counts = BTreeMap::<String, usize>::new();
        let headings = self.prose.iter().filter_map(|(_, line)| line.strip_prefix('#'));
        let anchors = headings.map(|heading| {
            let mut anchor = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
            anchor.retain(|character| character.is_alphanumeric() || matches!(character, '-' | '_'));
            let count = counts.entry(anchor.clone()).and_modify(|count| *count += 1).or_default();
            if *count == 0 { anchor } else { format!("{anchor}-{count}") }
        });
        anchors.collect()
    }
}

/// The paths of the Markdown files in a directory of the repository and below it.
fn markdown_files(directory: &str) -> BTreeSet<String> {
    let mut files = BTreeSet::new();
    for entry in fs::read_dir(root().join(directory)).expect("the directory can be listed") {
        let entry = entry.expect("the directory can be listed");
        let path = format!("{directory}/{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            files.extend(markdown_files(&path));
        } else if is_markdown(&path) {
            files.insert(path);
        }
    }
    files
}

fn is_markdown(path: &str) -> bool {
    Path::new(path).extension().is_some_and(|extension| extension == "md")
}

pub(super) fn pages() -> Vec<Page> {
    let docs = markdown_files("docs");
    let others = ["contributing", "release-notes"].map(markdown_files);
    docs.iter()
        .chain(others.iter().flatten())
        .map(String::as_str)
        .chain(["README.md", "CONTRIBUTING.md", "examples/README.md", "crates/benches/README.md"])
        .map(Page::read)
        .collect()
}

/// The code blocks that are not executed. An executed example has its own files, and may show an error.
pub(crate) fn blocks() -> Vec<Block> {
    let blocks = pages().into_iter().flat_map(|page| {
        let executed = examples::executed_lines(&page);
        page.blocks.into_iter().filter(move |block| !executed.contains(&block.lines.start))
    });
    blocks.collect()
}

#[test]
fn every_relative_link_resolves() {
    let mut broken = Vec::new();
    for page in pages().into_iter().chain(["ARCHITECTURE.md", "CHANGELOG.md"].map(Page::read)) {
        for (number, link) in page.links() {
            if let Err(problem) = follow(&page.path, &link) {
                broken.push(format!("{}:{number}: {link}: {problem}", page.path));
            }
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

fn follow(page: &str, link: &str) -> Result<(), &'static str> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let root = root().canonicalize().expect("the repository exists");
    let target = if file.is_empty() { root.join(page) } else { root.join(page).with_file_name(file) };
    let target = target.canonicalize().map_err(|_| "no such file")?;
    let target = target.strip_prefix(&root).map_err(|_| "outside of the repository")?.to_string_lossy();
    if page.starts_with("docs/") && !target.starts_with("docs/") {
        return Err("outside of the book; name the file instead of linking to it");
    }
    let has_anchor = anchor.is_empty() || !is_markdown(&target) || Page::read(&target).anchors().contains(anchor);
    if has_anchor { Ok(()) } else { Err("no such heading") }
}

#[test]
fn the_summary_and_the_index_list_every_page() {
    for list in ["docs/SUMMARY.md", "docs/README.md"] {
        let mut missing = markdown_files("docs");
        missing.retain(|page| page != list && page != "docs/SUMMARY.md");
        for (_, link) in Page::read(list).links() {
            missing.remove(&format!("docs/{link}"));
        }
        assert!(missing.is_empty(), "{list} does not list {missing:?}");
    }
}

#[test]
fn the_index_of_the_examples_lists_every_example() {
    let links = Page::read("examples/README.md").links();
    for entry in fs::read_dir(root().join("examples")).expect("the directory can be listed") {
        let entry = entry.expect("the directory can be listed");
        let manifest = format!("{}/topology.yaml", entry.file_name().to_string_lossy());
        let is_listed = links.iter().any(|(_, link)| *link == manifest);
        assert!(is_listed || !entry.path().join("topology.yaml").exists(), "the index does not link to {manifest}");
    }
}

#[test]
fn only_the_table_of_releases_names_their_commits() {
    let table = Page::read("docs/reference/releases.md");
    let is_commit = |code: &&str| code.len() >= 7 && code.bytes().all(|byte| byte.is_ascii_hexdigit());
    let commits: Vec<&str> = table.text.split('`').filter(is_commit).map(|commit| &commit[..7]).collect();
    assert!(commits.len() >= 4, "{commits:?}");
    let mut found = Vec::new();
    let all = pages().into_iter().chain(["ARCHITECTURE.md", "CHANGELOG.md"].map(Page::read));
    for page in all.filter(|page| page.path != table.path) {
        let lines = page.text.lines().zip(1..).filter(|(line, _)| commits.iter().any(|commit| line.contains(commit)));
        found.extend(lines.map(|(_, number)| format!("{}:{number}", page.path)));
    }
    assert!(found.is_empty(), "use the names in {} instead of commits: {found:?}", table.path);
}

/// The headings that a version in the changelog can have, in order.
const CHANGELOG_HEADINGS: [&str; 3] = ["Added", "Changed", "Fixed"];

#[test]
fn each_version_in_the_changelog_groups_its_bullets() {
    let changelog = Page::read("CHANGELOG.md").text;
    let versions: Vec<&str> = changelog.split("\n## ").skip(1).collect();
    assert!(!versions.is_empty(), "the changelog has no version");
    for version in versions {
        let mut sections = version.split("\n### ");
        let introduction = sections.next().unwrap_or_default();
        assert!(!introduction.contains("\n- "), "a bullet has no heading in {introduction}");
        let mut remaining = CHANGELOG_HEADINGS.into_iter();
        let is_ordered = sections.all(|section| remaining.any(|heading| section.lines().next() == Some(heading)));
        assert!(is_ordered, "the headings must be {CHANGELOG_HEADINGS:?}, in this order, in {introduction}");
    }
}

/// A schema that the manual uses in addition to those of the shop.
const CUSTOMER: &str = r#"{
  "type": "record", "name": "Customer", "namespace": "com.example.shop",
  "fields": [{"name": "id", "type": "string"}]
}"#;

/// A directory with the schemas that the manual's manifests use, and with the Rust files that the manual shows.
pub(crate) fn project() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let schemas = folder.path().join("schemas");
    copy(&root().join("examples/shop/schemas"), &schemas);
    fs::write(schemas.join("customer.avsc"), CUSTOMER).expect("the directory is writable");
    for Block { text, .. } in blocks() {
        if let Some((stem, _)) = text.strip_prefix("// ").and_then(|text| text.split_once(".rs\n")) {
            fs::write(folder.path().join(format!("{stem}.rs")), &text).expect("the directory is writable");
        }
    }
    folder
}

#[test]
fn every_manifest_passes_lint() {
    let folder = project();
    let manifests: Vec<Block> = blocks().into_iter().filter(|block| block.language == "yaml").collect();
    assert!(manifests.len() > 10, "the manual has {} manifests", manifests.len());
    let mut failures = String::new();
    for Block { location, text, .. } in manifests.into_iter().filter(|block| is_selected(&block.location)) {
        fs::write(folder.path().join("topology.yaml"), &text).expect("the directory is writable");
        let outcome = binary::run(folder.path(), &["lint"]);
        if outcome.code != 0 {
            failures += &format!("{location}:\n{}\n", outcome.stderr);
        }
    }
    assert!(failures.is_empty(), "{failures}");
}

/// With `--help` at the end, the parser checks every argument before it and the command does not run.
#[test]
fn every_command_line_parses() {
    let lines = command_lines();
    assert!(lines.len() > 40, "the manual has {} command lines", lines.len());
    let mut failures = String::new();
    for (location, line) in lines.iter().filter(|(location, _)| is_selected(location)) {
        let mut args: Vec<&str> = line.split_whitespace().collect();
        args.push("--help");
        let outcome = binary::run(&root(), &args);
        if outcome.code != 0 {
            failures += &format!("{location}: topology {line}\n{}\n", outcome.stderr);
        }
    }
    assert!(failures.is_empty(), "{failures}");
}

/// The arguments of every `topology` command in the manual, with its location: lines in code blocks, and inline code, which
/// often omits the name of the program.
fn command_lines() -> Vec<(String, String)> {
    let help = binary::run(&root(), &["--help"]).expect_code(0).stdout;
    let listed = help.lines().filter_map(|line| line.strip_prefix("  ")).filter(|line| !line.starts_with([' ', '-']));
    let commands: Vec<&str> = listed.filter_map(|line| line.split_whitespace().next()).collect();
    let mut found = Vec::new();
    for page in pages() {
        let executed = examples::executed_lines(&page);
        let Page { path, text, .. } = page;
        for (line, number) in text.lines().zip(1_usize..).filter(|(_, number)| !executed.contains(number)) {
            let whole = line.trim_start_matches(['$', ' ']);
            let whole = whole.strip_prefix("cargo run -- ").or_else(|| whole.strip_prefix("topology "));
            let spans = line.split('`').skip(1).step_by(2).filter(|_| !line.starts_with("```"));
            let spans = spans.map(|code| code.strip_prefix("topology ").unwrap_or(code));
            let spans = spans.filter(|code| code.contains(' ') && commands.contains(&first_word(code)));
            found.extend(
                whole.into_iter().chain(spans).filter_map(command).map(|args| (format!("{path}:{number}"), args)),
            );
        }
    }
    found
}

/// The arguments of one command, without shell syntax and trailing descriptions.
fn command(code: &str) -> Option<String> {
    let end = code.find(['|', '\\', '>', '#', ';', '&', '…']).unwrap_or(code.len());
    let args = code[..end].split("  ").next()?.replace(['[', ']'], "").replace("...", "");
    // Prose and expressions can also begin with the name of a command.
    let is_prose = args.contains("==") || code.contains('(') || code.ends_with(';');
    let is_command = first_word(&args).chars().all(|character| character.is_ascii_lowercase()) && !is_prose;
    is_command.then(|| args.trim().to_owned())
}

fn first_word(code: &str) -> &str {
    code.split(' ').next().unwrap_or_default()
}
