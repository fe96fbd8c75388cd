//! `query`: what a stream processor keeps, asked while it runs.
//!
//! Any instance answers for all, so that one address is enough: that of a process that `up` runs, or the one that is named.

use launch::proc::identity::Identity;
use launch::state::{Phase, State};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use records::moment;
use schema::near::nearest;
use serde_json::{Value, json};
use topology::ir::Processor;
use ureq::Agent;

use crate::args::{Format, QueryArgs};
use crate::command::{Scope, down};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::local::running;
use crate::project::Project;
use crate::render::record::{harmless, text};
use crate::table::Table;

pub(crate) fn run(args: &QueryArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let address = match &args.at {
        Some(address) => address.clone(),
        None => instance(args, scope)?,
    };
    let answer = ask(args, &address)?;
    if answer["service"] != args.processor.as_str() {
        let other = harmless(answer["service"].as_str().unwrap_or("another program"));
        return Err(Failure::usage(format!("`{other}` answers at {address}, and not `{}`", args.processor)));
    }
    if args.format == Format::Json {
        let mut document = json!({ "format_version": 1 });
        if let (Some(document), Value::Object(answer)) = (document.as_object_mut(), answer) {
            document.extend(answer);
        }
        scope.terminal.result(&format!("{document:#}\n"));
        return Ok(ExitStatus::Clean);
    }
    let text = match &args.stage {
        None => stages(&args.processor, items(&answer, "stages")),
        Some(stage) => rows(stage, args.key.as_deref(), items(&answer, "rows")),
    };
    scope.terminal.result(&text);
    if answer["more"] == true {
        scope.terminal.say("there are more keys: `--limit` shows more, and `--prefix` those that begin with a text");
    }
    Ok(ExitStatus::Clean)
}

/// The address of an instance that runs, by preference one that is ready.
fn instance(args: &QueryArgs, scope: &Scope) -> Result<String, Failure> {
    let project = Project::load(&scope.global)?;
    down::is_meant(&project, scope)?;
    let name = &args.processor;
    if let Some(topology) = &project.topology {
        let processors: Vec<(&str, &Processor)> =
            topology.processors().map(|(service, processor)| (service.name.as_str(), processor)).collect();
        let Some((_, processor)) = processors.iter().find(|(known, _)| known == name) else {
            let names: Vec<&str> = processors.iter().map(|(known, _)| *known).collect();
            let failure = Failure::usage(format!("the manifest has no processor `{name}`"));
            return Err(match nearest(name, &names) {
                Some(near) => failure.help(format!("is `{near}` meant?")),
                None => failure.help(format!("it has: {}", names.join(", "))),
            });
        };
        if !processor.has_state() {
            return Err(Failure::usage(format!("`{name}` keeps nothing: its stages pass on what comes"))
                .help("aggregates, tables and joins keep something: see docs/processors.md"));
        }
    }
    let state = running::state(&project)?.ok_or_else(|| {
        Failure::world("nothing runs")
            .help("`topology up` starts the environment, and `--at` names an instance elsewhere")
    })?;
    let starts = if state.processes.values().any(|process| process.service.as_deref() == Some(name)) {
        format!("`topology start {name}` starts it")
    } else {
        "`topology up` starts what is new in the manifest, once it is built".to_owned()
    };
    address(&state, name).ok_or_else(|| Failure::world(format!("`{name}` does not run")).help(starts))
}

/// Where an instance of a service that `up` runs answers.
pub(crate) fn address(state: &State, service: &str) -> Option<String> {
    addresses(state, service).into_iter().next()
}

/// Where all its instances answer, the ready ones first.
pub(crate) fn addresses(state: &State, service: &str) -> Vec<String> {
    let instances = state.processes.values().filter(|process| process.service.as_deref() == Some(service));
    let mut running: Vec<_> = instances.filter(|process| process.identity.is_some_and(Identity::is_alive)).collect();
    running.sort_by_key(|process| process.phase != Phase::Ready);
    let ports = running.iter().filter_map(|process| process.ports.iter().find(|port| port.label == "http"));
    ports.map(|port| format!("127.0.0.1:{}", port.number)).collect()
}

pub(super) fn ask(args: &QueryArgs, address: &str) -> Result<Value, Failure> {
    let time = |moment: Option<i64>| moment.map(moment::text);
    let parameters = [
        ("key", args.key.clone()),
        ("prefix", args.prefix.clone()),
        ("limit", args.limit.map(|limit| limit.to_string())),
        ("since", time(args.since)),
        ("until", time(args.until)),
    ];
    let path = args
        .stage
        .as_deref()
        .map_or_else(String::new, |stage| format!("/{}", utf8_percent_encode(stage, NON_ALPHANUMERIC)));
    let agent: Agent = Agent::config_builder().http_status_as_error(false).proxy(None).build().into();
    let mut question = agent.get(format!("http://{address}/state{path}"));
    for (name, value) in parameters {
        question = question.query_pairs(value.map(|value| (name, value)));
    }
    let silent = |error: ureq::Error| {
        Failure::world(format!("nobody answers at {address}"))
            .because(&error)
            .help("`topology status` says what runs, and where")
    };
    let mut answer = question.call().map_err(silent)?;
    let text = answer.body_mut().with_config().limit(u64::MAX).read_to_string().map_err(silent)?;
    let told: Value = serde_json::from_str(&text).unwrap_or_default();
    let refused = match answer.status().as_u16() {
        200 => return Ok(told),
        400 | 404 => Failure::usage,
        _ => Failure::world,
    };
    let why =
        told["error"].as_str().map_or_else(|| format!("{address} answers with status {}", answer.status()), harmless);
    Err(match told["help"].as_str() {
        Some(help) => refused(why).help(harmless(help)),
        None => refused(why),
    })
}

fn items<'a>(answer: &'a Value, member: &str) -> &'a [Value] {
    answer[member].as_array().map_or(&[], Vec::as_slice)
}

/// A row for each stage and instance.
fn stages(processor: &str, stages: &[Value]) -> String {
    let mut places: Vec<(&str, &str, u64, Vec<String>)> = Vec::new();
    for one in stages {
        let [stage, instance] = ["stage", "instance"].map(|member| one[member].as_str().unwrap_or("-"));
        let (keys, partition) = (one["keys"].as_u64().unwrap_or_default(), one["partition"].to_string());
        match places.iter_mut().find(|place| (place.0, place.1) == (stage, instance)) {
            Some(place) => {
                place.2 += keys;
                place.3.push(partition);
            }
            None => places.push((stage, instance, keys, vec![partition])),
        }
    }
    if places.is_empty() {
        return format!("{processor} keeps nothing yet\n");
    }
    let mut table = Table::new(&["STAGE", "KEYS", "INSTANCE", "PARTITIONS"]);
    for (stage, instance, keys, partitions) in places {
        table.row(vec![harmless(stage), keys.to_string(), harmless(instance), partitions.join(", ")]);
    }
    table.to_string()
}

fn rows(stage: &str, key: Option<&str>, rows: &[Value]) -> String {
    let Some(first) = rows.first() else {
        return match key {
            Some(key) => format!("{stage} has nothing for `{key}`\n"),
            None => format!("{stage} has no such keys\n"),
        };
    };
    let has_windows = !first["window"].is_null();
    let mut table =
        Table::new(if has_windows { &["KEY", "FROM", "UNTIL", "VALUE"] } else { &["KEY", "TIME", "VALUE"] });
    for row in rows {
        let (key, value, window) = (&row["key"], &row["value"], &row["window"]);
        let cells = if has_windows {
            vec![key, &window["start"], &window["end"], value]
        } else {
            vec![key, &row["time"], value]
        };
        table.row(cells.into_iter().map(text).collect());
    }
    table.to_string()
}
