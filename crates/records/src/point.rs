//! Parses positions in a partition: `earliest`, `latest`, `1234`, `-10`, `10m`, `2026-03-01T09:30:00Z`.

use std::fmt;
use std::str::FromStr;

use crate::timestamp;

/// A position in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Point {
    /// The log start offset.
    Earliest,
    /// The end offset.
    Latest,
    /// The record with this offset.
    Offset(i64),
    /// A number of records forward, or backward if negative, from the end or from a group's committed offset.
    Relative(i64),
    /// The first record at or after this timestamp, in epoch milliseconds.
    Time(i64),
}

/// The error for a string that is not a valid position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownPoint;

impl fmt::Display for UnknownPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "expected `earliest`, `latest`, an offset, `-N` or `+N` records, a duration such as `10m` (that long \
             ago), or a timestamp such as `2026-03-01T09:30:00Z`",
        )
    }
}

impl std::error::Error for UnknownPoint {}

impl FromStr for Point {
    type Err = UnknownPoint;

    fn from_str(text: &str) -> Result<Self, UnknownPoint> {
        let signed = text.starts_with(['-', '+']);
        match (text, text.parse::<i64>()) {
            ("earliest", _) => Ok(Self::Earliest),
            ("latest", _) => Ok(Self::Latest),
            (_, Ok(count)) if signed => Ok(Self::Relative(count)),
            (_, Ok(offset)) => Ok(Self::Offset(offset)),
            (_, Err(_)) => match codec::duration::parse(text) {
                Ok(distance) => Ok(Self::Time(timestamp::ago(distance))),
                Err(_) => timestamp::parse(text).map(Self::Time).ok_or(UnknownPoint),
            },
        }
    }
}

/// The location of a record, written `orders:3:1234`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
}

impl FromStr for Place {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let expected = "expected TOPIC:PARTITION:OFFSET, such as `orders:3:1234`";
        let mut parts = text.rsplitn(3, ':');
        let offset =
            parts.next().and_then(|offset| offset.parse().ok()).filter(|offset| *offset >= 0).ok_or(expected)?;
        let partition =
            parts.next().and_then(|number| number.parse().ok()).filter(|number| *number >= 0).ok_or(expected)?;
        let topic = parts.next().filter(|topic| !topic.is_empty()).ok_or(expected)?.to_owned();
        Ok(Self { topic, partition, offset })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.topic, self.partition, self.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_points_and_record_locations() {
        let point = |text: &str| text.parse::<Point>();
        assert_eq!(point("earliest"), Ok(Point::Earliest));
        assert_eq!(point("1234"), Ok(Point::Offset(1234)));
        assert_eq!(point("-10"), Ok(Point::Relative(-10)));
        assert_eq!(point("+1"), Ok(Point::Relative(1)));
        assert_eq!(point("1970-01-01T00:00:01Z"), Ok(Point::Time(1000)));
        assert!(matches!(point("1h30m"), Ok(Point::Time(_))));
        for wrong in ["", "soon", "10x", "m", "+", "1h30"] {
            assert_eq!(point(wrong), Err(UnknownPoint), "{wrong}");
        }
        assert_eq!("a.b:3:7".parse(), Ok(Place { topic: "a.b".to_owned(), partition: 3, offset: 7 }));
        assert!("orders:3".parse::<Place>().is_err() && "orders:-1:7".parse::<Place>().is_err());
    }
}
