//! Models a JSON Schema as Confluent's rules see it: every schema has exactly one kind.
//!
//! Confluent's rules are defined on the classes of the everit library, which has kinds of schemas rather than keywords.
//! A schema with keywords of several kinds, such as `type` and `enum`, becomes an implicit `allOf`, and a list of types
//! becomes an implicit `anyOf`. Because schemas can be recursive, they are loaded lazily: a [`Part`] identifies a
//! schema without building it.

mod array;
mod instance_type;
mod object;

use crate::json::{Json, JsonKind, Member};
use crate::json_schema::{Draft, Node};
use crate::span::Place;

pub(super) use array::Array;
pub(super) use instance_type::Primitive;
pub(super) use object::{Declared, Object, Rest};

/// The maximum length of a reference chain. A longer chain is treated as unresolved.
const MAX_REFERENCES: usize = 256;

const REFERENCES: [&str; 3] = ["$ref", "$dynamicRef", "$recursiveRef"];

/// Selects one of the schemas that the keywords of a single JSON object define.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Aspect {
    /// All keywords together.
    Whole,
    /// The target of this reference keyword.
    Reference(&'static str),
    Enumeration,
    Constant,
    /// The `allOf`, `anyOf` or `oneOf` keyword.
    Combination(Criterion),
    Negation,
    /// The `if`, `then` and `else` keywords.
    Condition,
    /// A `type` keyword with a list of types.
    Types,
    /// The keywords for a type that `type` names.
    Typed(Primitive),
    /// The keywords for a type that `type` does not name, so that instances of other types are also valid.
    Inferred(Primitive),
}

/// How many subschemas must accept an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Criterion {
    All,
    Any,
    One,
}

impl Criterion {
    pub(super) const ALL: [Self; 3] = [Self::All, Self::Any, Self::One];

    pub(super) const fn keyword(self) -> &'static str {
        match self {
            Self::All => "allOf",
            Self::Any => "anyOf",
            Self::One => "oneOf",
        }
    }
}

/// A schema that is not loaded yet: a node, and which of its aspects is meant.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part<'a> {
    pub(super) node: Node<'a>,
    pub(super) aspect: Aspect,
}

/// The identity of a [`Part`]: the address of its JSON, and its aspect.
pub(super) type Key = (usize, Aspect);

/// A schema of one kind.
#[derive(Debug)]
pub(super) struct Schema<'a> {
    /// The node, after following all references.
    pub(super) node: Node<'a>,
    aspect: Aspect,
    /// Whether `type` names this kind, so that instances of other types are invalid.
    pub(super) is_typed: bool,
    pub(super) kind: Kind<'a>,
}

/// The kinds of schemas that the rules distinguish.
#[derive(Debug)]
pub(super) enum Kind<'a> {
    /// Accepts everything: `{}` and `true`.
    Empty,
    /// Accepts nothing: `false`.
    False,
    /// An unresolved or circular reference, or an unknown type name.
    Unknown,
    String,
    Number,
    Integer,
    Boolean,
    Null,
    Object(Box<Object<'a>>),
    Array(Box<Array<'a>>),
    Enum(&'a [Json]),
    Const(&'a Json),
    Combined(Combined<'a>),
    Not(Part<'a>),
    Conditional,
}

#[derive(Debug)]
pub(super) struct Combined<'a> {
    pub(super) criterion: Criterion,
    pub(super) parts: Vec<Part<'a>>,
    /// The keyword that combines the subschemas, or `None` for an implicit `allOf`.
    pub(super) keyword: Option<&'static str>,
}

impl<'a> Part<'a> {
    pub(super) fn whole(node: Node<'a>) -> Self {
        Self { node, aspect: Aspect::Whole }
    }

    pub(super) fn key(self) -> Key {
        (std::ptr::from_ref(self.node.json()).addr(), self.aspect)
    }

    /// The subschema under a keyword.
    pub(super) fn under(node: Node<'a>, keyword: &str) -> Option<Self> {
        node.get(keyword).map(|json| Self::whole(node.child(json)))
    }

    /// Follows references for as long as the part consists only of a reference.
    pub(super) fn resolved(self) -> Self {
        let mut part = self;
        for _ in 0..MAX_REFERENCES {
            match part.target() {
                Some(next) => part = next,
                None => return part,
            }
        }
        self
    }

    fn target(self) -> Option<Self> {
        let keyword = match self.aspect {
            Aspect::Reference(keyword) => keyword,
            Aspect::Whole if REFERENCES.iter().all(|keyword| self.node.get(keyword).is_none()) => return None,
            Aspect::Whole if self.node.ref_overrides_siblings() => "$ref",
            Aspect::Whole => match aspects(self.node).as_slice() {
                [Aspect::Reference(keyword)] => keyword,
                _ => return None,
            },
            _ => return None,
        };
        let reference = self.node.get(keyword)?.as_str()?;
        self.node.resolve(reference).map(Self::whole)
    }

    /// Loads the schema, following references.
    pub(super) fn load(self) -> Schema<'a> {
        let mut part = self;
        for _ in 0..MAX_REFERENCES {
            match part.step() {
                Step::Loaded(schema) => return schema,
                Step::Another(next) => part = next,
            }
        }
        Schema { node: part.node, aspect: part.aspect, is_typed: false, kind: Kind::Unknown }
    }

    fn step(self) -> Step<'a> {
        let node = self.node;
        let loaded = |is_typed, kind| Step::Loaded(Schema { node, aspect: self.aspect, is_typed, kind });
        match self.aspect {
            Aspect::Whole => whole(node),
            Aspect::Reference(keyword) => {
                let target = node.get(keyword).and_then(Json::as_str).and_then(|reference| node.resolve(reference));
                target.map_or(loaded(false, Kind::Unknown), |target| Step::Another(Self::whole(target)))
            }
            Aspect::Typed(primitive) => loaded(true, primitive.kind(node)),
            Aspect::Inferred(primitive) => loaded(false, primitive.kind(node)),
            other => loaded(false, keyword_kind(node, other)),
        }
    }

    /// The location of this part's keyword.
    pub(super) fn place(self) -> Place {
        let keyword = match self.aspect {
            Aspect::Reference(keyword) => keyword,
            Aspect::Enumeration => "enum",
            Aspect::Constant => "const",
            Aspect::Combination(criterion) => criterion.keyword(),
            Aspect::Negation => "not",
            Aspect::Condition => "if",
            Aspect::Types | Aspect::Typed(_) => "type",
            Aspect::Whole | Aspect::Inferred(_) => return self.node.place(),
        };
        keyword_place(self.node, keyword).unwrap_or(self.node.place())
    }
}

enum Step<'a> {
    Loaded(Schema<'a>),
    Another(Part<'a>),
}

/// The location of a keyword and its value.
pub(super) fn keyword_place(node: Node<'_>, keyword: &str) -> Option<Place> {
    node.member(keyword).map(|member| member_place(node, member))
}

fn member_place(node: Node<'_>, member: &Member) -> Place {
    let place = node.place_of(&member.value);
    if node.is_built_in() { place } else { Place { span: member.key_span.to(place.span), ..place } }
}

fn whole(node: Node<'_>) -> Step<'_> {
    let loaded = |kind| Step::Loaded(Schema { node, aspect: Aspect::Whole, is_typed: false, kind });
    match &node.json().kind {
        JsonKind::Bool(false) => return loaded(Kind::False),
        JsonKind::Object(_) => {}
        _ => return loaded(Kind::Empty),
    }
    if node.ref_overrides_siblings() {
        return Step::Another(Part { node, aspect: Aspect::Reference("$ref") });
    }
    let aspects = aspects(node);
    match aspects.as_slice() {
        [] => loaded(Kind::Empty),
        [aspect] => Step::Another(Part { node, aspect: *aspect }),
        _ => {
            let parts = aspects.into_iter().map(|aspect| Part { node, aspect }).collect();
            loaded(Kind::Combined(Combined { criterion: Criterion::All, parts, keyword: None }))
        }
    }
}

/// The aspects that the keywords of a node define.
fn aspects(node: Node<'_>) -> Vec<Aspect> {
    let draft = node.draft();
    let mut found = Vec::new();
    if !draft.ref_overrides_siblings() {
        let named = |keyword: &&str| node.get(keyword).is_some_and(|json| json.as_str().is_some());
        found.extend(REFERENCES.into_iter().filter(named).map(Aspect::Reference));
    }
    let is_list = |keyword| node.get(keyword).and_then(Json::as_array).is_some();
    let is_filled = |keyword| node.get(keyword).and_then(Json::as_array).is_some_and(|items| !items.is_empty());
    let is_combined = |criterion: &Criterion| is_filled(criterion.keyword());
    found.extend(is_list("enum").then_some(Aspect::Enumeration));
    found.extend(Criterion::ALL.into_iter().filter(is_combined).map(Aspect::Combination));
    found.extend(node.get("not").map(|_| Aspect::Negation));
    found.extend(node.get("const").filter(|_| draft >= Draft::Draft6).map(|_| Aspect::Constant));
    let is_conditional = node.get("if").is_some() && (node.get("then").or(node.get("else"))).is_some();
    found.extend((is_conditional && draft >= Draft::Draft7).then_some(Aspect::Condition));
    match node.get("type") {
        Some(json) if json.as_array().is_some() => found.push(Aspect::Types),
        Some(json) => found.push(Aspect::Typed(json.as_str().map_or(Primitive::Unknown, Primitive::named))),
        None => found.extend(instance_type::used(node).map(Aspect::Inferred)),
    }
    found
}

fn keyword_kind(node: Node<'_>, aspect: Aspect) -> Kind<'_> {
    let list = |keyword| node.get(keyword).and_then(Json::as_array).unwrap_or_default();
    match aspect {
        Aspect::Enumeration => Kind::Enum(list("enum")),
        Aspect::Constant => node.get("const").map_or(Kind::Empty, Kind::Const),
        Aspect::Negation => Part::under(node, "not").map_or(Kind::Empty, Kind::Not),
        Aspect::Combination(criterion) => {
            let mut parts: Vec<_> =
                list(criterion.keyword()).iter().map(|json| Part::whole(node.child(json))).collect();
            if criterion != Criterion::One {
                remove_duplicates(&mut parts);
            }
            Kind::Combined(Combined { criterion, parts, keyword: Some(criterion.keyword()) })
        }
        Aspect::Types => {
            let primitive = |json: &Json| json.as_str().map_or(Primitive::Unknown, Primitive::named);
            let mut named: Vec<_> = list("type").iter().map(primitive).collect();
            named.sort_unstable();
            named.dedup();
            let parts = named.into_iter().map(|primitive| Part { node, aspect: Aspect::Typed(primitive) }).collect();
            Kind::Combined(Combined { criterion: Criterion::Any, parts, keyword: Some("type") })
        }
        _ => Kind::Conditional,
    }
}

/// Removes duplicate subschemas, which have no effect in `allOf` and `anyOf`.
fn remove_duplicates(parts: &mut Vec<Part<'_>>) {
    let mut seen = std::collections::BTreeSet::new();
    parts.retain(|part| seen.insert(part.node.json().to_string()));
}

impl<'a> Schema<'a> {
    /// The part that the schema was loaded from, after following all references.
    pub(super) fn part(&self) -> Part<'a> {
        Part { node: self.node, aspect: self.aspect }
    }

    /// A description with an article, such as "a string", for messages.
    pub(super) fn describe(&self) -> String {
        match &self.kind {
            Kind::Empty => "a schema that accepts everything".into(),
            Kind::False => "a schema that accepts nothing".into(),
            Kind::Unknown => "a schema that cannot be found".into(),
            Kind::String => "a string".into(),
            Kind::Number => "a number".into(),
            Kind::Integer => "an integer".into(),
            Kind::Boolean => "a boolean".into(),
            Kind::Null => "`null`".into(),
            Kind::Object(_) => "an object".into(),
            Kind::Array(_) => "an array".into(),
            Kind::Enum(values) => format!("an `enum` of {} value{}", values.len(), plural(values.len())),
            Kind::Const(value) => format!("the constant {}", super::value::display(value)),
            Kind::Not(_) => "a `not`".into(),
            Kind::Conditional => "an `if` with `then` or `else`".into(),
            Kind::Combined(combined) => combined.describe(),
        }
    }
}

impl Combined<'_> {
    pub(super) fn describe(&self) -> String {
        let count = self.parts.len();
        match self.keyword {
            Some("type") => format!("any of {count} type{}", plural(count)),
            Some(keyword) => format!("`{keyword}` of {count} schema{}", plural(count)),
            None => format!("a combination of {count} constraints"),
        }
    }
}

pub(super) fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}
