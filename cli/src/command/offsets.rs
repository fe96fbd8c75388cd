//! `offsets`: shows and changes the committed offsets of consumer groups.

use operate::internal::offsets::request_skip;
use operate::offsets::{self, GroupOffsets, OffsetBackup, OffsetChange, OffsetListing, Selection};
use operate::pause::describe_members;
use records::Place;

use crate::args::OffsetsCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::read_input;
use crate::reports::{json, offset_change, options, print};
use crate::session::Session;
use crate::table::Table;

pub(crate) fn run(command: OffsetsCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let connect = |endpoints| Session::open(scope, &endpoints).map(|session| session.context);
    match command {
        OffsetsCommand::Show(args) => {
            print(&offsets::list(&connect(args.endpoints)?, args.service.as_deref())?, listing, args.format, terminal);
        }
        OffsetsCommand::Reset(args) => {
            let context = connect(args.endpoints)?;
            let topic = args.topic.map(|name| context.topic_named(&name));
            let selection = Selection { topic: topic.as_deref(), partitions: &args.partition };
            let options = options(args.change, &terminal);
            let report = offsets::reset(&context, &args.service, selection, args.to, options)?;
            print(&report, offset_change, args.change.format, terminal);
        }
        OffsetsCommand::Skip(args) => {
            let flags = || Some(Place { topic: args.topic?, partition: args.partition?, offset: args.offset? });
            let missing = || Failure::usage("no record was specified").help("pass TOPIC:PARTITION:OFFSET");
            let (record, options) = (args.record.or_else(flags).ok_or_else(missing)?, options(args.change, &terminal));
            let context = connect(args.endpoints)?;
            let record = Place { topic: context.topic_named(&record.topic), ..record };
            if let Some(index) = args.index {
                let report = request_skip(&context, &args.service, (&record, index), options)?;
                print(&report, |report| skip_request(report, &record, index), args.change.format, terminal);
            } else {
                let report = offsets::skip(&context, &args.service, &record, options)?;
                print(&report, offset_change, args.change.format, terminal);
            }
        }
        OffsetsCommand::Export(args) => {
            let backup = OffsetBackup::export(&connect(args.endpoints)?, args.service.as_deref())?;
            let text = json(&backup);
            match &args.file {
                None => terminal.result(&text),
                Some(file) => worktree::Files::NAMED.replace(file, text).map_err(|error| {
                    Failure::environment(format!("cannot write `{}`", file.display())).because(&error)
                })?,
            }
        }
        OffsetsCommand::Import(args) => {
            let (source, bytes) = read_input(args.file.as_deref())?;
            let (backup, options) = (OffsetBackup::parse(&source, &bytes)?, options(args.change, &terminal));
            backup.import(&connect(args.endpoints)?, args.service.as_deref(), options, |report| {
                print(&report, offset_change, args.change.format, terminal);
            })?;
        }
    }
    Ok(ExitStatus::Clean)
}

fn skip_request(change: &OffsetChange, record: &Place, index: usize) -> String {
    let is_requested = change.partitions.iter().any(|partition| partition.before == Some(partition.after));
    if !is_requested {
        return offset_change(change);
    }
    let name = change.service.as_ref().unwrap_or(&change.group);
    let verb = if change.dry_run { "would" } else { "will" };
    format!("{name} {verb} skip the record with index {index} at {record} if it fails again\n")
}

fn listing(listing: &OffsetListing) -> String {
    listing.groups.iter().map(group).collect::<Vec<_>>().join("\n")
}

fn group(GroupOffsets { service, group, members, partitions, .. }: &GroupOffsets) -> String {
    let members = if members.is_empty() { "no active members".to_owned() } else { describe_members(members) };
    let mut table = Table::new(&["TOPIC", "PARTITION", "START", "COMMITTED", "END", "LAG"]);
    let mut warnings = String::new();
    for row in partitions {
        let (topic, partition, start) = (&row.topic, row.partition, row.log_start_offset);
        let committed = row.committed_offset.map_or_else(|| "-".to_owned(), |offset| offset.to_string());
        let (end, lag) = (row.end.to_string(), format!("{}{}", row.lag_accuracy.prefix(), row.lag));
        table.row(vec![topic.clone(), partition.to_string(), start.to_string(), committed, end, lag]);
        if let Some(committed) = row.committed_offset.filter(|committed| *committed < start) {
            let lost = format!("offsets {committed} to {} of {topic}:{partition}", start - 1);
            warnings += &format!("warning: {lost} were deleted before they were read\n");
        }
        if let Some(committed) = row.committed_offset.filter(|committed| *committed > row.end) {
            warnings +=
                &format!("warning: the committed offset {committed} of {topic}:{partition} is beyond its end offset\n");
        }
        if row.pending_offsets > 0 {
            let offset = row.end.saturating_sub_unsigned(row.pending_offsets);
            warnings += &format!(
                "note: an open transaction holds back {topic}:{partition} from offset {offset} on, which the lag omits\n"
            );
        }
    }
    format!("{} · group {group} · {members}\n{table}{warnings}", service.as_ref().unwrap_or(group))
}
