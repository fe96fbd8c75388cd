//! Checks that only the crate `host` uses Linux-only paths such as `/proc`. `cargo xtask macos` cannot detect them,
//! because the code still compiles for macOS.

use std::fs;

use crate::shell;

/// The product's source, as Git pathspecs. Tests and benchmarks run only on Linux.
const SOURCES: [&str; 10] = [
    ":(glob)*/src/**/*.rs",
    ":(glob)crates/*/src/**/*.rs",
    "runtime/*.rs",
    ":!crates/host/src/linux.rs",
    // Exempt: the runtime is copied into projects without `host`, and this module does nothing without its Linux files.
    ":!runtime/src/service/memory_limit.rs",
    ":!crates/benches",
    ":!tests",
    ":!crates/xtask",
    ":!*/tests.rs",
    ":!*/tests/*",
];

const LINUX_ONLY: [&str; 5] = ["\"/proc/", "\"/proc\"", "\"/sys/", "\"/dev/shm", "\"/etc/hostname"];

/// Returns a message for each line that uses such a path.
pub(super) fn violations() -> Result<Vec<String>, String> {
    let mut git = shell::command("git");
    let files = shell::output(git.args(["ls-files", "--cached", "--others", "--exclude-standard"]).args(SOURCES))?;
    let mut violations = Vec::new();
    for file in files.lines() {
        // The file may be missing, because Git still lists a file whose deletion is not staged.
        let text = fs::read_to_string(shell::root().join(file)).unwrap_or_default();
        let message =
            |line| format!("`{file}:{line}` uses a path that macOS does not have; use or extend `host::Host`");
        violations.extend(offending_lines(&text).map(message));
    }
    Ok(violations)
}

fn offending_lines(text: &str) -> impl Iterator<Item = usize> {
    let lines = (1..).zip(text.lines().take_while(|line| *line != "mod tests {"));
    lines.filter(|(_, line)| LINUX_ONLY.iter().any(|path| line.contains(path))).map(|(number, _)| number)
}

#[cfg(test)]
mod tests {
    #[test]
    fn finds_paths_in_code_but_not_in_comments_or_tests() {
        let text = "// `/proc/1`\nread(\"/proc/self\");\nget(\"/processors\");\nmod tests {\nread(\"/proc/1\");";
        assert_eq!(super::offending_lines(text).collect::<Vec<_>>(), [2]);
    }
}
