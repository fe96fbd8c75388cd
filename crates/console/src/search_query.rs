//! Turns the parameters of a page into a search request.
//!
//! The fields accept whatever a page displays: local times, numbers with separators and `partition:offset`. They are
//! rewritten to the syntax of the command line. A duration stays one, so that a later request finds the same scan.

use monitoring::messages::ScanRequest;
use monitoring::search::{Isolation, SearchRequest};

use crate::clock::now;
use crate::ui::View;
use crate::zone::{self, Edge, Zone};

/// The page sizes. The first is the default.
pub(crate) const LIMITS: [usize; 3] = [50, 200, 500];

/// The parameters that choose the deserializers, and their labels.
pub(crate) const DESERIALIZER_PARAMETERS: [(&str, &str); 3] =
    [("key_deserializer", "Keys"), ("value_deserializer", "Values"), ("header_deserializer", "Headers")];

/// The value of the parameter `isolation` that reads behind open transactions.
pub(crate) const READ_UNCOMMITTED: &str = "read_uncommitted";

/// A number with this many digits and no separators is a time in epoch milliseconds, from 1973 to 2286.
const EPOCH_MILLIS_DIGITS: [usize; 2] = [12, 13];

/// The start or the end of a search.
#[derive(Debug, Default)]
pub(crate) struct Position {
    /// The position in the syntax of the command line.
    text: String,
    /// The topic and the partition of a pasted record location.
    topic: Option<String>,
    partition: Option<i32>,
}

impl Position {
    /// The position, for a request that cannot select a partition.
    pub(crate) fn in_all_partitions(self) -> Result<String, String> {
        self.partition
            .map_or(Ok(self.text), |_| Err("this request reads all partitions; use `scan` for one".to_owned()))
    }
}

/// The search of the message browser.
pub(crate) fn topic_request(view: &View, topic: &str) -> Result<SearchRequest, String> {
    let mut request = request(view, vec![topic.to_owned()], limit(view)?)?;
    let scan = &mut request.scan;
    (scan.filter, scan.cursor) = (view.get("filter").to_owned(), view.get("cursor").to_owned());
    let selected = partitions(view.get("partition"))?;
    if !selected.is_empty() && !scan.partitions.iter().all(|partition| selected.contains(partition)) {
        return Err("the start or the end is in a partition that is not selected; clear the partition".to_owned());
    }
    if scan.partitions.is_empty() {
        scan.partitions = selected;
    }
    match (view.get("offset"), number(view.get("offset").trim()), scan.partitions.as_slice()) {
        ("", ..) => {}
        (_, Some(offset @ 0..), [partition]) => {
            scan.cursor = ScanRequest::cursor_of(*partition, offset..offset.saturating_add(1));
        }
        _ => return Err("a single record needs one partition and an offset, both as numbers".to_owned()),
    }
    Ok(request)
}

/// A search of these topics with the key, the range, the isolation level and the deserializers of a page.
pub(crate) fn request(view: &View, topics: Vec<String>, limit: usize) -> Result<SearchRequest, String> {
    let (from, to) = (position(view, Edge::Start)?, position(view, Edge::End)?);
    if let Some(other) = [&from.topic, &to.topic].into_iter().flatten().find(|topic| topics != [topic.as_str()]) {
        return Err(format!("that record is in topic `{other}`; open that topic to search from it"));
    }
    if from.partition.zip(to.partition).is_some_and(|(from, to)| from != to) {
        return Err(
            "the start and the end are in different partitions, whose offsets are unrelated; use times".to_owned()
        );
    }
    let (partitions, key) = (Vec::from_iter(from.partition.or(to.partition)), view.get("key").to_owned());
    let mut request =
        SearchRequest::from(ScanRequest { topics, from: from.text, partitions, key, limit, ..ScanRequest::default() });
    request.to = to.text;
    request.zone =
        Some(Zone::named(view.get("zone"))?).filter(|zone| !zone.is_utc()).map_or("", |zone| zone.name()).into();
    request.deserializers =
        DESERIALIZER_PARAMETERS.map(|(name, _)| if view.get(name) == "auto" { "" } else { view.get(name) }.to_owned());
    request.isolation = match view.get("isolation") {
        "" | "read_committed" => Isolation::ReadCommitted,
        READ_UNCOMMITTED => Isolation::ReadUncommitted,
        other => {
            return Err(format!("`{other}` is not an isolation level; use `read_committed` or `{READ_UNCOMMITTED}`"));
        }
    };
    Ok(request)
}

/// The name of a position's parameter, and of its date picker.
pub(crate) fn parameters(edge: Edge) -> (&'static str, &'static str) {
    match edge {
        Edge::Start => ("from", "from_time"),
        Edge::End => ("to", "to_time"),
    }
}

/// The text of a position. Without JavaScript, the date picker is submitted as a parameter of its own.
pub(crate) fn typed(view: &View, edge: Edge) -> String {
    let (name, picker) = parameters(edge);
    if view.get(picker).is_empty() { view.get(name).trim().to_owned() } else { view.get(picker).replace('T', " ") }
}

pub(crate) fn position(view: &View, edge: Edge) -> Result<Position, String> {
    let text = typed(view, edge);
    let plain = |text: String| Ok(Position { text, ..Position::default() });
    if let Some(time) = Zone::named(view.get("zone"))?.parse(&text, edge, now().cast_signed()) {
        return plain(zone::rfc_3339(time?));
    }
    match number(&text) {
        Some(_) if text.starts_with(['-', '+']) || text.contains(',') => plain(text.replace(',', "")),
        Some(millis) if EPOCH_MILLIS_DIGITS.contains(&text.len()) => plain(zone::rfc_3339(millis)),
        _ => location(&text).map_or_else(|| plain(duration(&text).unwrap_or(text)), Ok),
    }
}

/// Parses `3:1234` or `orders:3:1234`. A leading zero, as in `09:30`, suggests a time of day and is refused.
fn location(text: &str) -> Option<Position> {
    let mut parts = text.rsplitn(3, ':');
    let (offset, partition) = (parts.next().and_then(canonical)?, parts.next().and_then(canonical)?);
    let topic = parts.next().map(str::to_owned);
    let is_topic = |name: &String| name.parse::<topology::name::TopicName>().is_ok() && name.parse::<u8>().is_err();
    let partition = Some(partition.try_into().ok()?);
    topic.as_ref().is_none_or(is_topic).then(|| Position { text: offset.to_string(), topic, partition })
}

/// Rewrites a displayed duration, such as `2 min 14 s ago`, as `2m14s`.
fn duration(text: &str) -> Option<String> {
    let words: Vec<&str> = text.trim_end_matches("ago").split_whitespace().collect();
    let term = |pair: &[&str]| match pair {
        [count, "min"] => Some(format!("{}m", canonical(count)?)),
        [count, unit @ ("d" | "h" | "s" | "ms")] => Some(format!("{}{unit}", canonical(count)?)),
        _ => None,
    };
    words.chunks(2).map(term).collect::<Option<String>>().filter(|duration| !duration.is_empty())
}

/// Parses an integer, with or without thousands separators.
fn number(text: &str) -> Option<i64> {
    text.split(',').skip(1).all(|group| group.len() == 3).then(|| text.replace(',', "").parse().ok())?
}

/// Parses a number that has no sign and no leading zero.
fn canonical(text: &str) -> Option<i64> {
    number(text).filter(|_| text == "0" || !text.starts_with(['0', '+', '-']))
}

fn limit(view: &View) -> Result<usize, String> {
    let max_limit = LIMITS[LIMITS.len() - 1];
    let limit = match view.get("limit") {
        "" => Some(LIMITS[0]),
        text => text.parse().ok().filter(|limit| (1..=max_limit).contains(limit)),
    };
    limit.ok_or_else(|| format!("the limit must be a number from 1 to {max_limit}"))
}

/// Parses a list of partitions, each as a number or as the location of one of its records.
fn partitions(text: &str) -> Result<Vec<i32>, String> {
    let partition = |text: &str| {
        let found = canonical(text).and_then(|number| number.try_into().ok()).or_else(|| location(text)?.partition);
        found.ok_or_else(|| format!("`{text}` is not a partition number"))
    };
    text.split([',', ' '])
        .filter(|text| !text.is_empty() && !text.eq_ignore_ascii_case("partition"))
        .map(partition)
        .collect()
}
