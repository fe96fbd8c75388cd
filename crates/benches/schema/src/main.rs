//! Times the schema engine, and compares it with `apache-avro` and Java's Avro where they support the same operation.
//!
//! The two Rust libraries run interleaved in one process. Java runs separately on the same schemas, after a warm-up.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod java;
mod schemas;
#[path = "../../codec/src/timing.rs"]
mod timing;

use std::hint::black_box;

use schema::compatibility::{Level, Older, Policy, Report, check, verdict};
use schema::{Document, Format, Source, Strictness};

use schemas::{FIELDS, VERSIONS};
use timing::{Candidate, Timing};

const OURS: &str = "topology";
const PEER: &str = "apache-avro 0.22";
/// The number of samples for each candidate of a slow operation.
const SLOW_SAMPLES: usize = 20;

type Check = fn(&Document, &[Older<'_>], Level, Policy) -> Report;
type Timings = Vec<(&'static str, Timing)>;
/// A time unit: its length in nanoseconds, and its symbol.
type Unit = (f64, &'static str);
const MICROSECONDS: Unit = (1e3, "us");
const MILLISECONDS: Unit = (1e6, "ms");

fn main() {
    let versions: Vec<String> = (0..=VERSIONS).map(schemas::avro).collect();
    let text = &versions[VERSIONS];
    println!("Avro, a record of {FIELDS} fields, {} bytes of text", text.len());
    let java = java::figures(&versions);
    let with_java = |name: &str, mut timings: Timings| {
        let of_java = java.iter().find(|(known, _)| known == name).map(|(_, timing)| ("Java Avro 1.12.1", *timing));
        timings.extend(of_java);
        timings
    };
    report("parse and print", &with_java("print", parse_and_print(text)), MICROSECONDS);
    report("parse and Parsing Canonical Form", &with_java("form", parse_and_canonicalize(text)), MICROSECONDS);
    report("BACKWARD_TRANSITIVE, 500 versions as text", &with_java("read", parse_and_check(&versions)), MILLISECONDS);
    report("BACKWARD_TRANSITIVE, 500 versions parsed", &with_java("compare", check_parsed(&versions)), MILLISECONDS);
    report("the same with hazard warnings", &check_history(Format::Avro, &versions, check), MILLISECONDS);
    let others = [(Format::Protobuf, schemas::protobuf as fn(usize) -> String), (Format::Json, schemas::json_schema)];
    for (format, text) in others {
        let versions: Vec<String> = (0..=VERSIONS).map(text).collect();
        println!("\n{format}, a record of {FIELDS} fields, {} bytes of text", versions[VERSIONS].len());
        report("parse and print", &parse_and_print_ours(format, &versions[VERSIONS]), MICROSECONDS);
        report("BACKWARD_TRANSITIVE, 500 versions parsed", &check_history(format, &versions, verdict), MILLISECONDS);
    }
}

fn parsed(format: Format, text: &str) -> Document {
    let parsed = Document::parse(&Source::new(format, text), Strictness::Strict);
    parsed.document.unwrap_or_else(|| panic!("{:?}", parsed.findings))
}

fn peer(text: &str) -> apache_avro::Schema {
    apache_avro::Schema::parse_str(text).expect("the text is a schema")
}

/// Times parsing a schema and printing it as a registry would store it.
fn parse_and_print(text: &str) -> Timings {
    let ours = Candidate::new(OURS, || {
        black_box(parsed(Format::Avro, text).canonical());
    });
    let theirs = Candidate::new(PEER, || {
        black_box(serde_json::to_string(&peer(text)).expect("a schema is JSON"));
    });
    timing::interleave(vec![ours, theirs], 1, timing::SAMPLES)
}

fn parse_and_canonicalize(text: &str) -> Timings {
    let ours = Candidate::new(OURS, || {
        let Document::Avro(document) = parsed(Format::Avro, text) else { unreachable!("it was read as Avro") };
        black_box(document.parsing_canonical_form());
    });
    let theirs = Candidate::new(PEER, || {
        black_box(peer(text).canonical_form());
    });
    timing::interleave(vec![ours, theirs], 1, timing::SAMPLES)
}

/// Times parsing all versions and checking the last version against all earlier versions.
fn parse_and_check(versions: &[String]) -> Timings {
    let ours = Candidate::new(OURS, || {
        let documents: Vec<Document> = versions.iter().map(|text| parsed(Format::Avro, text)).collect();
        check_all(&documents);
    });
    let theirs = Candidate::new(PEER, || {
        let schemas: Vec<_> = versions.iter().map(|text| peer(text)).collect();
        read_all(&schemas);
    });
    timing::interleave(vec![ours, theirs], 1, SLOW_SAMPLES)
}

/// Times the compatibility check alone, on versions that are already parsed.
fn check_parsed(versions: &[String]) -> Timings {
    let documents: Vec<Document> = versions.iter().map(|text| parsed(Format::Avro, text)).collect();
    let schemas: Vec<_> = versions.iter().map(|text| peer(text)).collect();
    let ours = Candidate::new(OURS, || check_all(&documents));
    let theirs = Candidate::new(PEER, || read_all(&schemas));
    timing::interleave(vec![ours, theirs], 1, SLOW_SAMPLES)
}

fn parse_and_print_ours(format: Format, text: &str) -> Timings {
    let ours = Candidate::new(OURS, || {
        black_box(parsed(format, text).canonical());
    });
    timing::interleave(vec![ours], 1, timing::SAMPLES)
}

fn check_history(format: Format, versions: &[String], check: Check) -> Timings {
    let documents: Vec<Document> = versions.iter().map(|text| parsed(format, text)).collect();
    let ours = Candidate::new(OURS, || {
        black_box(report_of(&documents, check));
    });
    timing::interleave(vec![ours], 1, SLOW_SAMPLES)
}

fn check_all(documents: &[Document]) {
    let report = report_of(documents, verdict);
    assert!(report.is_compatible(), "{:?}", report.failures.first());
}

fn report_of(documents: &[Document], check: Check) -> Report {
    let (new, older) = documents.split_last().expect("there are versions");
    let older: Vec<Older<'_>> = older.iter().map(|document| Older { version: 1, document }).collect();
    check(new, &older, Level::BackwardTransitive, Policy::Strict)
}

fn read_all(schemas: &[apache_avro::Schema]) {
    let (reader, writers) = schemas.split_last().expect("there are versions");
    for writer in writers {
        apache_avro::schema_compatibility::SchemaCompatibility::can_read(writer, reader)
            .expect("the versions are compatible");
    }
}

/// Prints a row for each candidate: its minimum, its median, and the ratio of its median to ours.
fn report(title: &str, timings: &[(&'static str, Timing)], unit: Unit) {
    let (scale, name) = unit;
    println!("\n  {title:<44} {:>10} {:>10} {:>14}", format!("min {name}"), format!("median {name}"), "ratio (median)");
    let ours = timings.first().map_or_default(|(_, timing)| *timing);
    for (candidate, timing) in timings {
        let times = timing.median / ours.median;
        println!("    {candidate:<42} {:>10.2} {:>10.2} {times:>14.2}", timing.min / scale, timing.median / scale);
    }
}
