//! Checks that the serializer of a producer without generated code can find a Protobuf schema in the registry.

use schema::Document;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{ProtobufForm, Schema, Side, Topology};
use crate::rule::Rule;

macro_rules! stock_producer {
    ($form:literal) => {
        concat!(
            "defaults: { schemas: { protobuf: ",
            $form,
            " } }\n",
            "schemas: { ticket: ticket.proto }\n",
            "topics: { tickets: { key: string, value: ticket } }\n",
            "producers: { portal: { topics: [tickets], external: true } }\n",
            "consumers: { desk: { topics: [tickets], external: true } }\n"
        )
    };
}

const NOT_COMPILED: Rule = Rule {
    code: "schema::not-compiled",
    severity: Severity::Warning,
    summary: "A Protobuf schema that is registered as written, although a stock serializer looks it up.",
    why: "A serializer sends the compiled descriptor, in which names are fully qualified, and a registry compares \
          texts. The serializer fails with \"Schema not found\", or registers a second version if it may.",
    example: stock_producer!("source"),
    fix: stock_producer!("compiled"),
};

pub(super) const RULES: &[Rule] = &[NOT_COMPILED];

/// Reports only the first such schema, because one key corrects all of them.
pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let stock = topology.services.iter().filter(|service| !service.has_generated_code());
    let mut outputs = stock.flat_map(|service| service.writes().map(move |topic| (service, topic)));
    let finding = outputs.find_map(|(service, written)| {
        let topic = Some(&topology[written.value]).filter(|topic| topic.external.is_none())?;
        let sides = [Side::Key, Side::Value].into_iter().filter(|side| !topic.is_unframed(*side));
        let mut schemas = sides.flat_map(|side| topology.named(topic, side)).map(|(id, _)| &topology[id]);
        let schema = schemas.find(|schema| topology.protobuf_form == ProtobufForm::Source && is_hidden(schema))?;
        Some(
            NOT_COMPILED
                .finding(format!("the serializer of `{}` will not find schema `{}`", service.name, schema.name))
                .label(written.location, "it looks the schema up in compiled form")
                .label(schema.declared, "this is registered as written")
                .help(
                    "add `defaults: { schemas: { protobuf: compiled } }`; for a version that is already registered, \
                     give the serializer `use.latest.version=true`",
                ),
        )
    });
    findings.extend(finding);
}

/// Whether a lookup of the compiled schema misses its source text.
fn is_hidden(schema: &Schema) -> bool {
    let is_normalized = schema.settings.normalize.as_ref().is_some_and(|flag| flag.value);
    matches!(&*schema.document, Document::Protobuf(file) if !is_normalized && file.compiled() != file.canonical())
}
