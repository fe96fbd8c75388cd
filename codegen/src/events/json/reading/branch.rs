//! Selects the union branch that matches a JSON value.

use std::collections::BTreeMap;

use serde::de::{DeserializeSeed, Error};
use serde_json::{Number, Value};

use super::number::whole;

/// The constraints of a schema that distinguish one branch from another.
pub(crate) enum Form {
    /// Any JSON.
    Any,
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool,
    /// An integer that fits an `i64`.
    Signed,
    /// An integer that fits a `u64`.
    Unsigned,
    /// A number.
    Number,
    /// A string.
    Text,
    /// One of these strings.
    Texts(&'static [&'static str]),
    /// The inner form, or null.
    Nullable(&'static Form),
    /// An array.
    List(&'static Form),
    /// An object without declared properties.
    Map(&'static Form),
    /// An object: its declared properties, and the form of additional properties if they are allowed.
    Object(&'static [Member], Option<&'static Form>),
    /// A union of forms.
    OneOf(&'static [Form]),
    /// A union whose branch this property selects, with the form for each of its values.
    Tagged(&'static str, &'static [(&'static str, Form)]),
    /// The form of a named type.
    Of(fn() -> &'static Form),
}

/// A property of an object.
pub(crate) struct Member {
    pub(crate) name: &'static str,
    pub(crate) is_required: bool,
    pub(crate) form: Form,
}

/// A type that can be a union branch.
pub(crate) trait Formed {
    /// The form of the type's values.
    fn form() -> &'static Form;
}

/// Returns the index of the first branch that matches the value exactly, or else of the first that can deserialize it.
/// The fallback accepts records from later schema versions, which may have unknown properties. For a
/// tagged union, the index is that of the tag's value.
pub(crate) fn position<T: Formed, E: Error>(value: &Value) -> Result<usize, E> {
    let branches = match T::form() {
        Form::OneOf(branches) => branches,
        Form::Tagged(tag, branches) => return tagged(tag, branches, value).map_err(E::custom),
        form => std::slice::from_ref(form),
    };
    let first = |is_strict| {
        let mut comparison = Comparison { is_strict, known: BTreeMap::new() };
        branches.iter().position(|form| comparison.fits(form, value))
    };
    first(true).or_else(|| first(false)).ok_or_else(|| E::custom("the value matches no branch of its schema"))
}

fn tagged(tag: &str, branches: &[(&str, Form)], value: &Value) -> Result<usize, String> {
    let text = value.get(tag).and_then(Value::as_str);
    branches.iter().position(|(known, _)| Some(*known) == text).ok_or_else(|| {
        let found = text.map_or_else(|| "missing".to_owned(), |text| format!("`{text:.60}`"));
        let expected: Vec<&str> = branches.iter().map(|(known, _)| *known).collect();
        format!("the tag `{tag}` is {found}, but must be one of `{}`", expected.join("`, `"))
    })
}

/// Deserializes a value that is already parsed.
pub(crate) fn of<'de, S: DeserializeSeed<'de>, E: Error>(seed: S, value: &'de Value) -> Result<S::Value, E> {
    seed.deserialize(value).map_err(E::custom)
}

/// A comparison of values with forms.
struct Comparison {
    is_strict: bool,
    /// Cached results for nested unions, so that each value is compared with each union only once.
    known: BTreeMap<(*const Value, *const Form), bool>,
}

impl Comparison {
    fn fits(&mut self, form: &'static Form, value: &Value) -> bool {
        match (form, value) {
            (Form::Any, _)
            | (Form::Null, Value::Null)
            | (Form::Bool, Value::Bool(_))
            | (Form::Number, Value::Number(_))
            | (Form::Text, Value::String(_)) => true,
            (Form::Signed, Value::Number(number)) => number.is_i64() || integer(number).is_some(),
            (Form::Unsigned, Value::Number(number)) => number.is_u64() || integer(number).is_some_and(|it| it >= 0),
            (Form::Texts(texts), Value::String(text)) => texts.contains(&text.as_str()),
            (Form::Nullable(inner), value) => value.is_null() || self.fits(inner, value),
            (Form::List(inner), Value::Array(items)) => items.iter().all(|item| self.fits(inner, item)),
            (Form::Map(inner), Value::Object(members)) => members.values().all(|member| self.fits(inner, member)),
            (Form::Object(members, others), Value::Object(found)) => self.is_object(members, *others, found),
            (Form::OneOf(branches), value) => self.fits_one(branches, value),
            (Form::Tagged(tag, branches), value) => {
                tagged(tag, branches, value).is_ok_and(|index| self.fits(&branches[index].1, value))
            }
            (Form::Of(form), value) => self.fits(form(), value),
            _ => false,
        }
    }

    fn is_object(
        &mut self,
        members: &'static [Member],
        others: Option<&'static Form>,
        found: &serde_json::Map<String, Value>,
    ) -> bool {
        let has_members = members.iter().all(|member| match found.get(member.name) {
            Some(Value::Null) if !self.is_strict && !member.is_required => true,
            Some(value) => self.fits(&member.form, value),
            None => !member.is_required || (!self.is_strict && is_nullable(&member.form)),
        });
        let is_named = |name: &str| members.iter().any(|member| member.name == name);
        let mut rest = found.iter().filter(|(name, _)| !is_named(name));
        has_members
            && match others {
                Some(Form::Any) => true,
                Some(form) => rest.all(|(_, value)| self.fits(form, value)),
                None => !self.is_strict || rest.next().is_none(),
            }
    }

    fn fits_one(&mut self, branches: &'static [Form], value: &Value) -> bool {
        let key = (std::ptr::from_ref(value), branches.as_ptr());
        if let Some(known) = self.known.get(&key) {
            return *known;
        }
        // A recursive union can match only through one of its other branches.
        self.known.insert(key, false);
        let fits = branches.iter().any(|form| self.fits(form, value));
        self.known.insert(key, fits);
        fits
    }
}

fn integer(number: &Number) -> Option<i64> {
    number.as_f64().filter(|_| number.is_f64()).and_then(whole)
}

fn is_nullable(form: &Form) -> bool {
    match form {
        Form::Nullable(_) => true,
        Form::Of(form) => is_nullable(form()),
        _ => false,
    }
}
