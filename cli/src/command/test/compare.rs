//! What a test expected beside what came. Records of different keys have no order among each other; those of one key do.

use records::partial::is_same;
use serde_json::Value;
use topology::ir::{Datum, DeadLetter, Expected, ExpectedRecord, FailureRole, Service, Side, Test, TopicId};
use topology::source::Location;

use super::formats::Formats;
use super::play::{Mishap, Played, Written};

/// Something that a test did not find as it should be.
#[derive(Debug)]
pub(super) struct Unmet {
    /// What, as a phrase.
    pub(super) what: String,
    /// The places that it is about, the first one first.
    pub(super) places: Vec<(Location, String)>,
    /// The records that differ.
    pub(super) pairs: Vec<Pair>,
}

/// An expected record and the one that came in its place. One of them may be missing.
#[derive(Debug)]
pub(super) struct Pair {
    pub(super) key: Value,
    pub(super) expected: Option<Value>,
    pub(super) came: Option<Value>,
    /// Where both are there: what was compared.
    pub(super) fields: Vec<Field>,
    location: Option<Location>,
}

/// One thing that was compared.
#[derive(Debug)]
pub(super) struct Field {
    /// Its name in the value; empty for the whole.
    pub(super) name: String,
    pub(super) expected: Value,
    pub(super) came: Value,
    pub(super) is_same: bool,
}

/// A record that came.
struct Came {
    key: Value,
    value: Value,
    /// What its record is called.
    name: Option<String>,
    timestamp: Option<i64>,
    error: String,
    headers: Vec<(String, String)>,
}

/// A record that is expected, and how much of it.
struct Wanted<'t> {
    location: Location,
    key: Value,
    value: Option<&'t Datum>,
    at: Option<i64>,
    error: Option<&'t str>,
    headers: &'t [(String, String)],
}

/// Everything that a test did not find as it should be.
pub(super) fn failures(service: &Service, test: &Test, played: &Played, formats: &mut Formats) -> Vec<Unmet> {
    // The records of a backlog are answered together.
    let place = |step: &Option<usize>| step.map_or(test.name.location, |step| test.given[step].location);
    if let Some((step, Mishap::Stopped(reason))) = played.mishaps.last() {
        // What else is missing follows from this.
        let places = vec![(place(step), reason.lines().next().unwrap_or_default().to_owned())];
        return vec![Unmet { what: format!("a record has stopped `{}`", service.name), places, pairs: Vec::new() }];
    }
    let mut unmet = Vec::new();
    for (topic, expected) in &test.expected {
        let name = formats.name(topic.value).to_owned();
        let came = played.written.iter().filter(|record| record.topic == name);
        let came: Vec<Came> = came.map(|record| Came::of(record, topic.value, formats)).collect();
        let pairs = match expected {
            Expected::Records(records) => {
                let wanted = records.iter().map(|record| Wanted::of(record, topic.value, formats)).collect();
                in_order(topic.value, wanted, came, formats)
            }
            Expected::Table(values) => table(topic.value, values, &came, formats),
        };
        unmet.extend(Unmet::of(format!("`{name}` is not as expected"), topic.location, pairs));
    }
    if let (Some(letters), Some(group)) = (&test.dead_letters, service.group()) {
        let name = format!("{group}{}", FailureRole::DeadLetters.suffix());
        let came: Vec<&Written> = played.written.iter().filter(|record| record.topic == name).collect();
        let pairs = dead_letters(service, &letters.value, &came, formats);
        unmet.extend(Unmet::of("the dead letters are not as expected".to_owned(), letters.location, pairs));
    }
    if let Some(rejected) = &test.rejected {
        let pairs = commands(&rejected.value, &played.rejected, formats);
        unmet.extend(Unmet::of("the rejected commands are not as expected".to_owned(), rejected.location, pairs));
    }
    if let Some(first) = unmet.first_mut() {
        // What was not handled may be why.
        first.places.extend(played.mishaps.iter().map(|(step, mishap)| {
            let what = match mishap {
                Mishap::Skipped => "skipped".to_owned(),
                Mishap::GivenUp(reason) | Mishap::Stopped(reason) => format!("given up: {reason}"),
            };
            (place(step), what)
        }));
    }
    unmet
}

/// Puts records of each key side by side in their order, and gives those that differ.
fn in_order(topic: TopicId, wanted: Vec<Wanted<'_>>, came: Vec<Came>, formats: &mut Formats) -> Vec<Pair> {
    let mut keys: Vec<(Value, Vec<Wanted<'_>>, Vec<Came>)> = Vec::new();
    let position = |keys: &mut Vec<(Value, Vec<_>, Vec<_>)>, key: &Value| {
        keys.iter().position(|(known, ..)| known == key).unwrap_or_else(|| {
            keys.push((key.clone(), Vec::new(), Vec::new()));
            keys.len() - 1
        })
    };
    for record in wanted {
        let at = position(&mut keys, &record.key);
        keys[at].1.push(record);
    }
    for record in came {
        let at = position(&mut keys, &record.key);
        keys[at].2.push(record);
    }
    let mut pairs = Vec::new();
    for (key, wanted, came) in keys {
        for index in 0..wanted.len().max(came.len()) {
            pairs.extend(pair(topic, &key, wanted.get(index), came.get(index), formats));
        }
    }
    pairs
}

/// The last values of keys that are not as expected.
fn table(
    topic: TopicId,
    values: &[(topology::source::Spanned<String>, Datum)],
    came: &[Came],
    formats: &mut Formats,
) -> Vec<Pair> {
    let mut pairs = Vec::new();
    for (name, value) in values {
        let key = formats.key(topic, &name.value).unwrap_or_default();
        let key = formats.as_read(topic, Side::Key, &key);
        let last = came.iter().rev().find(|record| record.key == key).filter(|record| !record.value.is_null());
        let wanted = Wanted {
            location: name.location,
            key: key.clone(),
            value: Some(value),
            at: None,
            error: None,
            headers: &[],
        };
        let is_absent = formats.value(topic, Side::Value, value).is_null();
        if !(is_absent && last.is_none()) {
            pairs.extend(pair(topic, &key, Some(&wanted), last, formats));
        }
    }
    pairs
}

fn dead_letters(service: &Service, letters: &[DeadLetter], came: &[&Written], formats: &mut Formats) -> Vec<Pair> {
    let mut topics: Vec<TopicId> = service.reads().map(|topic| topic.value).collect();
    topics.sort_unstable();
    topics.dedup();
    let mut pairs = Vec::new();
    for topic in topics {
        let wanted = letters.iter().filter(|letter| letter.topic.value == topic).map(|letter| Wanted {
            error: letter.error.as_ref().map(|error| error.value.as_str()),
            ..Wanted::of(&letter.record, topic, formats)
        });
        let wanted = wanted.collect();
        let name = formats.name(topic).to_owned();
        let came = came.iter().filter(|record| record.header("topology-topic") == name);
        let came = came.map(|record| Came::of(record, topic, formats)).collect();
        pairs.extend(in_order(topic, wanted, came, formats));
    }
    pairs
}

/// The commands that were refused, all of one topic.
fn commands(expected: &[DeadLetter], came: &[(Written, String)], formats: &mut Formats) -> Vec<Pair> {
    let Some(topic) = expected.first().map(|first| first.topic.value) else {
        // Nobody says what their topic is, and none are expected.
        let pair = |(_, reason): &(Written, String)| Pair {
            key: Value::Null,
            expected: None,
            came: Some(reason.as_str().into()),
            fields: Vec::new(),
            location: None,
        };
        return came.iter().map(pair).collect();
    };
    let wanted = expected.iter().map(|letter| Wanted {
        error: letter.error.as_ref().map(|error| error.value.as_str()),
        ..Wanted::of(&letter.record, topic, formats)
    });
    let wanted = wanted.collect();
    let came = came.iter().map(|(record, reason)| Came { error: reason.clone(), ..Came::of(record, topic, formats) });
    let came = came.collect();
    in_order(topic, wanted, came, formats)
}

/// Both beside each other, unless they are the same as far as is told.
fn pair(
    topic: TopicId,
    key: &Value,
    wanted: Option<&Wanted<'_>>,
    came: Option<&Came>,
    formats: &mut Formats,
) -> Option<Pair> {
    let expected =
        wanted.map(|wanted| wanted.value.map_or(Value::Null, |datum| formats.value(topic, Side::Value, datum)));
    let named = expected.as_ref().and_then(|expected| formats.named(topic, expected));
    let named = named.map(|(name, value)| (name.to_owned(), value.clone()));
    let mut fields = Vec::new();
    if let (Some(wanted), Some(came)) = (wanted, came) {
        if let Some((name, _)) = named.as_ref().filter(|(name, _)| came.name.as_ref() != Some(name)) {
            let other = came.name.as_deref().unwrap_or_default();
            let (expected, came) = (name.as_str().into(), other.into());
            fields.push(Field { name: "schema".to_owned(), is_same: false, expected, came });
        } else if let (Some(_), Some(expected)) =
            (wanted.value, named.as_ref().map(|(_, value)| value).or(expected.as_ref()))
        {
            leaves(expected, &mut Vec::new(), &mut |path, leaf| {
                let inner = |part, name: &&str| Value::Object([((*name).to_owned(), part)].into_iter().collect());
                let part = path.iter().rev().fold(leaf.clone(), inner);
                let at_path = |value: &Value| path.iter().fold(value, |value, name| &value[*name]).clone();
                // The schema says how the value is written, which the test need not know.
                let changed = formats.with(topic, &came.value, &part);
                fields.push(Field {
                    name: path.join("."),
                    expected: changed.as_ref().map_or_else(|| leaf.clone(), at_path),
                    came: at_path(&came.value),
                    is_same: changed.is_some_and(|changed| is_same(&changed, &came.value)),
                });
            });
        }
        if let Some(at) = wanted.at {
            let moment = |at: Option<i64>| at.map_or(Value::Null, |at| records::moment::text(at).into());
            let (expected, came) = (moment(Some(at)), moment(came.timestamp));
            fields.push(Field { name: "at".to_owned(), is_same: expected == came, expected, came });
        }
        fields.extend(wanted.headers.iter().map(|header| came.compare(header)));
        if let Some(error) = wanted.error {
            let is_same = came.error.contains(error);
            fields.push(Field {
                name: "error".to_owned(),
                expected: error.into(),
                came: came.error.as_str().into(),
                is_same,
            });
        }
        if fields.iter().all(|field| field.is_same) {
            return None;
        }
    }
    let shown = |came: &Came| match came.name.as_ref().filter(|_| named.is_some()) {
        Some(name) => Value::Object([(name.clone(), came.value.clone())].into_iter().collect()),
        None => came.value.clone(),
    };
    let (location, came) = (wanted.map(|wanted| wanted.location), came.map(shown));
    Some(Pair { key: key.clone(), expected, came, fields, location })
}

/// Every value in an object, however deep, that is no object itself.
fn leaves<'v>(value: &'v Value, path: &mut Vec<&'v str>, see: &mut dyn FnMut(&[&'v str], &Value)) {
    match value {
        Value::Object(members) if !members.is_empty() => {
            for (name, value) in members {
                path.push(name);
                leaves(value, path, see);
                path.pop();
            }
        }
        _ => see(path, value),
    }
}

impl Unmet {
    /// What the pairs show; none without any.
    fn of(what: String, place: Location, pairs: Vec<Pair>) -> Option<Self> {
        /// More places than this are no help in an excerpt.
        const SHOWN: usize = 5;
        if pairs.is_empty() {
            return None;
        }
        let expected = pairs.iter().filter_map(|pair| {
            Some((
                pair.location?,
                if pair.came.is_some() { "this came otherwise" } else { "this did not come" }.to_owned(),
            ))
        });
        let mut places: Vec<(Location, String)> = expected.take(SHOWN).collect();
        let unexpected = pairs.iter().filter(|pair| pair.location.is_none()).count();
        if unexpected > 0 {
            let records = if unexpected == 1 { "1 record".to_owned() } else { format!("{unexpected} records") };
            places.push((place, format!("{records} came that nobody expects")));
        }
        Some(Self { what, places, pairs })
    }
}

impl Came {
    /// The last header of a name beside the one that is expected.
    fn compare(&self, (name, text): &(String, String)) -> Field {
        let came = self.headers.iter().rfind(|(known, _)| known == name).map(|(_, text)| text.as_str());
        Field {
            name: format!("header {name}"),
            expected: text.as_str().into(),
            came: came.into(),
            is_same: came == Some(text),
        }
    }

    fn of(record: &Written, topic: TopicId, formats: &mut Formats) -> Self {
        Self {
            key: formats.read(topic, Side::Key, record.key.as_deref()),
            value: formats.read(topic, Side::Value, record.value.as_deref()),
            name: record.value.as_deref().and_then(|bytes| formats.name_of(bytes)).map(str::to_owned),
            timestamp: record.timestamp,
            error: record.header("topology-error").to_owned(),
            headers: record.headers.clone(),
        }
    }
}

impl<'t> Wanted<'t> {
    fn of(record: &'t ExpectedRecord, topic: TopicId, formats: &mut Formats) -> Self {
        let key = record.key.as_ref().map_or(Value::Null, |key| formats.value(topic, Side::Key, key));
        Self {
            location: record.location,
            key: formats.as_read(topic, Side::Key, &key),
            value: record.value.as_ref(),
            at: record.at.as_ref().map(|at| at.value),
            error: None,
            headers: &record.headers,
        }
    }
}

impl Written {
    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }
}
