//! Generates the methods of the class `Schemas`, each of which connects a registered schema to its Java type.

use schema::Format;
use topology::internal::ir::Topology;

use super::model::Model;
use super::protobuf::Protobuf;
use super::source::reference;
use super::syntax::{list, literal, long_literal};
use super::{avro, names};
use crate::internal::languages::description::{Contract, Description, Root, Schema};

const METHOD: &str = "
    static SchemaType<{{java}}> {{method}}() {
        {{check}}
        String schemaText =
                {{text}};
        Contract contract = new Contract({{contract}});
        return {{creation}}{{binding}};
    }";

/// A schema of the manifest as the Java code names it.
pub(super) struct SchemaType<'d> {
    schema: &'d Schema<'d>,
    /// The method of `Schemas` that returns it.
    pub(super) method: String,
    /// The generated type, which the run-time library also needs for the check of an existing class.
    pub(super) generated: String,
    /// The class in `package.java.classes`.
    existing: Option<String>,
}

impl<'d> SchemaType<'d> {
    /// The types of the description's schemas, in their order.
    pub(super) fn all(
        topology: &Topology,
        description: &'d Description<'d>,
        model: &Model<'_>,
        protobuf: &Protobuf<'_>,
    ) -> Vec<Self> {
        let existing = topology.schemas().filter(|(_, schema)| schema.has_root()).map(|(id, _)| {
            let (package, name) = topology.package().java.as_ref()?.classes.get(&id)?.value.rsplit_once('.')?;
            Some(reference(package, name))
        });
        let methods = names::distinct(description.schemas.iter().map(|schema| schema.name), names::member);
        let types = description.schemas.iter().zip(methods).zip(existing).map(|((schema, method), existing)| {
            let generated = match schema.root {
                Root::Definition(id) => model.boxed(&model.named(id)),
                Root::Message { file, full_name } => {
                    protobuf.reference(&description.proto_files[file].message_name(full_name, schema.contract.indexes))
                }
            };
            Self { schema, method, generated, existing }
        });
        types.collect()
    }

    /// The type that topics, handlers and producers use.
    pub(super) fn java(&self) -> &str {
        self.existing.as_deref().unwrap_or(&self.generated)
    }

    pub(super) fn is_protobuf(&self) -> bool {
        self.schema.contract.format == Format::Protobuf
    }

    pub(super) fn declaration(&self, model: &Model<'_>) -> String {
        let Schema { root, contract, .. } = self.schema;
        let class = &self.generated;
        // Before `withClass`, the return type does not help the inference.
        let argument = if self.existing.is_some() { format!("<{class}>") } else { String::new() };
        let (kind, creation) = match *root {
            Root::Definition(id) if contract.format == Format::Avro => {
                let functions = avro::functions(model, &model.named(id));
                ("AVRO", code!("SchemaType.{{argument}}avro(contract, {{functions}})", argument, functions))
            }
            Root::Definition(_) => (
                "JSON",
                code!("SchemaType.{{argument}}json(contract, {{class}}::read, {{class}}::write)", argument, class),
            ),
            Root::Message { .. } => ("PROTOBUF", code!("new ProtobufType<>(contract, {{class}}.parser())", class)),
        };
        code!(
            METHOD,
            java = self.java(),
            method = self.method,
            check = code!(if self.is_protobuf() { "Versions.requireProtobuf();" } else { "" }),
            text = long_literal(&contract.text),
            contract = contract_arguments(kind, contract),
            creation,
            binding = self.existing.as_ref().map_or_default(|class| format!(".withClass({class}.class)")),
        )
    }
}

fn contract_arguments(kind: &str, contract: &Contract<'_>) -> String {
    let string = |text: &str| if *text == *contract.text { "schemaText".to_owned() } else { long_literal(text) };
    let source = |name: &str, text: &str, refers_to: &[&str]| {
        let arguments = list([literal(name), string(text), list_of(refers_to.iter().map(|name| literal(name)))]);
        code!("new Contract.Source({{arguments}})", arguments)
    };
    list([
        code!("Contract.Kind.{{kind}}", kind),
        literal(&contract.name),
        source("", &contract.text, &contract.refers_to),
        list_of(contract.references.iter().map(|it| source(it.name, &it.text, &it.refers_to))),
        string(&contract.definition),
        list_of(contract.indexes.iter().map(u32::to_string)),
    ])
}

fn list_of(items: impl Iterator<Item = String>) -> String {
    code!("List.of({{items}})", items = list(items))
}
