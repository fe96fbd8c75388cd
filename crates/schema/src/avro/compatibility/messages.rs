//! Builds the messages for an incompatibility: Confluent's message, and this crate's description and help.

use super::check::{Incompatibility, MAX_PATH_SEGMENTS, MAX_STEPS, Problem, Reason, missing_symbols};
use super::location::Locations;
use super::{Kind, Node, rules};
use crate::avro::model::Type;
use crate::avro::{Field, Notation};
use crate::compatibility::{Difference, Direction, Rule};
use crate::span::Place;

/// The texts and source locations of a difference.
struct Messages {
    /// Java's message.
    info: String,
    /// Confluent's description.
    description: String,
    what: String,
    help: String,
    reader: Place,
    writer: Place,
}

/// The types, direction and path of an incompatibility, from which its messages are built.
struct Context<'f, 'a> {
    reader: Node<'a>,
    writer: Node<'a>,
    direction: Direction,
    path: &'f str,
}

/// Builds the difference for an incompatibility. If Java reports a missing branch although the reader has that branch,
/// `reason` is the actual cause.
pub(super) fn difference(
    found: &Incompatibility<'_>,
    reason: Option<&Reason<'_>>,
    locations: &Locations,
    direction: Direction,
) -> Difference {
    let path = locations.path(found.at);
    let rule = rule(&found.problem);
    let messages_of = |found: &Incompatibility<'_>| {
        Context { reader: found.reader, writer: found.writer, direction, path: &path }.messages(&found.problem)
    };
    let mut messages = messages_of(found);
    if let Some(reason) = reason {
        messages = Messages { info: messages.info, description: messages.description, ..messages_of(&reason.found) };
        messages.what += &match reason.others {
            0 => String::new(),
            1 => ", and the same type has another difference".to_owned(),
            others => format!(", and the same type has {others} other differences"),
        };
    }
    let message = match found.problem {
        Problem::SeveralFields(_) => {
            format!("Unexpected exception during compatibility check: {}", messages.description)
        }
        _ => format!(
            "{{errorType:'{}', description:'{}', additionalInfo:'{}'}}",
            rule.name, messages.description, messages.info
        ),
    };
    let (reader, writer) = (Some(messages.reader), Some(messages.writer));
    Difference {
        rule,
        effect: rule.effect,
        path,
        message,
        what: messages.what,
        help: Some(messages.help),
        reader,
        writer,
    }
}

fn rule(problem: &Problem<'_>) -> &'static Rule {
    match problem {
        Problem::Name => &rules::NAME_MISMATCH,
        Problem::FixedSize { .. } => &rules::FIXED_SIZE_MISMATCH,
        Problem::Symbols => &rules::MISSING_ENUM_SYMBOLS,
        Problem::MissingDefault(_) => &rules::READER_FIELD_MISSING_DEFAULT_VALUE,
        Problem::SeveralFields(_) => &rules::SEVERAL_WRITER_FIELDS,
        Problem::Kinds => &rules::TYPE_MISMATCH,
        Problem::Branch(..) => &rules::MISSING_UNION_BRANCH,
        Problem::TooLarge | Problem::TooDeep => &rules::TOO_LARGE_TO_COMPARE,
    }
}

impl Context<'_, '_> {
    fn messages(&self, problem: &Problem<'_>) -> Messages {
        match problem {
            Problem::Name => self.name(),
            Problem::FixedSize { reader, writer } => self.fixed_size(*reader, *writer),
            Problem::Symbols => self.symbols(),
            Problem::MissingDefault(field) => self.missing_default(field),
            Problem::SeveralFields(field) => self.several_fields(field),
            Problem::Kinds => self.kinds(),
            Problem::Branch(branch, _) => self.branch(*branch),
            Problem::TooLarge => self.too_large(),
            Problem::TooDeep => self.too_deep(),
        }
    }

    /// The display names of the new and the old type.
    fn display(&self) -> [String; 2] {
        self.direction.new_and_old(display(self.reader), display(self.writer))
    }

    fn name(&self) -> Messages {
        let place = |node: Node<'_>| node.named().map_or_else(|| node.place(), |named| named.place);
        let [new, old] = self.display();
        Messages {
            info: format!("expected: {}", name_of(self.writer)),
            description: format!("The name of the schema has changed (path '{}')", self.path),
            what: format!("{new} was written as {old}"),
            help: match self.direction {
                Direction::Backward => {
                    format!("keep the name, or add `\"aliases\": [\"{}\"]` to the new type", name_of(self.writer))
                }
                Direction::Forward => format!("keep the name {old}: readers of the old schema accept only that name"),
            },
            reader: place(self.reader),
            writer: place(self.writer),
        }
    }

    fn fixed_size(&self, reader: u32, writer: u32) -> Messages {
        let ([new, old], [name, _]) = (self.direction.new_and_old(reader, writer), self.display());
        let [by, from] = self.direction.roles();
        Messages {
            info: format!("expected: {writer}, found: {reader}"),
            description: format!(
                "The size of FIXED type field at path '{}' in the {by} schema does not match with the {from} schema",
                self.path
            ),
            what: format!("fixed {name} has {new} bytes and had {old}"),
            help: format!("keep {old} bytes, or give the new size to a new type in a new field"),
            reader: self.reader.attribute("size"),
            writer: self.writer.attribute("size"),
        }
    }

    fn symbols(&self) -> Messages {
        let mut missing = missing_symbols(self.reader.symbols(), self.writer.symbols());
        missing.sort_by(|left, right| left.encode_utf16().cmp(right.encode_utf16()));
        let list = format!("[{}]", missing.join(", "));
        let mut names = missing.iter().take(8).map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
        if missing.len() > 8 {
            names += ", ...";
        }
        let plural = if missing.len() == 1 { "" } else { "s" };
        let ([by, from], [name, _]) = (self.direction.roles(), self.display());
        let (what, help) = match self.direction {
            Direction::Backward => (
                format!("enum {name} lacks the symbol{plural} {names}"),
                "keep the symbols, or give the enum a `default`, which readers use for unknown symbols".to_owned(),
            ),
            Direction::Forward => (
                format!("enum {name} has the new symbol{plural} {names}, and the old schema has no enum default"),
                format!("leave out {names} until every reader has the new schema, and give the enum a `default`"),
            ),
        };
        Messages {
            description: format!(
                "The {by} schema is missing enum symbols '{list}' at path '{}' in the {from} schema",
                self.path
            ),
            info: list,
            what,
            help,
            reader: self.reader.attribute("symbols"),
            writer: self.writer.attribute("symbols"),
        }
    }

    fn missing_default(&self, field: &Field) -> Messages {
        let ([by, from], name, record) = (self.direction.roles(), &field.name, display(self.reader));
        let (what, help) = match self.direction {
            Direction::Backward => (
                format!("field `{name}` of record {record} is not in the data and has no default"),
                format!(
                    "give `{name}` a default, such as {}, or, if it is an old field under a new name, list the old name \
                     in its `aliases`",
                    with_default(field, self.reader.document.notation(field.place.file))
                ),
            ),
            Direction::Forward => (
                format!("field `{name}` of record {record} is removed, and has no default in the old schema"),
                format!("keep `{name}`: a default, or an alias for a new name, cannot be added to the old schema"),
            ),
        };
        Messages {
            info: name.to_string(),
            description: format!(
                "The field '{name}' at path '{}' in the {by} schema has no default value and is missing in the {from} \
                 schema",
                self.path
            ),
            what,
            help,
            reader: field.place,
            writer: self.writer.attribute("name"),
        }
    }

    fn several_fields(&self, field: &Field) -> Messages {
        let (name, record) = (&field.name, display(self.writer));
        let (what, help) = match self.direction {
            Direction::Backward => (
                format!("field `{name}` matches several fields of the data by its name and aliases"),
                format!("change the name or `aliases` of `{name}` so that only one field of the writer matches"),
            ),
            Direction::Forward => (
                format!("several fields of the data match the name or aliases of the old field `{name}`"),
                format!("leave one field in record {record} whose name is `{name}` or one of its old `aliases`"),
            ),
        };
        Messages {
            info: String::new(),
            description: format!("Reader record field {name} matches multiple fields in writer record schema {record}"),
            what,
            help,
            reader: field.place,
            writer: self.writer.attribute("fields"),
        }
    }

    fn kinds(&self) -> Messages {
        let (left, right) = (self.reader.kind(), self.writer.kind());
        let ([by, from], [_, old]) = (self.direction.roles(), self.display());
        let help = match self.direction {
            Direction::Backward if right.reads(left) => {
                format!("keep {old}: Avro promotes numbers only to wider types")
            }
            Direction::Forward if right.reads(left) => format!("keep {old} until every reader has the wider type"),
            _ => "keep the type, or add a new field with the new type and a default and leave the old one".to_owned(),
        };
        Messages {
            info: format!("reader type: {} not compatible with writer type: {}", left.as_str(), right.as_str()),
            description: format!(
                "The type (path '{}') of a field in the {by} schema does not match with the {from} schema",
                self.path
            ),
            what: format!("{} cannot be read as {}", display(self.writer), display(self.reader)),
            help,
            reader: self.reader.place(),
            writer: self.writer.place(),
        }
    }

    fn branch(&self, branch: Node<'_>) -> Messages {
        let ([by, from], missing) = (self.direction.roles(), display(branch));
        let help = match self.direction {
            Direction::Forward => format!("leave out {missing} until every reader has a branch for it"),
            Direction::Backward if branch.kind() == Kind::Null => {
                "keep `\"null\"` in the union, and stop writing `null` before you remove it".to_owned()
            }
            Direction::Backward if self.writer.kind() == Kind::Union => format!("keep {missing} in the union"),
            Direction::Backward => format!("add {missing} as a branch"),
        };
        Messages {
            info: format!("reader union lacking writer type: {}", branch.kind().as_str()),
            description: format!(
                "The {by} schema is missing a type inside a union field at path '{}' in the {from} schema",
                self.path
            ),
            what: format!("no branch of the union reads {missing}"),
            help,
            reader: self.reader.place(),
            writer: branch.place(),
        }
    }

    fn too_large(&self) -> Messages {
        let [by, from] = self.direction.roles();
        Messages {
            info: format!("more than {MAX_STEPS} pairs of types"),
            description: format!("The {by} schema and the {from} schema are too large to compare"),
            what: format!("the schemas need more than {MAX_STEPS} comparisons of types"),
            help: "split the schema: unions of many mutually recursive records are compared pair by pair".to_owned(),
            reader: self.reader.place(),
            writer: self.writer.place(),
        }
    }

    fn too_deep(&self) -> Messages {
        let [by, from] = self.direction.roles();
        Messages {
            info: format!("more than {MAX_PATH_SEGMENTS} path segments"),
            description: format!("The {by} schema and the {from} schema differ in more places than can be reported"),
            what: format!(
                "further differences are omitted, because their paths exceed {MAX_PATH_SEGMENTS} segments in total"
            ),
            help: "fix the reported differences, or split the schema: its types are nested too deeply".to_owned(),
            reader: self.reader.place(),
            writer: self.writer.place(),
        }
    }
}

fn name_of(node: Node<'_>) -> String {
    node.named().map_or_default(|named| named.name.to_string())
}

/// A snippet that gives the field a default. For a primitive type, the snippet is a complete nullable field.
fn with_default(field: &Field, notation: Notation) -> String {
    let name = &field.name;
    let attribute = |value: &str| match notation {
        Notation::Json | Notation::Protocol => format!("`\"default\": {value}`"),
        Notation::Idl => format!("`{name} = {value}`"),
    };
    let primitive = match &field.schema {
        Type::Array(_) => return attribute("[]"),
        Type::Map(_) => return attribute("{}"),
        Type::Union(branches) if branches.first() == Some(&Type::Null) => return attribute("null"),
        Type::Boolean => "boolean",
        Type::Int => "int",
        Type::Long => "long",
        Type::Float => "float",
        Type::Double => "double",
        Type::Bytes => "bytes",
        Type::String => "string",
        _ => return format!("{} and a union that starts with `null` as its type", attribute("null")),
    };
    match notation {
        Notation::Json | Notation::Protocol => {
            format!("`{{\"name\": \"{name}\", \"type\": [\"null\", \"{primitive}\"], \"default\": null}}`")
        }
        Notation::Idl => format!("`union {{ null, {primitive} }} {name} = null;`"),
    }
}

/// The display name of a type in messages.
pub(super) fn display(node: Node<'_>) -> String {
    match node.named() {
        Some(named) => format!("`{}`", named.name),
        None if node.kind() == Kind::Union => "a union".to_owned(),
        None => format!("`{}`", node.kind().as_str().to_ascii_lowercase()),
    }
}
