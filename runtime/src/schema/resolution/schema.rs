//! Avro schemas as an arena of nodes: names resolved, recursion as ids.
//!
//! Schemas come from a registry or the generator and are already validated, so errors carry no source location.

use std::collections::HashMap;

use serde_json::Value;

use super::{MAX_DEPTH, ResolutionError};

/// A node of an [`Arena`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct NodeId(usize);

/// The primitive Avro types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

impl Primitive {
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "null" => Self::Null,
            "boolean" => Self::Boolean,
            "int" => Self::Int,
            "long" => Self::Long,
            "float" => Self::Float,
            "double" => Self::Double,
            "bytes" => Self::Bytes,
            "string" => Self::String,
            _ => return None,
        })
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
        }
    }
}

/// One type of a schema.
#[derive(Debug)]
pub(super) enum Node {
    Primitive {
        primitive: Primitive,
        logical: Option<String>,
    },
    Fixed {
        name: Name,
        size: usize,
        logical: Option<String>,
    },
    Enum {
        name: Name,
        symbols: Vec<String>,
        default: Option<String>,
    },
    Array(NodeId),
    Map(NodeId),
    Union(Vec<NodeId>),
    Record {
        name: Name,
        fields: Vec<Field>,
    },
    /// A named type whose definition is being read.
    Pending,
}

/// A full name and its full aliases.
#[derive(Clone, Debug)]
pub(super) struct Name {
    pub(super) full: String,
    pub(super) aliases: Vec<String>,
}

impl Name {
    /// The name without its namespace, which is all that the specification compares.
    pub(super) fn simple(&self) -> &str {
        simple(&self.full)
    }
}

/// The part of a name after the last dot.
pub(super) fn simple(full: &str) -> &str {
    full.rsplit('.').next().unwrap_or(full)
}

/// One field of a record.
#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) aliases: Vec<String>,
    pub(super) default: Option<Value>,
    pub(super) node: NodeId,
}

/// The nodes of both schemas of a resolution.
#[derive(Debug, Default)]
pub(super) struct Arena(Vec<Node>);

impl Arena {
    /// Adds a schema whose references are given before it.
    pub(super) fn parse(
        &mut self,
        whose: &'static str,
        references: &[String],
        text: &str,
    ) -> Result<NodeId, ResolutionError> {
        let wrong = |what| ResolutionError::Schema { whose, what };
        let mut parser = Parser { arena: self, names: HashMap::new() };
        for reference in references {
            parser.text(reference).map_err(wrong)?;
        }
        parser.text(text).map_err(wrong)
    }

    pub(super) fn node(&self, id: NodeId) -> &Node {
        // Ids come from `add` of the one arena that a resolution has.
        self.0.get(id.0).unwrap_or(&Node::Pending)
    }

    fn add(&mut self, node: Node) -> NodeId {
        self.0.push(node);
        NodeId(self.0.len() - 1)
    }

    fn set(&mut self, id: NodeId, node: Node) {
        if let Some(place) = self.0.get_mut(id.0) {
            *place = node;
        }
    }
}

struct Parser<'a> {
    arena: &'a mut Arena,
    names: HashMap<String, NodeId>,
}

/// The parser's position in a schema. Names without a namespace inherit the enclosing one.
#[derive(Clone, Copy)]
struct NameScope<'a> {
    namespace: &'a str,
    depth: usize,
}

impl NameScope<'_> {
    fn full_name(self, name: &str) -> String {
        if name.contains('.') || self.namespace.is_empty() {
            name.trim_start_matches('.').to_owned()
        } else {
            format!("{}.{name}", self.namespace)
        }
    }
}

impl Parser<'_> {
    fn text(&mut self, text: &str) -> Result<NodeId, String> {
        let json: Value = serde_json::from_str(text).map_err(|error| error.to_string())?;
        self.node(&json, NameScope { namespace: "", depth: 0 })
    }

    fn node(&mut self, json: &Value, place: NameScope<'_>) -> Result<NodeId, String> {
        if place.depth > MAX_DEPTH {
            return Err(format!("it nests more than {MAX_DEPTH} deep"));
        }
        let deeper = NameScope { depth: place.depth + 1, ..place };
        match json {
            Value::String(name) => self.named(name, place),
            Value::Array(branches) => {
                let branches = branches.iter().map(|branch| self.node(branch, deeper)).collect::<Result<_, _>>()?;
                Ok(self.arena.add(Node::Union(branches)))
            }
            Value::Object(_) => self.object(json, deeper),
            _ => Err(format!("expected a type, found `{json}`")),
        }
    }

    fn named(&mut self, name: &str, place: NameScope<'_>) -> Result<NodeId, String> {
        if let Some(primitive) = Primitive::named(name) {
            return Ok(self.arena.add(Node::Primitive { primitive, logical: None }));
        }
        let full = place.full_name(name);
        let known = self.names.get(&full).or_else(|| self.names.get(name));
        known.copied().ok_or_else(|| format!("the type `{full}` is not defined"))
    }

    fn object(&mut self, json: &Value, place: NameScope<'_>) -> Result<NodeId, String> {
        let Some(kind) = json["type"].as_str() else { return self.node(&json["type"], place) };
        let node = match kind {
            "record" | "error" => return self.record(json, place),
            "enum" => return self.enumeration(json, place),
            "fixed" => return self.fixed(json, place),
            "array" => Node::Array(self.node(&json["items"], place)?),
            "map" => Node::Map(self.node(&json["values"], place)?),
            _ => match Primitive::named(kind) {
                Some(primitive) => Node::Primitive { primitive, logical: logical(json) },
                None => return self.named(kind, place),
            },
        };
        Ok(self.arena.add(node))
    }

    fn record(&mut self, json: &Value, place: NameScope<'_>) -> Result<NodeId, String> {
        let (name, namespace) = name(json, place)?;
        let id = self.define(&name)?;
        let place = NameScope { namespace: &namespace, ..place };
        let listed = json["fields"].as_array().ok_or_else(|| format!("record `{}` has no fields", name.full))?;
        let fields = listed.iter().map(|field| self.field(field, place)).collect::<Result<_, _>>()?;
        self.arena.set(id, Node::Record { name, fields });
        Ok(id)
    }

    fn field(&mut self, json: &Value, place: NameScope<'_>) -> Result<Field, String> {
        let name = json["name"].as_str().ok_or("a field has no name")?;
        Ok(Field {
            name: name.to_owned(),
            aliases: strings(&json["aliases"]),
            default: json.get("default").cloned(),
            node: self.node(&json["type"], place)?,
        })
    }

    fn enumeration(&mut self, json: &Value, place: NameScope<'_>) -> Result<NodeId, String> {
        let (name, _) = name(json, place)?;
        let id = self.define(&name)?;
        let default = json["default"].as_str().map(str::to_owned);
        self.arena.set(id, Node::Enum { name, symbols: strings(&json["symbols"]), default });
        Ok(id)
    }

    fn fixed(&mut self, json: &Value, place: NameScope<'_>) -> Result<NodeId, String> {
        let (name, _) = name(json, place)?;
        let id = self.define(&name)?;
        let size = json["size"].as_u64().and_then(|size| usize::try_from(size).ok());
        let size = size.ok_or_else(|| format!("fixed `{}` has no size", name.full))?;
        self.arena.set(id, Node::Fixed { name, size, logical: logical(json) });
        Ok(id)
    }

    fn define(&mut self, name: &Name) -> Result<NodeId, String> {
        let id = self.arena.add(Node::Pending);
        match self.names.insert(name.full.clone(), id) {
            None => Ok(id),
            Some(_) => Err(format!("the type `{}` is defined twice", name.full)),
        }
    }
}

fn name(json: &Value, place: NameScope<'_>) -> Result<(Name, String), String> {
    let written = json["name"].as_str().ok_or("a named type has no name")?;
    let namespace = json["namespace"].as_str().unwrap_or(place.namespace);
    let place = NameScope { namespace, ..place };
    let full = place.full_name(written);
    let namespace = full.rsplit_once('.').map_or("", |(namespace, _)| namespace).to_owned();
    let aliases = strings(&json["aliases"]);
    let aliases = aliases.iter().map(|alias| NameScope { namespace: &namespace, ..place }.full_name(alias)).collect();
    Ok((Name { full, aliases }, namespace))
}

fn strings(json: &Value) -> Vec<String> {
    let listed = json.as_array().map(Vec::as_slice).unwrap_or_default();
    listed.iter().filter_map(Value::as_str).map(str::to_owned).collect()
}

/// The logical type, with the one attribute that changes what its bytes mean.
fn logical(json: &Value) -> Option<String> {
    match json["logicalType"].as_str()? {
        "decimal" => Some(format!("decimal of scale {}", json["scale"].as_u64().unwrap_or(0))),
        other => Some(other.to_owned()),
    }
}
