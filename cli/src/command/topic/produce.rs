//! `topic produce`: writes records, after validating all of them.

use operate::topic::{Draft, Input, InputKind, ProduceOptions, TopicProducer};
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
    let records = drafts.iter().map(|(position, draft)| producer.encode(draft).map_err(rejected(args, *position)));
    let records: Vec<_> = records.collect::<Result<_, _>>()?;
    for ((position, _), record) in drafts.iter().zip(&records).filter(|_| !args.allow_null_key) {
        let remedy = if args.records {
            "give each record a `key`"
        } else {
            "pass `--key KEY`, or `--records` for a key in each record"
        };
        producer.require_key(record).map_err(|error| {
            rejected(args, *position)(error)
                .help(format!("{remedy}; `--allow-null-key` omits it, unless the topic is compacted"))
        })?;
    }
    if records.is_empty() {
        terminal.info("warning: the input has no records; nothing was written");
    }
    for warning in producer.warnings(&records) {
        terminal.info(&format!("warning: {warning}"));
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

/// The number of a record's argument, line or sample, and the record's index if that input is an array.
type Position = (usize, Option<usize>);

fn drafts(args: &ProduceArgs, producer: &TopicProducer<'_>) -> Result<Vec<(Position, Draft)>, Failure> {
    if let Some(count) = args.sample {
        return Ok((1..).map(|number| (number, None)).zip(producer.samples(count, args.seed)?).collect());
    }
    if args.tombstone {
        return Ok(vec![((1, None), producer.parse_value(None).map_err(rejected(args, (1, None)))?)]);
    }
    let kind = if args.records { InputKind::Records } else { InputKind::Values };
    let parse = |Input { line, element, text }: Input<'_>| {
        let draft = if args.records { producer.parse_record(&text) } else { producer.parse_value(Some(&text)) };
        Ok(((line, element), draft.map_err(rejected(args, (line, element)))?))
    };
    if !args.values.is_empty() {
        let inputs = (1..).zip(&args.values).flat_map(|(line, text)| {
            producer.split_array(text, kind).into_iter().map(move |input| Input { line, ..input })
        });
        return inputs.map(parse).collect();
    }
    let (name, bytes) = read_input(args.file.as_deref())?;
    let text =
        String::from_utf8(bytes).map_err(|error| Failure::usage(format!("{name} is not UTF-8")).because(&error))?;
    let inputs = producer.split(&text, kind).map_err(|(line, error)| rejected(args, (line, None))(error))?;
    inputs.into_iter().map(parse).collect()
}

/// Converts a validation error to a failure that names the input of the record.
fn rejected(args: &ProduceArgs, (number, element): Position) -> impl FnOnce(ValidationError) -> Failure {
    move |error| {
        let input = match (&args.file, args.values.len(), args.sample) {
            (Some(file), ..) => format!("line {number} of `{}`", file.display()),
            (None, 0, None) if !args.tombstone => format!("line {number} of stdin"),
            (None, 0 | 1, None) => "the input".to_owned(),
            (None, _, None) => format!("value {number}"),
            (None, _, Some(_)) => format!("sample {number}"),
        };
        let element = element.map_or_default(|element| format!("element {element} of the array in "));
        Failure::findings(format!("{element}{input} is not a valid record for `{}`; nothing was written", args.topic))
            .because(&error)
    }
}
