//! The result types of the everyday methods of the standard library and of decimals.

use syn::{Expr, ExprMethodCall, GenericArgument};

use super::infer::{Infer, literal_scale};
use super::model::Type;
use super::written::list_of;

/// A call whose receiver and arguments have been inferred.
struct Call<'c> {
    name: &'c str,
    /// The types of the arguments; for a closure, that of its result.
    arguments: Vec<Type>,
    /// The type in `parse::<T>()`.
    generic: Type,
}

impl Infer<'_> {
    pub(super) fn method(&mut self, syntax: &ExprMethodCall) -> Type {
        let (name, receiver) = (syntax.method.to_string(), self.expression(&syntax.receiver));
        let parameter = match &receiver {
            Type::Option(item) | Type::Iterator(item) => item,
            _ => &Type::Unknown,
        };
        let arguments = syntax.args.iter().map(|argument| match argument {
            Expr::Closure(_) => self.closure(argument, parameter),
            Expr::Path(_) if ["map", "and_then"].contains(&name.as_str()) => self.closure(argument, parameter),
            _ => self.expression(argument),
        });
        let arguments = arguments.collect();
        let generic = match syntax.turbofish.as_ref().and_then(|generics| generics.args.first()) {
            Some(GenericArgument::Type(written)) => self.written(written),
            _ => Type::Unknown,
        };
        let call = Call { name: &name, arguments, generic };
        self.has_open_fold |= name.ends_with("fold")
            && matches!(call.argument(0).not_null(), Type::Integer | Type::Float | Type::Unknown | Type::Tuple(_));
        let known = match receiver {
            _ if ["clone", "to_owned"].contains(&call.name) => Some(receiver),
            Type::Option(inner) => call.of_option(*inner),
            Type::Result(value) => call.of_result(*value),
            Type::Iterator(item) => call.of_iterator(*item),
            Type::Vec(_) | Type::Map(_) => call.of_collection(receiver),
            Type::String => call.of_string(),
            Type::Quotient | Type::AnyDecimal(_) | Type::Logical(_) if name.starts_with("round") => {
                Some(Type::AnyDecimal(syntax.args.first().and_then(literal_scale)))
            }
            number if number.is_decimal() || number.is_integer() || number.is_float() => call.of_number(number),
            // Other types may have methods with these names and other results, such as the getters of Protobuf.
            Type::Named(_) | Type::Logical(_) if call.name != "to_string" => return Type::Unknown,
            _ => None,
        };
        known.or_else(|| call.of_any(&syntax.receiver)).unwrap_or(Type::Unknown)
    }
}

impl Call<'_> {
    fn argument(&self, position: usize) -> Type {
        self.arguments.get(position).cloned().unwrap_or(Type::Unknown)
    }

    /// The methods whose name determines their result.
    fn of_any(&self, receiver: &Expr) -> Option<Type> {
        Some(match self.name {
            "is_some"
            | "is_none"
            | "is_some_and"
            | "is_none_or"
            | "is_ok"
            | "is_err"
            | "is_empty"
            | "contains"
            | "contains_key"
            | "starts_with"
            | "ends_with"
            | "is_nan"
            | "is_finite"
            | "any"
            | "all"
            | "eq"
            | "ne"
            | "eq_ignore_ascii_case" => Type::Bool,
            // No variable is an iterator, so this is not `Iterator::count`.
            "count" if matches!(receiver, Expr::Path(_)) => return None,
            "len" | "count" => Type::Unsigned("usize"),
            "to_string" | "to_uppercase" | "to_lowercase" => Type::String,
            _ => return None,
        })
    }

    fn of_option(&self, inner: Type) -> Option<Type> {
        Some(match self.name {
            "as_ref" | "as_deref" | "cloned" | "copied" | "filter" => inner.optional(),
            "iter" | "into_iter" => Type::Iterator(Box::new(inner)),
            "or" | "or_else" => inner.optional().unify(self.argument(0)),
            "map" => self.argument(0).optional(),
            "and_then" => Type::Unknown.optional().unify(self.argument(0)),
            "map_or" => self.argument(0).unify(self.argument(1)),
            "ok_or" | "ok_or_else" => Type::Result(Box::new(inner)),
            "zip" => Type::Tuple(vec![inner, self.argument(0).not_null().clone()]).optional(),
            _ => return self.unwrapped(inner),
        })
    }

    fn of_result(&self, value: Type) -> Option<Type> {
        match self.name {
            "ok" => Some(value.optional()),
            "map_err" => Some(Type::Result(Box::new(value))),
            _ => self.unwrapped(value),
        }
    }

    fn unwrapped(&self, inner: Type) -> Option<Type> {
        match self.name {
            "unwrap" | "expect" | "unwrap_or_default" => Some(inner),
            "unwrap_or" => Some(inner.unify(self.argument(0))),
            "unwrap_or_else" => Some(inner.unify(Type::Unknown)),
            _ => None,
        }
    }

    fn of_iterator(&self, item: Type) -> Option<Type> {
        Some(match (self.name, &self.generic) {
            ("filter" | "cloned" | "copied" | "rev" | "skip" | "take", _) => Type::Iterator(Box::new(item)),
            ("map", _) => Type::Iterator(Box::new(self.argument(0))),
            ("flat_map" | "filter_map", _) => Type::Iterator(Box::new(self.argument(0).item())),
            ("flatten", _) => Type::Iterator(Box::new(item.item())),
            ("next" | "next_back" | "last" | "nth" | "find" | "min" | "max", _) => item.optional(),
            ("count", _) => Type::Unsigned("usize"),
            ("sum", Type::AnyDecimal(_)) => Type::AnyDecimal(item.scale()),
            ("collect", Type::Vec(written)) => list_of(written.clone().unify(item)),
            ("sum" | "product" | "collect", written) => written.clone(),
            _ => return None,
        })
    }

    fn of_collection(&self, collection: Type) -> Option<Type> {
        Some(match (self.name, collection) {
            ("iter" | "into_iter", Type::Vec(item)) | ("values", Type::Map(item)) => Type::Iterator(item),
            ("first" | "last", Type::Vec(item)) | ("get", Type::Map(item)) => Type::Option(item),
            ("get", Type::Vec(item)) if self.argument(0).is_integer() => Type::Option(item),
            ("to_vec", list) => list,
            ("join", Type::Vec(item)) if *item == Type::String => Type::String,
            _ => return None,
        })
    }

    fn of_string(&self) -> Option<Type> {
        Some(match self.name {
            "as_str" | "trim" | "trim_start" | "trim_end" | "trim_matches" | "replace" | "repeat"
            | "to_ascii_lowercase" | "to_ascii_uppercase" => Type::String,
            "strip_prefix" | "strip_suffix" | "get" => Type::String.optional(),
            "split_once" | "rsplit_once" => Type::Tuple(vec![Type::String; 2]).optional(),
            "split" | "rsplit" | "splitn" | "split_whitespace" | "lines" => Type::Iterator(Box::new(Type::String)),
            "chars" | "bytes" => Type::Iterator(Box::new(Type::Unknown)),
            "find" | "rfind" => Type::Unsigned("usize").optional(),
            "parse" => Type::Result(Box::new(self.generic.clone())),
            _ => return None,
        })
    }

    fn of_number(&self, number: Type) -> Option<Type> {
        Some(match self.name {
            "abs" | "pow" | "powi" | "powf" | "rem_euclid" | "div_euclid" => number,
            "round" | "floor" | "ceil" | "trunc" | "sqrt" if number.is_float() => number,
            "min" | "max" | "clamp" => self.arguments.iter().cloned().fold(number, Type::unify),
            "to_f64" if number.is_decimal() => Type::F64,
            _ => return None,
        })
    }
}
