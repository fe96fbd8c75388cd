//! Checks that conversions preserve values and their formatting.

#![cfg(all(feature = "chrono", feature = "rust_decimal", feature = "uuid"))]

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, Utc};

use super::OutOfRangeError;
use crate::{
    Date, Decimal, LocalTimestampMicros, TimeMicros, TimeMillis, TimestampMicros, TimestampMillis, TimestampNanos, Uuid,
};

#[test]
fn dates_and_times_round_trip() {
    for day in [0, -1, 11_016, -719_528, 2_932_896] {
        let date = NaiveDate::try_from(Date(day)).unwrap();
        assert_eq!((date.to_string(), Date::from(date)), (Date(day).to_string(), Date(day)));
    }
    let time = NaiveTime::try_from(TimeMillis(3_723_004)).unwrap();
    assert_eq!((time.to_string().as_str(), TimeMillis::from(time)), ("01:02:03.004", TimeMillis(3_723_004)));
    assert_eq!(TimeMicros::from(time), TimeMicros(3_723_004_000));
    let leap = NaiveTime::from_hms_milli_opt(23, 59, 59, 1_500).unwrap();
    assert_eq!(TimeMillis::from(leap), TimeMillis(86_399_999));
}

#[test]
fn timestamps_round_trip() {
    for micros in [0, -1, 1_700_000_000_000_001, -62_135_596_800_000_000] {
        let instant = DateTime::<Utc>::try_from(TimestampMicros(micros)).unwrap();
        assert_eq!(TimestampMicros::from(instant), TimestampMicros(micros));
        assert_eq!(TimestampMillis::from(instant), TimestampMillis(micros.div_euclid(1_000)));
        let local = NaiveDateTime::try_from(LocalTimestampMicros(micros)).unwrap();
        assert_eq!((local, LocalTimestampMicros::from(local)), (instant.naive_utc(), LocalTimestampMicros(micros)));
    }
    let instant = DateTime::<Utc>::from(TimestampNanos(-1));
    assert_eq!(TimestampNanos::try_from(instant), Ok(TimestampNanos(-1)));
}

#[test]
fn out_of_range_values_are_rejected() {
    assert_eq!(NaiveDate::try_from(Date(i32::MAX)), Err(OutOfRangeError));
    assert_eq!(NaiveTime::try_from(TimeMillis(-1)), Err(OutOfRangeError));
    assert_eq!(NaiveTime::try_from(TimeMicros(86_400_000_000)), Err(OutOfRangeError));
    assert_eq!(DateTime::<Utc>::try_from(TimestampMillis(i64::MAX)), Err(OutOfRangeError));
    assert_eq!(TimestampNanos::try_from(DateTime::<Utc>::MAX_UTC), Err(OutOfRangeError));
}

#[test]
fn decimals_convert_exactly_or_fail() {
    for text in ["12.34", "-0.05", "79228162514264337593543950.33"] {
        let ours: Decimal<2> = text.parse().unwrap();
        let theirs: rust_decimal::Decimal = ours.try_into().unwrap();
        assert_eq!((theirs.to_string().as_str(), theirs.try_into()), (text, Ok(ours)));
    }
    assert_eq!(Decimal::<1>::try_from(rust_decimal::Decimal::new(1_200, 3)), Ok(Decimal::from_unscaled(12)));
    assert_eq!(Decimal::<1>::try_from(rust_decimal::Decimal::new(125, 2)), Err(OutOfRangeError));
    assert_eq!(rust_decimal::Decimal::try_from(Decimal::<2>::from_unscaled(1 << 96)), Err(OutOfRangeError));
    assert_eq!(rust_decimal::Decimal::try_from(Decimal::<29>::from_unscaled(1)), Err(OutOfRangeError));
}

#[test]
fn uuids_round_trip() {
    let uuid = Uuid::from_u128(0x123e_4567_e89b_12d3_a456_4266_1417_4000);
    assert_eq!(uuid::Uuid::from(uuid).to_string(), uuid.to_string());
    assert_eq!(Uuid::from(uuid::Uuid::from(uuid)), uuid);
}
