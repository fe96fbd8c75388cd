//! Values of Terraform's expression language, some of which may be unknown.

use std::collections::BTreeMap;
use std::rc::Rc;

use schema::internal::CollectMap as _;

use crate::convert::node::{Key, Kind, Node};
use crate::convert::number::whole;
use crate::source::Location;

pub(super) type Members = BTreeMap<String, Value>;
pub(super) type Outcome = Result<Value, Fault>;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value {
    Null,
    Bool(bool),
    Integer(i64),
    Fraction(f64),
    Text(Rc<str>),
    List(Rc<[Value]>),
    /// Has no duplicates. Strings and numbers are sorted.
    Set(Rc<[Value]>),
    Map(Rc<Members>),
    /// The address and arguments of a resource. Its other attributes are computed by its provider.
    Resource(Rc<str>, Rc<Members>),
    /// An unknown element of a collection, with the reason.
    Unknown(Rc<str>),
}

/// Why an expression has no value.
#[derive(Clone, Debug)]
pub(super) enum Fault {
    /// The import cannot evaluate the expression, but Terraform may be able to.
    Unknown(Rc<str>),
    /// Terraform would fail too, so `try` and `can` catch the error.
    Error(Rc<str>),
}

impl Fault {
    pub(super) fn unknown(why: impl Into<Rc<str>>) -> Self {
        Self::Unknown(why.into())
    }

    pub(super) fn why(self) -> Rc<str> {
        let (Self::Unknown(why) | Self::Error(why)) = self;
        why
    }
}

impl Value {
    pub(super) fn text(text: impl Into<Rc<str>>) -> Self {
        Self::Text(text.into())
    }

    pub(super) fn map(members: impl IntoIterator<Item = (String, Self)>) -> Self {
        Self::Map(Rc::new(members.into_iter().collect_map()))
    }

    /// A number, which is an integer if it has no fraction.
    pub(super) fn number(text: &str) -> Option<Self> {
        let fraction = || text.parse().ok().filter(|number: &f64| number.is_finite()).map(Self::Fraction);
        whole(text).map(Self::Integer).or_else(fraction)
    }

    pub(super) fn set(items: &[Self]) -> Outcome {
        let mut distinct = BTreeMap::new();
        for item in items {
            let number = if let Self::Integer(number) = item { Some(*number) } else { None };
            let text = if let Self::Text(text) = item { text.to_string() } else { item.json()?.to_string() };
            distinct.insert((number, text), item.clone());
        }
        Ok(Self::Set(distinct.into_values().collect()))
    }

    /// Converts an outcome to an element of a collection, in which a fault becomes an unknown element.
    pub(super) fn or_unknown(outcome: Outcome) -> Self {
        outcome.unwrap_or_else(|fault| Self::Unknown(fault.why()))
    }

    pub(super) fn known(&self) -> Outcome {
        if let Self::Unknown(why) = self { Err(Fault::Unknown(why.clone())) } else { Ok(self.clone()) }
    }

    pub(super) fn mismatch(&self, expected: &str) -> Fault {
        self.known().err().unwrap_or_else(|| Fault::unknown(format!("a value in its expression is not {expected}")))
    }

    pub(super) fn as_text(&self) -> Result<String, Fault> {
        match self {
            Self::Bool(value) => Ok(value.to_string()),
            Self::Integer(number) => Ok(number.to_string()),
            Self::Fraction(number) => Ok(number.to_string()),
            Self::Text(text) => Ok(text.to_string()),
            _ => Err(self.mismatch("a string")),
        }
    }

    pub(super) fn as_bool(&self) -> Result<bool, Fault> {
        self.as_text()?.parse().map_err(|_| self.mismatch("a bool"))
    }

    pub(super) fn as_integer(&self) -> Result<i64, Fault> {
        whole(&self.as_text()?).ok_or_else(|| self.mismatch("an integer"))
    }

    pub(super) fn as_float(&self) -> Result<f64, Fault> {
        self.as_text()?.parse().map_err(|_| self.mismatch("a number"))
    }

    pub(super) fn as_items(&self) -> Result<&[Self], Fault> {
        if let Self::List(items) | Self::Set(items) = self { Ok(items) } else { Err(self.mismatch("a list")) }
    }

    pub(super) fn as_members(&self) -> Result<&Members, Fault> {
        if let Self::Map(members) = self { Ok(members) } else { Err(self.mismatch("a map")) }
    }

    /// The keys and values that `for` iterates over.
    pub(super) fn pairs(&self) -> Result<Vec<(Self, Self)>, Fault> {
        Ok(match self {
            Self::List(items) => (0..).map(Self::Integer).zip(items.iter().cloned()).collect(),
            Self::Set(items) => items.iter().map(|item| (item.clone(), item.clone())).collect(),
            _ => self.as_members()?.iter().map(|(key, value)| (Self::text(&**key), value.clone())).collect(),
        })
    }

    /// An attribute or element.
    pub(super) fn index(&self, key: &Self) -> Outcome {
        let name = key.as_text()?;
        let found = match self {
            Self::Map(members) => members.get(&name),
            Self::List(items) => name.parse().ok().and_then(|index: usize| items.get(index)),
            Self::Resource(address, arguments) => {
                let computed = || Fault::unknown(format!("`{address}.{name}` is computed by its provider"));
                Some(arguments.get(&name).ok_or_else(computed)?)
            }
            Self::Set(_) | Self::Unknown(_) => return Err(self.mismatch("a list or a map")),
            _ => None,
        };
        found.ok_or_else(|| Fault::Error(format!("there is no attribute or element `{name}`").into()))?.known()
    }

    /// The value as JSON, if all of it is known.
    pub(super) fn json(&self) -> Result<serde_json::Value, Fault> {
        Ok(match self {
            Self::Null => serde_json::Value::Null,
            Self::Bool(value) => (*value).into(),
            Self::Integer(number) => (*number).into(),
            Self::Fraction(number) => (*number).into(),
            Self::Text(text) => (**text).into(),
            Self::List(items) | Self::Set(items) => items.iter().map(Self::json).collect::<Result<_, _>>()?,
            _ => {
                let members = self.as_members()?.iter().map(|(key, value)| Ok((key.clone(), value.json()?)));
                serde_json::Value::Object(members.collect::<Result<_, Fault>>()?)
            }
        })
    }

    /// Subtracts the size of the value from a budget; `None` if the budget is exceeded or the value nests deeper than
    /// `depth`.
    pub(super) fn charge(&self, budget: usize, depth: usize) -> Option<usize> {
        let (left, depth) = (budget.checked_sub(1)?, depth.checked_sub(1)?);
        match self {
            Self::Text(text) => left.checked_sub(text.len() / 16),
            Self::List(items) | Self::Set(items) => items.iter().try_fold(left, |left, item| item.charge(left, depth)),
            Self::Map(members) | Self::Resource(_, members) => {
                members.values().try_fold(left, |left, member| member.charge(left, depth))
            }
            _ => Some(left),
        }
    }

    /// Converts the value to the tree that the resource readers take.
    pub(super) fn node(&self, place: Location) -> Node {
        let kind = match self {
            Self::Null => Kind::Null,
            Self::List(items) | Self::Set(items) => Kind::List(items.iter().map(|item| item.node(place)).collect()),
            Self::Map(members) => Kind::Map(
                members.iter().map(|(key, value)| (Key { place, text: key.clone() }, value.node(place))).collect(),
            ),
            _ => match self.as_text() {
                Ok(text) => Kind::Word { text, is_plain: !matches!(self, Self::Text(_)) },
                Err(fault) => Kind::Unknown(fault.why().to_string()),
            },
        };
        Node { place, kind }
    }
}

impl From<&serde_json::Value> for Value {
    fn from(json: &serde_json::Value) -> Self {
        use serde_json::Value as Json;
        match json {
            Json::Null => Self::Null,
            Json::Bool(value) => Self::Bool(*value),
            Json::Number(number) => Self::number(&number.to_string()).unwrap_or_else(|| Self::text(number.to_string())),
            Json::String(text) => Self::text(&**text),
            Json::Array(items) => Self::List(items.iter().map(Self::from).collect()),
            Json::Object(members) => Self::map(members.iter().map(|(key, value)| (key.clone(), value.into()))),
        }
    }
}
