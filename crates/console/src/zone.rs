//! Reads and writes times in the time zone that a page has selected.
//!
//! Outside UTC a displayed time includes its offset, so that it names one instant even while the clocks go back.

use codec::TimestampMillis;
use topology::internal::ir::TimeZone;

const DAY_MS: i64 = 86_400_000;

/// The last millisecond of the year 9999, where RFC 3339 ends.
const LAST_TIME_MS: i64 = 253_402_300_799_999;

/// The first millisecond of the year 0, where RFC 3339 begins.
const FIRST_TIME_MS: i64 = -62_167_219_200_000;

/// The regions of the zones that the form suggests. The other names are aliases.
const REGIONS: [&str; 8] = ["Africa", "America", "Asia", "Atlantic", "Australia", "Europe", "Indian", "Pacific"];

/// A time zone. The default is UTC.
#[derive(Clone, Debug, Default)]
pub(crate) struct Zone(Option<TimeZone>);

/// The end of a range that a time is for. An end includes all of its last unit: the day, the minute or the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edge {
    Start,
    End,
}

impl Zone {
    /// The zone with an IANA name; UTC if the name is empty.
    pub(crate) fn named(name: &str) -> Result<Self, String> {
        let name = name.trim();
        if name.is_empty() || name.eq_ignore_ascii_case("UTC") || name.eq_ignore_ascii_case("Z") {
            return Ok(Self(None));
        }
        let unknown = || format!("`{name}` is not a time zone; use an IANA name such as `Europe/Berlin`, or `UTC`");
        TimeZone::named(name).map(|zone| Self(Some(zone))).ok_or_else(unknown)
    }

    pub(crate) fn suggestions() -> impl Iterator<Item = &'static str> {
        TimeZone::names().filter(|name| name.split_once('/').is_some_and(|(region, _)| REGIONS.contains(&region)))
    }

    pub(crate) fn name(&self) -> &'static str {
        self.0.as_ref().map_or("UTC", TimeZone::name)
    }

    pub(crate) fn is_utc(&self) -> bool {
        self.0.is_none()
    }

    /// A time in epoch milliseconds: `2026-03-01 09:30:00.000`, or `2026-03-01 10:30:00.000 +01:00` outside UTC.
    pub(crate) fn format(&self, millis: i64) -> String {
        // RFC 3339 has no seconds in an offset.
        let minutes = self.offset_at(millis) / 60_000;
        let local = rfc_3339(millis.saturating_add(minutes * 60_000)).replace('T', " ").replace('Z', "");
        let (sign, minutes) = (if minutes < 0 { '-' } else { '+' }, minutes.abs());
        if self.is_utc() { local } else { format!("{local} {sign}{:02}:{:02}", minutes / 60, minutes % 60) }
    }

    /// Parses a date with an optional time, or a time of day with seconds, which means its latest occurrence before
    /// `now`. A UTC offset or a zone name after it overrides this zone. `None` if the text has neither form.
    pub(crate) fn parse(&self, text: &str, edge: Edge, now: i64) -> Option<Result<i64, String>> {
        let (date, rest) = match text.split_at_checked(10) {
            Some((date, rest)) if date.matches('-').count() == 2 && !date.contains(':') => {
                (Some(epoch_millis(&format!("{date}T00:00:00Z"))?), rest.trim_start_matches([' ', 'T', 't']))
            }
            _ => (None, text),
        };
        let (clock, suffix) =
            rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && !":.".contains(c)).unwrap_or(rest.len()));
        let time = match (date, clock.len()) {
            (Some(_), 0) => None,
            (Some(_), 5) => Some(epoch_millis(&format!("1970-01-01T{clock}:00Z"))?),
            _ => Some(epoch_millis(&format!("1970-01-01T{clock}Z"))?),
        };
        let (zone, offset) = match (suffix.trim(), utc_offset(suffix.trim())) {
            ("", _) => (self.clone(), 0),
            (_, Some(offset)) => (Self(None), offset),
            (name, None) => (Self::named(name).ok()?, 0),
        };
        let rest_of_unit = match (edge, clock.len()) {
            (Edge::End, 5) => 59_999,
            (Edge::End, 8) => 999,
            (Edge::End, 10) => 99,
            (Edge::End, 11) => 9,
            _ => 0,
        };
        let instant = |local| zone.instant(local, text).map(|instant| instant + rest_of_unit);
        Some(match (date, time, edge) {
            (Some(date), Some(time), _) => instant(date + time - offset),
            (Some(date), None, Edge::Start) => Ok(zone.start_of_day(date - offset)),
            (Some(date), None, Edge::End) => Ok(zone.start_of_day(date + DAY_MS - offset) - 1),
            (None, time, _) => {
                let local_now = now + zone.offset_at(now) + offset;
                instant(local_now - (local_now - time?).rem_euclid(DAY_MS) - offset)
            }
        })
    }

    fn offset_at(&self, millis: i64) -> i64 {
        self.0.as_ref().map_or(0, |zone| i64::from(zone.offset_at(millis)) * 1000)
    }

    fn instants(&self, local: i64) -> Vec<i64> {
        self.0.as_ref().map_or_else(|| vec![local], |zone| zone.instants(local))
    }

    fn instant(&self, local: i64, text: &str) -> Result<i64, String> {
        let name = self.name();
        match self.instants(local)[..] {
            [instant] => Ok(instant),
            [] => {
                Err(format!("`{text}` does not exist in {name}, because the clocks went forward; choose another time"))
            }
            [first, .., last] => Err(format!(
                "`{text}` occurs twice in {name}, because the clocks went back; write `{}` or `{}`",
                self.format(first),
                self.format(last)
            )),
        }
    }

    /// The first instant of a day. In some zones a clock change skips or repeats midnight.
    fn start_of_day(&self, midnight: i64) -> i64 {
        self.instants(midnight).first().copied().unwrap_or_else(|| midnight - self.offset_at(midnight - DAY_MS))
    }
}

/// Parses an RFC 3339 time in UTC.
pub(crate) fn epoch_millis(text: &str) -> Option<i64> {
    let local = text.strip_suffix('Z').or_else(|| text.strip_suffix("+00:00"))?;
    let (minute, second) = local.split_at_checked(16).filter(|(minute, _)| minute.get(10..11) == Some("T"))?;
    // A leap second is allowed in any minute, because the caller may apply an offset later. The fraction may be empty.
    let second = second.replacen(":60", ":59", 1);
    codec::internal::rfc_3339::millis(&format!("{minute}{second}{}Z", if second.ends_with('.') { "0" } else { "" }))
}

/// Formats a time as RFC 3339 in UTC.
pub(crate) fn rfc_3339(millis: i64) -> String {
    TimestampMillis(millis.clamp(FIRST_TIME_MS, LAST_TIME_MS)).to_string()
}

/// Parses `+01:00` or `-0530` to milliseconds.
fn utc_offset(text: &str) -> Option<i64> {
    let digits = text.strip_prefix(['+', '-'])?.replacen(':', "", 1);
    let (hours, minutes) = digits.split_at_checked(2)?;
    let offset = epoch_millis(&format!("1970-01-01T{hours}:{}:00Z", if minutes.is_empty() { "00" } else { minutes }))?;
    Some(if text.starts_with('-') { -offset } else { offset })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(zone: &str, text: &str, edge: Edge) -> Option<Result<String, String>> {
        let now = epoch_millis("2026-07-01T08:00:00Z").expect("a valid time");
        Zone::named(zone).expect("a known zone").parse(text, edge, now).map(|time| time.map(rfc_3339))
    }

    #[test]
    fn times_are_read_in_the_selected_zone_unless_they_name_another() {
        for (zone, text, edge, expected) in [
            ("", "2026-03-01 09:30:00.250", Edge::Start, "2026-03-01T09:30:00.250Z"),
            ("Europe/Berlin", "2026-01-15T09:30", Edge::Start, "2026-01-15T08:30:00.000Z"),
            ("Europe/Berlin", "2026-07-15 09:30", Edge::End, "2026-07-15T07:30:59.999Z"),
            ("", "2026-07-15 09:30:43", Edge::End, "2026-07-15T09:30:43.999Z"),
            ("", "2026-07-15 09:30:43.000", Edge::End, "2026-07-15T09:30:43.000Z"),
            ("", "1969-12-31 23:59:59.995", Edge::Start, "1969-12-31T23:59:59.995Z"),
            ("", "1904-02-29", Edge::End, "1904-02-29T23:59:59.999Z"),
            ("Europe/Berlin", "1970-01-01", Edge::Start, "1969-12-31T23:00:00.000Z"),
            ("Europe/Berlin", "2026-07-15 09:30:00 UTC", Edge::Start, "2026-07-15T09:30:00.000Z"),
            ("Europe/Berlin", "2026-07-15T09:30:00-0530", Edge::Start, "2026-07-15T15:00:00.000Z"),
            ("Europe/Berlin", "2026-10-25", Edge::End, "2026-10-25T22:59:59.999Z"),
            ("Europe/Berlin", "09:30:00", Edge::Start, "2026-07-01T07:30:00.000Z"),
            ("", "09:30:00 UTC", Edge::Start, "2026-06-30T09:30:00.000Z"),
            ("America/Santiago", "2026-09-06", Edge::Start, "2026-09-06T04:00:00.000Z"),
        ] {
            assert_eq!(parse(zone, text, edge), Some(Ok(expected.to_owned())), "{text}");
        }
        for other in
            ["10m", "3:1234", "10:30", "2026-02-30", "2026-03-01 25:00", "2026-03-01 09:30 soon", "ééééééé", ""]
        {
            assert_eq!(parse("", other, Edge::Start), None, "{other}");
        }
    }

    #[test]
    fn a_skipped_or_repeated_local_time_is_refused_and_a_displayed_one_is_not() {
        let error = |text| parse("Europe/Berlin", text, Edge::Start).and_then(Result::err).unwrap_or_default();
        assert!(error("2026-03-29 02:30").contains("does not exist"));
        assert!(
            error("2026-10-25 02:30").ends_with("`2026-10-25 02:30:00.000 +02:00` or `2026-10-25 02:30:00.000 +01:00`")
        );
        let zone = Zone::named("America/St_Johns").expect("a known zone");
        let start = epoch_millis("2026-11-01T00:00:00Z").expect("a valid time");
        for time in (0..48).map(|step| start + step * 900_001) {
            assert_eq!(zone.parse(&zone.format(time), Edge::Start, 0), Some(Ok(time)));
        }
    }
}
