//! `topic produce`: writes records, after validating all of them.

use operate::topic::{Draft, ProduceOptions, TopicProducer};
use records::validation::ValidationError;
use serde_json::json;

use crate::args::{Format, ProduceArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::read_input;
use crate::session::Session;

pub(crate) fn run(args: &ProduceArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let (context, terminal) = (Session::open(scope, &args.endpoints)?.context, scope.terminal);
    let (topic, key, headers) = (&context.topic_named(&args.topic), args.key.as_deref(), &args.header);
    let options = ProduceOptions { topic, partition: args.partition, key, timestamp: args.timestamp, headers };
    let producer = TopicProducer::new(&context, options)?;
    let drafts = drafts(args, &producer)?;
    let records = drafts.iter().map(|(number, draft)| producer.encode(draft).map_err(rejected(args, *number)));
    let records: Vec<_> = records.collect::<Result<_, _>>()?;
    for warning in producer.warnings(&records) {
        terminal.say(&format!("warning: {warning}"));
    }
    if args.dry_run {
        for (_, draft) in &drafts {
            terminal.result(&format!("{}\n", json!(draft)));
        }
        return Ok(ExitStatus::Clean);
    }
    producer.write(&records, |acknowledgement| {
        terminal.result(&match args.format {
            Format::Human => format!("{}\n", acknowledgement.0),
            Format::Json => format!("{}\n", json!(acknowledgement)),
        });
    })?;
    Ok(ExitStatus::Clean)
}

/// All records to produce, each with the number of its argument, line or sample.
fn drafts(args: &ProduceArgs, producer: &TopicProducer<'_>) -> Result<Vec<(usize, Draft)>, Failure> {
    if let Some(count) = args.sample {
        return Ok((1..).zip(producer.samples(count, args.seed)?).collect());
    }
    if args.tombstone {
        return Ok(vec![(1, producer.parse_value(None).map_err(rejected(args, 1))?)]);
    }
    let parse = |(number, text): (usize, &str)| {
        let draft = if args.records { producer.parse_record(text) } else { producer.parse_value(Some(text)) };
        Ok((number, draft.map_err(rejected(args, number))?))
    };
    if !args.values.is_empty() {
        return (1..).zip(args.values.iter().map(String::as_str)).map(parse).collect();
    }
    let (name, bytes) = read_input(args.file.as_deref())?;
    let text =
        String::from_utf8(bytes).map_err(|error| Failure::usage(format!("{name} is not UTF-8")).because(&error))?;
    (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()).map(parse).collect()
}

/// Converts a validation error to a failure that names the input of the record.
fn rejected(args: &ProduceArgs, number: usize) -> impl FnOnce(ValidationError) -> Failure {
    move |error| {
        let input = match (&args.file, args.values.len(), args.sample) {
            (Some(file), ..) => format!("line {number} of `{}`", file.display()),
            (None, 0, None) if !args.tombstone => format!("line {number} of stdin"),
            (None, 0 | 1, None) => "the input".to_owned(),
            (None, _, None) => format!("value {number}"),
            (None, _, Some(_)) => format!("sample {number}"),
        };
        Failure::findings(format!("{input} is not a valid record for `{}`; nothing was written", args.topic))
            .because(&error)
    }
}
