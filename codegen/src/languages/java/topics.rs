//! Generates the class `Topics`, with a constant for each topic, and the class `Schemas` behind it.

use std::collections::BTreeSet;

use schema::Format;

use super::model::{Body, Branch, Class, Model, Union};
use super::protobuf::Protobuf;
use super::source::{Source, comment, doc_or, literal, long_literal, nullable, parenthesized};
use super::{avro, names};
use crate::file::File;
use crate::languages::description::{Alternative, Binding, Codec, Description, Root, Schema};

/// A topic as the Java code names it.
pub(super) struct Topic<'d> {
    pub(super) binding: &'d Binding<'d>,
    /// The expression for its constant.
    pub(super) constant: String,
    /// The end of the names of its methods, as in `sendOrders`.
    pub(super) method: String,
    pub(super) key: Side,
    pub(super) value: Side,
    key_version: Option<u32>,
}

/// The keys or the values of a topic.
pub(super) struct Side {
    /// Their type.
    pub(super) java: String,
    /// The expression for their `Format`.
    format: String,
}

pub(super) struct Topics<'d> {
    pub(super) all: Vec<Topic<'d>>,
    schemas: &'d [Schema<'d>],
    /// The class of each schema, and the method of `Schemas` that returns its `SchemaType`.
    types: Vec<(String, String)>,
    used: BTreeSet<usize>,
    /// The methods of `Schemas` for the topics with several schemas.
    choices: String,
}

impl<'d> Topics<'d> {
    pub(super) fn new(
        description: &'d Description<'d>,
        key_versions: &[Option<u32>],
        model: &mut Model<'d>,
        protobuf: &Protobuf<'_>,
    ) -> Self {
        let schemas = description.schemas.as_slice();
        let classes = schemas.iter().map(|schema| match schema.root {
            Root::Definition(id) => model.boxed(&model.named(id)),
            Root::Message { file, full_name } => {
                protobuf.marker(&description.proto_files[file].message_name(full_name, schema.contract.indexes))
            }
        });
        let types = classes.zip(names::distinct(schemas.iter().map(|schema| schema.name), names::member)).collect();
        let mut this = Self { all: Vec::new(), schemas, types, used: BTreeSet::new(), choices: String::new() };
        let written = description.topics.iter().map(|topic| topic.name);
        let constants = names::distinct(written.clone(), names::constant);
        let methods = names::distinct(written, names::capitalized);
        for (((binding, &key_version), constant), method) in
            description.topics.iter().zip(key_versions).zip(constants).zip(methods)
        {
            let key = this.side(model, &binding.key, binding, &format!("{method}Key"));
            let mut value = this.side(model, &binding.value, binding, &method);
            if binding.tombstones {
                value = Side { java: nullable(&value.java), format: value.format + ".orNull()" };
            }
            let constant = format!("‹{}.Topics›.{constant}", model.packages.root);
            this.all.push(Topic { binding, constant, method, key, value, key_version });
        }
        this
    }

    /// `wanted` is the name of the interface that several schemas get.
    fn side(&mut self, model: &mut Model<'d>, codec: &Codec, topic: &Binding<'_>, wanted: &str) -> Side {
        let plain = |java: &str, name: &str| Side { java: java.to_owned(), format: format!("‹Format›.{name}") };
        let alternatives = match codec {
            Codec::Nothing => return plain("‹?Void›", "NOTHING"),
            Codec::Bytes => return plain("byte[]", "BYTES"),
            Codec::String => return plain("‹String›", "STRING"),
            Codec::Int => return plain("‹Integer›", "INT"),
            Codec::Long => return plain("‹Long›", "LONG"),
            Codec::Registered { alternatives, .. } => alternatives,
        };
        self.used.extend(alternatives.iter().map(|alternative| alternative.schema));
        let schemas = format!("‹{}.Schemas›", model.packages.root);
        if let [Alternative { schema, subject }] = alternatives.as_slice() {
            let (class, method) = &self.types[*schema];
            let is_nullable =
                matches!(self.schemas[*schema].root, Root::Definition(id) if model.is_nullable(&model.named(id)));
            let or_null = if is_nullable { ".orNull()" } else { "" };
            return Side {
                java: class.clone(),
                format: format!("‹Format›.of({}, {schemas}.{method}()){or_null}", literal(subject)),
            };
        }
        let package = model.packages.below(["events"]);
        let name = model.packages.claim(&package, &names::class(wanted));
        let java = format!("‹{package}.{name}›");
        let (mut branches, mut arguments) = (Vec::new(), Vec::new());
        for Alternative { schema, subject } in alternatives {
            let (class, method) = &self.types[*schema];
            let label = class.trim_matches(['‹', '›']).rsplit(['.', '$']).next().unwrap_or_default();
            let branch = Branch::free_name(label, &name, &branches);
            let unwrap = format!("it -> it instanceof {java}.{branch} branch ? branch.value() : null");
            let parts = [literal(subject), format!("{method}()"), format!("{java}.{branch}::new"), unwrap];
            arguments.push(format!("new ‹Format›.Alternative<{java}, {class}>{}", parenthesized(parts)));
            branches.push(Branch { name: branch, java: class.clone(), encoding: None });
        }
        let list = parenthesized(arguments);
        self.choices +=
            &format!("static ‹Format›<{java}> oneOf_{name}() {{\nreturn ‹Format›.oneOf(‹List›.of{list});\n}}\n\n");
        let format = format!("{schemas}.oneOf_{name}()");
        let doc = format!("One of the schemas of the topic <code>{}</code>.", topic.name);
        model.classes.push(Class {
            package,
            name,
            doc,
            format: None,
            body: Body::Union(Union { branches, null: None }),
        });
        Side { java, format }
    }

    pub(super) fn files(&self, model: &Model<'_>) -> [File; 2] {
        let constants: String = self.all.iter().map(Topic::declaration).collect();
        let topics = format!(
            "/** The topics of the manifest, with the formats of their keys and values. */
            public final class Topics {{\n{constants}private Topics() {{}}\n}}"
        );
        let methods: String = self.used.iter().map(|schema| self.schema_type(model, *schema)).collect();
        let schemas = format!(
            "/** The schemas of the topics, as `topology apply` registers them. */
            final class Schemas {{\nprivate Schemas() {{}}\n\n{methods}{}}}",
            self.choices
        );
        let package = &model.packages.root;
        let file = |(name, text)| Source { package, name, nested: Vec::new(), text }.generated(&model.packages);
        [("Topics", topics), ("Schemas", schemas)].map(file)
    }

    fn schema_type(&self, model: &Model<'_>, schema: usize) -> String {
        let ((class, method), contract) = (&self.types[schema], &self.schemas[schema].contract);
        let source = |name: &str, text: &str, refers_to: &[&str]| {
            let refers_to = format!("‹List›.of{}", parenthesized(refers_to.iter().map(|name| literal(name))));
            format!("new ‹Contract›.Source{}", parenthesized([literal(name), long_literal(text), refers_to]))
        };
        let references = contract.references.iter().map(|it| source(it.name, &it.text, &it.refers_to));
        let (kind, creation) = match self.schemas[schema].root {
            Root::Definition(id) if contract.format == Format::Avro => {
                ("AVRO", format!("‹SchemaType›.avro(contract, {})", avro::functions(model, &model.named(id))))
            }
            Root::Definition(_) => ("JSON", format!("‹SchemaType›.json(contract, {class}::read, {class}::write)")),
            Root::Message { .. } => ("PROTOBUF", format!("new ‹ProtobufType›<>(contract, {class}.parser())")),
        };
        let arguments = parenthesized([
            format!("‹Contract›.Kind.{kind}"),
            literal(&contract.name),
            source("", &contract.text, &contract.refers_to),
            format!("‹List›.of{}", parenthesized(references)),
            long_literal(&contract.definition),
            format!("‹List›.of{}", parenthesized(contract.indexes.iter().map(u32::to_string))),
        ]);
        format!(
            "static ‹SchemaType›<{class}> {method}() {{
                ‹Contract› contract = new ‹Contract›{arguments};
                return {creation};
            }}\n\n"
        )
    }
}

impl Topic<'_> {
    /// The type arguments of its `Topic` and of its messages.
    pub(super) fn type_arguments(&self) -> String {
        format!("<{}, {}>", self.key.java, self.value.java)
    }

    fn declaration(&self) -> String {
        let Binding { name, doc, max_message_bytes, .. } = self.binding;
        let doc = comment(&doc_or(*doc, &format!("The topic <code>{name}</code>.")));
        let limit = max_message_bytes.and_then(|bytes| i32::try_from(bytes).ok());
        let limit = limit.map_or_else(|| "‹Topic›.DEFAULT_MAX_MESSAGE_BYTES".to_owned(), |bytes| bytes.to_string());
        let arguments = [literal(name), self.key.format.clone(), self.value.format.clone(), limit];
        let arguments = parenthesized(arguments.into_iter().chain(self.key_version.map(|version| version.to_string())));
        let constant = self.constant.rsplit('.').next().unwrap_or_default();
        format!(
            "{doc}\npublic static final ‹Topic›{} {constant} = new ‹Topic›<>{arguments};\n\n",
            self.type_arguments()
        )
    }
}
