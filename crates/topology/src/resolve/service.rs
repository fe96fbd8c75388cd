//! Resolves producers and consumers, and the keys that all services have.

use std::num::NonZeroU32;
use std::time::Duration;

use indexmap::IndexMap;

use super::contract::Project;
use super::declared::Declared;
use super::fields::{Field, Fields, name};
use super::flow::{self, Scope};
use super::presence::OnlyIn;
use super::section::Roots;
use super::setting::settings;
use super::topic::{no_duration, owner};
use super::versioned_defaults::inherited_headers;
use super::{broadcast, hosting, implementation, internal, language, time, unit, workload};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::Shape;
use crate::grammar::service::{AGGREGATE, CONSUMER, ON_ERROR, PROCESSOR, PRODUCER};
use crate::grammar::word::UnknownTypes;
use crate::internal::ir::{
    Consumer, Guarantee, InternalRetention, OnError, Producer, Reading, Service, ServiceId, ServiceKind,
    ServiceSettings, Start, Then, TopicId, Workload,
};
use crate::name::{ServiceName, TopologyName};
use crate::source::{Location, Spanned};

/// The limit for `instances`, which is far more than one machine can run.
const MAX_INSTANCES: u32 = 1000;
/// The limit for `retries`, which is far more than any service needs.
const MAX_RETRIES: u32 = 1_000_000;
/// The limit for `concurrency`, which is far more calls than one process needs.
pub(super) const MAX_CONCURRENCY: u32 = 10_000;
/// The limit for `batch`: the number of records that the runtime polls from the client at once.
const MAX_BATCH: u32 = 1024;
/// The names of generated crates that are not services.
const RESERVED: [&str; 3] = ["events", "runtime", "codec"];

/// The service names that are in use. A name must be unique across all kinds of service, because it names a crate and a
/// process.
#[derive(Debug, Default)]
struct ServiceNames<'t>(IndexMap<&'t str, (&'static str, Location)>);

impl<'t> ServiceNames<'t> {
    /// Claims the name of a service; `None` if it is taken or reserved.
    fn claim(&mut self, noun: &'static str, entry: &Field<'t>, findings: &mut Findings) -> Option<ServiceName> {
        let (text, location) = (entry.key.text(), entry.key.location());
        if let Some((other, place)) = self.0.get(text) {
            findings.push(
                Diagnostic::error("name::taken", format!("{noun} `{text}` has the name of a {other}"))
                    .label(location, "this name")
                    .label(*place, format!("the {other} is declared here"))
                    .note("The name of a service is also the name of its crate and its process, so it must be unique.")
                    .help("rename one of the two"),
            );
            return None;
        }
        self.0.insert(text, (noun, location));
        if RESERVED.contains(&text) {
            findings.push(
                Diagnostic::error("name::reserved", format!("a {noun} cannot be named `{text}`"))
                    .label(location, "this name")
                    .note(format!("`generated/{text}` is a crate that every project has."))
                    .help("choose another name"),
            );
            return None;
        }
        if is_infrastructure(text) {
            findings.push(
                Diagnostic::error("name::reserved", format!("a {noun} cannot be named `{text}`"))
                    .label(location, "this name")
                    .note("Every local environment has a process with this name.")
                    .help("choose another name"),
            );
            return None;
        }
        name(noun, text, location, findings)
    }
}

/// Whether `up` uses this name for an infrastructure process, such as a broker or the registry.
fn is_infrastructure(text: &str) -> bool {
    let is_node = |prefix: &str| {
        text.strip_prefix(prefix).is_some_and(|number| !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit()))
    };
    text == "registry" || text == "cluster" || is_node("broker-") || is_node("zookeeper-")
}

pub(super) struct Services<'t> {
    /// Producers, aggregates, processors and consumers, in this order.
    pub(super) list: Vec<Service>,
    /// The overridable values that each service declares itself.
    pub(super) settings: Vec<ServiceSettings>,
    pub(super) declared: Declared<'t, ServiceId>,
    pub(super) only_in: OnlyIn<'t, ServiceId>,
}

/// Reads the keys that are specific to one kind of service. The `ServiceName` is the name from which the default
/// consumer group is derived.
type ReadKind<'t> =
    fn(&Fields<'t>, Option<&ServiceName>, (&Scope<'_, 't>, &mut Project<'_>), &mut Findings) -> Option<ServiceKind>;

impl<'t> Services<'t> {
    /// Reads `producers`, `consumers`, `processors` and `aggregates`.
    pub(super) fn resolve(
        roots: &Roots<'t>,
        scope: &Scope<'_, 't>,
        project: &mut Project<'_>,
        findings: &mut Findings,
    ) -> Self {
        // If two services have the same name, the one that comes later in this order is reported.
        let kinds: [(&str, &Shape, ReadKind<'t>); 4] = [
            ("producers", &PRODUCER, producer),
            ("consumers", &CONSUMER, consumer),
            ("processors", &PROCESSOR, flow::processor),
            ("aggregates", &AGGREGATE, flow::aggregate),
        ];
        let mut names = ServiceNames::default();
        let [producers, consumers, processors, aggregates] = kinds.map(|(key, shape, read)| {
            let entries = roots.section(key, shape.noun, findings).entries.into_iter();
            let read = entries.map(|entry| {
                let name = names.claim(shape.noun, &entry, findings);
                (entry.key, service((name, &entry), (shape, read), (scope, project), findings))
            });
            read.collect::<Vec<_>>()
        });
        let declared = Declared::new("service", "producers`, `consumers` or `processors");
        let mut found = Self { list: Vec::new(), settings: Vec::new(), declared, only_in: Vec::new() };
        let mut guests = Vec::new();
        for (key, service) in [producers, aggregates, processors, consumers].into_iter().flatten() {
            found.declared.declare(key, service.is_some().then_some(ServiceId(found.list.len())));
            if let Some((service, own, fields)) = service {
                if service.is_external() && fields.get("runs_in").is_some() {
                    guests.push((ServiceId(found.list.len()), fields));
                }
                let only_in = fields.get("environments");
                found.only_in.extend(only_in.map(|field| (ServiceId(found.list.len()), field)));
                found.list.push(service);
                found.settings.push(own);
            }
        }
        hosting::resolve(&mut found, &guests, findings);
        found
    }
}

fn service<'t>(
    (name, entry): (Option<ServiceName>, &Field<'t>),
    (shape, read): (&Shape, ReadKind<'t>),
    (scope, project): (&Scope<'_, 't>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<(Service, ServiceSettings, Fields<'t>)> {
    let fields = Fields::of_named(shape, entry.key, entry.value, findings)?;
    let was = fields.get("was").and_then(|field| field.name("service", findings));
    let kind = read(&fields, was.as_ref().map(|was| &was.value).or(name.as_ref()), (scope, project), findings);
    let library = shape.key("command").and_then(|_| language::of_handlers(&fields, findings));
    let implementation = match shape.key("command") {
        Some(_) => implementation::resolve(&fields, library, project.sources, findings),
        None => Some(language::of_flow(&fields, findings)),
    };
    let own = own_settings(&fields, findings);
    workload::check(&own.workload, findings);
    let doc = fields.get("doc").and_then(|field| field.prose(findings));
    let owner = fields.get("owner").and_then(|field| owner(&field, findings));
    let settings = settings(&fields, findings);
    let mut service = Service {
        name: name?,
        declared: entry.key.location(),
        doc,
        owner,
        was,
        principal: None,
        instances: NonZeroU32::MIN,
        instances_location: entry.key.location(),
        settings,
        implementation: implementation?,
        library,
        internal_retention: InternalRetention::new(),
        image: None,
        workload: Workload::default(),
        kind: kind?,
    };
    service.configure(&[&own]);
    Some((service, own, fields))
}

/// Reads the values that can differ by environment, from a service or from its override.
pub(super) fn own_settings(fields: &Fields<'_>, findings: &mut Findings) -> ServiceSettings {
    ServiceSettings {
        instances: fields.get("instances").and_then(|field| field.count(MAX_INSTANCES, findings)),
        principal: fields.get("principal").and_then(|field| field.name("principal", findings)),
        image: fields.get("image").and_then(|field| implementation::image(&field, findings)),
        workload: workload::resolve(fields, findings),
        internal_retention: internal::retention(fields, findings),
    }
}

fn producer<'t>(
    fields: &Fields<'t>,
    _: Option<&ServiceName>,
    (scope, _): (&Scope<'_, 't>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<ServiceKind> {
    let topics = topics_of(fields, scope.declared, findings);
    let outbox = fields.get("outbox").and_then(|field| field.word(findings)).map(|database| database.value);
    Some(ServiceKind::Producer(Producer { topics: topics?, outbox }))
}

fn consumer<'t>(
    fields: &Fields<'t>,
    name: Option<&ServiceName>,
    (scope, _): (&Scope<'_, 't>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<ServiceKind> {
    let produces = fields.get("produces").and_then(|field| list(&field, scope.declared, findings)).unwrap_or_default();
    let topics = topics_of(fields, scope.declared, findings);
    let concurrency = fields.get("concurrency").and_then(|field| field.count(MAX_CONCURRENCY, findings));
    let concurrency = concurrency.map(|count| count.value);
    let batch = fields.get("batch").and_then(|field| field.count(MAX_BATCH, findings)).map(|count| count.value);
    let batch_wait = batch_wait(fields, findings);
    let deadline = fields.get("deadline").and_then(|field| deadline(&field, findings));
    let assignor = fields.get("assignor").and_then(|field| field.word(findings)).map(|assignor| assignor.value);
    let inherited_headers = fields.get("inherit_headers").and_then(|field| inherited_headers(&field, findings));
    let dead_letters = fields.get("dead_letters").and_then(|field| scope.declared.find(&field, findings));
    let is_broadcast = broadcast::resolve(fields, findings);
    let unknown_types = fields.get("unknown_types").and_then(|field| field.word::<UnknownTypes>(findings));
    let ignores_unknown_types = unknown_types.filter(|it| it.value == UnknownTypes::Ignore).map(|it| it.location);
    let reading = reading(fields, scope.topology, name, findings);
    Some(ServiceKind::Consumer(Consumer {
        reading: reading?,
        topics: topics?,
        produces,
        deadline,
        concurrency,
        batch,
        batch_wait,
        assignor,
        inherited_headers,
        dead_letters,
        is_broadcast,
        ignores_unknown_types,
    }))
}

/// Reads the consumer settings of a consumer or processor; `None` if its group is invalid. The default group is derived
/// from `name`.
pub(super) fn reading(
    fields: &Fields<'_>,
    topology: &TopologyName,
    name: Option<&ServiceName>,
    findings: &mut Findings,
) -> Option<Reading> {
    let named = fields.get("group");
    let group = match named {
        Some(field) => field.name("group", findings).map(|group| group.value),
        None => name.and_then(|name| format!("{topology}-{name}").parse().ok()),
    };
    let start = fields.get("start").and_then(|field| field.word(findings));
    let start = start.map_or(Start::Earliest, |start| start.value);
    let guarantee = fields.get("guarantee").and_then(|field| field.word(findings));
    let guarantee = guarantee.map_or(Guarantee::AtLeastOnce, |guarantee| guarantee.value);
    let on_error = on_error(fields, findings);
    let downtime = fields.get("downtime");
    let downtime = downtime.and_then(|field| Some(Spanned::new(time::duration(&field, findings)?, field.location())));
    let group_named = named.map(|field| field.location());
    Some(Reading { group: group?, group_named, start, downtime, guarantee, on_error })
}

/// Reads `topics`, which must be non-empty and without duplicates. Invalid entries are omitted.
fn topics_of<'t>(
    fields: &Fields<'t>,
    topics: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<Vec<Spanned<TopicId>>> {
    let field = fields.require("topics", "[TOPIC]", findings)?;
    let found = list(&field, topics, findings)?;
    (!found.is_empty()).then_some(found)
}

/// Reads a list of topics without duplicates. Invalid entries are omitted.
pub(super) fn list<'t>(
    field: &Field<'t>,
    topics: &Declared<'t, TopicId>,
    findings: &mut Findings,
) -> Option<Vec<Spanned<TopicId>>> {
    let items = field.items("a list of topics", findings)?;
    let mut seen: IndexMap<&str, Location> = IndexMap::new();
    let mut found = Vec::new();
    for value in items.iter() {
        let item = Field { value, ..*field };
        let Some(id) = topics.find(&item, findings) else { continue };
        match seen.insert(value.text(), value.location()) {
            Some(first) => findings.push(listed_twice(&item, first)),
            None => found.push(id),
        }
    }
    if items.is_empty() {
        findings.push(no_topics(field));
    }
    Some(found)
}

/// Reads `batch_wait`. Zero is the default.
fn batch_wait(fields: &Fields<'_>, findings: &mut Findings) -> Option<Duration> {
    let field = fields.get("batch_wait")?;
    if fields.get("batch").is_none() {
        findings.push(
            Diagnostic::error("service::misplaced-key", format!("`batch_wait` of {} needs `batch`", field.subject))
                .label(field.key.location(), "this key")
                .note("Without `batch`, the handler receives each record at once.")
                .help("add a size such as `batch: 500`, or remove `batch_wait`"),
        );
    }
    time::length(&field, findings).filter(|wait| !wait.is_zero())?;
    time::at_most(&field, "1h", "Records that wait are not committed, and count as lag.", findings)
}

/// Reads the handler timeout for one record.
pub(super) fn deadline(field: &Field<'_>, findings: &mut Findings) -> Option<Duration> {
    let text = field.text("a duration such as `30s`", findings)?.value;
    match unit::duration(text) {
        Ok(Duration::ZERO) => {
            let finding = Diagnostic::error("manifest::empty-range", format!("`deadline` of {} is 0", field.subject));
            findings.push(
                field.point(finding, "every handler would time out").help("remove `deadline` to disable the timeout"),
            );
            None
        }
        Ok(deadline) => Some(deadline),
        Err(error) => {
            findings.push(no_duration(field, text, &error));
            None
        }
    }
}

fn listed_twice(item: &Field<'_>, first: Location) -> Diagnostic {
    let message = format!("{} lists topic `{}` twice", item.subject, item.value.text());
    Diagnostic::error("service::topic-twice", message)
        .label(item.value.location(), "again here")
        .label(first, "first here")
        .help("remove one of the two")
}

fn no_topics(field: &Field<'_>) -> Diagnostic {
    Diagnostic::error("service::no-topics", format!("{} lists no topics", field.subject))
        .label(field.key.location(), "the list is empty")
        .note("A service without topics has nothing to do.")
        .help("name a topic, or remove the service")
}

fn on_error(fields: &Fields<'_>, findings: &mut Findings) -> OnError {
    let mut on_error = OnError {
        retries: 5,
        backoff_min: Duration::from_millis(200),
        backoff_max: Duration::from_secs(30),
        retry_topics: Vec::new(),
        then: Then::Stop,
    };
    let Some(field) = fields.get("on_error") else { return on_error };
    let Some(fields) = Fields::read(&ON_ERROR, field.subject.name, field.key, field.value, findings) else {
        return on_error;
    };
    if let Some(retries) = fields.get("retries").and_then(|field| field.number(0..=MAX_RETRIES, findings)) {
        on_error.retries = retries.value;
    }
    if let Some((min, max)) = fields.get("backoff").and_then(|field| backoff(&field, findings)) {
        (on_error.backoff_min, on_error.backoff_max) = (min, max);
    }
    if let Some(field) = fields.get("retry_topics") {
        on_error.retry_topics = delays(&field, findings).unwrap_or_default();
    }
    if let Some(then) = fields.get("then").and_then(|field| field.word(findings)) {
        on_error.then = then.value;
    }
    on_error
}

/// Reads the delays of the retry topics, which must increase.
fn delays(field: &Field<'_>, findings: &mut Findings) -> Option<Vec<Duration>> {
    const HELP: &str = "write increasing delays without duplicates, such as `[1m, 10m, 1h]`";
    let mut delays: Vec<Duration> = Vec::new();
    for value in field.items("a list of durations such as `[1m, 10m, 1h]`", findings)?.iter() {
        let item = Field { value, ..*field };
        let text = item.text("a duration such as `10m`", findings)?.value;
        match unit::duration(text) {
            Ok(delay) if delay > delays.last().copied().unwrap_or_default() => delays.push(delay),
            Ok(_) => {
                let message = format!("`{text}` is not longer than the previous delay");
                let finding = Diagnostic::error("manifest::empty-range", message);
                findings.push(item.point(finding, "retry delays must increase").help(HELP));
                return None;
            }
            Err(error) => {
                findings.push(no_duration(&item, text, &error).help(HELP));
                return None;
            }
        }
    }
    Some(delays)
}

/// Reads one delay or a range of delays.
fn backoff(field: &Field<'_>, findings: &mut Findings) -> Option<(Duration, Duration)> {
    const HELP: &str = "write a range such as `200ms..30s`, or one duration for all retries";
    let text = field.text("a range of durations such as `200ms..30s`", findings)?.value;
    let (min, max) = text.split_once("..").unwrap_or((text, text));
    match (unit::duration(min), unit::duration(max)) {
        (Ok(min), Ok(max)) if min <= max => Some((min, max)),
        (Ok(_), Ok(_)) => {
            let message = format!("`backoff` of {} is a range that ends before it starts", field.subject);
            let finding = Diagnostic::error("manifest::empty-range", message);
            findings.push(field.point(finding, "the shorter delay must come first").help(HELP));
            None
        }
        (Err(error), _) | (_, Err(error)) => {
            findings.push(no_duration(field, text, &error).help(HELP));
            None
        }
    }
}
