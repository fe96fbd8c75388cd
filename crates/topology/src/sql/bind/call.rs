//! Binds calls, including those that SQL writes with keywords, such as `EXTRACT` and `LIKE`.

use schema::suggest::nearest;
use sqlparser::ast::{self, CeilFloorKind, DateTimeField, FunctionArguments, TrimWhereField, WindowType};

use super::{Binder, aggregate, scalar, time};
use crate::sql::error::{Error, Result, Span};
use crate::sql::expr::{Expr, Op};
use crate::sql::kind::Kind;
use crate::sql::operator::not;
use crate::sql::parse::{argument, folded, last_part, span};

/// The functions of other systems, each with what to write instead.
const FOREIGN: [(&[&str], &str); 18] = [
    (
        &["now", "current_timestamp", "current_date", "current_time", "localtimestamp", "proctime", "random", "uuid"],
        "a result must follow from the input; for the time, write `event_time`",
    ),
    (&["if", "iif"], "write `CASE WHEN ... THEN ... ELSE ... END`"),
    (&["ifnull", "nvl"], "write `coalesce`"),
    (
        &["date_format", "format_timestamp", "timestamptostring", "strftime"],
        "write `to_char(time, 'YYYY-MM-DD HH24:MI:SS')`",
    ),
    (
        &["parse_timestamp", "stringtotimestamp", "from_unixtime", "to_timestamp_ltz"],
        "write `to_timestamp(text, format)` or `to_timestamp(seconds)`",
    ),
    (&["timestampdiff", "datediff", "unix_timestamp"], "write `EXTRACT(EPOCH FROM later - earlier)` for the seconds"),
    (&["year", "month", "day", "hour", "minute", "second"], "write `EXTRACT(HOUR FROM time)`, or the like"),
    (&["latest_by_offset", "earliest_by_offset", "last", "first"], "write `last_value` or `first_value`"),
    (&["collect_list", "collect_set", "collect", "listagg", "group_concat"], "write `array_agg` or `string_agg`"),
    (&["approx_count_distinct", "count_distinct"], "write `count(DISTINCT value)`"),
    (
        &["median", "percentile", "percentile_cont", "percentile_disc", "approx_percentile", "mode"],
        "pass `array_agg(value)` to one of the processor's `functions`",
    ),
    (&["explode", "unnest"], "write `FROM t CROSS JOIN UNNEST(t.list) AS u(item)`"),
    (&["row", "struct", "named_struct"], "a query cannot build a nested record; build it in a `map` after the query"),
    (&["mask", "mask_left", "mask_right"], "write `regexp_replace(text, '.', '*', 'g')`, or `md5`"),
    (&["split"], "write `string_to_array`"),
    (&["regexp_extract"], "write `substring(text FROM 'pattern')`"),
    (&["json_value", "extractjsonfield"], "write `text -> 'outer' ->> 'inner'`"),
    (&["array_contains"], "write `value = ANY(list)`"),
];

impl Binder<'_> {
    pub(super) fn call(&mut self, call: &ast::Function) -> Result<Expr> {
        let Some(ident) = last_part(&call.name) else { return Err(self.at.syntax("a function needs a name")) };
        let (name, at) = (folded(ident), span(ident));
        // The range then includes the opening parenthesis, and so the closing one.
        self.saw(Span { end: at.end + usize::from(call.args != FunctionArguments::None), ..at });
        let list = match &call.args {
            FunctionArguments::List(list) if call.within_group.is_empty() && call.null_treatment.is_none() => list,
            // The parser takes a name such as `user` for a function without parentheses.
            FunctionArguments::None => {
                return self.path(std::slice::from_ref(ident)).map_err(|_| self.unknown_function(&name, at));
            }
            _ if FOREIGN.iter().any(|(names, _)| names.contains(&name.as_str())) => {
                return Err(self.unknown_function(&name, at));
            }
            _ => {
                return Err(self
                    .at
                    .unsupported(&format!("this form of `{name}`"), "pass expressions as its arguments"));
            }
        };
        match &call.over {
            Some(WindowType::WindowSpec(over)) if name == "row_number" && over.window_name.is_none() => {
                return self.row_number(over);
            }
            Some(_) => {
                let help =
                    "use `ROW_NUMBER` for a top N; for `LAG`, running totals and the like, use a `process` stage";
                return Err(self.at.unsupported(&format!("`{name}` with `OVER`"), help));
            }
            None => {}
        }
        let own = self.scope.functions.and_then(|functions| functions.iter().find(|own| own.to_lowercase() == name));
        if own.is_none() && aggregate::NAMES.contains(&name.as_str()) {
            return self.aggregate(&name, list, call.filter.as_deref());
        }
        let is_plain = call.filter.is_none() && list.clauses.is_empty() && list.duplicate_treatment.is_none();
        let positional = list.args.iter().map(|it| argument(it).filter(|_| matches!(it, ast::FunctionArg::Unnamed(_))));
        if own.is_none() && !scalar::names().chain(time::NAMES).any(|known| known == name) {
            return Err(self.unknown_function(&name, at));
        }
        let Some(arguments) = positional.collect::<Option<Vec<_>>>().filter(|_| is_plain) else {
            return Err(self.at.mistyped(format!("`{name}` takes only plain arguments")));
        };
        let arguments = self.values(arguments)?;
        own.map_or_else(|| self.builtin(&name, &arguments), |own| self.user_function(own, &arguments))
    }

    fn unknown_function(&self, name: &str, at: Span) -> Error {
        let own = self.scope.functions.into_iter().flatten().map(String::as_str);
        let known = scalar::names().chain(time::NAMES).chain(aggregate::NAMES).map(|name| -> &str { name });
        let help = match (FOREIGN.iter().find(|(names, _)| names.contains(&name)), nearest(name, known.chain(own))) {
            (Some((_, help)), _) => (*help).to_owned(),
            (None, Some(near)) => format!("did you mean `{near}`?"),
            (None, None) => "write it in Rust, in the processor's `functions` file".to_owned(),
        };
        at.unknown(format!("function `{name}` does not exist")).help(help)
    }

    fn row_number(&mut self, over: &ast::WindowSpec) -> Result<Expr> {
        if let Some(clause) = self.forbidding {
            return Err(self
                .at
                .misgrouped(format!("`ROW_NUMBER` is not allowed in {clause}"))
                .help("select it in a subquery"));
        }
        let mut arguments = Vec::new();
        for key in &over.partition_by {
            let key = self.any(key)?;
            arguments.extend(if key.kind == Kind::Row { key.args.clone() } else { vec![key] });
        }
        let (values, orders) = self.ordering(&over.order_by)?;
        Ok(Expr::new(Op::RowNumber(orders), [arguments, values].concat(), Kind::BigInt, false))
    }

    /// Binds the remaining kinds of expression.
    pub(super) fn special_call(&mut self, syntax: &ast::Expr) -> Result<Expr> {
        use ast::Expr as E;
        let unit = |field: &DateTimeField| Expr::text(field.to_string().trim_matches('\''));
        let (name, arguments) = match syntax {
            E::Like { expr, pattern, escape_char, any: false, .. }
            | E::ILike { expr, pattern, escape_char, any: false, .. } => {
                let mut arguments = self.values([&**expr, pattern].into_iter().chain(escape_char.as_deref()))?;
                for text in arguments.iter_mut().filter(|_| matches!(syntax, E::ILike { .. })) {
                    *text = self.builtin("lower", std::slice::from_ref(text))?;
                }
                let is_like = self.builtin("like", &arguments)?;
                let is_negated = matches!(syntax, E::Like { negated: true, .. } | E::ILike { negated: true, .. });
                return Ok(if is_negated { not(is_like) } else { is_like });
            }
            E::Extract { field, expr, .. } => ("extract", vec![unit(field), self.value(expr)?]),
            E::AtTimeZone { timestamp, time_zone } => {
                ("timezone", self.values([&**timestamp, time_zone])?.into_iter().rev().collect())
            }
            E::Ceil { expr, field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime) } => {
                ("ceil", vec![self.value(expr)?])
            }
            E::Floor { expr, field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime) } => {
                ("floor", vec![self.value(expr)?])
            }
            E::Floor { expr, field: CeilFloorKind::DateTimeField(field) } => {
                ("date_trunc", vec![unit(field), self.value(expr)?])
            }
            E::Position { expr, r#in } => ("strpos", self.values([&**expr, r#in])?.into_iter().rev().collect()),
            E::Substring { expr, substring_from, substring_for, .. } => {
                let text = self.value(expr)?;
                let start = substring_from.as_deref().map_or(Ok(Expr::long(1)), |start| self.value(start))?;
                ("substring", [vec![text, start], self.values(substring_for.as_deref())?].concat())
            }
            E::Trim { expr, trim_where, trim_what, trim_characters } => {
                let name = match trim_where {
                    Some(TrimWhereField::Leading) => "ltrim",
                    Some(TrimWhereField::Trailing) => "rtrim",
                    _ => "btrim",
                };
                (
                    name,
                    self.values(
                        [&**expr].into_iter().chain(trim_what.as_deref()).chain(trim_characters.iter().flatten()),
                    )?,
                )
            }
            E::Collate { expr, collation } if last_part(collation).is_some_and(|name| name.value == "C") => {
                return self.any(expr);
            }
            E::Collate { .. } => {
                return self.unsupported("COLLATE", "a collation", "remove it; text is compared by its bytes");
            }
            E::SimilarTo { .. } => {
                return self.unsupported("SIMILAR", "`SIMILAR TO`", "match a regular expression with `~`");
            }
            E::Tuple(parts) => {
                self.values(parts)?;
                return Err(self.at.unsupported("a row of several values", "write the values one by one"));
            }
            _ => {
                return Err(self
                    .at
                    .unsupported("this kind of expression", "compute it in one of the processor's `functions`"));
            }
        };
        self.builtin(name, &arguments)
    }

    /// A built-in function that is no aggregate function.
    pub(super) fn builtin(&self, name: &str, arguments: &[Expr]) -> Result<Expr> {
        let found = if time::NAMES.contains(&name) {
            self.time_function(name, arguments)?
        } else {
            self.scalar_function(name, arguments)?
        };
        found.ok_or_else(|| self.no_signature(name, arguments))
    }

    pub(super) fn no_signature(&self, name: &str, arguments: &[Expr]) -> Error {
        let kinds: Vec<String> = arguments.iter().map(|argument| argument.kind.to_string()).collect();
        self.at
            .mistyped(format!("function `{name}({})` does not exist", kinds.join(", ")))
            .help("check its arguments, or add a `CAST`")
    }
}
