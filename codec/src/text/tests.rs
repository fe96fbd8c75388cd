//! Tests the JSON of each logical type.

use std::collections::BTreeMap;
use std::fmt::Debug;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{Date, Decimal, Duration, TimeMicros, TimestampMillis, Uuid};

fn round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: T, json: &str) {
    assert_eq!(serde_json::to_string(&value).unwrap(), json);
    assert_eq!(serde_json::from_str::<T>(json).unwrap(), value);
}

#[test]
fn logical_types_are_readable_strings() {
    round_trip(Date(20_811), r#""2026-12-24""#);
    round_trip(TimeMicros(1), r#""00:00:00.000001""#);
    round_trip(TimestampMillis(1_700_000_000_000), r#""2023-11-14T22:13:20.000Z""#);
    round_trip(Duration { months: 1, days: 2, millis: 3_500 }, r#""P1M2DT3.500S""#);
    round_trip(Uuid::from_u128(1), r#""00000000-0000-0000-0000-000000000001""#);
    round_trip(Decimal::<2>::from_unscaled(-1_205), r#""-12.05""#);
    let error = serde_json::from_str::<Date>(r#""soon""#).unwrap_err();
    assert!(error.to_string().starts_with("`soon`: it is not in ISO 8601 format"), "{error}");
}

#[test]
fn a_decimal_is_read_from_a_number_if_it_fits() {
    for (json, text) in
        [("12.05", "12.05"), ("12", "12.00"), ("-0.1", "-0.10"), ("18446744073709551615", "18446744073709551615.00")]
    {
        assert_eq!(serde_json::from_str::<Decimal<2>>(json).unwrap().to_string(), text);
    }
    assert!(serde_json::from_str::<Decimal<2>>("0.125").is_err());
}

#[test]
fn bytes_are_base64_at_any_depth() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Files {
        #[serde(with = "crate::text")]
        hash: [u8; 2],
        #[serde(with = "crate::text")]
        parts: BTreeMap<String, Vec<Option<Vec<u8>>>>,
    }
    let files = Files { hash: [0, 255], parts: [("a".to_owned(), vec![None, Some(b"hi".to_vec())])].into() };
    round_trip(files, r#"{"hash":"AP8=","parts":{"a":[null,"aGk="]}}"#);
    let error = serde_json::from_str::<Files>(r#"{"hash":"AA==","parts":{}}"#).unwrap_err();
    assert!(error.to_string().starts_with("expected 2 bytes, found 1"), "{error}");
    assert!(serde_json::from_str::<Files>(r#"{"hash":"?","parts":{}}"#).is_err());
}
