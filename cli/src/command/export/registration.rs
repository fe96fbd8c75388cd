//! What a registry has to be asked so that it has the schemas of the manifest: for places where nobody runs `topology apply`.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use provision::desired::{Desired, DesiredSubject, Partitioning};
use provision::registry::{NewSchema, SchemaReference};
use serde_json::{Value, json};
use topology::Topology;
use topology::ir::Environment;

/// A program in an image that speaks HTTP.
pub(super) const IMAGE: &str = "curlimages/curl:8.15.0";

/// Shell functions that pin the current id of a key subject (`$2`) in a partitioning subject (`$1`), unless that exists. They run
/// before any schema is registered. Any answer other than a version or 404 ends the script.
const PIN: &str = r#"latest_id() {
  answer=$(curl --silent --show-error --retry 60 --retry-connrefused --retry-delay 2 --write-out ' %{http_code}' \
    "$REGISTRY/subjects/$1/versions/latest") || exit 1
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

/// A file that the script sends, or the script.
pub(super) struct Part {
    pub(super) name: String,
    pub(super) text: String,
}

/// A script, last, and what it sends to the registry in `$REGISTRY`. Running it again changes nothing.
pub(super) fn parts(topology: &Topology, environment: &Environment) -> Vec<Part> {
    let mut script = "set -eu\ncd \"$(dirname \"$0\")\"\nask() {\n  curl --silent --show-error --fail-with-body --retry 60 --retry-connrefused \
                      --retry-delay 2 \\\n    -X \"$1\" -H 'Content-Type: application/json' --data \"@$3\" \"$REGISTRY$2\"\n  echo\n}\n"
        .to_owned();
    let mut parts = Vec::new();
    let Desired { subjects: desired, partitioning, .. } = Desired::for_environment(topology, environment);
    if !partitioning.pins.is_empty() {
        script += PIN;
        let body = json!({ "schema": Partitioning::pin_schema("ID").replace("\"ID\"", "@ID@") });
        parts.push(Part { name: "pin.json".to_owned(), text: format!("{body}\n") });
    }
    for (pin, subjects) in &partitioning.pins {
        for subject in subjects {
            script += &format!("pin {} {}\n", encoded(pin.as_str()), encoded(subject.as_str()));
        }
    }
    // References come first in the topology's own order.
    for subject in topology.subjects() {
        let Some((_, declared)) = desired.iter().find(|(name, _)| name.as_str() == subject.name) else { continue };
        let path = encoded(&subject.name);
        let settings = settings(declared);
        let requests = [
            ("PUT", format!("/config/{path}"), settings),
            ("POST", format!("/subjects/{path}/versions"), Some(json!(body(declared)))),
        ];
        for (method, path, body) in requests {
            let Some(body) = body else { continue };
            let name = format!("{}.json", parts.len() + 1);
            script += &format!("ask {method} {path} {name}\n");
            parts.push(Part { name, text: format!("{body}\n") });
        }
    }
    parts.push(Part { name: "register.sh".to_owned(), text: script });
    parts
}

/// The name of a subject as a segment of a path.
fn encoded(subject: &str) -> String {
    utf8_percent_encode(subject, NON_ALPHANUMERIC).to_string().replace("%2D", "-").replace("%2E", ".")
}

fn body(subject: &DesiredSubject) -> NewSchema {
    let references = subject.references.iter().map(|to| SchemaReference {
        name: to.name.clone(),
        subject: to.subject.as_str().to_owned(),
        // The latest, which was registered before.
        version: -1,
    });
    NewSchema {
        schema: subject.schema.clone(),
        schema_type: Some(subject.format.as_str().to_owned()),
        references: references.collect(),
        metadata: subject.metadata.as_ref().map(|metadata| json!(metadata)),
        rule_set: subject.rules.as_ref().map(|rules| json!(rules)),
        ..NewSchema::default()
    }
}

/// What the subject is held to, where the manifest says so.
fn settings(subject: &DesiredSubject) -> Option<Value> {
    let said = [
        ("compatibility", subject.compatibility.map(|level| json!(level))),
        ("compatibilityPolicy", subject.policy.map(|policy| json!(policy))),
        ("compatibilityGroup", subject.group.as_ref().map(|group| json!(group))),
        ("normalize", subject.normalize.map(|normalize| json!(normalize))),
    ];
    let said: serde_json::Map<String, Value> =
        said.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    (!said.is_empty()).then(|| said.into())
}
