//! Records that somebody writes by hand, before they have bytes: from the command line, a file, or made up.

use records::document::read_headers;
use records::headers::Header;
use records::misfit::Misfit;
use records::sample::Dice;
use records::{NewRecord, moment};
use serde_json::{Value, json};
use topology::ir::Side;

use crate::args::ProduceArgs;
use crate::failure::Failure;
use crate::project::read_input;
use crate::site::{Encoders, Site, VALUE_TYPE};

/// How keys and values of a topic are written.
pub(super) struct Sides {
    key: Encoders,
    value: Encoders,
}

impl Sides {
    pub(super) fn of(site: &Site, topic: &str) -> Result<Self, Failure> {
        Ok(Self { key: Encoders::find(site, topic, Side::Key)?, value: Encoders::find(site, topic, Side::Value)? })
    }
}

/// A record before it has bytes.
pub(super) struct Draft {
    /// Where it comes from: the number of the value, of the line, or of the sample.
    number: usize,
    key: Value,
    value: Value,
    headers: Vec<Header>,
    timestamp: Option<i64>,
}

/// Everything that is to be written, in its order.
pub(super) fn drafts(args: &ProduceArgs, sides: &Sides) -> Result<Vec<Draft>, Failure> {
    if let Some(count) = args.sample {
        return samples(args, count, sides).map_err(|misfit| {
            Failure::findings(format!("no records can be made up for `{}`", args.topic)).because(&misfit)
        });
    }
    let texts = if args.tombstone { vec![(1, String::new())] } else { texts(args)? };
    let draft = |(number, text): &(usize, String)| {
        let empty =
            Draft { number: *number, key: Value::Null, value: Value::Null, headers: Vec::new(), timestamp: None };
        draft(args, text, sides, &empty).map_err(|misfit| empty.refused(args, &misfit))
    };
    texts.iter().map(draft).collect()
}

/// The values that are given, each with its number.
fn texts(args: &ProduceArgs) -> Result<Vec<(usize, String)>, Failure> {
    if !args.values.is_empty() {
        return Ok((1..).zip(args.values.iter().cloned()).collect());
    }
    let (name, bytes) = read_input(args.file.as_deref())?;
    let text =
        String::from_utf8(bytes).map_err(|error| Failure::usage(format!("{name} is not UTF-8")).because(&error))?;
    Ok((1..).zip(text.lines().map(str::to_owned)).filter(|(_, line)| !line.trim().is_empty()).collect())
}

fn draft(args: &ProduceArgs, text: &str, sides: &Sides, empty: &Draft) -> Result<Draft, Misfit> {
    let number = empty.number;
    if args.records {
        let record: Value =
            serde_json::from_str(text).map_err(|error| Misfit::new(format!("this is no JSON: {error}")))?;
        if record.get("unreadable").is_some() {
            return Err(Misfit::at("unreadable", "a record that cannot be read cannot be written again"));
        }
        let timestamp = record["timestamp"].as_str().and_then(moment::parse);
        let headers = read_headers(&record["headers"]).map_err(|misfit| Misfit::new(format!("headers: {misfit}")))?;
        // Without its type, a value would be written as the first type that has the same fields.
        let named = record[VALUE_TYPE].as_str().map(|name| json!({ name: record["value"] }));
        let value = named.filter(|named| sides.value.named(named).is_some()).unwrap_or_else(|| record["value"].clone());
        return Ok(Draft { number, key: record["key"].clone(), value, headers, timestamp });
    }
    let key = args.key.as_ref().map(|key| sides.key.parse(key)).transpose();
    let key = key.map_err(|misfit| Misfit::new(format!("--key: {misfit}")))?.unwrap_or_default();
    let value = if args.tombstone { Value::Null } else { sides.value.parse(text)? };
    Ok(Draft { number, key, value, headers: Vec::new(), timestamp: None })
}

/// Made-up records. Keys that are texts are the id of their value, where it has one.
fn samples(args: &ProduceArgs, count: u32, sides: &Sides) -> Result<Vec<Draft>, Misfit> {
    let mut dice = Dice::new(args.seed);
    let mut drafts = Vec::new();
    for number in 1..=count as usize {
        let value = sides.value.sample("value", &mut dice)?;
        let key = match (&args.key, id_of(&value)) {
            (Some(key), _) => sides.key.parse(key)?,
            (None, Some(id)) if sides.key.is_text() => id.clone(),
            _ => sides.key.sample("key_id", &mut dice)?,
        };
        drafts.push(Draft { number, key, value, headers: Vec::new(), timestamp: None });
    }
    Ok(drafts)
}

fn id_of(value: &Value) -> Option<&Value> {
    let mut members = value.as_object()?.iter();
    members.find(|(name, value)| name.to_lowercase().ends_with("id") && value.is_string()).map(|(_, value)| value)
}

impl Draft {
    /// The record with its bytes; nothing is written where one does not fit its schema.
    pub(super) fn encoded(&self, args: &ProduceArgs, sides: &Sides) -> Result<NewRecord, Failure> {
        self.record(args, sides).map_err(|misfit| self.refused(args, &misfit))
    }

    fn record(&self, args: &ProduceArgs, sides: &Sides) -> Result<NewRecord, Misfit> {
        let given = args.header.iter();
        let given = given
            .map(|(name, value)| Header { name: name.clone().into_bytes(), value: Some(value.clone().into_bytes()) });
        Ok(NewRecord {
            topic: args.topic.clone(),
            partition: args.partition,
            timestamp: args.timestamp.or(self.timestamp),
            key: sides.key.write(&self.key).map_err(|misfit| Misfit::new(format!("the key: {misfit}")))?,
            value: sides.value.write(&self.value)?,
            headers: self.headers.iter().cloned().chain(given).collect(),
        })
    }

    /// What `--dry-run` shows.
    pub(super) fn document(&self) -> Value {
        json!({ "key": self.key, "value": self.value })
    }

    fn refused(&self, args: &ProduceArgs, misfit: &Misfit) -> Failure {
        let what = match (&args.file, args.values.len(), args.sample) {
            (Some(file), ..) => format!("line {} of `{}`", self.number, file.display()),
            (None, 0, None) if !args.tombstone => format!("line {} of stdin", self.number),
            (None, 0 | 1, None) => "this".to_owned(),
            (None, _, None) => format!("value {}", self.number),
            (None, _, Some(_)) => format!("sample {}", self.number),
        };
        Failure::findings(format!("{what} is no record for `{}`; nothing was written", args.topic)).because(misfit)
    }
}
