//! Generates the Protobuf types as `protoc` does: a module that registers the descriptors, and a stub for type checkers.
//!
//! The official library creates the classes. `protoc` itself is not needed, so `generate` runs without it.

use std::collections::BTreeSet;

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto};

use super::names::{Names, built_in, has_word, is_keyword};
use super::source::{self, Import, block, bytes, list, string};
use crate::internal::languages::description::{Description, ProtoFile, Root};
use crate::internal::languages::template::fill;

/// The members that the library gives every message or enum.
const INHERITED: &str = "ByteSize Clear ClearExtension ClearField CopyFrom DESCRIPTOR DiscardUnknownFields Extensions \
                         FindInitializationErrors FromString HasExtension HasField IsInitialized ListFields MergeFrom \
                         MergeFromString ParseFromString SerializePartialToString SerializeToString SetInParent \
                         UnknownFields WhichOneof";
const OF_ENUMS: &str = "DESCRIPTOR Name Value ValueType as_integer_ratio bit_count bit_length conjugate denominator \
                        from_bytes imag is_integer items keys numerator real to_bytes values";
const ENUM_BASE: &str = include_str!("templates/enum.pyi.txt");

/// A message or an enum.
#[derive(Clone, Debug)]
pub(super) struct Declaration<'d> {
    pub(super) package: &'d str,
    /// Its enclosing messages and its name, separated by dots.
    pub(super) path: String,
    pub(super) file: &'d ProtoFile,
    content: Content<'d>,
    /// Whether it is the entry of a map whose values are of an enum that does not begin with 0. The library refuses
    /// such a map, so it becomes a list of entries, which has the same encoding.
    is_listed_entry: bool,
}

#[derive(Clone, Copy, Debug)]
enum Content<'d> {
    Message(&'d DescriptorProto),
    Enum(&'d EnumDescriptorProto),
}

impl Declaration<'_> {
    pub(super) fn full_name(&self) -> String {
        if self.package.is_empty() { self.path.clone() } else { format!("{}.{}", self.package, self.path) }
    }

    /// The module of the library that has this type, if it is a well-known one.
    fn library_module(&self) -> Option<String> {
        let name = self.file.name.rsplit('/').next()?.strip_suffix(".proto")?;
        self.file.text.is_none().then(|| format!("{name}_pb2"))
    }

    fn map_entry(&self) -> Option<&DescriptorProto> {
        let Content::Message(message) = self.content else { return None };
        let is_entry = message.options.as_ref().is_some_and(prost_types::MessageOptions::map_entry);
        (is_entry && !self.is_listed_entry).then_some(message)
    }
}

/// The types that get a name in the module `events`. Well-known types do only if they are the type of a schema.
pub(super) fn declarations<'d>(description: &'d Description<'d>) -> Vec<Declaration<'d>> {
    let is_root = |name: &str| {
        description.schemas.iter().any(|it| matches!(it.root, Root::Message { full_name, .. } if full_name == name))
    };
    let mut declared = all(description);
    declared.retain(|it| it.map_entry().is_none() && (it.file.text.is_some() || is_root(&it.full_name())));
    declared
}

fn all<'d>(description: &'d Description<'d>) -> Vec<Declaration<'d>> {
    fn add<'d>(found: &mut Vec<Declaration<'d>>, file: &'d ProtoFile, outer: &str, content: Content<'d>) {
        let (name, inner) = match content {
            Content::Message(message) => (message.name(), contents(&message.enum_type, &message.nested_type)),
            Content::Enum(declared) => (declared.name(), Vec::new()),
        };
        let path = format!("{outer}{name}");
        let package = file.descriptor.package();
        found.push(Declaration { package, path: path.clone(), file, content, is_listed_entry: false });
        for content in inner {
            add(found, file, &format!("{path}."), content);
        }
    }
    let mut found = Vec::new();
    for file in &description.proto_files {
        let FileDescriptorProto { enum_type, message_type, .. } = &file.descriptor;
        for content in contents(enum_type, message_type) {
            add(&mut found, file, "", content);
        }
    }
    let lacks_zero = |it: &&Declaration<'_>| matches!(it.content, Content::Enum(declared) if declared.value.first().is_some_and(|first| first.number() != 0));
    let enums: BTreeSet<String> = found.iter().filter(lacks_zero).map(|it| format!(".{}", it.full_name())).collect();
    for declared in &mut found {
        let value = declared.map_entry().and_then(|entry| entry.field.last());
        declared.is_listed_entry = value.is_some_and(|value| enums.contains(value.type_name()));
    }
    found
}

/// The encoded descriptor of a file, in which the listed entries are ordinary messages.
fn encoded(file: &ProtoFile, declared: &[Declaration<'_>]) -> Vec<u8> {
    let mut descriptor = FileDescriptorProto { source_code_info: None, ..file.descriptor.clone() };
    for entry in declared.iter().filter(|it| it.is_listed_entry && it.file.name == file.name) {
        clear_options(&mut descriptor.message_type, &entry.path);
    }
    schema::protobuf::encode(&descriptor)
}

fn clear_options(messages: &mut [DescriptorProto], path: &str) {
    let (name, rest) = path.split_once('.').unwrap_or((path, ""));
    match messages.iter_mut().find(|message| message.name() == name) {
        Some(message) if rest.is_empty() => message.options = None,
        Some(message) => clear_options(&mut message.nested_type, rest),
        None => {}
    }
}

fn contents<'d>(enums: &'d [EnumDescriptorProto], messages: &'d [DescriptorProto]) -> Vec<Content<'d>> {
    enums.iter().map(Content::Enum).chain(messages.iter().map(Content::Message)).collect()
}

pub(super) fn module(names: &Names<'_>) -> String {
    let declarations = declarations(names.description);
    let files = names.description.proto_files.iter().map(|file| {
        let lines: Vec<String> = encoded(file, &declarations).chunks(48).map(bytes).collect();
        block("_files.add(", &lines.join("\n"), ")") + "\n"
    });
    let types = declarations.iter().map(|declared| {
        let name = declared.full_name();
        let kind = if let Content::Enum(_) = declared.content { "enum" } else { "message" };
        format!("{} = _protobuf.{kind}({}, _files.pool)\n", names.protobuf[&name], string(&name))
    });
    let template = r#"
        _files = _protobuf.Files("{{package}}")
        {{files}}

        {{types}}
    "#;
    let body =
        fill!(template, package = names.package, files = files.collect::<String>(), types = types.collect::<String>());
    let imports = [("_protobuf", "from .runtime import protobuf as _protobuf")];
    source::module("The Protobuf types. Import them from `events`.", &[&imports], &body)
}

pub(super) fn stubs(names: &Names<'_>) -> String {
    let stubs = Stubs { names, all: all(names.description) };
    let classes = declarations(names.description).into_iter().map(|declared| stubs.class(&declared));
    let body = [ENUM_BASE.to_owned()].into_iter().chain(classes).collect::<Vec<_>>().join("\n");
    let mut modules: BTreeSet<String> = stubs.all.iter().filter_map(Declaration::library_module).collect();
    modules.insert("message".to_owned());
    let line = |module: &String| (format!("_{module}"), format!("from google.protobuf import {module} as _{module}"));
    let lines: Vec<(String, String)> = modules.iter().map(line).collect();
    let mut library: Vec<Import<'_>> = lines.iter().map(|(name, line)| (name.as_str(), line.as_str())).collect();
    library.push(("_containers", "from google.protobuf.internal import containers as _containers"));
    let standard = [
        ("_builtins", "import builtins as _builtins"),
        ("_abc", "import collections.abc as _abc"),
        ("_typing", "import typing as _typing"),
    ];
    let own = [("_self", "from . import _protobuf as _self")];
    // `isort` wants only one blank line after the imports of a stub.
    source::module("The Protobuf types.", &[&standard, &library, &own], &body).replacen("\n\n\nclass", "\n\nclass", 1)
}

struct Stubs<'a> {
    names: &'a Names<'a>,
    all: Vec<Declaration<'a>>,
}

impl Stubs<'_> {
    fn class(&self, declared: &Declaration<'_>) -> String {
        let class = &self.names.protobuf[&declared.full_name()];
        if let Some(module) = declared.library_module() {
            return format!("{class}: _typing.TypeAlias = _{module}.{}\n", declared.path);
        }
        let (base, body) = match declared.content {
            Content::Message(message) => ("_message.Message", self.message(declared, message)),
            Content::Enum(content) => {
                let values = content.value.iter().map(|value| value.name().to_owned());
                let values: Vec<String> = values.filter(|name| is_member(name, OF_ENUMS)).collect();
                let class = own_class(class, &values);
                let line = |name: &String| format!("{name}: _typing.ClassVar[{class}]\n");
                ("_Enum", values.iter().map(line).collect())
            }
        };
        let template = "
            class {{class}}({{base}}):
                {{body}}
        ";
        let body = if body.is_empty() { "..." } else { body.as_str() };
        fill!(template, class, base, body)
    }

    /// A field whose name is a keyword has no attribute, so it is reached with `getattr`, as in the stubs of `protoc`.
    fn message(&self, declared: &Declaration<'_>, message: &DescriptorProto) -> String {
        let enums = message.enum_type.iter().map(EnumDescriptorProto::name);
        let nested = enums.chain(message.nested_type.iter().map(DescriptorProto::name));
        let nested = nested.filter(|name| is_member(name, INHERITED));
        let class_of = |name| Some((name, self.names.protobuf.get(&format!("{}.{name}", declared.full_name()))?));
        let nested: Vec<(&str, &String)> = nested.filter_map(class_of).collect();
        let fields: Vec<_> = message.field.iter().filter(|field| is_member(field.name(), INHERITED)).collect();
        let members = nested.iter().map(|(name, _)| *name).chain(fields.iter().map(|field| field.name()));
        let members: Vec<String> = members.map(str::to_owned).collect();
        let mut body = String::new();
        for (name, class) in nested {
            body += &format!("{name}: _typing.TypeAlias = {}\n", own_class(class, &members));
        }
        let mut parameters = Vec::new();
        for field in &fields {
            let (name, (held, accepted)) = (field.name(), self.field(field, &members));
            let is_composite =
                field.label() == Label::Repeated || matches!(field.r#type(), Type::Message | Type::Group);
            body += &if is_composite {
                let template = "
                    @{{property}}
                    def {{name}}(self) -> {{held}}: ...
                ";
                let property = built_in("property", &members);
                fill!(template, property, name, held)
            } else {
                format!("{name}: {held}\n")
            };
            parameters.push(format!("{name}: {accepted} | None = ..."));
        }
        let receiver = if members.iter().any(|member| member == "self") { "_this, /" } else { "self" };
        let star = (!parameters.is_empty()).then_some("*");
        parameters.splice(..0, [receiver].into_iter().chain(star).map(str::to_owned));
        if fields.len() < message.field.len() {
            parameters.push(format!("**_others: {}", built_in("object", &members)));
        }
        body + &list("def __init__(", &parameters, ") -> None: ...", 1)
    }

    /// The type of a field's attribute, and that of its parameter.
    fn field(&self, field: &FieldDescriptorProto, members: &[String]) -> (String, String) {
        let is_message = |field: &FieldDescriptorProto| matches!(field.r#type(), Type::Message | Type::Group);
        if let Some([key, value]) = self.target(field).and_then(Declaration::map_entry).map(|it| it.field.as_slice()) {
            let container = if is_message(value) { "MessageMap" } else { "ScalarMap" };
            let types = format!("[{}, {}]", self.item(key, members), self.item(value, members));
            return (format!("_containers.{container}{types}"), format!("_abc.Mapping{types}"));
        }
        let item = self.item(field, members);
        let accepted =
            if field.r#type() == Type::Enum { format!("{item} | {}", built_in("str", members)) } else { item.clone() };
        if field.label() != Label::Repeated {
            return (item, accepted);
        }
        let container = if is_message(field) { "Composite" } else { "Scalar" };
        (format!("_containers.Repeated{container}FieldContainer[{item}]"), format!("_abc.Iterable[{accepted}]"))
    }

    fn item(&self, field: &FieldDescriptorProto, members: &[String]) -> String {
        let scalar = match (field.r#type(), self.target(field).map(|it| (it, it.library_module()))) {
            (_, Some((target, None))) => return own_class(&self.names.protobuf[&target.full_name()], members),
            (Type::Message | Type::Group, Some((target, Some(module)))) => return format!("_{module}.{}", target.path),
            (Type::Message | Type::Group, None) => return "_message.Message".to_owned(),
            (Type::Double | Type::Float, _) => "float",
            (Type::Bool, _) => "bool",
            (Type::String, _) => "str",
            (Type::Bytes, _) => "bytes",
            _ => "int",
        };
        built_in(scalar, members)
    }

    fn target(&self, field: &FieldDescriptorProto) -> Option<&Declaration<'_>> {
        let name = field.type_name().strip_prefix('.')?;
        self.all.iter().find(|it| name.ends_with(&it.path) && it.full_name() == name)
    }
}

/// Whether a stub can declare a member with this name.
fn is_member(name: &str, inherited: &str) -> bool {
    !name.starts_with('_') && !is_keyword(name) && !has_word(inherited, name)
}

/// How to name a class of the stub in a class that has these members, which may hide it.
fn own_class(class: &str, members: &[String]) -> String {
    if members.iter().any(|member| member == class) { format!("_self.{class}") } else { class.to_owned() }
}
