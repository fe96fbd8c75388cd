//! Measures `lint --against` as a whole process, on 5,000 subjects of which 10 have changed.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;

use topology_bench::{cli, meter, process};
use topology_tests::binary::target;

use crate::write;

const SUBJECTS: usize = 5_000;
const CHANGED: usize = 10;

pub(super) fn run() {
    let directory = Path::new(&target()).join("bench-against");
    drop(fs::remove_dir_all(&directory));
    write(&directory.join("topology.yaml"), &manifest_text());
    for subject in 0..SUBJECTS {
        write(&file(&directory, subject), &schema(subject, ""));
    }
    for args in [&["init", "-q"][..], &["add", "."], &["commit", "-q", "-m", "before"]] {
        let identity = ["-c", "user.name=bench", "-c", "user.email=bench@localhost", "-c", "commit.gpgsign=false"];
        process::run(Command::new("git").current_dir(&directory).args(identity).args(args));
    }
    for subject in (0..SUBJECTS).step_by(SUBJECTS / CHANGED) {
        let added = r#",{"name":"note","type":["null","string"],"default":null}"#;
        write(&file(&directory, subject), &schema(subject, added));
    }
    let baseline = meter::median(5, |_| cli::measure(&directory, &["lint", "--quiet"]));
    let cost = meter::median(5, |_| cli::measure(&directory, &["lint", "--quiet", "--against", "HEAD"]));
    println!("\nlint --against HEAD, {SUBJECTS} subjects of which {CHANGED} have changed, median of 5:");
    println!("  {cost}; without --against {:.3} s wall", baseline.seconds);
}

fn file(directory: &Path, subject: usize) -> std::path::PathBuf {
    directory.join(format!("schemas/event-{subject}.avsc"))
}

fn schema(subject: usize, extra_fields: &str) -> String {
    let fields: Vec<String> = (0..12)
        .map(|field| format!("{{\"name\":\"field_{field}\",\"type\":\"string\",\"doc\":\"Number {field}.\"}}"))
        .collect();
    format!(
        "{{\"type\":\"record\",\"name\":\"Event{subject}\",\"namespace\":\"shop\",\"fields\":[{}{extra_fields}]}}\n",
        fields.join(",")
    )
}

/// A manifest with a schema and a topic for each subject, and a producer and a consumer for every ten topics.
fn manifest_text() -> String {
    let mut text = String::from("topology: large\nversion: 1\nschemas:\n");
    let mut line = |line: String| writeln!(text, "{line}").expect("writing to a String cannot fail");
    for subject in 0..SUBJECTS {
        line(format!("  event-{subject}: {{ file: schemas/event-{subject}.avsc }}"));
    }
    line("topics:".to_owned());
    for subject in 0..SUBJECTS {
        line(format!("  events-{subject}:\n    doc: Events {subject}.\n    key: string\n    value: event-{subject}"));
    }
    for (section, prefix) in [("producers", "writer"), ("consumers", "reader")] {
        line(format!("{section}:"));
        for service in 0..SUBJECTS / 10 {
            let topics: Vec<String> =
                (service * 10..service * 10 + 10).map(|topic| format!("events-{topic}")).collect();
            line(format!("  {prefix}-{service}: {{ topics: [{}] }}", topics.join(", ")));
        }
    }
    text
}
