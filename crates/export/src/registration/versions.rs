//! Registers the subjects of a manifest whose references may lead to other versions than the latest.
//!
//! Each registry has its own version numbers, so the script looks up every referenced schema by its content.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde_json::{Value, json};
use topology::internal::ir::{SubjectVersion, Topology, subject_relative_to};

use super::{Part, encoded, split, unless_registered};
use crate::resources::Resources;

/// Shell functions that read a schema of the subject `$1` from their input. `registered` prints its version. `earlier`
/// registers it if it is missing, unless the subject already has `$2` versions, after which it would be the latest.
pub(super) const FUNCTIONS: &str = r#"found() {
  answer=$(request --write-out ' %{http_code}' -H 'Content-Type: application/json' "$@") || exit 1
  case "$answer" in
    *' 200') printf '%s' "${answer% 200}" | tr -d '[:space:]' ;;
    *' 404') ;;
    *) echo "$answer" >&2; exit 1 ;;
  esac
}
registered() {
  schema=$(found --data @- "$REGISTRY/subjects/$1") || exit 1
  [ -n "$schema" ] || { echo "subject $1 does not have the referenced schema" >&2; exit 1; }
  printf '%s\n' "$schema" | sed 's/"references":\[[^]]*\]//; s/.*"version":\([0-9][0-9]*\).*/\1/'
}
earlier() {
  body=$(cat)
  schema=$(printf '%s' "$body" | found --data @- "$REGISTRY/subjects/$1") || exit 1
  [ -z "$schema" ] || return 0
  versions=$(found "$REGISTRY/subjects/$1/versions") || exit 1
  if [ "$(echo "$versions" | tr , ' ' | wc -w)" -ge "$2" ]; then
    echo "subject $1 lacks an earlier version that the manifest declares; run topology plan" >&2
    exit 1
  fi
  printf '%s' "$body" | ask POST "/subjects/$1/versions" -
}
"#;

type VersionKey<'v> = (&'v str, Option<u32>);

pub(super) fn commands(topology: &Topology, resources: &Resources, parts: &mut Vec<Part>) -> String {
    let versions = topology.subject_versions();
    let mut referenced: BTreeSet<VersionKey<'_>> = BTreeSet::new();
    for found in versions.iter().rev() {
        if resources.subjects.contains_key(&found.subject.name) || referenced.contains(&key(found)) {
            referenced.extend(targets(found));
        }
    }
    let variables: BTreeMap<VersionKey<'_>, usize> = referenced.into_iter().zip(1..).collect_map();
    let mut print = |body: &Value| split(&format!("{}.json", parts.len() + 1), &format!("{body}\n"), parts);
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    let pinned_keys = topology.pinned_key_subjects();
    let mut commands = String::new();
    for found in &versions {
        let spec = resources.subjects.get(&found.subject.name);
        let variable = variables.get(&key(found));
        if spec.is_none() && variable.is_none() {
            continue;
        }
        let path = encoded(&found.subject.name);
        let count = *counts.entry(&found.subject.name).and_modify(|count| *count += 1).or_insert(1);
        if let Some(config) = spec.and_then(|spec| spec.config.as_ref()).filter(|_| count == 1) {
            commands += &format!("{} | ask PUT /config/{path} -\n", print(config));
        }
        let used: Vec<usize> = targets(found).filter_map(|target| variables.get(&target).copied()).collect();
        let mut source = print(&body(topology, found, &used));
        for variable in used {
            source += &format!(r#" | sed "s/\"@{variable}@\"/$v{variable}/g""#);
        }
        if spec.is_some() && found.version.is_none() && pinned_keys.contains(&found.subject.name) {
            commands += &unless_registered(&found.subject.name);
        }
        match (spec, found.version) {
            (Some(_), Some(_)) => commands += &format!("{source} | earlier {path} {count}\n"),
            (Some(_), None) => commands += &format!("{source} | ask POST /subjects/{path}/versions -\n"),
            (None, _) => {}
        }
        commands.extend(variable.map(|variable| format!("v{variable}=$({source} | registered {path})\n")));
    }
    commands
}

fn key(found: &SubjectVersion) -> VersionKey<'_> {
    (found.subject.name.as_str(), found.version)
}

fn targets(found: &SubjectVersion) -> impl Iterator<Item = VersionKey<'_>> {
    found.subject.references.iter().zip(&found.pins).map(|((_, subject), pin)| (subject.as_str(), *pin))
}

/// The request for a version. The version of each reference is a placeholder for one of the shell's `variables`.
fn body(topology: &Topology, SubjectVersion { subject, .. }: &SubjectVersion, variables: &[usize]) -> Value {
    let references = subject.references.iter().zip(variables).map(|((name, to), variable)| {
        json!({ "name": name, "subject": subject_relative_to(to, &subject.name), "version": format!("@{variable}@") })
    });
    let references: Vec<Value> = references.collect();
    let mut body = json!({ "schema": &*subject.text, "schemaType": subject.format.as_str(), "references": references });
    let settings = subject.schema.map(|schema| &topology[schema].settings);
    if let Some(metadata) = settings.and_then(|settings| settings.metadata.as_ref()) {
        body["metadata"] = json!(metadata.value);
    }
    if let Some(rules) = settings.and_then(|settings| settings.rules.as_ref()) {
        body["ruleSet"] = json!(rules.value);
    }
    body
}
