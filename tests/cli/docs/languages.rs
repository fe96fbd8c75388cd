//! Follows `docs/guides/other-languages.md` in an empty directory, with the conventions of [`examples`](super::examples).
//!
//! The schemas and the code on that page must be those of `examples/fraud`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use topology_tests::binary::{self, repository};
use topology_tests::{poll, project};

use super::examples::{missing_line, write_file};
use super::manual::{Block, Page};

const LAST_COMMAND: &str = "topology down";

/// The terminal of a user who follows the guide. Dropping it stops the system.
struct Terminal {
    directory: PathBuf,
    last_command: String,
    last_output: String,
}

#[test]
fn the_guide_to_other_languages_can_be_followed() {
    let directory = repository().join("target/it-other-languages");
    if directory.exists() {
        fs::remove_dir_all(&directory).expect("the previous run can be removed");
    }
    fs::create_dir_all(&directory).expect("the target directory is writable");
    let mut terminal = Terminal { directory, last_command: String::new(), last_output: String::new() };
    // The first block is a diagram.
    for block in Page::read("docs/guides/other-languages.md").blocks.iter().skip(1) {
        match block.language.as_str() {
            "sh" => block.text.lines().for_each(|line| terminal.execute(line)),
            "text" => terminal.expect(block),
            _ => terminal.write(block),
        }
        if terminal.last_command == LAST_COMMAND {
            return;
        }
    }
    panic!("the walk-through does not end with `{LAST_COMMAND}`");
}

impl Terminal {
    fn execute(&mut self, line: &str) {
        line.clone_into(&mut self.last_command);
        match split(line).as_slice() {
            ["cd", name] => {
                self.directory.push(name);
                project::share_dependencies(&self.directory, project::RuntimeFeatures::Shared);
            }
            ["topology", arguments @ ..] => {
                let target = binary::target();
                let variables = [
                    ("CARGO_TARGET_DIR", target.as_str()),
                    ("TOPOLOGY_ANY_PORT", "1"),
                    ("MAVEN_OPTS", project::JVM_OPTIONS),
                ];
                self.last_output = binary::run_with(&self.directory, arguments, &variables).expect_code(0).transcript();
            }
            _ => {
                let output = Command::new("sh").args(["-c", line]).current_dir(&self.directory).output();
                assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{line}: {output:?}");
            }
        }
    }

    fn expect(&mut self, block: &Block) {
        let command = self.last_command.clone();
        if command.starts_with("topology up") {
            let restarts = self.last_output.lines().map(str::trim).filter(|line| line.starts_with("Restarted"));
            return assert_eq!(restarts.collect::<Vec<_>>(), [block.text.trim()], "{}", self.last_output);
        }
        // Records are processed asynchronously, so the command is repeated until they arrive.
        poll::until(&block.location, 60, || {
            self.execute(&command);
            let is_shown = |line: &str| missing_line(&self.last_output, &format!("…{line}…")).is_none();
            if block.text.lines().all(is_shown) { Ok(()) } else { Err(self.last_output.clone()) }
        });
    }

    fn write(&self, block: &Block) {
        write_file(&self.directory, block);
        let path = block.introduction.rsplit('`').nth(1).expect("the introduction names a file");
        if path == "topology.yaml" {
            // The repository's runtime is already compiled, and a vendored one is not.
            let runtime = format!("version: 2\nruntime: {{ path: '{}' }}\n", repository().display());
            project::edit(&self.directory.join(path), "version: 2\n", &runtime);
        } else {
            let example = fs::read_to_string(repository().join("examples/fraud").join(path));
            assert_eq!(example.ok().as_ref(), Some(&block.text), "{} differs from the example", block.location);
        }
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        binary::run(&self.directory, &["down", "--quiet"]);
    }
}

/// Splits a command line at spaces, except within single quotes.
fn split(line: &str) -> Vec<&str> {
    let parts = line.split('\'').enumerate();
    parts
        .flat_map(|(index, part)| if index % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
        .collect()
}
