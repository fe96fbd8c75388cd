//! Prints the `.proto` files from which protoc generates the Java classes.
//!
//! They have the wire format and the comments of the schemas, and Java options. A name changes only where protoc would
//! refuse it or generate invalid Java. Services, extensions and custom options are omitted. The registry sees only the
//! original text.

use std::collections::{BTreeMap, BTreeSet};

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto};
use schema::internal::CollectMap as _;
use topology::internal::rust::NameKey;

use super::names;
use super::packages::{Claim, Packages, Role};
use super::source::reference;
use super::syntax::{block, lines, paragraphs};
use crate::file::File;
use crate::internal::languages::description::ProtoFile;
use crate::internal::languages::template::fill;
use crate::proto_set::declared_package;
use crate::render::HEADER;

/// The names that a class cannot have, besides keywords: protoc's code uses them, or Java restricts them.
const RESERVED: [&str; 8] = ["Builder", "com", "java", "permits", "record", "sealed", "var", "yield"];

/// A message or an enum.
struct Declared {
    file: usize,
    /// Its name and those of the enclosing messages, as they are printed.
    path: Vec<String>,
    /// For an enum, the printed name of each value.
    values: BTreeMap<String, String>,
    /// Whether it is an enum whose first value is not 0, which protoc refuses as the value of a map.
    lacks_zero: bool,
}

pub(super) struct Protobuf<'d> {
    files: &'d [ProtoFile],
    /// The Java package and the outer class of each file.
    java: Vec<(String, String)>,
    /// The types by their full names in the schemas, with a leading dot.
    types: BTreeMap<String, Declared>,
    root: String,
}

impl<'d> Protobuf<'d> {
    /// `paths` has the path in the project of each file.
    pub(super) fn new(files: &'d [ProtoFile], paths: &BTreeMap<String, String>, packages: &mut Packages) -> Self {
        let mut this = Self { files, java: Vec::new(), types: BTreeMap::new(), root: packages.root.clone() };
        for (index, file) in files.iter().enumerate() {
            let descriptor = &file.descriptor;
            let package = packages
                .below(["events", "protobuf"].into_iter().chain(declared_package(descriptor.package()).split('.')));
            let mut claim = |name: &str| {
                let key = NameKey::new(name, paths[&file.name].as_str());
                packages.claim(&package, Claim { key, wanted: name.to_owned(), role: Role::Protobuf })
            };
            this.declare((index, &scope(file), &[]), (&descriptor.message_type, &descriptor.enum_type), &mut claim);
            this.java.push((package, String::new()));
        }
        for (index, (file, (package, outer))) in files.iter().zip(&mut this.java).enumerate() {
            let stem = names::capitalized(file.name.rsplit('/').next().unwrap_or_default());
            let wanted = names::free(&stem, |name| this.types.values().any(|it| it.has_part(name)));
            // protoc refuses the name of a type in the same file, so a new type of that name changes the key.
            let own = names::free(&stem, |name| this.types.values().any(|it| it.file == index && it.has_part(name)));
            let key = NameKey::new(format!("file:{own}"), paths[&file.name].as_str());
            *outer = packages.claim(package, Claim { key, wanted, role: Role::Plain });
        }
        this
    }

    /// Names the types of one scope, and those inside them. `claim` makes a name unique in the scope.
    fn declare(
        &mut self,
        (file, scope, outer): (usize, &str, &[String]),
        (messages, enums): (&[DescriptorProto], &[EnumDescriptorProto]),
        claim: &mut dyn FnMut(&str) -> String,
    ) {
        let (root, is_printed) = (self.root.clone(), self.files[file].text.is_some());
        let mut path = |name: &str| {
            let is_refused =
                names::is_keyword(name) || RESERVED.contains(&name) || root.split('.').next() == Some(name);
            let legal = if is_refused { format!("{}Type", names::capitalized(name)) } else { name.to_owned() };
            let name = if is_printed { claim(&names::free(&legal, |it| outer.iter().any(|o| o == it))) } else { legal };
            [outer, &[name]].concat()
        };
        for message in messages {
            let (path, full_name) = (path(message.name()), format!("{scope}.{}", message.name()));
            let cases = message.oneof_decl.iter().map(|oneof| format!("{}Case", names::capitalized(oneof.name())));
            let mut taken: Vec<String> = cases.collect();
            let mut claim = |name: &str| {
                let name = names::free(name, |name| taken.iter().any(|it| it.eq_ignore_ascii_case(name)));
                taken.extend([name.clone(), format!("{name}OrBuilder")]);
                name
            };
            self.declare((file, &full_name, &path), (&message.nested_type, &message.enum_type), &mut claim);
            self.types.insert(full_name, Declared { file, path, values: BTreeMap::new(), lacks_zero: false });
        }
        for declared in enums {
            let path = path(declared.name());
            let values = value_names(declared, &path[outer.len()]);
            let lacks_zero = declared.value.first().is_some_and(|value| value.number() != 0);
            self.types.insert(format!("{scope}.{}", declared.name()), Declared { file, path, values, lacks_zero });
        }
    }

    /// The class of a message.
    pub(super) fn reference(&self, full_name: &str) -> String {
        let Some(Declared { file, path, .. }) = self.types.get(&format!(".{full_name}")) else {
            return reference("com.google.protobuf", "Empty");
        };
        let package = if self.files[*file].text.is_some() { &self.java[*file].0 } else { "com.google.protobuf" };
        reference(package, &path.join("$"))
    }

    pub(super) fn files(&self) -> Vec<File> {
        let printed = self.files.iter().enumerate().filter(|(_, file)| file.text.is_some());
        let print = |(index, file): (usize, &ProtoFile)| {
            let text = Printer { protobuf: self, file, imports: BTreeSet::new() }.file(index);
            File::generated(format!("generated/java/src/main/protobuf/{}", file.name), text)
        };
        printed.map(print).collect()
    }
}

impl Declared {
    fn has_part(&self, name: &str) -> bool {
        self.path.iter().any(|part| part == name)
    }
}

/// The prefix of the full names in a file.
fn scope(file: &ProtoFile) -> String {
    let package = file.descriptor.package();
    if package.is_empty() { String::new() } else { format!(".{package}") }
}

/// protoc refuses values with different numbers whose names differ only in case, underscores or the enum's prefix.
fn value_names(declared: &EnumDescriptorProto, enum_name: &str) -> BTreeMap<String, String> {
    let prefix = enum_name.replace('_', "").to_ascii_lowercase();
    let key = |name: &str| {
        let words: Vec<String> = name.split('_').filter(|it| !it.is_empty()).map(str::to_ascii_lowercase).collect();
        let skipped = (1..words.len()).find(|count| words[..*count].concat() == prefix).unwrap_or(0);
        words[skipped..].join("_")
    };
    let mut numbers: BTreeMap<String, i32> = BTreeMap::new();
    let name = |value: &prost_types::EnumValueDescriptorProto| {
        let is_refused =
            names::is_keyword(value.name()) || ["UNRECOGNIZED", "com", "java", "value"].contains(&value.name());
        let legal = if is_refused { format!("{}_", value.name()) } else { value.name().to_owned() };
        let name = names::free(&legal, |name| numbers.get(&key(name)).is_some_and(|number| *number != value.number()));
        numbers.insert(key(&name), value.number());
        (value.name().to_owned(), name)
    };
    declared.value.iter().map(name).collect_map()
}

/// A message with its full name and its path in the source information.
#[derive(Clone, Copy)]
struct Scope<'a> {
    message: &'a DescriptorProto,
    full_name: &'a str,
    path: &'a [i32],
}

struct Printer<'p> {
    protobuf: &'p Protobuf<'p>,
    file: &'p ProtoFile,
    imports: BTreeSet<usize>,
}

impl Printer<'_> {
    fn file(mut self, index: usize) -> String {
        let descriptor = &self.file.descriptor;
        let scope = scope(self.file);
        let mut types: Vec<String> = Vec::new();
        types.extend(descriptor.message_type.iter().zip(0..).map(|(it, at)| self.message(it, &scope, &[4, at])));
        types.extend(descriptor.enum_type.iter().zip(0..).map(|(it, at)| self.enumeration(it, &scope, &[5, at])));
        let imports = self.imports.iter().filter(|file| **file != index);
        let (java_package, outer) = &self.protobuf.java[index];
        // The specialized code for a group calls deprecated methods, and the compiler warns about each call.
        let size = if descriptor.message_type.iter().any(has_group) { "option optimize_for = CODE_SIZE;" } else { "" };
        fill!(
            template!("schema.proto"),
            header = HEADER,
            version = if self.is_proto3() { "3" } else { "2" },
            package = scope.strip_prefix('.').map_or_default(|name| format!("package {name};")),
            imports = lines(imports.map(|file| format!("import \"{}\";", self.protobuf.files[*file].name))),
            java_package,
            outer,
            size,
            types = paragraphs(types),
        )
    }

    fn is_proto3(&self) -> bool {
        self.file.descriptor.syntax() == "proto3"
    }

    fn comment(&self, path: &[i32]) -> String {
        let mut locations = self.file.descriptor.source_code_info.iter().flat_map(|info| &info.location);
        let location = locations.find(|location| location.path == path);
        let text = location.and_then(|it| it.leading_comments.as_ref().or(it.trailing_comments.as_ref()));
        let text = text.map_or("", String::as_str);
        lines(text.lines().map(|line| format!("//{}", line.replace(char::is_control, " "))))
    }

    fn name(&self, full_name: &str) -> &str {
        self.protobuf.types[full_name].path.last().map_or("", String::as_str)
    }

    fn message(&mut self, message: &DescriptorProto, scope: &str, path: &[i32]) -> String {
        let full_name = &format!("{scope}.{}", message.name());
        let body = self.body(Scope { message, full_name, path });
        lines([self.comment(path), block(&format!("message {}", self.name(full_name)), &body)])
    }

    fn body(&mut self, scope: Scope<'_>) -> String {
        let Scope { message, full_name, path } = scope;
        let oneof_of = |field: &FieldDescriptorProto| field.oneof_index.filter(|_| !field.proto3_optional());
        let mut fields = Vec::new();
        let mut printed = BTreeSet::new();
        for (field, at) in message.field.iter().zip(0..) {
            let Some(oneof) = oneof_of(field) else {
                fields.push(self.field(scope, field, at));
                continue;
            };
            let declared = message.oneof_decl.iter().zip(0..).find(|(_, index)| *index == oneof);
            if let Some((declared, _)) = declared.filter(|_| printed.insert(oneof)) {
                let members = message.field.iter().zip(0..).filter(|(field, _)| oneof_of(field) == Some(oneof));
                let members = lines(members.map(|(field, at)| self.field(scope, field, at)));
                fields.push(self.comment(&[path, &[8, oneof]].concat()));
                fields.push(block(&format!("oneof {}", member_name(declared.name(), oneof)), &members));
            }
        }
        let mut parts = vec![lines(fields)];
        for (nested, at) in message.nested_type.iter().zip(0..) {
            let own = format!("{full_name}.{}", nested.name());
            let is_group = message.field.iter().any(|field| field.r#type() == Type::Group && field.type_name() == own);
            if !is_group && !self.is_map(nested) {
                parts.push(self.message(nested, full_name, &[path, &[3, at]].concat()));
            }
        }
        for (declared, at) in message.enum_type.iter().zip(0..) {
            parts.push(self.enumeration(declared, full_name, &[path, &[4, at]].concat()));
        }
        paragraphs(parts)
    }

    fn field(&mut self, scope: Scope<'_>, field: &FieldDescriptorProto, at: i32) -> String {
        let comment = self.comment(&[scope.path, &[2, at]].concat());
        let label = match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if field.proto3_optional() || !self.is_proto3() && field.oneof_index.is_none() => {
                "optional "
            }
            Label::Optional => "",
        };
        let (name, rest) =
            (member_name(field.name(), field.number()), format!("= {}{}", field.number(), self.options(field)));
        let mut nested = scope.message.nested_type.iter().zip(0..);
        let declaration = match nested.find(|(it, _)| field.type_name() == format!("{}.{}", scope.full_name, it.name()))
        {
            Some((entry, _)) if self.is_map(entry) => {
                let value = self.type_name(&entry.field[1]);
                format!("map<{}, {value}> {name} {rest};", self.type_name(&entry.field[0]))
            }
            Some((message, at)) if field.r#type() == Type::Group => {
                let body =
                    self.body(Scope { message, full_name: field.type_name(), path: &[scope.path, &[3, at]].concat() });
                block(&format!("{label}group {} {rest}", self.name(field.type_name())), &body)
            }
            _ => format!("{label}{} {name} {rest};", self.type_name(field)),
        };
        lines([comment, declaration])
    }

    /// Whether a message is the entry of a map that protoc accepts. Any other map is printed as a list of entries.
    fn is_map(&self, message: &DescriptorProto) -> bool {
        message.options.as_ref().is_some_and(prost_types::MessageOptions::map_entry)
            && self.protobuf.types.get(message.field[1].type_name()).is_none_or(|it| !it.lacks_zero)
    }

    fn type_name(&mut self, field: &FieldDescriptorProto) -> String {
        let Some(Declared { file, path, .. }) = self.protobuf.types.get(field.type_name()) else {
            return field.r#type().as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase();
        };
        self.imports.insert(*file);
        format!("{}.{}", scope(&self.protobuf.files[*file]), path.join("."))
    }

    fn options(&self, field: &FieldDescriptorProto) -> String {
        let default = field.default_value.as_ref().map(|value| match field.r#type() {
            Type::String => quoted(value),
            // The descriptor has the escapes already.
            Type::Bytes => format!("\"{value}\""),
            Type::Enum => self.protobuf.types[field.type_name()].values.get(value).unwrap_or(value).clone(),
            _ => value.to_ascii_lowercase(),
        });
        let is_derived = |name: &&String| name.eq_ignore_ascii_case(&field.name().replace('_', ""));
        let declared = field.options.as_ref();
        let options = [
            default.map(|value| format!("default = {value}")),
            field
                .json_name
                .as_ref()
                .filter(|name| !is_derived(name))
                .map(|name| format!("json_name = {}", quoted(name))),
            declared.and_then(|options| options.packed).map(|is_packed| format!("packed = {is_packed}")),
            declared.filter(|options| options.deprecated()).map(|_| "deprecated = true".to_owned()),
        ];
        let options: Vec<String> = options.into_iter().flatten().collect();
        if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
    }

    fn enumeration(&self, declared: &EnumDescriptorProto, scope: &str, path: &[i32]) -> String {
        let full_name = format!("{scope}.{}", declared.name());
        let numbers: BTreeSet<i32> = declared.value.iter().map(prost_types::EnumValueDescriptorProto::number).collect();
        let alias = (numbers.len() < declared.value.len()).then(|| "option allow_alias = true;".to_owned());
        let values = declared.value.iter().zip(0..).map(|(value, at)| {
            let name = &self.protobuf.types[&full_name].values[value.name()];
            lines([self.comment(&[path, &[2, at]].concat()), format!("{name} = {};", value.number())])
        });
        let body = lines(alias.into_iter().chain(values));
        lines([self.comment(path), block(&format!("enum {}", self.name(&full_name)), &body)])
    }
}

fn has_group(message: &DescriptorProto) -> bool {
    message.field.iter().any(|field| field.r#type() == Type::Group) || message.nested_type.iter().any(has_group)
}

/// protoc derives no Java name from underscores alone.
fn member_name(name: &str, number: i32) -> String {
    if name.bytes().all(|byte| byte == b'_') { format!("underscore_{number}") } else { name.to_owned() }
}

fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.as_bytes()
            .iter()
            .map(|byte| match byte {
                b' '..=b'~' if !b"\"\\".contains(byte) => char::from(*byte).to_string(),
                _ => format!("\\{byte:03o}"),
            })
            .collect::<String>()
    )
}
