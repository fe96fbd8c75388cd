//! `offsets show`: where groups are in each partition, and how far behind.

use serde_json::{Value, json};

use crate::args::{Format, OffsetsShowArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::site::{Group, Site};
use crate::table::Table;

pub(crate) fn run(args: &OffsetsShowArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let site = Site::find(scope, &args.endpoints)?;
    let groups = match &args.service {
        Some(name) => vec![site.group(name)?],
        None => site.groups()?,
    };
    scope.terminal.result(&match args.format {
        Format::Human => groups.iter().map(text).collect::<Vec<_>>().join("\n"),
        Format::Json => {
            let groups: Vec<Value> = groups.iter().map(document).collect();
            format!("{:#}\n", json!({ "format_version": 1, "groups": groups }))
        }
    });
    Ok(ExitStatus::Clean)
}

fn text(group: &Group) -> String {
    let status = &group.status;
    let members = status.consumers.iter().map(|member| format!("{} on {}", member.client_id, member.host));
    let members: Vec<String> = members.collect();
    let who = if members.is_empty() { "nobody reads".to_owned() } else { members.join(", ") };
    let mut table = Table::new(&["TOPIC", "PARTITION", "FIRST", "POSITION", "END", "LAG"]);
    for ((topic, partition), position) in group.telling() {
        let at = position.committed.map_or_else(|| "-".to_owned(), |offset| offset.to_string());
        let numbers = [partition.to_string(), position.bounds.first.to_string(), at, position.bounds.end.to_string()];
        table.row([topic.clone()].into_iter().chain(numbers).chain([position.lag().to_string()]).collect());
    }
    format!("{} · group {} · {who}\n{table}{}", group.name(), group.id(), gaps(group))
}

/// A line for each partition whose next records are deleted.
fn gaps(group: &Group) -> String {
    let gaps = group.telling().filter_map(|((topic, partition), position)| {
        let committed = position.committed.filter(|committed| *committed < position.bounds.first)?;
        let last = position.bounds.first - 1;
        Some(format!(
            "warning: offsets {committed} to {last} of {topic}:{partition} were deleted before they were read\n"
        ))
    });
    gaps.collect()
}

fn document(group: &Group) -> Value {
    let partitions = group.telling().map(|((topic, partition), position)| {
        json!({
            "topic": topic,
            "partition": partition,
            "first": position.bounds.first,
            "position": position.committed,
            "end": position.bounds.end,
            "lag": position.lag(),
        })
    });
    json!({
        "service": group.owner.service,
        "group": group.id(),
        "state": group.status.state,
        "members": group.status.consumers,
        "partitions": partitions.collect::<Vec<_>>(),
    })
}
