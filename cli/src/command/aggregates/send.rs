//! `aggregates send`: sends a command to an aggregate through any running instance.

use operate::instance;
use operate::internal::local::running;
use operate::internal::processes;
use serde_json::Value;

use crate::args::AggregatesSendArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::harmless;
use crate::session;

pub(crate) fn run(args: &AggregatesSendArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    serde_json::from_str::<Value>(&args.command).map_err(|error| {
        Failure::usage(format!("the command is not valid JSON: {error}"))
            .help("for example: '{\"Deposit\": {\"amount\": 500}}'")
    })?;
    let address = match &args.at {
        Some(address) => address.clone(),
        None => supervised(args, scope)?,
    };
    let (status, body) = post(args, &address)?;
    let version = &body["version"];
    match (body["accepted"].as_bool(), body["error"].as_str()) {
        (Some(true), _) => {
            let id = harmless(&args.id);
            // Without `--command-id`, a duplicate can only be a retry of this same request.
            scope.terminal.info(&match &args.command_id {
                Some(command) if body["repeated"] == true => format!(
                    "already accepted: command `{}` brought `{id}` to version {version}; this duplicate has no effect",
                    harmless(command)
                ),
                _ => format!("accepted: `{id}` is at version {version}"),
            });
            Ok(ExitStatus::Clean)
        }
        (Some(false), Some(reason)) if version.is_null() => Err(Failure::findings(harmless(reason)).help(format!(
            "if the aggregate has a dead-letter queue, `topology dlq show {}` shows the command",
            args.aggregate
        ))),
        (Some(false), Some(reason)) => Err(Failure::findings(format!("rejected: {}", harmless(reason)))
            .help(format!("the aggregate is at version {version}"))),
        _ if status < 500 => Err(instance::error_response(Failure::usage, &address, status, &body)),
        _ => Err(instance::error_response(Failure::environment, &address, status, &body)),
    }
}

/// The address of an instance that `up` runs.
fn supervised(args: &AggregatesSendArgs, scope: &Scope) -> Result<String, Failure> {
    let project = scope.global.project()?;
    running::check_environment(&project, scope.global.env.as_deref())?;
    if let Some(topology) = &project.topology {
        session::aggregate(topology.as_declared(), &args.aggregate)?;
    }
    let state = running::state(&project)?;
    state.and_then(|state| processes::addresses(&state, &args.aggregate).into_iter().next()).ok_or_else(|| {
        Failure::environment(format!("`{}` is not running", args.aggregate))
            .help("start it with `topology up`, or pass `--at` to use an instance elsewhere")
    })
}

fn post(args: &AggregatesSendArgs, address: &str) -> Result<(u16, Value), Failure> {
    let version = args.expect.map(|version| version.to_string());
    let parameters = [("key", Some(&args.id)), ("id", args.command_id.as_ref()), ("version", version.as_ref())];
    let mut request = instance::agent().post(format!("http://{address}/commands")).content_type("application/json");
    for (name, value) in parameters {
        request = request.query_pairs(value.map(|value| (name, value.as_str())));
    }
    let silent = |error| instance::unreachable(address, &error);
    let mut response = instance::authorized(request).send(args.command.as_str()).map_err(silent)?;
    let text = response.body_mut().read_to_string().map_err(silent)?;
    Ok((response.status().as_u16(), serde_json::from_str(&text).unwrap_or_default()))
}
