//! `topic produce`: writes records, after validating all of them.

mod draft;

use operate::context::{ClusterContext, no_partition};
use records::{NewRecord, Place, Writer};
use serde_json::json;

use self::draft::{RecordEncoders, drafts};
use crate::args::{Format, ProduceArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::session::Session;
use crate::terminal::Terminal;

pub(crate) fn run(args: &ProduceArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let context = Session::open(scope, &args.endpoints)?.context;
    let partitions = context.partitions(&args.topic)?;
    if let Some(unknown) = args.partition.filter(|wanted| !partitions.contains(wanted)) {
        return Err(no_partition(&args.topic, unknown, partitions.len()));
    }
    let encoders = RecordEncoders::of(&context, &args.topic)?;
    let drafts = drafts(args, &encoders)?;
    let records: Vec<NewRecord> =
        drafts.iter().map(|draft| draft.encoded(args, &encoders)).collect::<Result<_, _>>()?;
    let takes_null = context.declared(&args.topic).is_none_or(|topic| topic.tombstones);
    if !takes_null && records.iter().any(|record| record.value.is_none()) {
        let topic = &args.topic;
        scope
            .terminal
            .say(&format!("warning: `{topic}` is not compacted, so services treat a null value as a poison record"));
    }
    if let Some(aggregate) = context.aggregate_of(&args.topic) {
        scope.terminal.say(&format!(
            "warning: `{}` is the event log of aggregate `{aggregate}`, which does not see events from other \
             producers; send it a command with `topology aggregates send`",
            args.topic
        ));
    }
    if args.dry_run {
        for draft in &drafts {
            scope.terminal.result(&format!("{}\n", draft.document()));
        }
        return Ok(ExitStatus::Clean);
    }
    write(&context, &records, args.format, scope.terminal)?;
    Ok(ExitStatus::Clean)
}

fn write(context: &ClusterContext, records: &[NewRecord], format: Format, terminal: Terminal) -> Result<(), Failure> {
    let writer = Writer::connect(&context.cluster)?;
    let mut count = 0;
    let written = interrupt::block_on(async {
        let acknowledged = |place: Place| {
            count += 1;
            terminal.result(&acknowledged(&place, format));
        };
        Ok(writer.write(records, acknowledged).await)
    })?;
    written.map_err(|error| {
        let total = records.len();
        let failure = Failure::world(format!("{count} of {total} records were written; the next one was rejected"));
        failure.because(&error).help(if error.is_invalid_record() {
            "the brokers validate this topic against its schemas (`validate` in the manifest); pass \
             `--registry-url` so that the records are encoded with them"
        } else {
            "fix the cause above and write the remaining records again"
        })
    })
}

fn acknowledged(place: &Place, format: Format) -> String {
    match format {
        Format::Human => format!("{place}\n"),
        Format::Json => {
            let place = json!({ "topic": place.topic, "partition": place.partition, "offset": place.offset });
            format!("{place}\n")
        }
    }
}
