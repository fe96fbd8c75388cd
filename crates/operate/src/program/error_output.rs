//! Determines why an admin process failed.
//!
//! The process sends its error as a JSON message. A service of version 0.1 prints it to stderr instead, and a crashed
//! process reports no error. Other output, such as a panic message, becomes the cause. Log lines are left out, because
//! clients log warnings that have nothing to do with the failure.

use std::io;

use codec::admin::ErrorReply;
use launch::command::Stream;
use serde_json::Value;

use crate::failure::Failure;

/// The lines of a process that are neither progress nor results.
#[derive(Debug, Default)]
pub(super) struct ErrorOutput {
    reply: Option<ErrorReply>,
    /// The log lines of level `ERROR`. They are shown only if the process reports no error.
    logged_errors: Vec<String>,
    other: Vec<String>,
}

impl ErrorOutput {
    pub(super) fn push(&mut self, stream: Stream, line: &str) {
        match (serde_json::from_str(line), log_level(line).as_deref()) {
            (Ok(reply), None) if stream == Stream::Out => self.reply = Some(reply),
            (_, None) => self.other.push(line.to_owned()),
            (_, Some("ERROR")) => self.logged_errors.push(line.to_owned()),
            (_, Some(_)) => {}
        }
    }

    /// The failure of the process. `crashed` is the message if the process reported no error.
    pub(super) fn into_failure(mut self, crashed: &str) -> Failure {
        let reply = self.reply.take().or_else(|| self.take_printed_error());
        let (failure, cause) = match reply {
            Some(ErrorReply { error, help: Some(help) }) => (Failure::environment(error).help(help), self.other),
            Some(ErrorReply { error, help: None }) => (Failure::environment(error), self.other),
            None => (Failure::environment(crashed), [self.logged_errors, self.other].concat()),
        };
        match cause.join("\n").trim() {
            "" => failure,
            cause => failure.because(&io::Error::other(cause)),
        }
    }

    /// Removes and parses the last error that was printed as text.
    fn take_printed_error(&mut self) -> Option<ErrorReply> {
        let start = self.other.iter().rposition(|line| line.starts_with("error: "))?;
        Some(ErrorReply::from_text(self.other.split_off(start).join("\n").trim_start_matches("error: ")))
    }
}

/// The level of a log line in the text or JSON format; `None` for any other line.
fn log_level(line: &str) -> Option<String> {
    let json: Value = serde_json::from_str(line).unwrap_or_default();
    let mut words = line.split_whitespace();
    let timestamp = json["timestamp"].as_str().or_else(|| words.next())?;
    let level = json["level"].as_str().or_else(|| words.next())?;
    let is_timestamp = timestamp.starts_with(|first: char| first.is_ascii_digit()) && timestamp.ends_with('Z');
    (is_timestamp && ["ERROR", "WARN", "INFO", "DEBUG", "TRACE"].contains(&level)).then(|| level.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const WARNING: &str = "2026-03-01T09:30:00.000000Z  WARN broker 2 is down";
    const JSON_WARNING: &str = r#"{"timestamp":"2026-03-01T09:30:00.000000Z","level":"WARN","message":"down"}"#;
    const ERROR: &str = "2026-03-01T09:30:00.000000Z ERROR shutdown timed out";
    const PANIC: &str = "thread 'main' panicked at ledger.rs:3:5";

    fn failure(stdout: &[&str], stderr: &[&str]) -> String {
        let mut output = ErrorOutput::default();
        for (stream, lines) in [(Stream::Out, stdout), (Stream::Error, stderr)] {
            for line in lines {
                output.push(stream, line);
            }
        }
        output.into_failure("it crashed").sentence()
    }

    #[test]
    fn an_error_reply_has_a_panic_as_its_cause_but_no_log_line() {
        let reply = [r#"{"error":"it failed","help":"retry"}"#];
        assert_eq!(failure(&reply, &[WARNING, JSON_WARNING, ERROR]), "it failed; retry");
        assert_eq!(failure(&reply, &[WARNING, "", PANIC]), format!("it failed; {PANIC}; retry"));
    }

    #[test]
    fn the_error_of_an_older_service_is_parsed_from_stderr() {
        assert_eq!(failure(&[], &[WARNING, "error: it failed", "  help: retry", WARNING]), "it failed; retry");
    }

    #[test]
    fn a_crash_is_explained_by_logged_errors_and_panics() {
        assert_eq!(failure(&[], &[WARNING]), "it crashed");
        assert_eq!(failure(&[], &[WARNING, ERROR, PANIC]), format!("it crashed; {ERROR}\n{PANIC}"));
    }
}
