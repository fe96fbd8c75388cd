//! Measures the engine alone: each query runs from records in memory to encoded output and changelogs.
//!
//! Callgrind counts the instructions, which vary far less between runs than CPU time does.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

use std::fs;
use std::path::Path;
use std::process::Command;

use codec::{Encode as _, encode};
use topology_bench::generated;

use crate::events::{Event, Generator, PARTITIONS, TOPICS};
use crate::service::{Project, folder};
use crate::{Query, Settings};

/// Each topic has its own table of schemas, so all can use one id.
const SCHEMA_ID: u8 = 1;
const STATELESS: [&str; 3] = ["q0", "q1", "q2"];

pub(crate) fn run(queries: &[Query], settings: &Settings) {
    Project::generate(settings.storage);
    build(queries);
    let events = folder().join("events");
    write_events(&events, settings.events);
    let (count, mut stateful) = (f64::from(settings.events), Vec::new());
    println!("{count} events. CPU is the median of the CPU seconds per million events.");
    println!("query    CPU  instructions per event  records written");
    for Query { name, .. } in queries {
        let mut rounds: Vec<(f64, String)> = (0..settings.rounds).map(|_| measure(name, &events)).collect();
        rounds.sort_by(|left, right| left.0.total_cmp(&right.0));
        let (seconds, written) = &rounds[rounds.len() / 2];
        let instructions = count_instructions(name, &events, settings) / count;
        println!("{name:<5} {:>6.2} {instructions:>23.0}  {written}", seconds * 1e6 / count);
        stateful.extend((!STATELESS.contains(name)).then_some(instructions));
    }
    if let Some(count) = u32::try_from(stateful.len()).ok().filter(|count| *count > 0) {
        let mean = (stateful.into_iter().map(f64::ln).sum::<f64>() / f64::from(count)).exp();
        println!("instructions per event: geometric mean of {count} stateful queries {mean:.0}");
    }
}

/// Builds one program that links all these queries.
fn build(queries: &[Query]) {
    let lines = |line: fn(&str) -> String| queries.iter().map(|query| line(query.name)).collect::<Vec<_>>().join("\n");
    let dependencies = lines(|name| format!("nexmark-{name} = {{ path = \"../../generated/{name}\" }}"));
    let manifest = format!(
        "[package]\nname = \"engine\"\nedition = \"2024\"\n\n[dependencies]\n\
         topology-runtime = {{ path = \"../../../../runtime\" }}\n{dependencies}\n"
    );
    let main = include_str!("engine/main.rs.in")
        .replace("$QUERIES", &lines(|name| format!("\"{name}\" => nexmark_{name}::processor(),")))
        .replace("$TOPICS", &format!("{TOPICS:?}"))
        .replace("$SCHEMA_ID", &SCHEMA_ID.to_string())
        .replace("$PARTITIONS", &PARTITIONS.to_string());
    let directory = folder().join("services/engine");
    fs::create_dir_all(directory.join("src")).expect("the project is writable");
    for (path, text) in [("Cargo.toml", manifest), ("src/main.rs", main)] {
        fs::write(directory.join(path), text).expect("the project is writable");
    }
    generated::build(&folder(), &["engine"]);
}

fn write_events(path: &Path, count: u32) {
    let (mut generator, mut bytes) = (Generator::new([SCHEMA_ID; 3]), Vec::new());
    for number in 0..count {
        let Event { topic, key, value, time } = generator.event(number.into());
        for part in [topic.as_bytes(), &key, value] {
            encode::bytes(part, &mut bytes);
        }
        time.encode(&mut bytes);
    }
    fs::write(path, bytes).expect("the project is writable");
}

/// The CPU seconds of one run, and the records that it has written.
fn measure(query: &str, events: &Path) -> (f64, String) {
    let output = stdout(Command::new(generated::executable("engine")).arg(query).arg(events));
    let (seconds, written) = output.split_once('\n').expect("the program prints its CPU time");
    let written = written.replace(&format!("nexmark-{query}-"), "").lines().collect::<Vec<_>>().join(", ");
    (seconds.parse().expect("the CPU time is a number"), written)
}

fn count_instructions(query: &str, events: &Path, settings: &Settings) -> f64 {
    let profile = settings.profiles.clone().unwrap_or_else(folder).join(format!("{query}.callgrind"));
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=callgrind", "--zero-before=*EngineBench*::run"]);
    valgrind.arg(format!("--callgrind-out-file={}", profile.display()));
    stdout(valgrind.arg(generated::executable("engine")).arg(query).arg(events));
    let profile = fs::read_to_string(profile).expect("Callgrind writes a profile");
    let total = profile.lines().find_map(|line| line.strip_prefix("totals: ")?.parse().ok());
    total.expect("the profile has a total")
}

fn stdout(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("cannot start {command:?}: {error}"));
    assert!(output.status.success(), "{command:?} has failed: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}
