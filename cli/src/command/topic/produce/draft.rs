//! Collects the records to produce from arguments, a file or the sample generator, and encodes them.

use operate::context::{ClusterContext, Encoders, VALUE_TYPE};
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

/// The encoders for the keys and the values of a topic.
pub(super) struct RecordEncoders {
    key: Encoders,
    value: Encoders,
}

impl RecordEncoders {
    pub(super) fn of(context: &ClusterContext, topic: &str) -> Result<Self, Failure> {
        Ok(Self {
            key: Encoders::find(context, topic, Side::Key)?,
            value: Encoders::find(context, topic, Side::Value)?,
        })
    }
}

/// A record before encoding.
pub(super) struct Draft {
    /// The number of its argument, line or sample, for error messages.
    number: usize,
    key: Value,
    value: Value,
    headers: Vec<Header>,
    timestamp: Option<i64>,
}

/// All records to produce, in order.
pub(super) fn drafts(args: &ProduceArgs, encoders: &RecordEncoders) -> Result<Vec<Draft>, Failure> {
    if let Some(count) = args.sample {
        return samples(args, count, encoders).map_err(|misfit| {
            Failure::findings(format!("cannot generate sample records for `{}`", args.topic)).because(&misfit)
        });
    }
    let texts = if args.tombstone { vec![(1, String::new())] } else { texts(args)? };
    let draft = |(number, text): &(usize, String)| {
        let empty =
            Draft { number: *number, key: Value::Null, value: Value::Null, headers: Vec::new(), timestamp: None };
        draft(args, text, encoders, &empty).map_err(|misfit| empty.rejected(args, &misfit))
    };
    texts.iter().map(draft).collect()
}

/// The values from the arguments or the input, each with its number.
fn texts(args: &ProduceArgs) -> Result<Vec<(usize, String)>, Failure> {
    if !args.values.is_empty() {
        return Ok((1..).zip(args.values.iter().cloned()).collect());
    }
    let (name, bytes) = read_input(args.file.as_deref())?;
    let text =
        String::from_utf8(bytes).map_err(|error| Failure::usage(format!("{name} is not UTF-8")).because(&error))?;
    Ok((1..).zip(text.lines().map(str::to_owned)).filter(|(_, line)| !line.trim().is_empty()).collect())
}

fn draft(args: &ProduceArgs, text: &str, encoders: &RecordEncoders, empty: &Draft) -> Result<Draft, Misfit> {
    let number = empty.number;
    if args.records {
        let record: Value =
            serde_json::from_str(text).map_err(|error| Misfit::new(format!("not valid JSON: {error}")))?;
        if record.get("unreadable").is_some() {
            return Err(Misfit::at("unreadable", "an unreadable record cannot be produced again"));
        }
        let timestamp = record["timestamp"].as_str().and_then(moment::parse);
        let headers = read_headers(&record["headers"]).map_err(|misfit| Misfit::new(format!("headers: {misfit}")))?;
        // Without its type, a value would be written as the first type that has the same fields.
        let named = record[VALUE_TYPE].as_str().map(|name| json!({ name: record["value"] }));
        let value =
            named.filter(|named| encoders.value.named(named).is_some()).unwrap_or_else(|| record["value"].clone());
        return Ok(Draft { number, key: record["key"].clone(), value, headers, timestamp });
    }
    let key = args.key.as_ref().map(|key| encoders.key.parse(key)).transpose();
    let key = key.map_err(|misfit| Misfit::new(format!("--key: {misfit}")))?.unwrap_or_default();
    let value = if args.tombstone { Value::Null } else { encoders.value.parse(text)? };
    Ok(Draft { number, key, value, headers: Vec::new(), timestamp: None })
}

/// Generates sample records. A string key is the id field of the value, if it has one.
fn samples(args: &ProduceArgs, count: u32, encoders: &RecordEncoders) -> Result<Vec<Draft>, Misfit> {
    let mut dice = Dice::new(args.seed);
    let mut drafts = Vec::new();
    for number in 1..=count as usize {
        let value = encoders.value.sample("value", &mut dice)?;
        let key = match (&args.key, id_of(&value)) {
            (Some(key), _) => encoders.key.parse(key)?,
            (None, Some(id)) if encoders.key.is_text() => id.clone(),
            _ => encoders.key.sample("key_id", &mut dice)?,
        };
        drafts.push(Draft { number, key, value, headers: Vec::new(), timestamp: None });
    }
    Ok(drafts)
}

fn id_of(value: &Value) -> Option<&Value> {
    let mut fields = value.as_object()?.iter();
    fields.find(|(name, value)| name.to_lowercase().ends_with("id") && value.is_string()).map(|(_, value)| value)
}

impl Draft {
    /// Encodes the record, or fails if it does not match its schema.
    pub(super) fn encoded(&self, args: &ProduceArgs, encoders: &RecordEncoders) -> Result<NewRecord, Failure> {
        self.record(args, encoders).map_err(|misfit| self.rejected(args, &misfit))
    }

    fn record(&self, args: &ProduceArgs, encoders: &RecordEncoders) -> Result<NewRecord, Misfit> {
        let given = args.header.iter();
        let given = given
            .map(|(name, value)| Header { name: name.clone().into_bytes(), value: Some(value.clone().into_bytes()) });
        Ok(NewRecord {
            topic: args.topic.clone(),
            partition: args.partition,
            timestamp: args.timestamp.or(self.timestamp),
            key: encoders.key.write(&self.key).map_err(|misfit| Misfit::new(format!("the key: {misfit}")))?,
            value: encoders.value.write(&self.value)?,
            headers: self.headers.iter().cloned().chain(given).collect(),
        })
    }

    /// What `--dry-run` shows.
    pub(super) fn document(&self) -> Value {
        json!({ "key": self.key, "value": self.value })
    }

    fn rejected(&self, args: &ProduceArgs, misfit: &Misfit) -> Failure {
        let what = match (&args.file, args.values.len(), args.sample) {
            (Some(file), ..) => format!("line {} of `{}`", self.number, file.display()),
            (None, 0, None) if !args.tombstone => format!("line {} of stdin", self.number),
            (None, 0 | 1, None) => "the input".to_owned(),
            (None, _, None) => format!("value {}", self.number),
            (None, _, Some(_)) => format!("sample {}", self.number),
        };
        Failure::findings(format!("{what} is not a valid record for `{}`; nothing was written", args.topic))
            .because(misfit)
    }
}
