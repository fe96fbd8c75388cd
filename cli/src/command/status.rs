//! `status`: the state of each process, the lag and status of each consumer group, and the status of each connector.

mod guests;

use group_status::AssessedGroup;
use launch::state::State;
use launch::status::{ProcessStatus, Status};
use operate::internal::connectors::{self, ConnectorSummary};
use operate::internal::local::{Endpoints, running};
use operate::internal::{connect, group_status};
use provision::ClusterLiveness;
use provision::lag::{GroupDocument, Quantity};
use serde_json::{Value, json};

use self::guests::Guest;
use crate::args::{Format, StatusArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::humanize::duration;
use crate::interrupt;
use crate::project::Project;
use crate::reports::connector_table;
use crate::table::Table;

const SCOPE: &str = "`status` describes only an environment that it runs\nfor any other, `topology console` shows the \
                     status of consumer groups, and `topology offsets show` their lag";

/// A service can give one reason for each of its tasks.
const MAX_DETAIL_CHARS: usize = 500;

pub(crate) fn run(args: &StatusArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let Some(state) = running::state(&project)? else {
        let orphans = running::orphans(&project)?;
        if !orphans.is_empty() && args.format == Format::Human {
            let names = orphans.join(", ");
            scope.terminal.result(&format!("a killed `up` left {names} running; `topology down` stops them\n"));
            return Ok(ExitStatus::Clean);
        }
        if args.format == Format::Json {
            scope.terminal.result("{\n  \"format_version\": 1,\n  \"running\": false\n}\n");
        } else {
            scope.terminal.result(&format!("`topology up` is not running, and {SCOPE}\n"));
        }
        return Ok(ExitStatus::Clean);
    };
    if let Some(other) = scope.global.env.as_ref().filter(|name| **name != state.environment) {
        scope
            .terminal
            .report(&format!("warning: `topology up` runs `{}`, not `{other}`, and {SCOPE}", state.environment));
    }
    let (status, mut groups, brokers) =
        interrupt::block_on(async { Ok::<_, Failure>(observe(&project, state).await) })?;
    group_status::add_history(&status, groups.as_deref_mut().unwrap_or_default());
    let connectors = observe_connectors(&project, &status.environment);
    let guests = Guest::all(&project, &status, groups.as_deref().unwrap_or_default());
    match args.format {
        Format::Human => {
            let connectors = connectors.map_or_default(|connectors| connectors_text(&connectors, &groups));
            scope.terminal.result(&(text(&status, &guests, &groups) + &connectors + &failed_brokers(&brokers)));
        }
        Format::Json => {
            let mut document = document(&status, &groups)?;
            if !guests.is_empty() {
                let entry =
                    |it: &Guest<'_>| json!({ "service": it.name, "process": it.host.name, "phase": it.phase() });
                document["guests"] = guests.iter().map(entry).collect();
            }
            match &brokers {
                Ok(liveness) => document["brokers"] = json!(liveness.brokers),
                Err(reason) => document["brokers_problem"] = json!(reason),
            }
            match connectors {
                Some(Ok(connectors)) => document["connectors"] = json!(connectors),
                Some(Err(reason)) => document["connectors_problem"] = json!(reason),
                None => {}
            }
            scope.terminal.result(&format!("{document:#}\n"));
        }
    }
    Ok(ExitStatus::Clean)
}

/// The lag of the consumer groups, or why it is unavailable.
type Groups = Result<Vec<AssessedGroup>, String>;

/// Every broker that is live or has replicas, or why they are unknown.
type Brokers = Result<ClusterLiveness, String>;

/// The status of the connectors, or why it is unavailable.
type Connectors = Result<Vec<ConnectorSummary>, String>;

/// Observes the processes, the groups and the brokers. The processes are shown even if the manifest has errors, although groups may
/// then be missing.
async fn observe(project: &Project, state: State) -> (Status, Groups, Brokers) {
    let Some(topology) = &project.topology else {
        let reason = "the manifest cannot be read";
        return (Status::observe(state).await, Err(reason.to_owned()), Err(reason.to_owned()));
    };
    let selected = topology.with_environment(Some(&state.environment));
    let environment = topology.environment(Some(&state.environment));
    let connection = match (Endpoints::from_record(&state.endpoints), environment) {
        (Some(endpoints), Some(environment)) => connect::external(project, environment, &endpoints)
            .map(|external| external.unwrap_or_else(|| connect::local(&endpoints)))
            .map_err(|failure| failure.sentence()),
        _ => Err("the cluster is not running yet".to_owned()),
    };
    let lag = async { group_status::observe(connection.as_ref()?, &selected).await.map_err(|error| error.to_string()) };
    let brokers =
        async { provision::liveness::expected_brokers(connection.as_ref()?).await.map_err(|error| error.to_string()) };
    tokio::join!(Status::observe(state), lag, brokers)
}

/// `None` if the environment has no connectors.
fn observe_connectors(project: &Project, environment: &str) -> Option<Connectors> {
    let topology = project.topology.as_ref()?;
    let (selected, environment) =
        (topology.with_environment(Some(environment)), topology.environment(Some(environment))?);
    selected.existing_connectors().next()?;
    let summaries = connect::connection(project, environment, connect::Overrides::default()).and_then(|connection| {
        let connection = connection.with_timeouts(provision::status::LAG_TIMEOUTS);
        let mut summaries = connectors::summaries(&connectors::client(&connection)?, &selected)?;
        connectors::add_progress(&connection, &selected, &mut summaries)?;
        Ok(summaries)
    });
    Some(summaries.map_err(|failure| failure.problem()))
}

fn connectors_text(connectors: &Connectors, groups: &Groups) -> String {
    let lag = |sink: &ConnectorSummary| {
        let (status, backlog) =
            groups.iter().flatten().find(|(status, _)| sink.group.as_ref() == Some(&status.group))?;
        backlog.lag(status)
    };
    match connectors {
        Ok(connectors) => format!("\n{}", connector_table(connectors.iter().map(|summary| (summary, lag(summary))))),
        Err(reason) => format!("\nthe status of connectors is unavailable: {reason}\n"),
    }
}

/// A line for each broker that is down. If the cluster cannot be reached, the line about lag has said so.
fn failed_brokers(brokers: &Brokers) -> String {
    let Ok(ClusterLiveness { brokers }) = brokers else { return String::new() };
    let up = brokers.iter().filter(|broker| broker.problem.is_none()).count();
    let failed = brokers
        .iter()
        .filter_map(|broker| Some(format!("broker {} is down: {}\n", broker.id, broker.problem.as_ref()?)));
    if up == brokers.len() {
        String::new()
    } else {
        format!("\nbrokers {up} / {}\n{}", brokers.len(), failed.collect::<String>())
    }
}

fn text(status: &Status, guests: &[Guest<'_>], groups: &Groups) -> String {
    let mut text = format!(
        "environment {} · up {} · supervisor {}\n",
        status.environment,
        duration(status.uptime_ms),
        status.supervisor
    );
    for (name, endpoint) in &status.endpoints {
        text += &format!("{} {endpoint}\n", name.replace('_', " "));
    }
    let header = ["PROCESS", "KIND", "STATE", "PID", "UPTIME", "RESTARTS", "CPU", "MEMORY", "PORTS", "DETAIL"];
    let mut processes = Table::new(&header);
    for process in &status.processes {
        processes.row(row(process));
    }
    for guest in guests {
        let mut cells = vec![guest.name.clone(), guest.host.role().to_owned(), guest.phase().to_string()];
        cells.resize(header.len() - 1, "-".to_owned());
        cells.push(guest.detail());
        processes.row(cells);
    }
    text += &format!("\n{processes}\n");
    match groups {
        Ok(groups) => text += &lag_text(groups),
        Err(reason) => text += &format!("lag is unavailable: {reason}\n"),
    }
    text
}

fn row(process: &ProcessStatus) -> Vec<String> {
    let record = &process.record;
    let ports: Vec<String> = record.ports.iter().map(|port| format!("{} {}", port.label, port.number)).collect();
    vec![
        record.name.clone(),
        record.role().to_owned(),
        record.phase.to_string(),
        or_dash(record.identity.map(|identity| identity.pid.to_string())),
        or_dash(process.uptime_ms.map(duration)),
        record.restarts.to_string(),
        or_dash(process.usage.map(|usage| format!("{:.0} %", usage.cpu_percent))),
        or_dash(process.usage.map(|usage| format!("{} MB", usage.resident_bytes / 1_000_000))),
        ports.join(", "),
        record.detail.as_deref().map_or_default(shortened),
    ]
}

fn shortened(detail: &str) -> String {
    let cut = detail.char_indices().nth(MAX_DETAIL_CHARS);
    cut.map_or_else(|| detail.to_owned(), |(cut, _)| format!("{}… (`--format json` has all)", &detail[..cut]))
}

/// One row for each topic of each group, followed by the explanations of their statuses.
fn lag_text(groups: &[AssessedGroup]) -> String {
    let mut table = Table::new(&["GROUP", "STATE", "MEMBERS", "TOPIC", "COMMITTED", "LAG", "TIME LAG", "STATUS"]);
    let mut notes = String::new();
    for (group, backlog) in groups {
        let partitions: Vec<_> = backlog.of(group).collect();
        let mut topics: Vec<_> = partitions.chunk_by(|one, other| one.0.topic == other.0.topic).collect();
        topics.extend(topics.is_empty().then_some(&[][..]));
        for partitions in topics {
            let topic = partitions.first().map(|(partition, _)| partition.topic.clone());
            let committed =
                partitions.iter().filter_map(|(partition, _)| partition.committed).reduce(i64::saturating_add);
            let lag = topic.as_ref().and_then(|topic| backlog.lag_on(group, topic));
            let time_lag = partitions.iter().filter_map(|(_, backlog)| backlog.time_lag).reduce(Quantity::larger);
            let verdict = partitions.iter().filter_map(|(_, backlog)| backlog.verdict).max().unwrap_or_default();
            table.row(vec![
                group.group.clone(),
                group.state.clone(),
                group.members.to_string(),
                or_dash(topic),
                or_dash(committed.map(|offset| offset.to_string())),
                or_dash(lag.map(|lag| lag.to_string())),
                or_dash(
                    time_lag
                        .and_then(Quantity::known)
                        .map(|time| time.accuracy.prefix().to_owned() + &duration(time.value)),
                ),
                group.problem.clone().unwrap_or_else(|| verdict.label().to_owned()),
            ]);
        }
        notes.extend(backlog.explanation(group).map(|why| format!("{}, {why}\n", group.group)));
    }
    if notes.is_empty() { table.to_string() } else { format!("{table}\n{notes}") }
}

fn document(status: &Status, groups: &Groups) -> Result<Value, Failure> {
    let unwritable = |error| Failure::environment("the status could not be written as JSON").because(&error);
    let mut document = serde_json::to_value(status).map_err(unwritable)?;
    document["format_version"] = json!(1);
    document["running"] = json!(true);
    match groups {
        Ok(groups) => {
            document["groups"] =
                groups.iter().map(|(group, backlog)| json!(GroupDocument::new(group, backlog))).collect();
        }
        Err(reason) => document["groups_problem"] = json!(reason),
    }
    Ok(document)
}

fn or_dash(value: Option<String>) -> String {
    value.unwrap_or_else(|| "-".to_owned())
}
