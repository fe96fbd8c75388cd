//! Writes hostile text into every string of a manifest. Each export must either reject the text, or write it so that
//! the deployment tool reads it back unchanged.
//!
//! The reference is the export of the same manifest with a harmless marker in each string. Once the markers are
//! replaced, both exports must parse to the same value, which proves that no text has added, removed or changed
//! anything. `TOPOLOGY_TEXTS=0..100` selects other seeds.

mod readers;

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde_json::Value;
use topology::Severity;
use topology_tests::binary::{Outcome, run};
use topology_tests::project::manifest;

use self::readers::Readers;

const SCHEMA: &str = r#"{"type":"record","name":"Order","fields":[]}"#;
const CUSTOMER: &str = r#"{"type":"record","name":"Customer","fields":[]}"#;
const REFUND: &str = r#"{"type":"record","name":"Refund","fields":[{"name":"to","type":"Customer"}]}"#;
const INVOICE: &str = "syntax = \"proto3\";\nmessage Invoice {}\n";
const DECIDER: &str = "impl Aggregate for Account {}";
/// The files that the template names: the JSON pointer to the path, a word in that path, and the content.
const FILES: [(&str, &str, &str); 7] = [
    ("/schemas/order/file", "order", SCHEMA),
    ("/schemas/customer", "customer", CUSTOMER),
    ("/schemas/refund/file", "refund", REFUND),
    ("/schemas/invoice/file", "invoice", INVOICE),
    ("/include", "team", "{}"),
    ("/processors/counts/functions", "counts", ""),
    ("/aggregates/account/functions", "account", DECIDER),
];

/// Syntax of YAML, shells, systemd, Compose, Kubernetes and Dockerfiles. The commands in it are harmless.
const VISIBLE: [&str; 30] = [
    "\"", "'", "\\", "`true`", "$(true)", "$(HOME)", "$HOME", "$$", "$", "%h", "%", " ; ", " #", ": ", "- ", "+", "!",
    "@", "~", "*", "&a", "|", "<<END", "[a]", "{{a", "=", ",", "é😀", "\u{a0}", "\\n",
];
const CONTROL: [&str; 12] = [
    "\nExecStartPre=+true\n",
    "\rExecStartPre=+true\r",
    "\n---\nkind: Secret\n",
    "\rkind: Secret",
    "\\\n",
    "\nRUN true\n",
    "x\t",
    "\u{1b}",
    "\u{7f}",
    "\u{85}a: b",
    "\u{2028}a: b",
    "\u{feff}",
];

const EXPORTS: [&[&str]; 14] = [
    &["kubernetes", "--env", "strimzi", "--namespace", "shop"],
    &["kubernetes", "--env", "oidc", "--console"],
    &["kubernetes", "--env", "file"],
    &["kubernetes", "--env", "msk"],
    &["kubernetes", "--env", "command"],
    &["kubernetes", "--env", "fixed"],
    &["compose", "--env", "oidc"],
    &["compose", "--env", "command"],
    &["compose", "--env", "plain"],
    &["compose", "--env", "local"],
    &["systemd", "--env", "oidc", "-o", "units"],
    &["systemd", "--env", "command", "-o", "units"],
    &["dockerfile", "--console", "-o", "."],
    &["asyncapi", "--env", "oidc"],
];

/// For each slot (a string of the template, by index), the text to insert, and whether it precedes the string.
type Texts = BTreeMap<usize, (String, bool)>;

#[test]
fn text_that_cannot_be_escaped_is_rejected_before_anything_is_written() {
    let project = |service: &str| {
        manifest(&format!("topology: shop\nversion: 1\ntopics: {{ a: {{ value: string }} }}\n{service}\n"))
    };
    let assert_rejected = |folder: &Path, args: &[&str], reason: &str| {
        let outcome = run(folder, &[&["export"], args, &["-o", "out"]].concat()).expect_code(1);
        assert!(outcome.stderr.contains(reason) && !folder.join("out").exists(), "{}", outcome.stderr);
    };
    for prefix in ['+', '!', '-', '@', ':', '|'] {
        let folder = project(&format!("producers: {{ web: {{ topics: [a], command: ['{prefix}sh'] }} }}"));
        assert_rejected(folder.path(), &["systemd"], &format!("starts with `{prefix}`"));
    }
    let folder = project(r#"producers: { web: { topics: [a], command: [sh], settings: { b: "c\0" } } }"#);
    for format in ["kubernetes", "compose", "systemd"] {
        assert_rejected(folder.path(), &[format], "`TOPOLOGY_SETTING_B`");
    }
    let folder = project("include: '*/team.yaml'");
    let team = folder.path().join("a\rExecStartPre=+true");
    fs::create_dir(&team).expect("the project is writable");
    fs::write(team.join("team.yaml"), "producers: { web: { topics: [a], command: [sh] } }")
        .expect("the file is writable");
    assert_rejected(folder.path(), &["systemd"], "the directory");
    assert_rejected(folder.path(), &["dockerfile", "--console"], "the path");
}

#[test]
fn dotenv_refers_to_no_variable_whose_name_is_shell_syntax() {
    let folder = manifest(
        "topology: shop\nversion: 1\ntopics: { a: { value: string } }\n\
         producers: { web: { topics: [a], settings: { key: { type: secret } } } }\n\
         environments: { prod: { cluster: { provider: external, bootstrap_servers: 'b.example.com:9092' }, \
         settings: { web: { key: '${A:-$(true)}' } } } }\n",
    );
    let text = run(folder.path(), &["env", "web", "--format", "dotenv"]).expect_code(0).stdout;
    assert!(text.contains("# Set TOPOLOGY_SETTING_KEY yourself") && !text.contains("true)"), "{text}");
}

fn seeds(default: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("TOPOLOGY_TEXTS") else { return default };
    let (first, end) = text.split_once("..").expect("TOPOLOGY_TEXTS is a range");
    first.parse().expect("a number")..end.parse().expect("a number")
}

fn check(seed: u64, readers: &Readers) {
    let template: Value = serde_yaml::from_str(include_str!("hostile/topology.yaml")).expect("valid YAML");
    let texts = accepted_texts(&template, seed);
    assert!(texts.len() > 40, "seed {seed}: lint accepts text in only {} slots", texts.len());
    let (folder, mut differences) = (manifest(""), String::new());
    for args in EXPORTS {
        // Slots that are not listed get their marker.
        let export = |slots: &[usize]| {
            let text = |(slot, (text, is_first)): (&usize, &(String, bool))| {
                (*slot, (if slots.contains(slot) { text.clone() } else { marker(*slot) }, *is_first))
            };
            let manifest = filled(&template, &texts.iter().map(text).collect(), &mut 0);
            for (pointer, _, content) in FILES {
                let path = manifest.pointer(pointer).and_then(Value::as_str).expect("a path");
                fs::write(folder.path().join(path), content).expect("the file is writable");
            }
            fs::write(folder.path().join("topology.yaml"), ascii(&manifest)).expect("the file is writable");
            run(folder.path(), &[&["export"], args].concat())
        };
        let harmless = export(&[]).expect_code(0);
        let expected = readers.read(args[0], &harmless.stdout, folder.path());
        let is_rejected = |outcome: &Outcome| {
            assert!(outcome.code <= 1, "seed {seed}, {args:?}: {}", outcome.stderr);
            outcome.code == 1
                || outcome.stderr.matches("skipped:").count() > harmless.stderr.matches("skipped:").count()
        };
        let slots = exportable(&texts.keys().copied().collect::<Vec<_>>(), &|slots| is_rejected(&export(slots)));
        assert!(slots.len() * 2 > texts.len(), "seed {seed}, {args:?}: only {} slots are exported", slots.len());
        let actual = readers.read(args[0], &export(&slots).expect_code(0).stdout, folder.path());
        let replacements: Vec<(String, &str)> = slots.iter().map(|slot| (marker(*slot), &*texts[slot].0)).collect();
        let [expected, actual] = [(expected, &replacements[..]), (actual, &[])].map(|(value, replacements)| {
            let mut lines = Vec::new();
            flatten(&value, "", replacements, &mut lines);
            lines.sort();
            lines.concat()
        });
        let difference = similar::TextDiff::from_lines(&expected, &actual).unified_diff().context_radius(0).to_string();
        if !difference.is_empty() {
            differences += &format!("{args:?}:\n{difference}");
        }
    }
    assert!(differences.is_empty(), "seed {seed}:\n{differences}");
}

fn marker(slot: usize) -> String {
    format!("zq{slot}qz")
}

/// For each slot, the longest of some random texts that `lint` accepts. Odd seeds add control characters.
fn accepted_texts(template: &Value, seed: u64) -> Texts {
    let (mut rng, mut count, mut texts) = (fastrand::Rng::with_seed(seed), 0, Texts::new());
    filled(template, &texts, &mut count);
    for slot in 0..count {
        let is_first = rng.bool();
        let is_accepted = |text: &String| {
            let manifest = ascii(&filled(template, &[(slot, (text.clone(), is_first))].into(), &mut 0));
            let read = |path: &str| {
                let (_, _, content) = FILES.into_iter().find(|(_, word, _)| path.contains(*word)).unwrap_or_default();
                io::Result::Ok(content.as_bytes().to_vec())
            };
            topology::check(&topology::load("topology.yaml", manifest, &read))
                .iter()
                .all(|finding| finding.severity < Severity::Error)
        };
        if !is_accepted(&marker(slot)) {
            continue;
        }
        let mut fragments = [&VISIBLE[..], if seed % 2 == 1 { &CONTROL } else { &[] }].concat();
        // A comma separates bootstrap servers.
        let marked = filled(template, &[(slot, (marker(slot), is_first))].into(), &mut 0);
        let mut environments = marked["environments"].as_object().into_iter().flatten();
        if environments.any(|(_, own)| own["cluster"]["bootstrap_servers"].to_string().contains(&marker(slot))) {
            fragments.retain(|fragment| *fragment != ",");
        }
        let longest = if seed < 2 { fragments.len() } else { 6 };
        let mut candidates = [longest, 4, 2, 1].into_iter().map(|length| {
            rng.shuffle(&mut fragments);
            let (text, marker) = (fragments[..length].concat(), marker(slot));
            // The manifest trims some strings, and a final `*` makes a name a prefix.
            let is_trimmed = text.ends_with(|last: char| last.is_whitespace() || last == '*');
            if is_first || is_trimmed { text + &marker } else { marker + &text }
        });
        texts.extend(candidates.find(is_accepted).map(|text| (slot, (text, is_first))));
    }
    texts
}

/// The template with these texts inserted. `next` counts the slots.
fn filled(template: &Value, texts: &Texts, next: &mut usize) -> Value {
    let fill = |string: &str, next: &mut usize| {
        *next += 1;
        match texts.get(&(*next - 1)) {
            None => string.replace('§', ""),
            Some((text, _)) if string.contains('§') => string.replace('§', text),
            Some((text, true)) => format!("{text}{string}"),
            Some((text, false)) => format!("{string}{text}"),
        }
    };
    match template {
        Value::String(string) => fill(string, next).into(),
        Value::Array(items) => items.iter().map(|item| filled(item, texts, next)).collect(),
        Value::Object(entries) => entries
            .iter()
            .map(|(key, value)| {
                (if key.contains('§') { fill(key, next) } else { key.clone() }, filled(value, texts, next))
            })
            .collect(),
        other => other.clone(),
    }
}

/// A manifest as YAML in which every special character is an escape.
fn ascii(manifest: &Value) -> String {
    let escaped =
        |character: char| if character > '~' { format!("\\U{:08x}", u32::from(character)) } else { character.into() };
    manifest.to_string().chars().map(escaped).collect()
}

/// Finds, by bisection, the slots whose texts an export accepts.
fn exportable(slots: &[usize], is_rejected: &dyn Fn(&[usize]) -> bool) -> Vec<usize> {
    if !is_rejected(slots) {
        return slots.to_vec();
    }
    let halves = slots.chunks(slots.len().div_ceil(2)).filter(|_| slots.len() > 1);
    halves.flat_map(|half| exportable(half, is_rejected)).collect()
}

/// Adds a line for each scalar, with its path. JSON in a string is part of the structure.
fn flatten(value: &Value, path: &str, replacements: &[(String, &str)], lines: &mut Vec<String>) {
    let replaced =
        |text: &str| replacements.iter().fold(text.to_owned(), |text, (marker, new)| text.replace(marker, new));
    match value {
        Value::Object(entries) => {
            entries
                .iter()
                .for_each(|(key, value)| flatten(value, &format!("{path}/{:?}", replaced(key)), replacements, lines));
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                // ACLs are sorted by name.
                let step = if path.ends_with("\"acls\"") { String::new() } else { index.to_string() };
                flatten(item, &format!("{path}/{step}"), replacements, lines);
            }
        }
        Value::String(text) => match serde_json::from_str(text) {
            Ok(nested @ (Value::Object(_) | Value::Array(_))) => flatten(&nested, path, replacements, lines),
            // A unit's description is one line of prose.
            _ if path.ends_with("\"Description\"") => {
                lines.push(format!(
                    "{path} {}\n",
                    replaced(text).replace(|character: char| !character.is_ascii_graphic(), "")
                ));
            }
            _ => lines.push(format!("{path} {:?}\n", replaced(text))),
        },
        other => lines.push(format!("{path} {other}\n")),
    }
}

#[cfg(test)]
mod read_back {
    use super::*;

    #[test]
    fn each_export_reads_back_the_same_text_and_nothing_more() {
        for seed in seeds(0..1) {
            check(seed, &Readers { tools: None });
        }
    }

    #[test]
    fn kubectl_and_compose_read_back_the_same_text() {
        let tools = std::env::var_os("TOPOLOGY_TEST_KUBERNETES")
            .expect("`cargo xtask test soak` sets TOPOLOGY_TEST_KUBERNETES");
        let readers = Readers { tools: Some(PathBuf::from(tools)) };
        for seed in seeds(0..4) {
            check(seed, &readers);
        }
    }
}
