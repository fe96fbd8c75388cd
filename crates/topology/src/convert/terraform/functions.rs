//! The Terraform functions that configurations of topics and ACLs commonly use. Any other function gives an unknown value.

use super::expression::{equals, number_of};
use super::instance::{Instance, decode_yaml};
use super::value::{Fault, Members, Outcome, Value};

/// Terraform's own limit for `range`.
const MAX_RANGE_LENGTH: i64 = 1024;
/// The limit on the combinations of `setproduct`, and on the bytes that a string function returns.
const MAX_RESULT_SIZE: usize = 1 << 20;

pub(super) fn call(name: &str, arguments: &[Value], instance: &Instance<'_>) -> Outcome {
    Ok(match (name, arguments) {
        ("tostring" | "tonumber" | "tobool" | "tolist" | "toset" | "tomap", [Value::Null]) => Value::Null,
        ("sensitive" | "nonsensitive", [value]) | ("tomap", [value @ Value::Map(_)]) => value.clone(),
        ("tostring", [value]) => Value::text(value.as_text()?),
        ("tonumber", [value]) => number_of(&value.as_text()?)?,
        ("tobool", [value]) => Value::Bool(value.as_bool()?),
        ("floor", [number]) => number_of(&number.as_float()?.floor().to_string())?,
        ("ceil", [number]) => number_of(&number.as_float()?.ceil().to_string())?,
        ("min" | "max", [_, ..]) => {
            let numbers = arguments.iter().map(Value::as_integer).collect::<Result<Vec<_>, _>>()?.into_iter();
            Value::Integer(if name == "min" { numbers.min() } else { numbers.max() }.expect("there is an argument"))
        }
        ("coalesce", _) => {
            let first = arguments.iter().find(|value| **value != Value::Null && **value != Value::text(""));
            first.ok_or_else(|| Fault::Error("every argument of `coalesce` is empty".into()))?.known()?
        }
        ("file", [path]) => Value::text(instance.file(&path.as_text()?)?),
        ("jsonencode", [value]) => Value::text(value.json()?.to_string()),
        ("jsondecode", [text]) => {
            let json = serde_json::from_str::<serde_json::Value>(&text.as_text()?);
            Value::from(&json.map_err(|error| Fault::unknown(format!("`jsondecode` fails: {error}")))?)
        }
        ("yamldecode", [text]) => decode_yaml(&text.as_text()?)?,
        _ => return on_collections(name, arguments),
    })
}

fn on_collections(name: &str, arguments: &[Value]) -> Outcome {
    let concatenated =
        || arguments.iter().map(Value::as_items).collect::<Result<Vec<_>, _>>().map(|lists| lists.concat());
    Ok(match (name, arguments) {
        ("tolist", [_]) | ("concat", _) => Value::List(concatenated()?.into()),
        ("toset", [_]) | ("setunion", _) => Value::set(&concatenated()?)?,
        ("length", [collection]) => number_of(&collection.pairs()?.len().to_string())?,
        ("keys", [map]) => Value::List(map.as_members()?.keys().map(|key| Value::text(&**key)).collect()),
        ("values", [map]) => Value::List(map.as_members()?.values().cloned().collect()),
        ("lookup", [Value::Map(_) | Value::Resource(..), key, default @ ..]) => {
            match (arguments[0].index(key), default) {
                (Err(Fault::Error(_)), [default]) => default.clone(),
                (outcome, _) => outcome?,
            }
        }
        ("merge", _) => {
            let maps = arguments.iter().filter(|map| **map != Value::Null).map(|map| map.as_members().cloned());
            Value::map(maps.collect::<Result<Vec<Members>, _>>()?.into_iter().flatten())
        }
        ("zipmap", [keys, values]) => {
            let pairs = keys.as_items()?.iter().zip(values.as_items()?);
            Value::map(
                pairs.map(|(key, value)| Ok((key.as_text()?, value.clone()))).collect::<Result<Members, Fault>>()?,
            )
        }
        ("contains", [list, wanted]) => {
            let matches = list.as_items()?.iter().map(|item| equals(item, wanted));
            Value::Bool(matches.collect::<Result<Vec<_>, _>>()?.contains(&true))
        }
        ("element", [list, index]) => {
            let (items, index) = (list.as_items()?, usize::try_from(index.as_integer()?).ok());
            let index = index.and_then(|index| index.checked_rem(items.len()));
            items[index.ok_or_else(|| list.mismatch("a list with this element"))?].known()?
        }
        ("flatten", [list]) => Value::List(flatten(list.as_items()?)?.into()),
        ("compact", [list]) => {
            let items = list.as_items()?.iter().filter(|item| **item != Value::Null && **item != Value::text(""));
            Value::List(items.map(Value::known).collect::<Result<_, _>>()?)
        }
        ("distinct", [list]) => {
            let (mut seen, mut items) = (std::collections::BTreeSet::new(), Vec::new());
            for item in list.as_items()? {
                items.extend(seen.insert(item.json()?.to_string()).then(|| item.clone()));
            }
            Value::List(items.into())
        }
        ("range", [end]) => range(0, end.as_integer()?)?,
        ("range", [start, end]) => range(start.as_integer()?, end.as_integer()?)?,
        ("setproduct", [_, _, ..]) => product(arguments)?,
        _ => return on_strings(name, arguments),
    })
}

fn on_strings(name: &str, arguments: &[Value]) -> Outcome {
    let unsupported = || Fault::unknown(format!("the import does not evaluate this call of `{name}`"));
    if let ("join", [separator, list]) = (name, arguments) {
        let (separator, items) = (separator.as_text()?, list.as_items()?);
        let texts = items.iter().map(Value::as_text).collect::<Result<Vec<_>, _>>()?;
        let fits = separator.len().saturating_mul(items.len()) <= MAX_RESULT_SIZE;
        return fits.then(|| Value::text(texts.join(&separator))).ok_or_else(unsupported);
    }
    let texts = arguments.iter().map(Value::as_text).collect::<Result<Vec<_>, _>>().map_err(|_| unsupported())?;
    Ok(match (name, &texts.iter().map(String::as_str).collect::<Vec<_>>()[..]) {
        ("lower", [text]) => Value::text(text.to_lowercase()),
        ("upper", [text]) => Value::text(text.to_uppercase()),
        ("trimspace", [text]) => Value::text(text.trim()),
        ("trimprefix", [text, prefix]) => Value::text(text.strip_prefix(prefix).unwrap_or(text)),
        ("trimsuffix", [text, suffix]) => Value::text(text.strip_suffix(suffix).unwrap_or(text)),
        ("startswith", [text, prefix]) => Value::Bool(text.starts_with(prefix)),
        ("endswith", [text, suffix]) => Value::Bool(text.ends_with(suffix)),
        ("split", [separator, text]) if !separator.is_empty() => {
            Value::List(text.split(separator).map(Value::text).collect())
        }
        // A pattern between slashes is a regular expression, which is not supported.
        ("replace", [text, from, to])
            if !(from.len() > 1 && from.starts_with('/') && from.ends_with('/'))
                && text.len().saturating_mul(to.len()) <= MAX_RESULT_SIZE =>
        {
            Value::text(text.replace(from, to))
        }
        ("format", [pattern, values @ ..]) => Value::text(format(pattern, values).ok_or_else(unsupported)?),
        _ => return Err(unsupported()),
    })
}

/// `format` with the verbs `%s` and `%d`.
fn format(pattern: &str, values: &[&str]) -> Option<String> {
    let (mut pieces, mut values) = (pattern.split('%'), values.iter());
    let mut text = pieces.next()?.to_owned();
    for piece in pieces {
        text += values.next()?;
        text += piece.strip_prefix(['s', 'd'])?;
    }
    values.next().is_none().then_some(text)
}

fn flatten(items: &[Value]) -> Result<Vec<Value>, Fault> {
    let mut flat = Vec::new();
    for item in items {
        match item.known()? {
            Value::List(inner) | Value::Set(inner) => flat.extend(flatten(&inner)?),
            other => flat.push(other),
        }
    }
    Ok(flat)
}

fn range(start: i64, end: i64) -> Outcome {
    if !end.checked_sub(start).is_some_and(|length| (0..=MAX_RANGE_LENGTH).contains(&length)) {
        return Err(Fault::unknown("the import evaluates only ascending ranges of up to 1,024 numbers"));
    }
    Ok(Value::List((start..end).map(Value::Integer).collect()))
}

fn product(lists: &[Value]) -> Outcome {
    let mut rows: Vec<Vec<Value>> = vec![Vec::new()];
    for list in lists {
        let items = list.as_items()?;
        if rows.len().saturating_mul(items.len()) > MAX_RESULT_SIZE {
            return Err(Fault::unknown("`setproduct` produces too many combinations"));
        }
        let extended = |row: &Vec<Value>| {
            items.iter().map(|item| [&row[..], std::slice::from_ref(item)].concat()).collect::<Vec<_>>()
        };
        rows = rows.iter().flat_map(extended).collect();
    }
    let rows: Vec<Value> = rows.into_iter().map(|row| Value::List(row.into())).collect();
    if lists.iter().any(|list| matches!(list, Value::Set(_))) {
        Value::set(&rows)
    } else {
        Ok(Value::List(rows.into()))
    }
}
