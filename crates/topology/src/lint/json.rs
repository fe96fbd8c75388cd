//! Finds the parts of JSON Schemas that have no Rust type, and wrong logical types.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{SchemaKind, Topology};
use crate::rule::Rule;

const ANY_JSON: Rule = Rule {
    code: "schema::any-json",
    severity: Severity::Advice,
    summary: "A part of a JSON Schema that is generated as `serde_json::Value`.",
    why: "No Rust type can express this part, so consumers must inspect the value at run time and producers can write \
          any JSON. The records on the wire are unaffected.",
    example: "\
schemas: { click: vague.json }
topics: { clicks: { value: click } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
schemas: { click: titled.json }
topics: { clicks: { value: click } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const LOGICAL_TYPE: Rule = Rule {
    code: "schema::json-logical-type",
    severity: Severity::Error,
    summary: "An `x-topology-type` that is unknown, or does not suit its JSON Schema.",
    why: "The keyword gives a string or an integer the generated type of a decimal, a UUID, a time or bytes.",
    example: "\
schemas: { price: unscaled.json }
topics: { prices: { value: price } }
producers: { web: { topics: [prices] } }
consumers: { log: { topics: [prices] } }
",
    fix: "\
schemas: { price: scaled.json }
topics: { prices: { value: price } }
producers: { web: { topics: [prices] } }
consumers: { log: { topics: [prices] } }
",
};

pub(super) const RULES: &[Rule] = &[ANY_JSON, LOGICAL_TYPE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    if !topology.schemas.iter().any(|schema| matches!(schema.kind, SchemaKind::Json { .. })) {
        return;
    }
    let types = topology.json_types();
    for misuse in &types.misuses {
        let finding = LOGICAL_TYPE.finding(misuse.message.clone()).label(misuse.location, "declared here");
        findings.push(finding.note(LOGICAL_TYPE.why).help(misuse.help.clone()));
    }
    for fallback in types.fallbacks() {
        findings.push(
            ANY_JSON
                .finding("part of a JSON Schema has no Rust type")
                .label(fallback.location, fallback.reason)
                .note("Generated code uses `serde_json::Value`, which consumers must inspect at run time.")
                .help("use a single type, or branches that differ in their type or in a property with a `const`"),
        );
    }
}
