//! Declares a record with its builder.

use std::collections::BTreeSet;

use schema::Format;
use topology::internal::rust::ident::allocate;

use super::classes::{codec, constructor, null_check};
use super::model::{Class, Model, Record};
use super::source::{is_nullable, is_primitive, non_null, nullable};
use super::syntax::{chain, comment, javadoc, lines, list, paragraphs, parameter_tag};
use super::{avro, defaults, json, names};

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
    pub(super) values: Vec<String>,
    /// The template of the statements that return the new record, whose placeholder is `created`.
    pub(super) read: &'static str,
    /// The statements that write `value`.
    pub(super) write: String,
}

/// `reserved` are the names that no field may have.
pub(super) fn declaration(
    model: &Model<'_>,
    class: &Class<'_>,
    record: &Record<'_>,
    reserved: &BTreeSet<String>,
) -> String {
    let name = &class.name;
    let components = components(model, record, reserved);
    let values: Vec<String> = components.iter().map(|it| format!("value.{}", it.name)).collect();
    let RecordCodec { constants, values, read, write } = match class.format {
        Some(Format::Avro) => avro::record(model, record, &values),
        _ => json::record(model, record, &values),
    };
    let members = |created: String, arguments: String| {
        code!(
            template!("Builder.java"),
            name,
            copy = chain("builder()", components.iter().map(|it| format!("{0}({0})", it.name))),
            codec = codec(class, &code!(read, created), &write),
            fields = lines(components.iter().map(Component::builder_field)),
            setters = paragraphs(components.iter().map(Component::setter)),
            arguments,
        )
    };
    if components.iter().map(Component::slots).sum::<usize>() > MAX_SLOTS {
        let calls = components.iter().zip(values).map(|(it, value)| format!("{}({value})", it.name));
        let created = chain("builder()", calls.chain(["build()".to_owned()]));
        return wide_record(class, &components, &constants, &members(created, "this".to_owned()));
    }
    let tags = lines(components.iter().map(|it| parameter_tag(&it.name, &it.doc)));
    let arguments = components.iter().map(|it| if is_primitive(&it.java) { it.checked("") } else { it.name.clone() });
    code!(
        template!("Record.java"),
        doc = comment(&paragraphs([class.doc.clone(), tags])),
        name,
        parameters = list(components.iter().map(|it| format!("{} {}", it.java, it.name))),
        constants,
        constructor = constructor(name, &lines(components.iter().map(|it| null_check(&it.java, &it.name)))),
        members = members(format!("new {name}({})", list(values)), list(arguments)),
    )
}

/// A class with the members of a record, for a type with too many fields for one constructor.
fn wide_record(class: &Class<'_>, components: &[Component], constants: &str, members: &str) -> String {
    code!(
        template!("WideRecord.java"),
        doc = comment(&class.doc),
        name = class.name,
        constants,
        fields = lines(components.iter().map(|it| format!("private final {} {};", it.java, it.name))),
        assignments = lines(components.iter().map(|it| format!("this.{} = {};", it.name, it.checked("builder.")))),
        accessors = paragraphs(components.iter().map(Component::accessor)),
        components = list(components.iter().map(|it| it.name.clone())),
        members,
    )
}

fn components(model: &Model<'_>, record: &Record<'_>, reserved: &BTreeSet<String>) -> Vec<Component> {
    let mut written: Vec<&str> = record.fields.iter().map(|(field, _)| field.name.as_str()).collect();
    written.extend(record.rest.as_ref().map(|_| "additional_properties"));
    let mut names = allocate(&written, names::member, reserved).into_iter();
    let mut components = Vec::new();
    for (((field, shape), default), name) in record.fields.iter().zip(&record.defaults).zip(&mut names) {
        let is_nullable = model.is_nullable(shape);
        let boxed = model.boxed(shape);
        let (java, boxed, initial) = if field.is_required {
            let initial = match default {
                Some(default) if field.default.is_some() => defaults::expression(model, shape, default),
                Some(default) => Some(json::default(model, shape, default)),
                None => is_nullable.then(|| "null".to_owned()),
            };
            (model.java(shape), boxed, initial)
        } else if is_nullable {
            let java = code!("JsonNullable<{{value}}>", value = non_null(&boxed));
            (java.clone(), java, Some(code!("JsonNullable.absent()")))
        } else {
            (nullable(&boxed), nullable(&boxed), Some("null".to_owned()))
        };
        let doc = javadoc(field.doc.as_deref());
        components.push(Component { name, java, boxed, doc, initial });
    }
    components.extend(record.rest.iter().zip(names).map(|(rest, name)| {
        let java = code!("Map<String, {{value}}>", value = model.boxed(rest));
        let doc = "The properties that the schema does not declare.".to_owned();
        Component { name, java: java.clone(), boxed: java, doc, initial: Some(code!("Map.of()")) }
    }));
    components
}

impl Component {
    fn slots(&self) -> usize {
        if matches!(self.java.as_str(), "long" | "double") { 2 } else { 1 }
    }

    /// The field of a builder, which fails with its name if it is null but may not be.
    fn checked(&self, builder: &str) -> String {
        let Self { name, java, initial, .. } = self;
        if is_nullable(java) || is_primitive(java) && initial.is_some() {
            return format!("{builder}{name}");
        }
        code!(r#"Objects.requireNonNull({{builder}}{{name}}, "{{name}}")"#, builder, name)
    }

    fn builder_field(&self) -> String {
        match self.initial.as_deref() {
            None | Some("null") => format!("private {} {};", nullable(&self.boxed), self.name),
            Some(initial) => format!("private {} {} = {initial};", self.java, self.name),
        }
    }

    fn accessor(&self) -> String {
        let template = "
            {{doc}}
            public {{java}} {{name}}() {
                return {{name}};
            }";
        code!(template, doc = comment(&self.doc), java = self.java, name = self.name)
    }

    fn setter(&self) -> String {
        let template = "
            {{doc}}
            public Builder {{name}}({{java}} value) {
                this.{{name}} = value;
                return this;
            }";
        code!(template, doc = comment(&self.doc), java = self.java, name = self.name)
    }
}
