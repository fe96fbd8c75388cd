//! Runs the four parsers, the printers and the comparisons on hostile input: noise, corrupted schemas, and deeply
//! nested or very wide ones. None may panic, overflow the stack, or take time out of proportion to the input.

mod wide;

use std::time::{Duration, Instant};

use schema::avro::Notation;
use schema::compatibility::{Difference, Effect, Policy, compare};
use schema::{Document, Finding, Format, Severity, Source, Strictness};

use crate::random::Random;
use crate::{avro, idl, json_schema, protobuf};

/// The number of inputs of each kind for each syntax.
const INPUTS: u64 = 500;
/// The CPU time that one small input may take in a debug build.
const MAX_CPU_TIME: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Syntax {
    Avro,
    Idl,
    Protobuf,
    Json,
}

const ALL: [Syntax; 4] = [Syntax::Avro, Syntax::Idl, Syntax::Protobuf, Syntax::Json];

impl Syntax {
    /// A valid schema. The generators also produce invalid ones, which are skipped.
    fn valid(self, seed: u64) -> String {
        let sample = match self {
            Self::Avro => avro::sample,
            Self::Idl => idl::sample,
            Self::Protobuf => protobuf::sample,
            Self::Json => json_schema::sample,
        };
        let mut texts = (0..).map(|more| sample(seed + 10_000 * more));
        texts.find(|text| self.read(text, Strictness::Lenient).0.is_some()).expect("most samples are valid")
    }

    #[rustfmt::skip]
    fn tokens(self) -> &'static [&'static str] {
        match self {
            Self::Avro | Self::Json => &[
                "{", "}", "[", "]", ",", ":", "\"", "null", "-0", "1e999", "\"type\"", "\"$ref\"", "\"#\"",
                "\"record\"", "\"\\ud800\"", "\"items\"", "/*", "\u{feff}", "\\u0000", "\u{1f600}",
            ],
            Self::Idl | Self::Protobuf => &[
                "{", "}", "(", ")", "[", "]", "<", ">", ";", ",", "=", "@", "\"", "'", "/*", "*/", "/**", "//",
                "message", "record", "enum", "oneof", "-", "0x", "1e999", "option", "`", "\\", "\u{feff}", "\u{0}",
                "\u{1f600}", "reserved", "to", "max",
            ],
        }
    }

    fn read(self, text: &str, strictness: Strictness) -> (Option<Document>, Vec<Finding>) {
        let (format, notations): (_, &[_]) = match self {
            Self::Avro => (Format::Avro, &[]),
            Self::Idl => (Format::Avro, &[Notation::Idl]),
            Self::Protobuf => (Format::Protobuf, &[]),
            Self::Json => (Format::Json, &[]),
        };
        let parsed = Document::parse_notations(&Source::new(format, text), notations, strictness);
        (parsed.document, parsed.findings)
    }
}

/// The CPU time of this thread, which other load on the machine does not affect.
fn cpu_time() -> Duration {
    static START: std::sync::OnceLock<Instant> = std::sync::OnceLock::new();
    let start = *START.get_or_init(Instant::now);
    let schedstat = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanoseconds = schedstat.and_then(|schedstat| schedstat.split(' ').next()?.parse().ok());
    nanoseconds.map_or_else(|| start.elapsed(), Duration::from_nanos)
}

/// Parses the input both strictly and leniently, then prints and compares it as a registry would.
fn exercise(syntax: Syntax, text: &str, before: &mut Option<Document>) {
    let start = cpu_time();
    for strictness in [Strictness::Strict, Strictness::Lenient] {
        let (document, findings) = syntax.read(text, strictness);
        let has_error = findings.iter().any(|finding| finding.severity == Severity::Error);
        assert_eq!(document.is_none(), has_error, "{syntax:?}: {text:?}\n{findings:#?}");
        let is_in_text = |finding: &Finding| finding.place.file > 0 || text.get(finding.place.span.range()).is_some();
        assert!(findings.iter().all(is_in_text), "{syntax:?}: {text:?}\n{findings:#?}");
        let Some(document) = document else { continue };
        assert_is_stable(syntax, text, strictness, &document);
        if let Some(before) = before {
            let _ = compare(&document, before, Policy::Lenient);
        }
        *before = Some(document);
    }
    let elapsed = cpu_time().saturating_sub(start);
    assert!(elapsed < MAX_CPU_TIME, "{syntax:?}: {elapsed:?} for {text:?}");
}

/// Asserts that the canonical text parses back to a schema that is compatible with the original.
fn assert_is_stable(syntax: Syntax, text: &str, strictness: Strictness, document: &Document) {
    let canonical = document.canonical();
    let stored = if syntax == Syntax::Idl { Syntax::Avro } else { syntax };
    let (again, findings) = stored.read(&canonical, strictness);
    let Some(again) = again else { panic!("{syntax:?}: {text:?} is stored as {canonical:?}: {findings:#?}") };
    assert_eq!(again.canonical(), canonical, "{syntax:?}: {text:?}");
    let found = compare(&again, document, Policy::Strict).expect("the formats are the same");
    // Overlapping field aliases are ambiguous in Avro, even if a schema reads its own data.
    let is_breaking = |one: &Difference| one.effect == Effect::Breaking && one.rule.name != "SEVERAL_WRITER_FIELDS";
    assert!(!found.iter().any(is_breaking), "{syntax:?}: {text:?}\n{found:#?}");
    let _ = (document.normalized(), document.record_name(), document.formatted("resolved"));
}

/// Corrupts a text. Bytes that are no longer valid UTF-8 are replaced, as a lossy file reader would do.
fn corrupted(random: &mut Random, syntax: Syntax, text: &str, other: &str) -> String {
    let mut bytes = text.as_bytes().to_vec();
    for _ in 0..=random.below(2) {
        let start = random.below(bytes.len() + 1);
        let end = (start + random.below(24)).min(bytes.len());
        match random.below(6) {
            0 => drop(bytes.drain(start..end)),
            1 => {
                let copy = bytes[start..end].to_vec();
                bytes.splice(end..end, copy);
            }
            2 => drop(bytes.splice(start..start, random.pick(syntax.tokens()).bytes())),
            3 => drop(bytes.splice(start..end, random.pick(syntax.tokens()).bytes())),
            4 if start < end => bytes[start] ^= 1 << random.below(8),
            5 => {
                let from = random.below(other.len() + 1);
                let to = (from + random.below(60)).min(other.len());
                bytes.splice(start..end, other.as_bytes()[from..to].iter().copied());
            }
            _ => bytes.truncate(start),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

fn noise(random: &mut Random, syntax: Syntax) -> String {
    let length = random.below(80);
    match random.below(2) {
        0 => String::from_utf8_lossy(&(0..length).map(|_| random.below(256).to_le_bytes()[0]).collect::<Vec<_>>())
            .into_owned(),
        _ => (0..length).map(|_| random.pick(syntax.tokens())).collect::<Vec<_>>().join([" ", ""][random.below(2)]),
    }
}

#[test]
fn random_noise_never_panics() {
    for syntax in ALL {
        let mut random = Random::new(1);
        for _ in 0..INPUTS {
            exercise(syntax, &noise(&mut random, syntax), &mut None);
        }
    }
}

#[test]
fn corrupted_schemas_are_parsed_or_rejected() {
    for syntax in ALL {
        let (mut random, mut before, mut read) = (Random::new(2), None, 0);
        for seed in 0..INPUTS {
            let text = corrupted(&mut random, syntax, &syntax.valid(seed), &syntax.valid(seed + 1));
            exercise(syntax, &text, &mut before);
            read += usize::from(syntax.read(&text, Strictness::Lenient).0.is_some());
        }
        // The test would prove little if the corruption were always fatal or always harmless.
        assert!(read > 10 && read < 450, "{syntax:?}: {read} of {INPUTS} were valid");
    }
}

#[test]
fn deep_nesting_reports_a_limit() {
    for (syntax, open, close) in [
        (Syntax::Avro, "[", "]"),
        (Syntax::Avro, r#"{"type":"array","items":"#, "}"),
        (Syntax::Avro, r#"{"type":"record","name":"R","fields":[{"name":"f","type":"#, "}]}"),
        (Syntax::Json, r#"{"not":"#, "}"),
        (Syntax::Json, r#"{"items":["#, "]}"),
        (Syntax::Json, r#"{"properties":{"a":"#, "}}"),
        (Syntax::Idl, "record A { array<", "> a; }"),
        (Syntax::Idl, "record A { union { ", "} a; }"),
        (Syntax::Idl, "record A { int a = [", "]; }"),
        (Syntax::Idl, "@a({\"b\": ", "}) record A { }"),
        (Syntax::Protobuf, "message M { ", "}"),
        (Syntax::Protobuf, "message M { oneof o { group G = 1 { ", "} } }"),
        (Syntax::Protobuf, "option (a) = { b: [", "] };"),
        (Syntax::Protobuf, "message M { optional group G = 1 { ", "} }"),
    ] {
        let deep = format!("{}{}", open.repeat(50_000), close.repeat(50_000));
        let (document, findings) = syntax.read(&deep, Strictness::Lenient);
        assert!(document.is_none(), "{open}");
        // Without the closing delimiters, a parser that stops at its limit must still reject the input.
        assert!(syntax.read(&open.repeat(50_000), Strictness::Lenient).0.is_none());
        let has_limit = findings.iter().any(|finding| finding.message.contains(|c: char| c.is_ascii_digit()));
        let is_syntax = open.starts_with("record") || open.starts_with('@') || syntax == Syntax::Protobuf;
        assert!(has_limit || is_syntax, "{open}: {findings:#?}");
    }
}
