//! Reads the commands of a block, and compares their output with what the page shows.

use crate::docs::manual::Block;

/// A command, and the lines that the page shows below it.
pub(super) struct Step {
    pub(super) command: String,
    pub(super) expected: String,
}

/// The commands of an `sh` or `console` block.
pub(super) fn steps(block: &Block) -> Vec<Step> {
    let prompt = if block.language == "console" { "$ " } else { "" };
    let mut steps = Vec::<Step>::new();
    for line in block.text.replace("\\\n", "").lines().filter(|line| !line.is_empty()) {
        if let Some(command) = line.strip_prefix(prompt) {
            steps.push(Step { command: command.to_owned(), expected: String::new() });
        } else {
            let step = steps.last_mut().unwrap_or_else(|| panic!("{}: the block must start with `$ `", block.location));
            step.expected.extend([line, "\n"]);
        }
    }
    steps
}

impl Step {
    pub(super) fn check(&self, code: i32, output: &str) -> Result<(), String> {
        let expected_code = self.command.rsplit_once("# exits with ").map_or("0", |(_, code)| code);
        let problem = if expected_code.parse::<i32>() != Ok(code) {
            format!("the exit code is {code}, not {expected_code}")
        } else if let Some(line) = missing_line(output, &self.expected) {
            format!("this line is missing or out of order: {line}")
        } else {
            return Ok(());
        };
        Err(format!("{problem}\n$ {}\n{output}", self.command))
    }
}

/// The first expected line that the output does not have after the previous one.
pub(crate) fn missing_line<'a>(output: &str, expected: &'a str) -> Option<&'a str> {
    let mut lines = output.lines();
    expected.lines().find(|pattern| !lines.any(|line| is_match(line, pattern)))
}

/// Whether the pattern matches the whole line. `…` matches any text, and spacing is ignored.
fn is_match(line: &str, pattern: &str) -> bool {
    // The line breaks anchor the first and the last part.
    let [line, pattern] = [line, pattern].map(|text| format!("\n{}\n", text.replace(char::is_whitespace, "")));
    pattern.split('…').try_fold(line.as_str(), |rest, part| Some(rest.split_once(part)?.1)).is_some()
}

#[test]
fn a_step_needs_its_exit_code_and_whole_lines_in_order() {
    let step = Step { command: "plan # exits with 2".to_owned(), expected: "+ topic …\npartitions 1\n".to_owned() };
    assert_eq!(step.check(2, "+ topic orders\n  replicas 3\n  partitions   1\n"), Ok(()));
    assert!(step.check(0, "+ topic orders\npartitions 1\n").is_err());
    for output in ["+ topic orders\npartitions 12", "partitions 1\n+ topic orders", "-+ topic a\npartitions 1", ""] {
        assert!(step.check(2, output).is_err(), "{output}");
    }
}
