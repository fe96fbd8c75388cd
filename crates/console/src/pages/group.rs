//! One consumer group: its lag over time, its offsets and its members.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use axum::response::Html;
use maud::{Html as Markup, html};
use provision::GroupStatus;
use provision::lag::{Accuracy, Backlog, GroupBacklog, PartitionOwner, Quantity};
use provision::observed::{GroupMember, PartitionLag};
use provision::render::ids;
use topology::internal::ir::Topology;

use super::groups;
use super::messages::record::permalink;
use crate::poller::PolledState;
use crate::series::{Key, Metric};
use crate::ui::chart::{self, Chart, Unit};
use crate::ui::{self, Page, Section, Table, Tile, Tone, View, units};

/// The error for a group that the cluster does not have.
pub(crate) const NOT_FOUND: &str = "consumer group not found";

pub(crate) fn group(view: &View, topology: Option<&Topology>, polled: &PolledState, name: &str) -> Html<String> {
    let page = Page::new(view, Section::Groups, ui::name(name)).live();
    let (status, backlog) = match (&polled.sample.groups, polled.status(name).zip(polled.backlog(name))) {
        (Err(why), _) => return page.render(ui::unavailable("Consumer groups", why)),
        (_, None) => {
            if let Some(why) = &polled.report.listing_problem {
                return page.render(ui::unavailable("The consumer group", why));
            }
            return page.render(ui::empty("Consumer group not found.", "It may have been deleted, or have expired."));
        }
        (_, Some(group)) => group,
    };
    let service = groups::owner(topology, name).map(|service| service.name.as_str());
    let subjects = [name, service.unwrap_or(name)];
    let (lag, time_lag, explanation) = (backlog.lag(status), backlog.time_lag(), backlog.explanation(status));
    let titles = [title("Lag, records", lag), title("Time lag", time_lag)];
    let chart = |title, unit, metric| Chart::new(title, unit).series(name, Key::new(metric, name)).events_of(&subjects);
    page.badge(groups::status(polled, name))
        .badge(super::muting::badge(polled, status))
        .description(
            html! { @if let Some(service) = service { "The group of the service " (ui::service_link(service)) "." }
                @if let Some(sink) = polled.sink_of_group(name) { "The group of the connector " (ui::connector_link(sink)) "." } },
        )
        .actions(html! { (super::muting::toggle(view, polled, status)) (groups::reset_link(view, topology, name)) })
        .with_charts()
        .render(html! {
            @if let Some(why) = &status.problem { (ui::unavailable("Lag", why)) }
            @if let Some(why) = explanation {
                (ui::notice(groups::appearance(backlog.verdict()).0, html! { "On " (why) "." }))
            } @else if let Some(note) = bound_note(status, backlog) {
                (ui::notice(Tone::Info, note))
            }
            (ui::tiles([
                Tile::optional("Lag", lag.map(units::measured)),
                Tile::optional("Time lag", time_lag.map(units::time_lag)),
                Tile::optional("Members", groups::members(status).map(units::count)),
                Tile::new("Partitions", units::count(status.partitions.len())),
                Tile::new("State", &status.state),
            ]))
            div .columns {
                (chart(&titles[0], Unit::Count, Metric::Lag).render(view, polled))
                (chart(&titles[1], Unit::Seconds, Metric::TimeLag).render(view, polled))
            }
            (chart::event_list(view, polled, Some(&subjects)))
            (ui::card("Offsets", offsets(view, status, backlog)))
            (ui::card("Members", members(view, status, backlog)))
        })
}

/// The title of a chart, which says so if its latest value is not exact.
fn title(subject: &str, latest: Option<Quantity>) -> String {
    match latest.unwrap_or_default().accuracy {
        Accuracy::Exact => subject.to_owned(),
        Accuracy::AtMost => format!("{subject} (upper bound)"),
        Accuracy::AtLeast => format!("{subject} (lower bound)"),
        Accuracy::Estimate => format!("{subject} (estimate)"),
    }
}

/// Says why a lag is only an upper bound, unless the status already does.
fn bound_note(status: &GroupStatus, backlog: &GroupBacklog) -> Option<String> {
    let mut bounds = backlog.of(status).filter(|(_, backlog)| backlog.accuracy == Accuracy::AtMost);
    let (partition, backlog) = bounds.next()?;
    let why = match backlog.problem {
        Some(problem) => problem.to_string(),
        None if partition.committed.is_none() && backlog.owner.is_some() => {
            "a partition without a committed offset is counted from its log start offset".to_owned()
        }
        None => "offsets that the console has not read count as records".to_owned(),
    };
    Some(format!("The lag is an upper bound: {why}."))
}

type Row<'a> = (&'a PartitionLag, &'a Backlog);

/// The partitions, with the most severe status and then the highest lag first.
fn offsets(view: &View, status: &GroupStatus, backlog: &GroupBacklog) -> Markup {
    let mut rows: Vec<Row<'_>> = backlog.of(status).collect();
    rows.sort_by_key(|(partition, backlog)| Reverse((backlog.verdict, partition.lag)));
    let mut table = Table::<Row<'_>>::new("Offsets", "partition")
        .text("Topic", |(row, _)| ui::topic_link(&row.topic))
        .sorted_by(|(row, _)| (row.topic.as_str(), row.partition))
        .value("Partition", |(row, _)| Some(row.partition), |partition| partition.to_string())
        .text("Status", |(_, backlog)| backlog.verdict.map_or_default(groups::badge))
        .sorted_by(|(_, backlog)| Reverse(backlog.verdict))
        .value("Lag", |(row, backlog)| backlog.lag(row), units::measured)
        .value("Time lag", |(_, backlog)| backlog.time_lag?.known(), units::time_lag)
        .number("Next record", |row| next_record(*row))
        .text("Member", |(_, backlog)| member(backlog.owner.as_deref()))
        .sorted_by(|(_, backlog)| backlog.owner.as_deref().map(|owner| (&owner.client_id, &owner.member_id)))
        .value("Committed offset", |(row, _)| row.committed, units::count)
        .value("End offset", |(row, _)| row.end, units::count);
    if backlog.lost().value > 0 {
        table = table.value("Log start offset", |(_, backlog)| backlog.log_start_offset, units::count).value(
            "Deleted unread",
            |(_, backlog)| Some(backlog.lost),
            units::measured,
        );
    }
    if backlog.pending_offsets() > 0 {
        table = table.value(
            "Offsets behind an open transaction",
            |(_, backlog)| Some(backlog.pending_offsets),
            units::count,
        );
    }
    table.render(view, rows)
}

/// A link to the first record that the group has not committed, which is the one that a stalled consumer is stuck on.
fn next_record((row, backlog): Row<'_>) -> Markup {
    let Some(next) = backlog.next else { return html! { (units::UNKNOWN) } };
    let href = permalink(&row.topic, &row.partition.into(), &next.offset.into());
    html! { a href=(href) { (units::count(next.offset)) } }
}

fn member(owner: Option<&PartitionOwner>) -> Markup {
    let Some(owner) = owner else { return html! { (units::UNKNOWN) } };
    let name = owner.instance_id.as_ref().unwrap_or(&owner.client_id);
    html! { span title=(owner.member_id) { (ui::name(name)) " " span .muted { (owner.host) } } }
}

/// A member, and its partitions by topic.
struct Member<'a> {
    client_id: &'a str,
    host: &'a str,
    /// `None` if it has no partitions.
    id: Option<&'a str>,
    partitions: BTreeMap<&'a str, Vec<i32>>,
}

fn members(view: &View, status: &GroupStatus, backlog: &GroupBacklog) -> Markup {
    let consumers = status.consumers.iter();
    let mut rows: Vec<Member<'_>> = consumers
        .map(|GroupMember { client_id, host }| Member { client_id, host, id: None, partitions: BTreeMap::new() })
        .collect();
    for (partition, owner) in
        backlog.of(status).filter_map(|(partition, backlog)| Some((partition, backlog.owner.as_deref()?)))
    {
        // Members that share a client id and a host take their rows in order, so the first match is the right one.
        let is_owner = |row: &&mut Member<'_>| {
            (row.client_id, row.host) == (&owner.client_id, &owner.host)
                && row.id.is_none_or(|id| id == owner.member_id)
        };
        if let Some(row) = rows.iter_mut().find(is_owner) {
            row.id = Some(&owner.member_id);
            row.partitions.entry(&partition.topic).or_default().push(partition.partition);
        }
    }
    Table::<Member<'_>>::new("Members", "member")
        .prefix("member-")
        .text("Client id", |member| html! { (ui::name(member.client_id)) })
        .text("Host", |member| html! { (member.host) })
        .text("Member id", |member| html! { (member.id.unwrap_or(units::UNKNOWN)) })
        .text("Partitions", |member| {
            html! {
                @if member.partitions.is_empty() { (units::UNKNOWN) }
                @for (topic, numbers) in &member.partitions { div { (ui::topic_link(topic)) " " (ids(numbers)) } }
            }
        })
        .render(view, rows)
}
