//! Reads exported YAML files as plain values, so that an export can be compared with the one that it replaces.

use serde_json::Value as Json;

use crate::diagnostic::Severity;
use crate::findings::Findings;
use crate::source::Sources;
use crate::syntax::{self, Kind, Value};

/// The documents of a file that are not empty; `None` if it is not YAML.
pub fn read(text: &str) -> Option<Vec<Json>> {
    let mut findings = Findings::new();
    let tree = syntax::parse_all(Sources::default().add("", ""), text, &mut findings);
    let is_valid = findings.finish().iter().all(|finding| finding.severity < Severity::Error);
    is_valid.then(|| tree.documents().map(json).filter(|document| !document.is_null()).collect())
}

fn json(value: Value<'_>) -> Json {
    match value.kind() {
        Kind::Null | Kind::Unusable => Json::Null,
        Kind::Scalar(scalar) => {
            let literal = scalar.is_plain.then(|| serde_json::from_str(&scalar.text).ok()).flatten();
            literal.unwrap_or_else(|| Json::from(&*scalar.text))
        }
        Kind::Mapping(entries) => entries.iter().map(|(key, value)| (key.text(), json(value))).collect(),
        Kind::Sequence(items) => items.iter().map(json).collect(),
    }
}
