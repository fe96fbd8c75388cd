//! Reads variables, fields and items, and converts them from the types in which they are stored.

use std::fmt::Write as _;

use schema::avro::Logical;

use super::code::Code;
use super::{Writer, Written};
use crate::internal::typing::Type;
use crate::sql::expr::{Expr, Op, Variable};
use crate::sql::kind::{Encoding, Kind, Storage};

/// The variable for the current item of an array. No field has such a name.
pub(super) const ITEM: &str = "__item";

/// What a query sees for a number that its Protobuf enum does not have.
const UNKNOWN_SYMBOL: &str = "UNRECOGNIZED";

/// A value in its stored type.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    text: String,
    /// Whether the code has a `?` for an enclosing record that is null.
    exits: bool,
    access: Access,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    /// A reference, or a copy if the type is `Copy`.
    Variable,
    /// A part of the record.
    Place,
    /// A part of a computed value, which cannot be borrowed for long.
    Temporary,
}

impl Stored {
    pub(super) fn variable(name: &str) -> Self {
        Self { text: name.to_owned(), exits: false, access: Access::Variable }
    }

    fn part(self, text: String) -> Self {
        Self { text, access: if self.access == Access::Variable { Access::Place } else { self.access }, ..self }
    }

    fn code(&self) -> Code {
        Code { exits: self.exits, ..Code::new(self.text.clone()) }
    }
}

impl Writer<'_> {
    /// The path of a field, if the value only reads one.
    pub(in crate::sql) fn path(&self, value: &Expr) -> Option<String> {
        let text = self.code(&Expr::strict(Op::Copy, vec![value.clone()], Kind::Null)).ok()?.text;
        let path = text.trim_end_matches(".to_owned()");
        path.chars().all(|it| it.is_alphanumeric() || "_.#".contains(it)).then(|| path.to_owned())
    }

    pub(super) fn stored(&self, value: &Expr) -> Written<Stored> {
        let container = || self.container(&value.args[0]);
        Ok(match &value.op {
            Op::Variable(Variable::Event, _) if let Some(record) = &self.record => record.clone(),
            Op::Variable(Variable::Item, _) => Stored::variable(ITEM).part(format!("(*{ITEM})")),
            Op::Variable(variable, _) => Stored::variable(self.name_of(*variable)?),
            Op::Member(ident, _)
                if self.record.is_none() && matches!(value.args[0].op, Op::Variable(Variable::Event, _)) =>
            {
                Stored::variable(ident)
            }
            Op::Member(ident, _) => container().map(|it| it.clone().part(format!("{}.{ident}", it.text)))?,
            Op::OnlyItem(_) => container().map(|it| it.clone().part(format!("{}[0]", it.text)))?,
            Op::Element(_) => {
                let template = if value.args[1].kind == Kind::Text { "{}" } else { "sql::index({})" };
                let (collection, subscript) = (container()?, self.call(template, &value.args[1..])?);
                let text = format!("(*{}.get({})?)", collection.text, subscript.text);
                Stored { exits: true, ..collection.part(text) }
            }
            _ => return Err("only a field can be copied".to_owned()),
        })
    }

    fn name_of(&self, variable: Variable) -> Written<&'static str> {
        let name = match variable {
            Variable::Key => "key",
            Variable::Event | Variable::Item => "event",
            Variable::Time => "event_time",
            Variable::Window => "window",
            Variable::Settings => "settings",
        };
        if self.fields.iter().any(|field| field == name) {
            return Err(format!(
                "the field `{name}` hides the record's own `{name}`, which is needed here; rename the field in a stage before this one"
            ));
        }
        Ok(name)
    }

    /// A record or a collection that is not null.
    pub(super) fn container(&self, value: &Expr) -> Written<Stored> {
        match &value.op {
            Op::Variable(_, storage) | Op::Member(_, storage) | Op::Element(storage) | Op::OnlyItem(storage) => {
                Ok(self.present(self.stored(value)?, storage))
            }
            _ => self.code(value).map(Code::present).map(|code| Stored {
                text: code.atom(),
                exits: code.exits,
                access: if code.is_borrowed { Access::Variable } else { Access::Temporary },
            }),
        }
    }

    /// The stored value, with a `?` for its null.
    fn present(&self, stored: Stored, storage: &Storage) -> Stored {
        if !storage.is_nullable() {
            return stored;
        }
        if self.types.is_copy(storage.value.not_null()) {
            return Stored { text: format!("{}?", stored.text), exits: true, access: Access::Temporary };
        }
        let access = if stored.access == Access::Temporary { Access::Temporary } else { Access::Variable };
        Stored { text: format!("{}.as_ref()?", stored.text), exits: true, access }
    }

    /// An own copy of a stored value.
    pub(super) fn copy(&self, value: &Expr) -> Written {
        if let Op::Within(root) = value.op {
            let copy = Expr::strict(Op::Copy, vec![value.args[0].clone()], Kind::Null);
            return self.within(root, &[&[copy], &value.args[1..]].concat());
        }
        let (stored, storage) = (self.stored(value)?, value.storage().ok_or("only a field can be copied")?);
        let code = Code { is_optional: storage.is_nullable(), ..stored.code() };
        Ok(if self.types.is_copy(storage.value.not_null()) { code } else { code.method("to_owned()") })
    }

    /// A stored value in the type with which a query computes.
    pub(super) fn load(&self, stored: &Stored, storage: &Storage) -> Code {
        let as_it_is = Code { is_optional: storage.is_nullable(), ..stored.code() };
        let present = self.present(stored.clone(), storage);
        let converted = |template: &str| Code { text: template.replace("{}", &present.text), ..present.code() };
        let borrowed = |code: Code| Code { is_borrowed: true, ..code };
        match (&storage.encoding, storage.value.not_null()) {
            (Encoding::Symbols(_), _) => borrowed(converted("{}.as_str()")),
            (Encoding::Numbered(symbols), _) => {
                let mut text = format!("match {} {{ ", present.text);
                // Of several names for one number, the first counts.
                for (position, (number, name)) in symbols.iter().enumerate() {
                    if symbols[..position].iter().all(|(known, _)| known != number) {
                        write!(text, "{number} => {name:?}, ").expect("a string takes everything");
                    }
                }
                borrowed(Code { text: format!("{text}_ => {UNKNOWN_SYMBOL:?} }}"), is_atom: false, ..present.code() })
            }
            (Encoding::ProtobufTime, _) => converted("sql::from_seconds_and_nanos({}.seconds, {}.nanos)"),
            (_, Type::Bool | Type::I32 | Type::I64 | Type::F32 | Type::F64) => as_it_is,
            (_, Type::Unsigned(_)) => converted("sql::narrow::<i64, _>({})"),
            (_, Type::Logical(Logical::Uuid)) => converted("sql::text({})"),
            (_, Type::Logical(Logical::Decimal { .. })) => converted("sql::numeric({})"),
            (_, Type::Logical(_)) => converted("sql::micros({})"),
            _ if stored.access == Access::Temporary => as_it_is.method("to_owned()"),
            (_, Type::String | Type::Bytes) if storage.is_nullable() => borrowed(as_it_is.method("as_deref()")),
            (_, Type::String) if stored.access == Access::Variable => borrowed(as_it_is),
            (_, Type::String) => borrowed(as_it_is.method("as_str()")),
            (_, Type::Bytes) => borrowed(Code { is_atom: false, ..converted("&{}[..]") }),
            (_, value) if self.types.is_copy(value) => as_it_is,
            _ if storage.is_nullable() => borrowed(as_it_is.method("as_ref()")),
            _ if stored.access == Access::Variable => borrowed(as_it_is),
            _ => borrowed(Code { is_atom: false, ..converted("&{}") }),
        }
    }
}
