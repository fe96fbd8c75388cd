//! Validates and compares partial values, which tests use to specify only some fields.
//!
//! A schema can validate and normalize only complete values. A partial value is therefore merged into a complete one:
//! into sample values to validate it, and into the actual value to check whether the two differ.

use serde_json::{Map, Value};

use crate::encode::Encoder;
use crate::sample::Rng;
use crate::validation::ValidationError;

/// The number of samples to try. Samples differ in their union branches, and half of the optional fields are null.
const SAMPLE_COUNT: u64 = 24;

/// The relative tolerance for floating-point numbers, whose sums depend on the order of addition.
const TOLERANCE: f64 = 1e-9;

impl Encoder {
    /// If a partial value names a branch of the Avro union at the root, the same value with the full name of that branch,
    /// as decoded values have it.
    pub fn with_full_name(&self, part: &Value) -> Option<Value> {
        self.branch(part).map(|(name, _, inner)| Map::from_iter([(name, inner.clone())]).into())
    }

    /// Checks that some valid value has these fields.
    ///
    /// # Errors
    ///
    /// If a field does not match the schema. The error has its path.
    pub fn check_part(&self, part: &Value) -> Result<(), ValidationError> {
        if let Some((name, branch, inner)) = self.branch(part) {
            return branch.check_part(inner).map_err(|error| error.in_field(&name));
        }
        let mut first = None;
        for seed in 0..SAMPLE_COUNT {
            let whole = self.sample("value", &mut Rng::new(seed))?;
            match self.normalize(&laid_over(&whole, part)).and_then(|value| self.write(&value)) {
                Ok(_) => return Ok(()),
                // The sample had null in place of a record, so the fields that the partial value omits are missing.
                Err(mismatch) if mismatch.is_missing_field() => {}
                Err(mismatch) => drop(first.get_or_insert(mismatch)),
            }
        }
        first.map_or(Ok(()), Err)
    }
}

/// Merges a partial value into a complete one. A list gets the length that it has in the partial value.
pub fn laid_over(whole: &Value, part: &Value) -> Value {
    match (whole, part) {
        (Value::Object(whole), Value::Object(part)) => {
            let mut members = whole.clone();
            for (name, value) in part {
                let merged = whole.get(name).map_or_else(|| value.clone(), |whole| laid_over(whole, value));
                members.insert(name.clone(), merged);
            }
            members.into()
        }
        (Value::Array(whole), Value::Array(part)) => {
            let item = |(index, part): (usize, &Value)| {
                // A sample list may be shorter, but all its items have the same type.
                whole.get(index).or(whole.first()).map_or_else(|| part.clone(), |whole| laid_over(whole, part))
            };
            part.iter().enumerate().map(item).collect()
        }
        _ => part.clone(),
    }
}

/// Whether two values of one schema are equal, allowing for floating-point rounding.
pub fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => {
            let (Some(left), Some(right)) = (one.as_f64(), other.as_f64()) else { return one == other };
            let are_integers = one.as_i128().is_some() && other.as_i128().is_some();
            one == other || (!are_integers && (left - right).abs() <= TOLERANCE * left.abs().max(right.abs()))
        }
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(one), Value::Object(other)) => has_members(one, other) && has_members(other, one),
        _ => one == other,
    }
}

/// A JSON property that is absent counts as null, because generated types omit an optional null.
fn has_members(one: &Map<String, Value>, other: &Map<String, Value>) -> bool {
    one.iter().all(|(name, value)| other.get(name).map_or(value.is_null(), |other| is_same(value, other)))
}

#[cfg(test)]
mod tests {
    use schema::{Document, Format, Source, Strictness};
    use serde_json::json;

    use super::*;

    const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [
        {"name": "id", "type": "string"}, {"name": "amount", "type": "double"},
        {"name": "lines", "type": {"type": "array", "items":
            {"type": "record", "name": "Line", "fields": [{"name": "what", "type": "string"}, {"name": "count", "type": "int"}]}}},
        {"name": "place", "type": ["null", {"type": "record", "name": "Place", "fields": [
            {"name": "city", "type": "string"}, {"name": "zip", "type": "int"}]}]}]}"#;

    fn encoder() -> Encoder {
        let document = Document::parse(&Source::new(Format::Avro, ORDER), Strictness::Strict).document;
        Encoder::of(document.expect("the schema is valid"), 1, None).expect("the encoder is created")
    }

    #[test]
    fn a_partial_value_is_valid_if_its_fields_are() {
        for part in
            [json!({}), json!({ "place": { "zip": 7 } }), json!({ "lines": [{ "what": "tea" }, { "count": 2 }] })]
        {
            assert_eq!(encoder().check_part(&part), Ok(()), "{part}");
        }
        let place =
            |part: Value| encoder().check_part(&part).expect_err("the value must be rejected").place().to_owned();
        assert_eq!(place(json!({ "amout": 1 })), "amout");
        assert_eq!(place(json!({ "place": { "zip": "x" } })), "place.zip");
        assert_eq!(place(json!({ "lines": [{}, { "count": "x" }] })), "lines[1].count");
    }

    #[test]
    fn a_partial_value_of_a_union_may_omit_the_namespace_of_its_branch() {
        let union = format!(r#"["string", {}]"#, ORDER.replace("Order", "shop.Order"));
        let document = Document::parse(&Source::new(Format::Avro, union), Strictness::Strict).document;
        let encoder = Encoder::of(document.expect("the schema is valid"), 1, None).expect("the encoder is created");
        let part = json!({ "Order": { "id": "a" } });
        assert_eq!(encoder.check_part(&part), Ok(()));
        assert_eq!(encoder.with_full_name(&part), Some(json!({ "shop.Order": { "id": "a" } })));
        assert!(encoder.check_part(&json!({ "Order": { "id": 1 } })).is_err());
    }

    #[test]
    fn comparison_tolerates_only_floating_point_rounding() {
        assert!(is_same(&json!([0.1 + 0.2, { "a": 1 }]), &json!([0.3, { "a": 1.0 }])));
        assert!(!is_same(&json!(0.3), &json!(0.301)));
        assert!(!is_same(&json!(9_007_199_254_740_993_i64), &json!(9_007_199_254_740_992_i64)));
        assert!(!is_same(&json!({ "a": 1 }), &json!({ "a": 1, "b": 2 })));
    }
}
