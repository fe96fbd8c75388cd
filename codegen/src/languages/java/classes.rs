//! Declares the records, enums and sealed interfaces of the model.

use std::collections::BTreeSet;

use schema::Format;
use topology::internal::ir::Topology;

use super::model::{Body, Class, Model, Shape, Union};
use super::source::{Source, is_nullable, is_primitive, nullable};
use super::syntax::{block, comment, lines, list, literal, paragraphs};
use super::{avro, json, names, records};
use crate::file::File;

const AVRO_CODEC: &str = "
    /** Reads Avro's binary encoding, without the schema id that a topic adds. */
    {{modifiers}} {{class}} read(AvroReader in) {
        {{read}}
    }

    {{modifiers}} void write(AvroWriter out, {{class}} value) {
        {{write}}
    }";
const JSON_CODEC: &str = "
    {{modifiers}} {{class}} read(JsonReader in, JsonNode node) {
        {{read}}
    }

    {{modifiers}} void write(JsonWriter out, {{class}} value) {
        {{write}}
    }";

pub(super) fn files(topology: &Topology, model: &Model<'_>) -> Vec<File> {
    let file = |(id, class): (usize, &Class<'_>)| {
        let source = source(model, class, &BTreeSet::new())?;
        let reserved = reserved_fields(topology, model, id, &source);
        let source = if reserved.is_empty() { source } else { self::source(model, class, &reserved)? };
        Some(source.generated(&model.packages))
    };
    model.classes.iter().enumerate().filter_map(file).collect()
}

/// The fields, such as `org`, that get a number because they could hide a package.
///
/// The released rule considers all classes of the record's package, so the lock file keeps its result.
fn reserved_fields(topology: &Topology, model: &Model<'_>, id: usize, source: &Source<'_>) -> BTreeSet<String> {
    let Body::Record(record) = &model.classes[id].body else { return BTreeSet::new() };
    let fields: BTreeSet<String> = record.fields.iter().map(|(field, _)| names::member(&field.name)).collect();
    let candidates: Vec<String> = source.roots().intersection(&fields).cloned().collect();
    let keys = candidates.iter().map(|field| model.keys[id].part(field)).collect();
    let scope = model.packages.scope(topology, &format!("{}.{}", source.package, source.name), keys);
    let shadowing = source.shadowing_roots(&model.packages);
    let name = |field: &String| if shadowing.contains(field) { format!("{field}_2") } else { field.clone() };
    let locked = scope.keep(|items| items.iter().map(|item| name(&candidates[*item])).collect());
    candidates.into_iter().filter(|field| !locked.contains(field)).chain(source.qualified_roots()).collect()
}

/// `reserved` are the names that no field may have.
fn source<'c>(model: &Model<'_>, class: &'c Class<'_>, reserved: &BTreeSet<String>) -> Option<Source<'c>> {
    let (text, nested) = match &class.body {
        Body::Record(fields) => (records::declaration(model, class, fields, reserved), vec!["Builder".to_owned()]),
        Body::Enum(symbols) => (enumeration(class, symbols), Vec::new()),
        Body::Fixed(size) => (fixed(class, *size), Vec::new()),
        Body::Union(union) => (sealed(model, class, union), union.branches.iter().map(|it| it.name.clone()).collect()),
        Body::Alias(shape) if class.format == Some(Format::Json) => (alias(model, class, shape), Vec::new()),
        Body::Alias(_) | Body::Native => return None,
    };
    Some(Source { package: &class.package, name: &class.name, nested, text })
}

/// The static methods `read` and `write`, with these bodies.
pub(super) fn codec(class: &Class<'_>, read: &str, write: &str) -> String {
    let template = if class.format == Some(Format::Avro) { AVRO_CODEC } else { JSON_CODEC };
    let (modifiers, class) = match class.body {
        Body::Union(Union { null: Some(_), .. }) => ("static", nullable(&class.reference())),
        Body::Union(_) => ("static", class.reference()),
        _ => ("public static", class.reference()),
    };
    code!(template, modifiers, class, read, write)
}

/// The statement that refuses null; empty for a type that is primitive or nullable.
pub(super) fn null_check(java: &str, name: &str) -> String {
    if is_primitive(java) || is_nullable(java) {
        return String::new();
    }
    code!(r#"Objects.requireNonNull({{name}}, "{{name}}");"#, name)
}

/// The compact constructor of a record; empty without checks.
pub(super) fn constructor(name: &str, checks: &str) -> String {
    if checks.is_empty() { String::new() } else { block(&format!("public {name}"), checks) }
}

fn enumeration(class: &Class<'_>, symbols: &[String]) -> String {
    let codec = match class.format {
        Some(Format::Avro) => codec(class, "return all[in.readIndex(all.length)];", "out.writeLong(value.ordinal());"),
        _ => codec(class, "return all[in.readSymbol(node, symbols)];", "out.writeString(value.symbol());"),
    };
    code!(
        template!("Enum.java"),
        doc = comment(&class.doc),
        name = class.name,
        constants = names::distinct(symbols.iter().map(String::as_str), names::constant).join(",\n"),
        symbols = list(symbols.iter().map(|symbol| literal(symbol))),
        codec,
    )
}

fn fixed(class: &Class<'_>, size: u32) -> String {
    let check = r#"
        if (value.get().length != {{size}}) {
            throw new IllegalArgumentException("expected {{size}} bytes, found " + value.get().length);
        }"#;
    let read = format!("return new {}(in.readFixed({size}));", class.name);
    wrapper(class, &code!("Bytes"), &code!(check, size), &codec(class, &read, "out.writeFixed(value.value);"))
}

fn alias(model: &Model<'_>, class: &Class<'_>, shape: &Shape) -> String {
    let java = model.java(shape);
    let read = format!("return new {}({});", class.name, json::read(model, shape, 0));
    let write = json::write(model, shape, "value.value", 0) + ";";
    wrapper(class, &java, &null_check(&java, "value"), &codec(class, &read, &write))
}

/// A record around one value.
fn wrapper(class: &Class<'_>, java: &str, check: &str, members: &str) -> String {
    code!(
        template!("Record.java"),
        doc = comment(&class.doc),
        name = class.name,
        parameters = format!("{java} value"),
        constants = "",
        constructor = constructor(&class.name, check),
        members,
    )
}

fn sealed(model: &Model<'_>, class: &Class<'_>, union: &Union) -> String {
    let name = &class.name;
    let records = union.branches.iter().map(|branch| {
        let head = format!("record {}({} value) implements {name}", branch.name, branch.java);
        block(&head, &constructor(&branch.name, &null_check(&branch.java, "value")))
    });
    let write = write_union(model, class, union);
    let codec = match class.format {
        Some(Format::Avro) => codec(class, &avro::read_union(model, union), &write),
        Some(_) => codec(class, &json::read_union(model, name, union), &write),
        None => String::new(),
    };
    let modifiers = if union.branches.is_empty() { "public" } else { "public sealed" };
    let template = "
        {{doc}}
        {{modifiers}} interface {{name}} {
            {{records}}

            {{codec}}
        }";
    code!(template, doc = comment(&class.doc), modifiers, name, records = paragraphs(records), codec)
}

fn write_union(model: &Model<'_>, class: &Class<'_>, union: &Union) -> String {
    let write_index = |index: usize| format!("out.writeLong({index});");
    let cases = union.branches.iter().filter_map(|branch| {
        let (index, shape) = branch.encoding.as_ref()?;
        let write = match class.format {
            Some(Format::Avro) => lines([write_index(*index), avro::write(model, shape, "branch.value()", 0)]),
            _ => json::write(model, shape, "branch.value()", 0) + ";",
        };
        Some(block(&format!("if (value instanceof {} branch)", branch.name), &write))
    });
    let null = union.null.map(|index| block("if (value == null)", &write_index(index)));
    let write = null.into_iter().chain(cases).collect::<Vec<_>>().join(" else ");
    if union.null.is_some() { write } else { lines([null_check(&class.reference(), "value"), write]) }
}
