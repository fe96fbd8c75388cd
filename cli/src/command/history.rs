//! `history`: shows the events of an aggregate, and its state after each one.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use operate::context::{ClusterContext, Encoders};
use serde_json::{Value, json};
use topology::ir::{Service, Side};

use crate::args::{Format, HistoryArgs, Moment};
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::{harmless, text};
use crate::session::{self, Session};
use crate::table::Table;

pub(crate) fn run(args: &HistoryArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let session = Session::open_for_aggregate(scope, &args.endpoints, &args.aggregate)?;
    let (context, (project, topology)) = (&session.context, session.checked(scope.terminal)?);
    let service = session::aggregate(topology, &args.aggregate)?;
    let key = key(context, service, &args.id)?;
    let (version, time) = match args.at {
        None => (None, None),
        Some(Moment::Version(version)) => (Some(version), None),
        Some(Moment::Time(time)) => (None, Some(time)),
    };
    let request = json!({ "key": BASE64.encode(key), "version": version, "time": time, "limit": args.limit });
    let (mut events, mut hidden) = (Vec::new(), 0);
    let executables = Executables::build(project, scope)?;
    // If an event cannot be applied, the events before it are still shown.
    let result =
        executables.program(service)?.history(&context.connection, &request, |line| match line["hidden"].as_u64() {
            Some(count) => hidden = count,
            None => events.push(line),
        });
    let result = match result {
        Err(failure) if events.is_empty() => return Err(failure),
        result => result,
    };
    if args.format == Format::Json {
        let document = json!({ "format_version": 1, "aggregate": args.aggregate, "id": args.id, "events": events });
        scope.terminal.result(&format!("{document:#}\n"));
    } else if events.is_empty() {
        let until = if args.at.is_some() { " up to that point" } else { "" };
        scope.terminal.say(&format!("`{}` has no events{until}", harmless(&args.id)));
    } else {
        scope.terminal.result(&table(&events));
    }
    if hidden > 0 {
        scope.terminal.say(&format!("{hidden} earlier events are not shown; raise `--limit` to see them"));
    }
    result.map(|()| ExitStatus::Clean)
}

/// Encodes the id of an aggregate as a record key.
fn key(context: &ClusterContext, service: &Service, id: &str) -> Result<Vec<u8>, Failure> {
    let topics = context.topology().zip(service.writes().next());
    let events = topics.map(|(topology, events)| topology[events.value].name.as_str());
    let encoders = Encoders::find(context, events.unwrap_or_default(), Side::Key)?;
    let bytes = encoders.parse(id).and_then(|key| encoders.write(&key));
    let bytes =
        bytes.map_err(|error| Failure::usage(format!("`{}` is not a valid key", harmless(id))).because(&error))?;
    Ok(bytes.unwrap_or_default())
}

fn table(events: &[Value]) -> String {
    let mut table = Table::new(&["VERSION", "TIME", "EVENT", "DATA", "STATE"]);
    for event in events {
        let cells = ["version", "time", "name", "event", "state"].map(|field| text(&event[field]));
        table.row(cells.into());
    }
    table.to_string()
}
