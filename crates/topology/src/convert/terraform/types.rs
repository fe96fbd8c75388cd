//! Converts the value of a Terraform variable to its declared type, which fills in the defaults of optional attributes.

use hcl_edit::expr::{Expression, Object, ObjectKey};

use super::expression::{Scope, number_of};
use super::value::{Fault, Members, Outcome, Value};

pub(super) fn convert(value: &Value, constraint: &Expression, scope: &Scope<'_>) -> Outcome {
    if matches!(value, Value::Null | Value::Unknown(_)) {
        return Ok(value.clone());
    }
    let Some((kind, arguments)) = constructor(constraint) else {
        return match constraint.as_variable().map(hcl_edit::Ident::as_str) {
            Some("string") => value.as_text().map(Value::text),
            Some("number") => number_of(&value.as_text()?),
            Some("bool") => value.as_bool().map(Value::Bool),
            _ => Ok(value.clone()),
        };
    };
    let items =
        |element| value.as_items()?.iter().map(|item| convert(item, element, scope)).collect::<Result<Vec<_>, _>>();
    match (kind, &arguments[..]) {
        ("list", [element]) => Ok(Value::List(items(element)?.into())),
        ("set", [element]) => Value::set(&items(element)?),
        ("map", [element]) => {
            let members = value.as_members()?.iter().map(|(key, one)| Ok((key.clone(), convert(one, element, scope)?)));
            members.collect::<Result<Members, Fault>>().map(Value::map)
        }
        ("object", [Expression::Object(attributes)]) => object(value, attributes, scope),
        _ => Err(Fault::unknown(format!("the import does not convert values to the type `{kind}`"))),
    }
}

fn object(value: &Value, attributes: &Object, scope: &Scope<'_>) -> Outcome {
    let mut members = Members::new();
    for (key, constraint) in attributes {
        let name = match key {
            ObjectKey::Ident(name) => name.as_str().to_owned(),
            ObjectKey::Expression(name) => scope.evaluate(name)?.as_text()?,
        };
        let given = value.index(&Value::text(&*name));
        let optional = constructor(constraint.expr()).filter(|(kind, _)| *kind == "optional");
        let (given, constraint) = match (given, optional.as_ref().map(|(_, arguments)| &arguments[..])) {
            (Ok(Value::Null) | Err(Fault::Error(_)), Some([inner, default])) => (scope.evaluate(default), *inner),
            (Err(Fault::Error(_)), Some([inner])) => (Ok(Value::Null), *inner),
            (given, Some([inner, ..])) => (given, *inner),
            (given, _) => (given, constraint.expr()),
        };
        members.insert(name, Value::or_unknown(given.and_then(|given| convert(&given, constraint, scope))));
    }
    Ok(Value::map(members))
}

/// The name and arguments of a type such as `list(string)`.
fn constructor(constraint: &Expression) -> Option<(&str, Vec<&Expression>)> {
    let call = constraint.as_func_call()?;
    Some((call.name.name.as_str(), call.args.iter().collect()))
}
