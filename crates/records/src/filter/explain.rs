//! Words the reasons why a comparison does not fit a record.

use schema::suggest::nearest;

use super::{Operand, Operator, Part, Step};
use crate::datum::Datum;

/// Says why the operands of a comparison do not fit.
pub(super) fn mismatch(paths: &[Part], [left, right]: [(&Operand, &Datum<'_>); 2], operator: Operator) -> String {
    let subject = match left {
        (Operand::Path(index), datum) => format!("`{}` is {}, which", paths[*index], datum.kind()),
        (Operand::Literal(literal), _) => literal.to_string(),
    };
    let object = match right {
        (Operand::Path(index), datum) => format!("`{}`, which is {}", paths[*index], datum.kind()),
        (Operand::Literal(literal), _) => literal.to_string(),
    };
    let help = match (left.1, right.1) {
        (Datum::Time(time, units), _) => format!("; write a time such as \"{}\"", time.format(*units)),
        (_, Datum::Boolean(_)) => "; use `!= null` to test whether it is present".to_owned(),
        (Datum::List(_) | Datum::Object(_), _) if operator != Operator::Contains => {
            "; compare one of its members, or use `contains`".to_owned()
        }
        _ => String::new(),
    };
    format!("{subject} cannot {} {object}{help}", operator.phrase())
}

/// Suggests a field of the schema in place of a step that it does not declare.
pub(super) fn suggestion(step: &Step, fields: &[String]) -> String {
    match step {
        Step::Name(name) if !fields.is_empty() => match nearest(name, fields) {
            Some(field) => format!("; did you mean `{field}`?"),
            None => format!("; it has `{}`", fields[..fields.len().min(20)].join("`, `")),
        },
        _ => String::new(),
    }
}
