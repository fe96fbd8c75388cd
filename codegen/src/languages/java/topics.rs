//! Generates the class `Topics`, with a constant for each topic, and the class `Schemas` behind it.

use std::collections::BTreeSet;

use topology::internal::ir::Partitioner;

use super::model::{Body, Branch, Class, Model, Union};
use super::packages::Claim;
use super::schemas::SchemaType;
use super::source::{Source, is_nullable, nullable, reference, simple_name};
use super::syntax::{comment, javadoc, list, literal, paragraphs};
use super::{names, runtime};
use crate::file::File;
use crate::internal::languages::description::{Alternative, Binding, Codec, Description};

const CHOICE: &str = "
    static Format<{{java}}> oneOf_{{name}}() {
        return Format.oneOf(List.of({{alternatives}}));
    }";
const ALTERNATIVE: &str = "
    new Format.Alternative<{{java}}, {{class}}>(
            {{subject}},
            {{method}}(),
            {{java}}.{{branch}}::new,
            it -> it instanceof {{java}}.{{branch}} branch ? branch.value() : null)";

/// A topic as the Java code names it.
pub(super) struct Topic<'d> {
    pub(super) binding: &'d Binding<'d>,
    /// The expression for its constant.
    pub(super) constant: String,
    /// The end of the names of its methods, as in `sendOrders`.
    pub(super) method: String,
    pub(super) key: Side,
    pub(super) value: Side,
}

/// The keys or the values of a topic.
pub(super) struct Side {
    /// Their type.
    pub(super) java: String,
    /// The expression for their `Format`.
    format: String,
}

impl Side {
    fn or_null(self, is_nullable: bool) -> Self {
        if is_nullable { Self { java: nullable(&self.java), format: self.format + ".orNull()" } } else { self }
    }
}

pub(super) struct Topics<'d> {
    pub(super) all: Vec<Topic<'d>>,
    types: Vec<SchemaType<'d>>,
    used: BTreeSet<usize>,
    /// The methods of `Schemas` for the topics with several schemas.
    choices: Vec<String>,
}

impl<'d> Topics<'d> {
    pub(super) fn new(description: &'d Description<'d>, model: &mut Model<'d>, types: Vec<SchemaType<'d>>) -> Self {
        let mut this = Self { all: Vec::new(), types, used: BTreeSet::new(), choices: Vec::new() };
        let written = description.topics.iter().map(|topic| topic.name);
        let constants = names::distinct(written.clone(), names::constant);
        let methods = names::distinct(written, names::capitalized);
        for ((binding, constant), method) in description.topics.iter().zip(constants).zip(methods) {
            let key = this.side(model, &binding.key, binding, &format!("{method}Key")).or_null(binding.null_keys);
            let mut value = this.side(model, &binding.value, binding, &method).or_null(binding.tombstones);
            if binding.type_header.is_some() {
                value.format += ".byTypeHeader()";
            }
            let constant = format!("{}.{constant}", reference(&model.packages.root, "Topics"));
            this.all.push(Topic { binding, constant, method, key, value });
        }
        this
    }

    /// `wanted` is the name of the interface that several schemas get.
    fn side(&mut self, model: &mut Model<'d>, codec: &Codec, topic: &Binding<'_>, wanted: &str) -> Side {
        let plain = |java: &str, name: &str| Side { java: code!(java), format: code!("Format.{{name}}", name) };
        let alternatives = match codec {
            Codec::Nothing => return plain("@Nullable Void", "NOTHING"),
            Codec::Bytes => return plain("byte[]", "BYTES"),
            Codec::String => return plain("String", "STRING"),
            Codec::Int => return plain("Integer", "INT"),
            Codec::Long => return plain("Long", "LONG"),
            Codec::Double => return plain("Double", "DOUBLE"),
            Codec::Unframed { schema } => return self.unframed(model, *schema),
            Codec::Registered { alternatives, .. } => alternatives,
        };
        self.used.extend(alternatives.iter().map(|alternative| alternative.schema));
        let Side { java, mut format } = match alternatives.as_slice() {
            [only] => self.only(model, only),
            _ => self.one_of(model, alternatives, topic, wanted),
        };
        // In the initializer of `Topics`, a problem with protobuf-java would make all topics unusable.
        if alternatives.iter().any(|alternative| self.types[alternative.schema].is_protobuf()) {
            format = code!("Format.lazy(() -> {{format}})", format);
        }
        Side { format: format + if is_nullable(&java) { ".orNull()" } else { "" }, java }
    }

    fn unframed(&mut self, model: &Model<'_>, schema: usize) -> Side {
        self.used.insert(schema);
        let of = &self.types[schema];
        let format = code!(
            if of.is_protobuf() {
                "Format.lazy(() -> Format.plainProtobuf({{schemas}}.{{method}}()))"
            } else {
                "Format.plainJson({{schemas}}.{{method}}())"
            },
            schemas = reference(&model.packages.root, "Schemas"),
            method = of.method,
        );
        Side { java: of.java().to_owned(), format }
    }

    fn only(&self, model: &Model<'_>, alternative: &Alternative) -> Side {
        let of = &self.types[alternative.schema];
        let format = code!(
            "Format.of({{subject}}, {{schemas}}.{{method}}())",
            subject = literal(&alternative.subject),
            schemas = reference(&model.packages.root, "Schemas"),
            method = of.method,
        );
        Side { java: of.java().to_owned(), format }
    }

    fn one_of(&mut self, model: &mut Model<'d>, all: &[Alternative], topic: &Binding<'_>, wanted: &str) -> Side {
        let package = model.packages.below(["events"]);
        let name = model.packages.claim(&package, Claim::of_manifest("topic", wanted, names::class(wanted)));
        let java = reference(&package, &name);
        let mut branches = Vec::new();
        let mut alternatives = Vec::new();
        for Alternative { schema, subject } in all {
            let of = &self.types[*schema];
            let class = of.java();
            let branch = Branch::free_name(simple_name(&of.generated), &name, &branches);
            alternatives.push(code!(ALTERNATIVE, java, class, subject = literal(subject), method = of.method, branch));
            branches.push(Branch { name: branch, java: class.to_owned(), encoding: None });
        }
        self.choices.push(code!(CHOICE, java, name, alternatives = list(alternatives)));
        let format = format!("{}.oneOf_{name}()", reference(&model.packages.root, "Schemas"));
        let doc = code!("One of the schemas of the topic {@code {{topic}}}.", topic = topic.name);
        let body = Body::Union(Union { branches, null: None, tag: None });
        model.classes.push(Class { package, name, doc, format: None, body });
        Side { java, format }
    }

    pub(super) fn files(&self, model: &Model<'_>) -> [File; 2] {
        let package = &model.packages.root;
        let constants = paragraphs(self.all.iter().map(Topic::declaration));
        let topics = code!(template!("Topics.java"), package, version = runtime::VERSION, constants);
        let types = paragraphs(self.used.iter().map(|schema| self.types[*schema].declaration(model)));
        let schemas = code!(template!("Schemas.java"), types, choices = paragraphs(self.choices.clone()));
        let file = |(name, text)| Source { package, name, nested: Vec::new(), text }.generated(&model.packages);
        [("Topics", topics), ("Schemas", schemas)].map(file)
    }
}

impl Topic<'_> {
    /// The type arguments of its `Topic` and of its messages.
    pub(super) fn type_arguments(&self) -> String {
        format!("{}, {}", self.key.java, self.value.java)
    }

    fn declaration(&self) -> String {
        let Binding { name, doc, max_message_bytes, .. } = self.binding;
        let doc = comment(&javadoc(*doc));
        let limit = max_message_bytes.and_then(|bytes| i32::try_from(bytes).ok());
        let limit = limit.map_or_else(|| code!("Topic.DEFAULT_MAX_MESSAGE_BYTES"), |bytes| bytes.to_string());
        let arguments = [literal(name), self.key.format.clone(), self.value.format.clone(), limit];
        let arguments = list(arguments.into_iter().chain(self.binding.key_version.map(|version| version.to_string())));
        let constant = self.constant.rsplit('.').next().unwrap_or_default();
        let template = "
            {{doc}}
            public static final Topic<{{types}}> {{constant}} = new Topic<{{explicit}}>({{arguments}}){{calls}};";
        let crc32 = (self.binding.partitioner == Partitioner::Crc32).then(|| ".withCrc32Partitioner()".to_owned());
        let codec = self.binding.compression.map(|codec| format!(".withCompression({})", literal(codec.as_str())));
        let headers = self.binding.headers.iter().map(|headers| {
            let texts: Vec<String> = headers.iter().flat_map(|(name, text)| [literal(name), literal(text)]).collect();
            format!(".withHeaders({})", texts.join(", "))
        });
        let calls: String = crc32.into_iter().chain(codec).chain(headers).collect();
        // The receiver of a call has no target type from which the type arguments could be inferred.
        let explicit = if calls.is_empty() { String::new() } else { self.type_arguments() };
        code!(template, doc, types = self.type_arguments(), constant, explicit, arguments, calls)
    }
}
