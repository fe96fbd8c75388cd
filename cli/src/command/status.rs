//! `status`: the state of each process, and the lag and status of each consumer group.

use group_status::GroupStatuses;
use launch::state::State;
use launch::status::{ProcessStatus, Status};
use operate::internal::local::{Endpoints, running};
use operate::internal::{connect, group_status};
use provision::{ClusterLiveness, GroupStatus, Subscription};
use serde_json::{Value, json};

use crate::args::{Format, StatusArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::humanize::duration;
use crate::interrupt;
use crate::project::Project;
use crate::table::Table;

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
            scope.terminal.result("nothing is running; `topology up` starts the environment\n");
        }
        return Ok(ExitStatus::Clean);
    };
    let (status, groups, brokers) = interrupt::block_on(async { Ok::<_, Failure>(observe(&project, state).await) })?;
    let statuses = group_status::of(&status).unwrap_or_default();
    match args.format {
        Format::Human => scope.terminal.result(&(text(&status, &groups, &statuses) + &failed_brokers(&brokers))),
        Format::Json => {
            let mut document = document(&status, &groups, &statuses)?;
            match &brokers {
                Ok(liveness) => document["brokers"] = json!(liveness.brokers),
                Err(reason) => document["brokers_problem"] = json!(reason),
            }
            scope.terminal.result(&format!("{document:#}\n"));
        }
    }
    Ok(ExitStatus::Clean)
}

/// The lag of the consumer groups, or why it is unavailable.
type Groups = Result<Vec<GroupStatus>, String>;

/// Every broker that is live or has replicas, or why they are unknown.
type Brokers = Result<ClusterLiveness, String>;

/// Observes the processes, the groups and the brokers. The processes are shown even if the manifest has errors, although groups may
/// then be missing.
async fn observe(project: &Project, state: State) -> (Status, Groups, Brokers) {
    let Some(topology) = &project.topology else {
        let reason = "the manifest cannot be read";
        return (Status::observe(state).await, Err(reason.to_owned()), Err(reason.to_owned()));
    };
    let subscriptions = Subscription::all(&topology.with_environment(Some(&state.environment)));
    let environment = topology.environment(Some(&state.environment));
    let connection = match (Endpoints::from_record(&state.endpoints), environment) {
        (Some(endpoints), Some(environment)) => connect::external(project, environment, &endpoints)
            .map(|external| external.unwrap_or_else(|| connect::local(&endpoints)))
            .map_err(|failure| failure.sentence()),
        _ => Err("the cluster is not running yet".to_owned()),
    };
    let lag = async {
        provision::subscription_lag(connection.as_ref()?, &subscriptions).await.map_err(|error| error.to_string())
    };
    let brokers =
        async { provision::liveness::expected_brokers(connection.as_ref()?).await.map_err(|error| error.to_string()) };
    tokio::join!(Status::observe(state), lag, brokers)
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

fn text(status: &Status, groups: &Groups, statuses: &GroupStatuses) -> String {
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
    text += &format!("\n{processes}\n");
    match groups {
        Ok(groups) => text += &lag_table(groups, statuses).to_string(),
        Err(reason) => text += &format!("lag is unavailable: {reason}\n"),
    }
    text
}

fn row(process: &ProcessStatus) -> Vec<String> {
    let record = &process.record;
    let ports: Vec<String> = record.ports.iter().map(|port| format!("{} {}", port.label, port.number)).collect();
    vec![
        record.name.clone(),
        record.kind.as_str().to_owned(),
        record.phase.to_string(),
        or_dash(record.identity.map(|identity| identity.pid.to_string())),
        or_dash(process.uptime_ms.map(duration)),
        record.restarts.to_string(),
        or_dash(process.usage.map(|usage| format!("{:.0} %", usage.cpu_percent))),
        or_dash(process.usage.map(|usage| format!("{} MB", usage.resident_bytes / 1_000_000))),
        ports.join(", "),
        record.detail.clone().unwrap_or_default(),
    ]
}

fn lag_table(groups: &[GroupStatus], statuses: &GroupStatuses) -> Table {
    let last = if statuses.is_empty() { "" } else { "STATUS" };
    let mut table = Table::new(&["GROUP", "STATE", "MEMBERS", "TOPIC", "COMMITTED", "LAG", last]);
    for group in groups {
        let head = |topic: String, committed: String, lag: Option<u64>| {
            let lag = or_dash(lag.map(|lag| lag.to_string()));
            let verdict = || statuses.get(&group.group).map(|entry| entry.label().to_owned());
            let remark = group.problem.clone().or_else(verdict).unwrap_or_default();
            vec![group.group.clone(), group.state.clone(), group.members.to_string(), topic, committed, lag, remark]
        };
        let mut topics: Vec<&str> = group.partitions.iter().map(|partition| partition.topic.as_str()).collect();
        topics.dedup();
        if topics.is_empty() {
            table.row(head("-".to_owned(), "-".to_owned(), group.lag));
        }
        for topic in topics {
            let of_topic = || group.partitions.iter().filter(|partition| partition.topic == topic);
            let committed: i64 = of_topic().filter_map(|partition| partition.committed).sum();
            let lag = of_topic().filter_map(|partition| partition.lag).reduce(|sum, lag| sum + lag);
            table.row(head(topic.to_owned(), committed.to_string(), lag));
        }
    }
    table
}

fn document(status: &Status, groups: &Groups, statuses: &GroupStatuses) -> Result<Value, Failure> {
    let unwritable = |error| Failure::environment("the status could not be written as JSON").because(&error);
    let mut document = serde_json::to_value(status).map_err(unwritable)?;
    document["format_version"] = json!(1);
    document["running"] = json!(true);
    match groups {
        Ok(groups) => document["groups"] = serde_json::to_value(groups).map_err(unwritable)?,
        Err(reason) => document["groups_problem"] = json!(reason),
    }
    for group in document.get_mut("groups").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(entry) = group["group"].as_str().and_then(|name| statuses.get(name)) {
            group["verdict"] = json!(entry.verdict);
            group["behind_ms"] = json!(entry.behind_ms);
        }
    }
    Ok(document)
}

fn or_dash(value: Option<String>) -> String {
    value.unwrap_or_else(|| "-".to_owned())
}
