//! `graph`: diagrams of the system.

use schema::suggest::nearest;
use topology::internal::graph::{self, Entry, Graph};
use topology::internal::ir::{ConnectorId, TopicId, Topology};

use crate::args::{GraphArgs, GraphFormat, GraphView};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;

pub(crate) fn run(args: &GraphArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let graph = draw(topology, args, scope)?;
    let text = match args.format {
        GraphFormat::Mermaid => graph.mermaid(),
        GraphFormat::Dot => graph.dot(),
        GraphFormat::Svg => graph.svg(),
        GraphFormat::Html => graph.html(),
        GraphFormat::Json => graph.json(),
    };
    scope.terminal.result(&text);
    Ok(ExitStatus::Clean)
}

fn draw(topology: &Topology, args: &GraphArgs, scope: &Scope) -> Result<Graph, Failure> {
    let environment = || scope.global.environment(topology);
    let graph = match (args.view, args.name.as_deref()) {
        (Some(GraphView::Lineage), Some(name)) => graph::lineage(topology, topic(topology, name)?),
        (Some(GraphView::Impact), Some(name)) => impact(topology, name)?,
        (_, Some(name)) => {
            return Err(Failure::usage(format!("this view takes no name, but `{name}` was given"))
                .help("use `--view lineage` or `--view impact`"));
        }
        (Some(GraphView::System), None) => graph::system(topology, environment()?),
        (Some(GraphView::DataFlow), None) => graph::data_flow(topology),
        (_, None) => graph::graph(topology, environment()?),
    };
    Ok(graph)
}

fn topic(topology: &Topology, name: &str) -> Result<TopicId, Failure> {
    let on_cluster = topology.topic_on_cluster(name);
    let found = topology.topics().find(|(_, topic)| topic.name.as_str() == on_cluster);
    let names = topology.existing_topics().map(|topic| topic.name.as_str());
    found.map(|(id, _)| id).ok_or_else(|| unknown("topic", name, names))
}

/// A declaration whose impact can be shown.
#[derive(Clone, Copy)]
enum Changed {
    Entry(Entry),
    Connector(ConnectorId),
}

/// The impact of the topic, schema, service or connector with a name such as `orders`, or `topic:orders` if the name is
/// ambiguous.
fn impact(topology: &Topology, name: &str) -> Result<Graph, Failure> {
    let (noun, plain) = name.split_once(':').map_or((None, name), |(noun, plain)| (Some(noun), plain));
    let topic = topology.topic_on_cluster(plain);
    let connector = topology.connector(plain).map_or(plain, |connector| connector.name.as_str());
    let wanted = |changed: Changed| match changed {
        Changed::Entry(Entry::Topic(_)) => topic.as_str(),
        Changed::Entry(_) => plain,
        Changed::Connector(_) => connector,
    };
    let entries =
        graph::entries(topology).map(|entry| (entry.noun(), graph::entry_name(topology, entry), Changed::Entry(entry)));
    let connectors = topology.connectors().map(|(id, it)| ("connector", it.name.as_str(), Changed::Connector(id)));
    let all: Vec<(&str, &str, Changed)> = entries.chain(connectors).collect();
    let found = all.iter().filter(|(kind, own, it)| *own == wanted(*it) && noun.is_none_or(|noun| noun == *kind));
    let found: Vec<(&str, Changed)> = found.map(|(kind, _, changed)| (*kind, *changed)).collect();
    match found[..] {
        [] => Err(unknown(noun.unwrap_or("topic, schema or service"), plain, all.iter().map(|(_, own, _)| *own))),
        [(_, Changed::Entry(entry))] => Ok(graph::impact(topology, entry)),
        [(_, Changed::Connector(id))] => Ok(graph::connector_impact(topology, id)),
        _ => {
            let nouns: Vec<&str> = found.iter().map(|(kind, _)| *kind).collect();
            let names: Vec<String> = nouns.iter().map(|noun| format!("`{noun}:{name}`")).collect();
            Err(Failure::usage(format!("`{name}` is the name of a {}", nouns.join(" and of a ")))
                .help(format!("specify which one: {}", names.join(" or "))))
        }
    }
}

fn unknown<'t>(what: &str, name: &str, names: impl Iterator<Item = &'t str>) -> Failure {
    let failure = Failure::usage(format!("the manifest has no {what} `{name}`"));
    match nearest(name, names) {
        Some(near) => failure.help(format!("did you mean `{near}`?")),
        None => failure,
    }
}
