//! Builds a script that registers the manifest's schemas, for deployments that do not run `topology apply`.

mod versions;

use std::collections::BTreeSet;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;
use topology::internal::ir::Topology;

use crate::resources::Resources;

/// The image that runs the script.
pub(crate) const IMAGE: &str = "curlimages/curl:8.15.0";

/// The maximum [`encoded_size`] of a file, so that each fits into a `ConfigMap`.
const PART_BYTES: usize = 200_000;

/// The start of the script, which logs in.
const SCRIPT_START: &str = include_str!("register.sh");

/// Shell functions that pin the current id of a key subject (`$2`) in a partitioning subject (`$1`), unless a pin
/// exists. They run before any schema is registered. Any response other than 200 or 404 ends the script.
const PIN_FUNCTIONS: &str = r#"latest_id() {
  answer=$(request --write-out ' %{http_code}' "$REGISTRY/subjects/$1/versions/latest") || exit 1
  case "$answer" in
    *' 200') printf '%s\n' "$answer" | sed -n 's/.*"id" *: *\([0-9][0-9]*\).*/\1/p' ;;
    *' 404') ;;
    *) echo "$answer" >&2; exit 1 ;;
  esac
}
pin() {
  pinned=$(latest_id "$1")
  id=$(latest_id "$2")
  if [ -z "$pinned" ] && [ -n "$id" ]; then sed "s/@ID@/$id/" pin.json | ask POST "/subjects/$1/versions" -; fi
}
"#;

/// The script, or a request body that it sends.
pub(crate) struct Part {
    pub(crate) name: String,
    pub(crate) text: String,
}

/// The request bodies, followed by the script that sends them to `$REGISTRY`. The script is idempotent.
pub(crate) fn parts(topology: &Topology, resources: &Resources) -> Vec<Part> {
    let (mut script, mut commands) = (SCRIPT_START.to_owned(), String::new());
    let mut parts = Vec::new();
    if !resources.pins.is_empty() || !topology.pinned_key_subjects().is_empty() {
        script += PIN_FUNCTIONS;
    }
    if !resources.pins.is_empty() {
        let body = json!({ "schema": resources.pin_schema.replace("\"ID\"", "@ID@") });
        parts.push(Part { name: "pin.json".to_owned(), text: format!("{body}\n") });
    }
    for (pin, subject) in &resources.pins {
        commands += &format!("pin {} {}\n", encoded(pin), encoded(subject));
    }
    if topology.declares_subjects() {
        script += versions::FUNCTIONS;
        commands += &versions::commands(topology, resources, &mut parts);
    } else {
        commands += &latest_versions(topology, resources, &mut parts);
    }
    if encoded_size(&script) + encoded_size(&commands) > PART_BYTES {
        commands = format!("commands=$({})\neval \"$commands\"\n", split("commands", &commands, &mut parts));
    }
    parts.push(Part { name: "register.sh".to_owned(), text: script + &commands });
    parts
}

/// The commands that register one version of each subject, with references to the latest versions.
fn latest_versions(topology: &Topology, resources: &Resources, parts: &mut Vec<Part>) -> String {
    let pinned_keys = topology.pinned_key_subjects();
    let mut commands = String::new();
    // The topology lists referenced subjects first. `resources` has an external subject only if it needs a stand-in.
    let mut seen = BTreeSet::new();
    for subject in topology.external_subjects().into_iter().chain(topology.subjects()) {
        let Some(spec) = resources.subjects.get(&subject.name).filter(|_| seen.insert(subject.name.clone())) else {
            continue;
        };
        let path = encoded(&subject.name);
        let requests = [
            ("PUT", format!("/config/{path}"), spec.config.as_ref()),
            ("POST", format!("/subjects/{path}/versions"), Some(&spec.version)),
        ];
        for (method, path, body) in requests {
            let Some(body) = body else { continue };
            if method == "POST" && pinned_keys.contains(&subject.name) {
                commands += &unless_registered(&subject.name);
            }
            let (name, text) = (format!("{}.json", parts.len() + 1), format!("{body}\n"));
            if encoded_size(&text) <= PART_BYTES {
                commands += &format!("ask {method} {path} {name}\n");
                parts.push(Part { name, text });
            } else {
                commands += &format!("{} | ask {method} {path} -\n", split(&name, &text, parts));
            }
        }
    }
    commands
}

/// The start of a command that runs only if a subject has no version.
fn unless_registered(subject: &str) -> String {
    format!("id=$(latest_id {})\n[ -n \"$id\" ] || ", encoded(subject))
}

/// Splits a string over several files, and returns the command that concatenates them.
fn split(name: &str, text: &str, parts: &mut Vec<Part>) -> String {
    let (mut command, first, mut free) = ("cat".to_owned(), parts.len(), 0);
    for character in text.chars() {
        if encoded_width(character) > free {
            let name = format!("{name}.{}", parts.len() - first + 1);
            command += &format!(" {name}");
            parts.push(Part { name, text: String::new() });
            free = PART_BYTES;
        }
        free -= encoded_width(character);
        parts.last_mut().expect("the first character starts a part").text.push(character);
    }
    command
}

/// An upper bound for the length of a string in JSON, whichever characters the encoder escapes.
pub(crate) fn encoded_size(text: &str) -> usize {
    text.chars().map(encoded_width).sum()
}

fn encoded_width(character: char) -> usize {
    match character {
        '"' | '\\' | '\n' => 2,
        ' '..='~' if !"<>&".contains(character) => 1,
        _ => 6 * character.len_utf16(),
    }
}

/// Encodes a subject as a URL path segment.
fn encoded(subject: &str) -> String {
    utf8_percent_encode(subject, NON_ALPHANUMERIC).to_string().replace("%2D", "-").replace("%2E", ".")
}
