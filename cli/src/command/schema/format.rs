//! `schema fmt`: formats schema files; only whitespace changes.

use std::path::Path;

use schema::json::{self, JsonError};
use schema::layout;

use crate::args::SchemaFmtArgs;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project;
use crate::terminal::Terminal;

pub(crate) fn run(args: &SchemaFmtArgs, terminal: Terminal) -> Result<ExitStatus, Failure> {
    // All files are read before any is written, so that an error in one file leaves every file unchanged.
    let mut changed = Vec::new();
    for path in &args.files {
        let text = read(path)?;
        let formatted = formatted(path, &text)?;
        if formatted != text {
            changed.push((path, formatted));
        }
    }
    for (path, text) in &changed {
        if args.check {
            terminal.result(&format!("{}\n", path.display()));
        } else {
            disk::rewrite(path, text).map_err(|error| {
                Failure::environment(format!("`{}` could not be written", path.display())).because(&error)
            })?;
            terminal.step("Formatted", &path.display().to_string());
        }
    }
    let stale = args.check && !changed.is_empty();
    Ok(if stale { ExitStatus::Findings } else { ExitStatus::Clean })
}

fn read(path: &Path) -> Result<String, Failure> {
    let unreadable = || format!("the schema `{}` could not be read", path.display());
    let bytes = project::read_file(path).map_err(|error| Failure::usage(unreadable()).because(&error))?;
    String::from_utf8(bytes).map_err(|error| Failure::usage(unreadable()).because(&error.utf8_error()))
}

fn formatted(path: &Path, text: &str) -> Result<String, Failure> {
    match path.extension().and_then(|extension| extension.to_str()).map(str::to_ascii_lowercase).as_deref() {
        Some("proto" | "avdl") => Ok(layout::braces(text)),
        Some("avsc" | "avpr") => layout::avro(text).map_err(|error| not_json(path, &error)),
        Some("json") => {
            let value = json::read(text).map_err(|error| not_json(path, &error))?;
            Ok(layout::json(text, &value))
        }
        _ => Err(Failure::usage(format!("`{}` is not a schema file", path.display()))
            .help("schema files end in .avsc, .avdl, .avpr, .proto or .json")),
    }
}

fn not_json(path: &Path, error: &JsonError) -> Failure {
    let path = path.display();
    Failure::findings(format!("`{path}` is {error}"))
        .help(format!("`topology schema canonical {path}` shows the location of the error"))
}
