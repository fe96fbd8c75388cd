//! Represents Avro schemas as an arena of nodes. References to named types, including recursive ones, are node ids.

use serde_json::Value;

use super::{JsonOutput, Logical};

/// The types of one or more schemas.
#[derive(Clone, Debug, Default)]
pub struct Arena(Vec<Node>);

/// A node of an [`Arena`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NodeId(usize);

/// One type of a schema.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "the names are those of the Avro specification")]
pub enum Node {
    Primitive {
        primitive: Primitive,
        logical: Option<Logical>,
    },
    Fixed {
        name: Name,
        size: usize,
        logical: Option<Logical>,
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

/// The primitive Avro types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are those of the Avro specification")]
pub enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

/// The names of a record, an enum or a fixed type.
#[derive(Clone, Debug)]
pub struct Name {
    /// The name with its namespace.
    pub full: String,
    /// The aliases with their namespaces.
    pub aliases: Vec<String>,
}

/// One field of a record.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "the names are those of the Avro specification")]
pub struct Field {
    pub name: String,
    pub aliases: Vec<String>,
    pub default: Option<Value>,
    /// The type of the field.
    pub node: NodeId,
}

impl Arena {
    /// The node of an id that this arena returned.
    pub fn node(&self, id: NodeId) -> &Node {
        self.0.get(id.0).unwrap_or(&Node::Pending)
    }

    /// Adds a node.
    pub fn add(&mut self, node: Node) -> NodeId {
        self.0.push(node);
        NodeId(self.0.len() - 1)
    }

    /// Replaces a node, to define a [`Node::Pending`].
    pub fn set(&mut self, id: NodeId, node: Node) {
        if let Some(slot) = self.0.get_mut(id.0) {
            *slot = node;
        }
    }

    /// Whether the type is `null`.
    pub fn is_null(&self, id: NodeId) -> bool {
        matches!(self.node(id), Node::Primitive { primitive: Primitive::Null, .. })
    }

    /// Whether the type is `bytes`, with or without a logical type.
    pub fn is_bytes(&self, id: NodeId) -> bool {
        matches!(self.node(id), Node::Primitive { primitive: Primitive::Bytes, .. })
    }

    /// Whether a union consists of `null` and one other type.
    pub(super) fn is_optional(&self, branches: &[NodeId]) -> bool {
        branches.len() == 2 && branches.iter().any(|branch| self.is_null(*branch))
    }

    /// The JSON of a union whose `branch` has this value.
    pub fn union_value<J: JsonOutput>(&self, branches: &[NodeId], branch: NodeId, value: J) -> J {
        let is_plain = self.is_null(branch) || self.is_optional(branches);
        if is_plain { value } else { J::object([(self.node(branch).name(), value)]) }
    }
}

impl Node {
    /// The name of the type as a union branch in Avro's JSON encoding.
    pub fn name(&self) -> &str {
        match self {
            Self::Primitive { primitive, .. } => primitive.name(),
            Self::Fixed { name, .. } | Self::Enum { name, .. } | Self::Record { name, .. } => &name.full,
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) | Self::Pending => "union",
        }
    }
}

impl Primitive {
    pub(super) fn named(name: &str) -> Option<Self> {
        let all =
            [Self::Null, Self::Boolean, Self::Int, Self::Long, Self::Float, Self::Double, Self::Bytes, Self::String];
        all.into_iter().find(|primitive| primitive.name() == name)
    }

    /// The name of the type in a schema.
    pub fn name(self) -> &'static str {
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

impl Name {
    /// The name without its namespace. Schema resolution compares only this part.
    pub fn simple(&self) -> &str {
        simple(&self.full)
    }
}

/// The part of a name after the last dot.
pub fn simple(full: &str) -> &str {
    full.rsplit('.').next().unwrap_or(full)
}
