//! Declares the records, enums and sealed interfaces of the model.

use std::collections::BTreeSet;

use schema::Format;
use topology::rust::ident::allocate;

use super::model::{Body, Class, Model, Record, Shape, Union};
use super::source::{Source, comment, doc_or, escape_doc, literal, nullable, parenthesized};
use super::{avro, defaults, json, names};
use crate::file::File;

/// The JVM's limit for the parameters of a constructor, of which a `long` or a `double` counts twice.
const MAX_SLOTS: usize = 254;

/// A component of a record.
struct Component {
    name: String,
    java: String,
    boxed: String,
    /// Javadoc.
    doc: String,
    /// The value that a builder begins with; none if the component must be set.
    initial: Option<String>,
}

/// The expressions that read the components of a record, in order, and the statements around them.
pub(super) struct RecordCodec {
    /// Members of the class that the expressions use.
    pub(super) constants: String,
    pub(super) before: String,
    pub(super) values: Vec<String>,
    /// The function that receives the new record; empty if there is none.
    pub(super) after: &'static str,
    /// The statements that write `value`.
    pub(super) write: String,
}

pub(super) fn files(model: &Model<'_>) -> Vec<File> {
    let file = |class: &Class<'_>| {
        let source = source(model, class, &BTreeSet::new())?;
        let hidden = source.qualified_roots(&model.packages);
        let source = if hidden.is_empty() { source } else { self::source(model, class, &hidden)? };
        Some(source.generated(&model.packages))
    };
    model.classes.iter().filter_map(file).collect()
}

/// `reserved` are the names that no field may have.
fn source<'c>(model: &Model<'_>, class: &'c Class<'_>, reserved: &BTreeSet<String>) -> Option<Source<'c>> {
    let (text, nested) = match &class.body {
        Body::Record(fields) => (record(model, class, fields, reserved), vec!["Builder".to_owned()]),
        Body::Enum(symbols) => (enumeration(class, symbols), Vec::new()),
        Body::Fixed(size) => (fixed(class, *size), Vec::new()),
        Body::Union(union) => (sealed(model, class, union), union.branches.iter().map(|it| it.name.clone()).collect()),
        Body::Alias(shape) if class.format == Some(Format::Json) => (alias(model, class, shape), Vec::new()),
        Body::Alias(_) | Body::Native => return None,
    };
    Some(Source { package: &class.package, name: &class.name, nested, text })
}

/// The static methods `read` and `write`, with these bodies.
fn codec(class: &Class<'_>, read: &str, write: &str) -> String {
    let (inputs, output, noun) = match class.format {
        Some(Format::Avro) => ("‹AvroReader› in", "‹AvroWriter›", "Avro's binary encoding"),
        _ => ("‹JsonReader› in, ‹JsonNode› node", "‹JsonWriter›", "JSON"),
    };
    let (public, own) = match class.body {
        Body::Union(Union { null: Some(_), .. }) => ("", nullable(&class.marker())),
        Body::Union(_) => ("", class.marker()),
        _ => ("public ", class.marker()),
    };
    format!(
        "/** Reads a value from {noun}. The codecs of topics call this. */
        {public}static {own} read({inputs}) {{\n{read}\n}}

        /** Writes a value in {noun}. The codecs of topics call this. */
        {public}static void write({output} out, {own} value) {{\n{write}\n}}"
    )
}

fn components(model: &Model<'_>, record: &Record<'_>, reserved: &BTreeSet<String>) -> Vec<Component> {
    let mut written: Vec<&str> = record.fields.iter().map(|(field, _)| field.name.as_str()).collect();
    written.extend(record.rest.as_ref().map(|_| "additional_properties"));
    let mut names = allocate(&written, names::member, reserved).into_iter();
    let mut components = Vec::new();
    for ((field, shape), name) in record.fields.iter().zip(&mut names) {
        let (is_nullable, boxed) = (model.is_nullable(shape), model.boxed(shape));
        let (java, boxed, initial) = if field.is_required {
            let initial = match field.default {
                Some(default) => defaults::expression(model, shape, default),
                None => is_nullable.then(|| "null".to_owned()),
            };
            (model.java(shape), boxed, initial)
        } else if is_nullable {
            let java = format!("‹JsonNullable›<{}>", boxed.replacen("‹?", "‹", 1));
            (java.clone(), java, Some("‹JsonNullable›.absent()".to_owned()))
        } else {
            (nullable(&boxed), nullable(&boxed), Some("null".to_owned()))
        };
        let doc = doc_or(field.doc.as_deref(), &format!("The field <code>{}</code>.", escape_doc(&field.name)));
        components.push(Component { name, java, boxed, doc, initial });
    }
    components.extend(record.rest.iter().zip(names).map(|(rest, name)| {
        let java = format!("‹Map›<‹String›, {}>", model.boxed(rest));
        let doc = "The properties that the schema does not declare.".to_owned();
        Component { name, java: java.clone(), boxed: java, doc, initial: Some("‹Map›.of()".to_owned()) }
    }));
    components
}

fn record(model: &Model<'_>, class: &Class<'_>, record: &Record<'_>, reserved: &BTreeSet<String>) -> String {
    let (name, components) = (&class.name, components(model, record, reserved));
    let values: Vec<String> = components.iter().map(|it| format!("value.{}", it.name)).collect();
    let RecordCodec { constants, before, values, after, write } = match class.format {
        Some(Format::Avro) => avro::record(model, record, &values),
        _ => json::record(model, record, &values),
    };
    let slots = components.iter().map(|it| if matches!(it.java.as_str(), "long" | "double") { 2 } else { 1 });
    let (head, created, built) = if slots.sum::<usize>() <= MAX_SLOTS {
        let arguments = components.iter().map(|it| if it.is_primitive() { it.checked("") } else { it.name.clone() });
        (record_head(class, &components), format!("new {name}{}", parenthesized(values)), parenthesized(arguments))
    } else {
        let calls: String =
            components.iter().zip(values).map(|(it, value)| format!("\n.{}({value})", it.name)).collect();
        (class_head(class, &components), format!("builder(){calls}\n.build()"), "(this)".to_owned())
    };
    let read = if after.is_empty() {
        format!("{before}\nreturn {created};")
    } else {
        format!("{before}\nreturn {after}({created});")
    };
    let copies: String = components.iter().map(|it| format!("\n.{0}({0})", it.name)).collect();
    let fields: String = components.iter().map(Component::builder_field).collect();
    let setters: String = components.iter().map(Component::setter).collect();
    let codec = codec(class, &read, &write);
    format!(
        "{head}
        {constants}

        /** Creates a builder in which each field has its default. */
        public static Builder builder() {{
            return new Builder();
        }}

        /** Creates a builder with the fields of this value. */
        public Builder toBuilder() {{
            return builder(){copies};
        }}

        {codec}

        /** Builds a value. Code that uses it still compiles when the schema gains an optional field. */
        public static final class Builder {{
            {fields}
            private Builder() {{}}

            {setters}
            /** Creates the value. Every field that has no default and is not nullable must have been set. */
            public {name} build() {{
                return new {name}{built};
            }}
        }}
        }}"
    )
}

fn record_head(class: &Class<'_>, components: &[Component]) -> String {
    let tags: String = components.iter().map(|it| format!("\n@param {} {}", it.name, it.doc)).collect();
    let parameters = parenthesized(components.iter().map(|it| format!("{} {}", it.java, it.name)));
    let checks: String = components.iter().map(|it| null_check(&it.java, &it.name)).collect();
    let doc = comment(&format!("{}\n{tags}", class.doc));
    format!("{doc}\npublic record {}{parameters} {{\n{}", class.name, constructor(&class.name, &checks))
}

/// The members that a record would have, for a type with too many fields for one constructor.
fn class_head(class: &Class<'_>, components: &[Component]) -> String {
    let (name, doc) = (&class.name, comment(&class.doc));
    let each = |line: &dyn Fn(&Component) -> String| components.iter().map(line).collect::<String>();
    let fields = each(&|it| format!("private final {} {};\n", it.java, it.name));
    let assignments = each(&|it| format!("this.{} = {};\n", it.name, it.checked("builder.")));
    let accessors =
        each(&|it| format!("{}\npublic {} {2}() {{\nreturn {2};\n}}\n\n", comment(&it.doc), it.java, it.name));
    let all = parenthesized(components.iter().map(|it| it.name.clone()));
    format!(
        "{doc}
        public final class {name} {{
        {fields}
        private {name}(Builder builder) {{\n{assignments}}}

        {accessors}
        private ‹List›<‹?Object›> components() {{
            return ‹Arrays›.<‹?Object›>asList{all};
        }}

        @‹Override›
        public boolean equals(‹?Object› other) {{
            return other instanceof {name} that && components().equals(that.components());
        }}

        @‹Override›
        public int hashCode() {{
            return components().hashCode();
        }}

        @‹Override›
        public ‹String› toString() {{
            return \"{name}\" + components();
        }}"
    )
}

impl Component {
    fn is_primitive(&self) -> bool {
        self.java != self.boxed
    }

    /// The field of a builder, which fails with its name if it is null but may not be.
    fn checked(&self, builder: &str) -> String {
        let Self { name, java, initial, .. } = self;
        if java.starts_with("‹?") || self.is_primitive() && initial.is_some() {
            return format!("{builder}{name}");
        }
        format!("‹Objects›.requireNonNull({builder}{name}, \"{name}\")")
    }

    fn builder_field(&self) -> String {
        match self.initial.as_deref() {
            None | Some("null") => format!("private {} {};\n", nullable(&self.boxed), self.name),
            Some(initial) => format!("private {} {} = {initial};\n", self.java, self.name),
        }
    }

    fn setter(&self) -> String {
        let Self { name, java, doc, .. } = self;
        format!("{}\npublic Builder {name}({java} value) {{\nthis.{name} = value;\nreturn this;\n}}\n\n", comment(doc))
    }
}

/// The statement that refuses null; empty for a type that is primitive or nullable.
fn null_check(java: &str, name: &str) -> String {
    let is_checked = java.starts_with('‹') && !java.starts_with("‹?");
    if is_checked { format!("‹Objects›.requireNonNull({name}, \"{name}\");\n") } else { String::new() }
}

/// The compact constructor of a record; empty without checks.
fn constructor(name: &str, checks: &str) -> String {
    if checks.is_empty() { String::new() } else { format!("/** Checks the fields. */\npublic {name} {{\n{checks}}}\n") }
}

fn enumeration(class: &Class<'_>, symbols: &[String]) -> String {
    let (name, doc) = (&class.name, comment(&class.doc));
    let constants = names::distinct(symbols.iter().map(String::as_str), names::constant).join(",\n");
    let texts = parenthesized(symbols.iter().map(|symbol| literal(symbol)));
    let codec = match class.format {
        Some(Format::Avro) => codec(class, "return all[in.readIndex(all.length)];", "out.writeLong(value.ordinal());"),
        _ => codec(class, "return all[in.readSymbol(node, symbols)];", "out.writeString(value.symbol());"),
    };
    format!(
        "{doc}
        public enum {name} {{
            {constants};

            private static final {name}[] all = values();
            private static final ‹List›<‹String›> symbols = ‹List›.of{texts};

            /** The symbol as the schema spells it. */
            public ‹String› symbol() {{
                return symbols.get(ordinal());
            }}

            {codec}
        }}"
    )
}

fn fixed(class: &Class<'_>, size: u32) -> String {
    let name = &class.name;
    let check = format!(
        "if (value.get().length != {size}) {{
            throw new ‹IllegalArgumentException›(\"expected {size} bytes, found \" + value.get().length);
        }}\n"
    );
    let codec = codec(class, &format!("return new {name}(in.readFixed({size}));"), "out.writeFixed(value.value);");
    format!(
        "{}\npublic record {name}(‹Bytes› value) {{\n{}\n{codec}\n}}",
        comment(&class.doc),
        constructor(name, &check)
    )
}

fn alias(model: &Model<'_>, class: &Class<'_>, shape: &Shape) -> String {
    let (name, java) = (&class.name, model.java(shape));
    let read = format!("return new {name}({});", json::read(model, shape, 0));
    let codec = codec(class, &read, &format!("{};", json::write(model, shape, "value.value", 0)));
    let constructor = constructor(name, &null_check(&java, "value"));
    format!("{}\npublic record {name}({java} value) {{\n{constructor}\n{codec}\n}}", comment(&class.doc))
}

fn sealed(model: &Model<'_>, class: &Class<'_>, union: &Union) -> String {
    let name = &class.name;
    let records = union.branches.iter().map(|branch| {
        let constructor = constructor(&branch.name, &null_check(&branch.java, "value"));
        let body = if constructor.is_empty() { "{}".to_owned() } else { format!("{{\n{constructor}}}") };
        format!(
            "/** A branch of the union. */\nrecord {}({} value) implements {name} {body}\n\n",
            branch.name, branch.java
        )
    });
    let records: String = records.collect();
    let encoded =
        union.branches.iter().filter_map(|it| Some((&it.name, &it.encoding.as_ref()?.1, it.encoding.as_ref()?.0)));
    let cases = encoded.map(|(branch, shape, index)| {
        let write = match class.format {
            Some(Format::Avro) => {
                format!("out.writeLong({index});\n{}", avro::write(model, shape, "branch.value()", 0))
            }
            _ => format!("{};", json::write(model, shape, "branch.value()", 0)),
        };
        format!("if (value instanceof {branch} branch) {{\n{write}\n}}")
    });
    let null = union.null.map(|index| format!("if (value == null) {{\nout.writeLong({index});\n}}"));
    let write = null.into_iter().chain(cases).collect::<Vec<_>>().join(" else ");
    let write = if union.null.is_some() { write } else { null_check(&class.marker(), "value") + &write };
    let codec = match class.format {
        Some(Format::Avro) => codec(class, &avro::read_union(model, union), &write),
        Some(_) => codec(class, &json::read_union(model, name, union), &write),
        None => String::new(),
    };
    let sealed = if union.branches.is_empty() { "" } else { "sealed " };
    format!("{}\npublic {sealed}interface {name} {{\n{records}{codec}\n}}", comment(&class.doc))
}
