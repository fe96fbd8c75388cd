//! Validates and produces one record for the console, in the same way as `topology topic produce`.

use monitoring::messages::ProduceRequest;
use records::{NewRecord, Place, Record, timestamp};
use serde_json::{Value, json};

use super::decoding::RecordDecoder;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::topic::{ProduceOptions, TopicProducer};

/// A generated record with a `key` and a `value` that match the schemas of a topic.
pub fn sample_record(context: &ClusterContext, topic: &str) -> Result<Value, Failure> {
    let options = ProduceOptions { topic, partition: None, key: None, timestamp: None, headers: &[] };
    let seed = timestamp::ago(std::time::Duration::ZERO).unsigned_abs();
    Ok(json!(TopicProducer::new(context, options)?.samples(1, seed)?.first()))
}

/// Encodes a record without producing it. Returns it as consumers would decode it, and any warnings.
pub fn preview_record(context: &ClusterContext, request: &ProduceRequest) -> Result<(Value, Vec<String>), Failure> {
    let (producer, record) = encode(context, request)?;
    let warnings = producer.warnings(std::slice::from_ref(&record));
    let NewRecord { topic, key, value, headers, .. } = record;
    let record = Record { place: Place { topic, partition: 0, offset: 0 }, timestamp: None, key, value, headers };
    let mut document = RecordDecoder::new(context)?.detailed(&record)?;
    (document["partition"], document["offset"]) = (request.partition.into(), Value::Null);
    Ok((document, warnings))
}

/// Produces a record, and returns its partition and offset.
pub fn produce_record(context: &ClusterContext, request: &ProduceRequest) -> Result<(i32, i64), Failure> {
    let (producer, record) = encode(context, request)?;
    let mut place = None;
    producer.write(&[record], |acknowledgement| place = Some(acknowledgement.0))?;
    let place = place.ok_or_else(|| Failure::environment("the brokers did not acknowledge the record"))?;
    Ok((place.partition, place.offset))
}

fn encode<'a>(
    context: &'a ClusterContext,
    request: &'a ProduceRequest,
) -> Result<(TopicProducer<'a>, NewRecord), Failure> {
    let ProduceRequest { topic, key, value, headers, partition } = request;
    let options = ProduceOptions { topic, partition: *partition, key: key.as_deref(), timestamp: None, headers };
    let producer = TopicProducer::new(context, options)?;
    let record = producer.parse_value(value.as_deref()).and_then(|draft| producer.encode(&draft)).map_err(|error| {
        Failure::findings(format!("this is not a valid record for `{topic}`; nothing was written")).because(&error)
    })?;
    match (&record.key, &record.value, value) {
        (_, None, Some(_)) => Err(Failure::usage("a null value is a tombstone").help("select Tombstone to write one")),
        (None, None, None) => Err(Failure::usage("a tombstone needs a key")),
        _ => match producer.require_key(&record) {
            Ok(()) => Ok((producer, record)),
            Err(error) => Err(Failure::findings("the record needs a key; nothing was written").because(&error)),
        },
    }
}
