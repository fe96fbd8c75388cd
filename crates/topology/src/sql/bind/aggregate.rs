//! Binds aggregate functions, as expressions over the functions of the `aggregate` stage.

use schema::Format;
use sqlparser::ast::{self, DuplicateTreatment, FunctionArgumentClause};

use super::Binder;
use super::scalar::cardinality;
use crate::internal::ir::Function;
use crate::sql::boundary::Mode;
use crate::sql::cast::{Typed, cast, each, item_of};
use crate::sql::error::Result;
use crate::sql::expr::{Aggregate, Comparison, Expr, Op, Order};
use crate::sql::kind::{Kind, Storage};
use crate::sql::operator::{self, arithmetic, canonical, compare};
use crate::sql::parse::argument;

pub(super) const NAMES: [&str; 21] = [
    "count",
    "sum",
    "avg",
    "min",
    "max",
    "bool_and",
    "bool_or",
    "every",
    "any_value",
    "stddev",
    "stddev_samp",
    "stddev_pop",
    "variance",
    "var_samp",
    "var_pop",
    "array_agg",
    "string_agg",
    "first_value",
    "last_value",
    "min_by",
    "max_by",
];

/// The place of an argument of an aggregate function, for messages.
pub(super) const ARGUMENT: &str = "the argument of an aggregate function";

/// What a call has besides its arguments.
#[derive(Default)]
struct Clauses {
    is_distinct: bool,
    filter: Option<Expr>,
    ordering: (Vec<Expr>, Vec<Order>),
    limit: Option<u32>,
}

impl Binder<'_> {
    pub(super) fn aggregate(
        &mut self,
        name: &str,
        list: &ast::FunctionArgumentList,
        filter: Option<&ast::Expr>,
    ) -> Result<Expr> {
        if let Some(clause) = self.forbidding {
            return Err(self
                .at
                .misgrouped(format!("`{name}` is not allowed in {clause}"))
                .help("use `HAVING`, or a subquery"));
        }
        let aliases = std::mem::take(&mut self.aliases);
        self.forbidding = Some(ARGUMENT);
        let bound =
            self.values(list.args.iter().filter_map(argument)).and_then(|it| Ok((it, self.clauses(list, filter)?)));
        (self.forbidding, self.aliases) = (None, aliases);
        let (arguments, clauses) = bound?;
        let is_list = matches!(name, "array_agg" | "string_agg");
        if !is_list && (clauses.limit.is_some() || !clauses.ordering.0.is_empty()) {
            return Err(self.at.unsupported(
                &format!("`ORDER BY` or `LIMIT` in `{name}`"),
                "write `min_by(value, rank)` or `max_by`",
            ));
        }
        let is_counted = name == "count"
            || arguments
                .iter()
                .all(|it| it.kind.stored().is_some_and(|it| it.format().is_none_or(|it| it == Format::Avro)));
        if !is_counted {
            let help = match arguments[0].kind {
                Kind::Interval => "`EXTRACT(EPOCH FROM ...)` gives the seconds of an interval",
                _ => "aggregate its fields one by one",
            };
            return Err(self.at.mistyped(format!("`{name}` cannot store this {}", arguments[0].kind)).help(help));
        }
        if matches!(name, "first_value" | "last_value") && self.relation.mode != Mode::Stream {
            return Err(self
                .at
                .inexact(format!("`{name}` needs a stream"))
                .help("write `min_by(value, rank)` or `max_by`"));
        }
        self.function(name, &arguments, &clauses)?.ok_or_else(|| self.no_signature(name, &arguments))
    }

    fn clauses(&mut self, list: &ast::FunctionArgumentList, filter: Option<&ast::Expr>) -> Result<Clauses> {
        let mut clauses = Clauses {
            is_distinct: list.duplicate_treatment == Some(DuplicateTreatment::Distinct),
            ..Clauses::default()
        };
        for clause in &list.clauses {
            match clause {
                FunctionArgumentClause::OrderBy(items) => clauses.ordering = self.ordering(items)?,
                FunctionArgumentClause::Limit(limit) => {
                    let limit =
                        self.value(limit)?.as_integer().and_then(|it| u32::try_from(it).ok()).filter(|it| *it > 0);
                    clauses.limit = Some(limit.ok_or_else(|| self.at.mistyped("`LIMIT` must be a positive integer"))?);
                }
                _ => return Err(self.at.unsupported(&format!("`{clause}`"), "remove it")),
            }
        }
        clauses.filter = filter.map(|filter| self.condition(filter)).transpose()?;
        Ok(clauses)
    }

    fn function(&self, name: &str, arguments: &[Expr], clauses: &Clauses) -> Result<Option<Expr>> {
        let of = |function, value: &Expr| Ok(clauses.call(function, vec![value.clone()], value.kind.clone()));
        let typed = match (name, arguments) {
            ("count", []) => Ok(clauses.call(Function::Count, Vec::new(), Kind::BigInt)),
            ("count", [value]) if clauses.is_distinct => {
                canonical(value).map(|value| clauses.call(Function::CountDistinct, vec![value], Kind::BigInt))
            }
            ("count", [value]) => Ok(clauses.count(value)),
            ("sum" | "avg", [value]) if value.kind.is_number() && clauses.is_distinct => {
                self.of_distinct(name, value, clauses)
            }
            ("sum", [value]) if value.kind.is_number() => {
                cast(value, &sum_kind(&value.kind)).and_then(|it| of(Function::Sum, &it))
            }
            ("avg", [value]) if value.kind.is_float() => {
                cast(value, &Kind::Double).and_then(|it| of(Function::Average, &it))
            }
            ("avg", [value]) if value.kind.is_number() => {
                // A sum of `bigint` can overflow where their average does not.
                let kind = if value.kind == Kind::Integer {
                    Kind::BigInt
                } else {
                    Kind::Numeric(value.kind.scale().unwrap_or(0))
                };
                cast(value, &kind).and_then(|terms| average(&of(Function::Sum, &terms)?, &clauses.count(value)))
            }
            (_, [value]) if (name.starts_with("stddev") || name.starts_with("var")) && !clauses.is_distinct => {
                clauses.dispersion(name, value)
            }
            ("max", [value]) if value.kind.is_float() => {
                Ok(clauses.call(Function::MaxBy, vec![value.clone(); 2], value.kind.clone()))
            }
            ("max", [value]) if value.kind.is_scalar() => of(Function::Max, value),
            ("min" | "any_value", [value]) if value.kind.is_scalar() => of(Function::Min, value),
            ("bool_or", [value]) if value.kind == Kind::Boolean => of(Function::Max, value),
            ("bool_and" | "every", [value]) if value.kind == Kind::Boolean => of(Function::Min, value),
            ("first_value", [value]) => of(Function::First, value),
            ("last_value", [value]) => of(Function::Last, value),
            ("min_by" | "max_by", [value, rank]) => canonical(rank).map(|rank| {
                clauses.call(
                    if name == "min_by" { Function::MinBy } else { Function::MaxBy },
                    vec![value.clone(), rank],
                    value.kind.clone(),
                )
            }),
            ("array_agg", [value]) => {
                clauses.list(value, value.is_nullable).and_then(|list| clauses.null_if_empty(&list, &list, false))
            }
            ("string_agg", [value, separator]) if value.kind == Kind::Text && separator.as_text().is_some() => {
                let list = self.typed(clauses.list(value, false))?;
                clauses.null_if_empty(
                    &list,
                    &self.builtin("array_to_string", &[list.clone(), separator.clone()])?,
                    value.is_nullable,
                )
            }
            _ => return Ok(None),
        };
        self.typed(typed).map(Some)
    }

    /// The sum or the average of the distinct values.
    fn of_distinct(&self, name: &str, value: &Expr, clauses: &Clauses) -> Typed {
        let (set, kind) = (clauses.list(value, false)?, sum_kind(&value.kind));
        let terms = each(&set, cast(&item_of(self.types(), &set)?, &kind)?.optional());
        let sum = Expr::partial("sql::total({})", [terms], kind);
        let sum = if value.is_nullable || clauses.filter.is_some() { sum } else { sum.required() };
        if name == "sum" { Ok(sum) } else { average(&sum, &cast(&cardinality(&set), &Kind::BigInt)?) }
    }
}

impl Clauses {
    fn call(&self, function: Function, arguments: Vec<Expr>, kind: Kind) -> Expr {
        let has_filter = self.filter.is_some();
        let has_value = !matches!(function, Function::Count | Function::CountDistinct);
        let is_nullable = has_value && (has_filter || arguments.iter().any(|argument| argument.is_nullable));
        let kind = if kind == Kind::Null { Kind::Text } else { kind };
        let arguments = arguments.into_iter().chain(self.filter.clone()).collect();
        Expr::new(Op::Aggregate(Aggregate { function, limit: None, has_filter }), arguments, kind, is_nullable)
    }

    /// A variance or a standard deviation. The sums must be exact, because their difference can be tiny.
    fn dispersion(&self, name: &str, value: &Expr) -> Typed {
        let scale = value
            .kind
            .scale()
            .ok_or_else(|| format!("`{name}` needs exact numbers; write `CAST(... AS numeric(20, 6))`"))?;
        let (value, count) = (cast(value, &Kind::Numeric(scale))?, self.count(value));
        let sum_of = |terms: Expr| self.call(Function::Sum, vec![terms.clone()], terms.kind.clone());
        let (sum, squares) = (sum_of(value.clone()), sum_of(arithmetic(&value, '*', &value)?));
        let spread = arithmetic(&arithmetic(&count, '*', &squares)?, '-', &arithmetic(&sum, '*', &sum)?)?;
        let degrees = arithmetic(&count, '-', &Expr::long((!name.ends_with("pop")).into()))?;
        let variance = arithmetic(&spread, '/', &arithmetic(&count, '*', &degrees)?)?;
        let result = if name.starts_with("var") {
            variance
        } else {
            Expr::call("sql::sqrt({})", [cast(&variance, &Kind::Double)?], Kind::Double)
        };
        operator::case(vec![(compare(&degrees, Comparison::Greater, &Expr::long(0))?, result)], Expr::null(Kind::Null))
    }

    /// The number of values that are not null.
    fn count(&self, value: &Expr) -> Expr {
        let present = || Expr::partial("Some(1).filter(|_| {})", [operator::is_not_null(value)], Kind::Integer);
        let argument = value
            .is_nullable
            .then(|| if value.is_read() && value.kind.is_scalar() { value.clone() } else { present() });
        self.call(Function::Count, Vec::from_iter(argument), Kind::BigInt)
    }

    /// The values as an array, which has nulls only with `keeps_nulls`.
    fn list(&self, value: &Expr, keeps_nulls: bool) -> Typed {
        let item = Storage::for_kind(&value.kind, keeps_nulls)
            .ok_or_else(|| format!("an array cannot hold {}", value.kind))?;
        let (values, orders) = &self.ordering;
        let (function, rank) = match (self.is_distinct, orders.is_empty() && self.limit.is_none()) {
            (false, true) => (Function::Collect, None),
            (false, false) => {
                let (rank, is_largest_first) = operator::rank(values, orders)?;
                (if is_largest_first { Function::MaxBy } else { Function::MinBy }, Some(rank))
            }
            _ if self.limit.is_none()
                && values.iter().all(|it| it == value)
                && orders.iter().all(|it| !it.is_descending) =>
            {
                (Function::CollectSet, None)
            }
            _ => return Err("distinct values can only be in ascending order, and without a `LIMIT`".to_owned()),
        };
        let limit = rank.as_ref().map(|_| self.limit.unwrap_or(u32::MAX));
        let arguments = [value.clone()].into_iter().chain(rank).chain(self.filter.clone()).collect();
        let op = Op::Aggregate(Aggregate { function, limit, has_filter: self.filter.is_some() });
        Ok(Expr::new(op, arguments, Kind::Composite(item.value.list()), false))
    }

    /// The result, or null if the list can be empty and is.
    fn null_if_empty(&self, list: &Expr, result: &Expr, skips_nulls: bool) -> Typed {
        if self.filter.is_none() && !skips_nulls {
            return Ok(result.clone());
        }
        operator::case(
            vec![(compare(&cardinality(list), Comparison::Greater, &Expr::long(0))?, result.clone())],
            Expr::null(Kind::Null),
        )
    }
}

fn sum_kind(terms: &Kind) -> Kind {
    match terms {
        Kind::Integer => Kind::BigInt,
        Kind::BigInt => Kind::Whole,
        other => other.clone(),
    }
}

/// The count is 0 only beside a null, or in a field that a migration has started empty.
fn average(sum: &Expr, count: &Expr) -> Typed {
    arithmetic(sum, '/', &cast(&Expr::call("i64::max({}, 1)", [count.clone()], Kind::BigInt), &Kind::Whole)?)
}
