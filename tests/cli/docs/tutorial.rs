//! Executes `docs/tutorial.md`: the files and commands come from the page itself.
//!
//! - Each line of an `sh` block is a command, and must succeed.
//! - A `text` block lists lines that the previous command must print. `…` matches anything, and spacing is ignored.
//! - Any other block is file content. The sentence before it ends with ``Create `PATH`:``, ``Replace `PATH`:``,
//!   ``Append to `PATH`:`` or ``Add under `KEY` in `PATH`:``.

use std::fs;
use std::path::{Path, PathBuf};

use topology_tests::up::Up;
use topology_tests::{binary, poll, project};

use super::manual::{Block, Page};

/// The timeout of `up`, in seconds. It builds at low priority and shares cargo's lock with other tests.
const UP_TIMEOUT: u64 = 1200;

/// The timeout for a produced record to show its effect, in seconds.
const EFFECT_TIMEOUT: u64 = 120;

#[test]
fn the_tutorial_compiles_and_runs() {
    let directory = binary::repository().join("target/it-tutorial");
    if directory.exists() {
        fs::remove_dir_all(&directory).expect("the previous run can be removed");
    }
    fs::create_dir_all(&directory).expect("the target directory is writable");
    let mut session = Session { directory, up: None, last_command: Vec::new(), last_output: String::new() };
    for block in Page::read("docs/tutorial.md").blocks {
        match block.language.as_str() {
            "sh" => block.text.lines().for_each(|line| session.execute(line)),
            "text" => session.expect(&block),
            _ => write_file(&session.directory, &block),
        }
    }
    let mut up = session.up.expect("the tutorial runs the system");
    assert_eq!(up.wait_exit(60), 0, "{}", up.text());
}

/// The state of the terminals of a user who follows the tutorial.
struct Session {
    directory: PathBuf,
    up: Option<Up>,
    last_command: Vec<String>,
    last_output: String,
}

impl Session {
    fn execute(&mut self, line: &str) {
        let args = split(line);
        match args.as_slice() {
            ["cd", name] => {
                self.directory.push(name);
                project::share_dependencies(&self.directory, project::RuntimeFeatures::Own);
            }
            ["rm", path] => fs::remove_file(self.directory.join(path)).expect("the file exists"),
            ["topology", "up"] => self.up = Some(Up::start(&self.directory, &[])),
            ["topology", arguments @ ..] => self.last_output = run(&self.directory, arguments),
            _ => panic!("the test cannot execute `{line}`"),
        }
        self.last_command = args.into_iter().skip(1).map(str::to_owned).collect();
    }

    fn expect(&mut self, block: &Block) {
        let arguments: Vec<&str> = self.last_command.iter().map(String::as_str).collect();
        match (&mut self.up, arguments.as_slice()) {
            (Some(up), ["up"]) => {
                let start = block.text.split('…').next().unwrap_or_default();
                up.wait_for(start.trim(), 0, UP_TIMEOUT);
            }
            // The running system processes records asynchronously, so the command is repeated until they arrive.
            (Some(_), _) => poll::until(&block.location, EFFECT_TIMEOUT, || {
                let output = run(&self.directory, &arguments);
                if shows(&output, &block.text) { Ok(()) } else { Err(output) }
            }),
            (None, _) => assert!(shows(&self.last_output, &block.text), "{}:\n{}", block.location, self.last_output),
        }
    }
}

/// Runs `topology` in the shared target directory, where the dependencies of services are already built.
fn run(directory: &Path, arguments: &[&str]) -> String {
    binary::run_with(directory, arguments, &[("CARGO_TARGET_DIR", &binary::target())]).expect_code(0).transcript()
}

pub(super) fn write_file(directory: &Path, block: &Block) {
    let sentence = block.introduction.rsplit(". ").next().unwrap_or_default();
    match sentence.split('`').collect::<Vec<_>>().as_slice() {
        [verb @ ("Create " | "Replace " | "Append to "), path, ":"] => {
            let path = directory.join(path);
            assert_eq!(path.exists(), *verb != "Create ", "{}: {sentence}", block.location);
            let start = if *verb == "Append to " { fs::read_to_string(&path) } else { Ok(String::new()) };
            fs::create_dir_all(path.parent().expect("a file is in a directory")).expect("the project is writable");
            fs::write(path, start.expect("valid UTF-8") + &block.text).expect("the project is writable");
        }
        ["Add under ", key, " in ", path, ":"] => {
            project::edit(&directory.join(path), &format!("\n{key}:\n"), &format!("\n{key}:\n{}", block.text));
        }
        _ => panic!("{}: \"{sentence}\" names no file for this block", block.location),
    }
}

/// Splits a command line at spaces, except within single quotes.
pub(super) fn split(line: &str) -> Vec<&str> {
    let parts = line.split('\'').enumerate();
    parts
        .flat_map(|(index, part)| if index % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
        .collect()
}

/// Whether each expected line matches a line of the output.
pub(super) fn shows(output: &str, expected: &str) -> bool {
    let matches = |line: &str, pattern: &str| {
        let (line, pattern) = (line.replace(' ', ""), pattern.replace(' ', ""));
        pattern.split('…').try_fold(line.as_str(), |rest, part| Some(rest.split_once(part)?.1)).is_some()
    };
    expected.lines().all(|pattern| output.lines().any(|line| matches(line, pattern)))
}
