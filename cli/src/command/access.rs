//! `access`: the ACLs of a topic or a principal, in the manifest and on the cluster.

use std::collections::{BTreeMap, BTreeSet};

use operate::internal::connect;
use provision::desired::DesiredAccess;
use provision::internal::Desired;
use provision::observed::{Decision, ObservedAccess, ObservedAcl, decision};
use provision::status::LAG_TIMEOUTS;
use schema::suggest::nearest;
use serde_json::{Map, Value, json};
use topology::internal::access::{Acl, DeclaredAcl, Operation, Right, declared};
use topology::internal::ir::Topology;

use crate::args::{AccessCommand, Endpoints, Format, TopicOperation, WhoCanArgs, WhyArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::project::Project;
use crate::table::Table;

pub(crate) fn run(command: &AccessCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let (report, format) = match command {
        AccessCommand::WhoCan(args) => (who_can(args, &project, topology, scope)?, args.format),
        AccessCommand::Why(args) => (why(args, &project, topology, scope)?, args.format),
    };
    scope.terminal.result(&match format {
        Format::Human => report.text(),
        Format::Json => format!("{:#}\n", report.document()),
    });
    Ok(ExitStatus::Clean)
}

/// The query and its result, with a row for each principal or ACL.
struct AccessReport {
    query: Value,
    /// The column title in the table, and the field name in JSON.
    titles: [&'static str; 2],
    rows: Vec<Row>,
}

struct Row {
    what: String,
    document: Value,
    /// Additional fields of the row in the JSON document.
    details: Map<String, Value>,
    /// Why the manifest needs the ACL, each reason with its line.
    reasons: Vec<Reason>,
    /// The decision of the cluster's ACLs, if they could be read.
    decision: Option<Decision>,
}

fn who_can(args: &WhoCanArgs, project: &Project, topology: &Topology, scope: &Scope) -> Result<AccessReport, Failure> {
    let (declared, name) = (declared(topology), topology.topic_on_cluster(&args.topic));
    let is_known = topology.existing_topics().any(|topic| topic.name.as_str() == name);
    let operation = match args.operation {
        TopicOperation::Read => Operation::Read,
        TopicOperation::Write => Operation::Write,
    };
    let right = Right::topic(operation, &name);
    if !is_known && !declared.iter().any(|known| known.acl.right.name == name) {
        let failure = Failure::usage(format!("the manifest has no topic `{name}`"));
        let near = nearest(&name, topology.existing_topics().map(|topic| topic.name.as_str()));
        return Err(near.map(|near| format!("did you mean `{near}`?")).into_iter().fold(failure, Failure::help));
    }
    let cluster_acls = cluster_acls(&args.endpoints, project, topology, scope);
    let allows = |acl: &Acl| !acl.is_denial && acl.right.allows(&right);
    let on_cluster = cluster_acls.iter().flatten().filter(|row| allows(row));
    let mut principals: BTreeMap<&str, Vec<&DeclaredAcl>> =
        on_cluster.map(|row| (row.principal.as_str(), Vec::new())).collect();
    for known in declared.iter().filter(|known| allows(&known.acl)) {
        principals.entry(&known.acl.principal).or_default().push(known);
    }
    for denial in declared.iter().filter(|known| known.acl.is_denial && known.acl.right.denies(&right)) {
        // A denial can be an exception to an ACL of `User:*`, so its principal gets a row too.
        if principals.contains_key(Acl::ANY_PRINCIPAL) {
            principals.entry(&denial.acl.principal).or_default();
        }
        let affected = principals.iter_mut().filter(|(principal, _)| denial.acl.is_about(principal));
        affected.for_each(|(_, acls)| acls.push(denial));
    }
    let by_manifest: Vec<Acl> = declared.iter().map(|known| known.acl.clone()).collect();
    let rows = principals.into_iter().map(|(principal, acls)| Row {
        what: principal.to_owned(),
        document: principal.into(),
        details: denied(decision(&by_manifest, principal, &right) == Decision::Denied).collect(),
        reasons: reasons(&acls, project),
        decision: cluster_acls.as_ref().map(|cluster_acls| decision(cluster_acls, principal, &right)),
    });
    let query = json!({ "operation": right.operation, "topic": name });
    Ok(AccessReport { query, titles: ["PRINCIPAL", "principal"], rows: rows.collect() })
}

fn why(args: &WhyArgs, project: &Project, topology: &Topology, scope: &Scope) -> Result<AccessReport, Failure> {
    operate::internal::context::require_in_environment(topology, &args.who)?;
    let service = topology.services.iter().find(|service| service.name.as_str() == args.who);
    let principal = service.map_or_else(|| args.who.clone(), |service| topology.principal(service).to_string());
    if !principal.contains(':') {
        return Err(Failure::usage(format!("the manifest has no service `{principal}`"))
            .help(format!("for a principal write `User:{principal}`")));
    }
    let declared = declared(topology);
    let cluster_acls = cluster_acls(&args.endpoints, project, topology, scope);
    let own = |acl: &Acl| Acl { principal: principal.clone(), ..acl.clone() };
    let on_cluster: BTreeSet<Acl> =
        cluster_acls.iter().flatten().filter(|row| row.is_about(&principal)).map(own).collect();
    let allowed = on_cluster.iter().filter(|acl| !acl.is_denial);
    let mut known: BTreeMap<Acl, Vec<&DeclaredAcl>> = allowed.map(|acl| (acl.clone(), Vec::new())).collect();
    for one in declared.iter().filter(|one| one.acl.is_about(&principal)) {
        known.entry(own(&one.acl)).or_default().push(one);
    }
    let rows = known.iter().map(|(acl, acls)| {
        let host = (acl.host != Acl::ANY_HOST).then_some(acl.host.as_str());
        let from = host.map_or_default(|host| format!(" from {host}"));
        Row {
            what: format!("{}{}{from}", if acl.is_denial { "not " } else { "" }, acl.right),
            document: json!(acl.right),
            details: denied(acl.is_denial).chain(host.map(|host| ("host".to_owned(), host.into()))).collect(),
            reasons: reasons(acls, project),
            decision: cluster_acls.as_ref().map(|cluster_acls| match (acl.is_denial, on_cluster.contains(acl)) {
                (true, true) => Decision::Denied,
                (true, false) => Decision::NotAllowed,
                (false, _) => decision(cluster_acls, &principal, &acl.right),
            }),
        }
    });
    Ok(AccessReport { rows: rows.collect(), query: json!({ "principal": principal }), titles: ["ACL", "right"] })
}

/// The ACLs of the cluster, if it is reachable.
fn cluster_acls(
    endpoints: &Endpoints,
    project: &Project,
    topology: &Topology,
    scope: &Scope,
) -> Option<Vec<ObservedAcl>> {
    let observe = || {
        let environment = scope.global.environment(topology)?;
        let connection = connect::connection(project, environment, endpoints.overrides())?.with_timeouts(LAG_TIMEOUTS);
        let everything = Desired { access: Some(DesiredAccess::default()), ..Desired::default() };
        let observed = interrupt::block_on(async {
            provision::internal::observe(&connection, &everything).await.map_err(Failure::from)
        })?;
        Ok::<_, Failure>(observed.access)
    };
    let why = match observe() {
        Ok(Some(ObservedAccess::Told(cluster_acls))) => return Some(cluster_acls),
        Ok(Some(ObservedAccess::Withheld(why))) => why,
        Ok(None) => return None,
        Err(failure) => failure.sentence(),
    };
    scope.terminal.info(&format!("showing only the manifest's ACLs: {why}"));
    None
}

/// The JSON field that marks a row as denied by the manifest.
fn denied(is_denied: bool) -> impl Iterator<Item = (String, Value)> {
    is_denied.then(|| ("denied".to_owned(), true.into())).into_iter()
}

/// Why the manifest declares an ACL.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Reason {
    text: String,
    /// The included file; `None` for the root manifest.
    file: Option<String>,
    line: usize,
}

fn reasons(acls: &[&DeclaredAcl], project: &Project) -> Vec<Reason> {
    let reason = |DeclaredAcl { acl, reason, place }: &DeclaredAcl| {
        let from = if acl.host == Acl::ANY_HOST { String::new() } else { format!(" from {}", acl.host) };
        let is_included = project.topology.as_ref().is_some_and(|topology| topology.includes.contains_key(&place.file));
        let file = is_included.then(|| project.sources.get(place.file).path().to_owned());
        Reason { text: format!("{reason}{from}"), file, line: project.sources.line_column(*place).line }
    };
    let each: BTreeSet<_> = acls.iter().copied().map(reason).collect();
    each.into_iter().collect()
}

impl AccessReport {
    fn text(&self) -> String {
        if self.rows.is_empty() {
            return "no matching ACLs: no service needs one, and the manifest grants none\n".to_owned();
        }
        let has_cluster = self.rows.iter().any(|row| row.decision.is_some());
        let [title, _] = self.titles;
        let cluster = has_cluster.then_some("CLUSTER");
        let header: Vec<&str> = [title].into_iter().chain(cluster).chain(["REASON"]).collect();
        let mut table = Table::new(&header);
        for Row { what, reasons, decision, .. } in &self.rows {
            let reasons = reasons.iter().map(|Reason { text, file, line }| match file {
                Some(file) => format!("{text} ({file}, line {line})"),
                None => format!("{text} (line {line})"),
            });
            let reasons: Vec<String> = reasons.collect();
            let why = if reasons.is_empty() { "not in the manifest".to_owned() } else { reasons.join(", ") };
            let decision = decision.map(|decision| match decision {
                Decision::Allowed => "allowed",
                Decision::NotAllowed => "missing",
                Decision::Denied => "denied",
            });
            table.row([what.clone()].into_iter().chain(decision.map(str::to_owned)).chain([why]).collect());
        }
        table.to_string()
    }

    fn document(&self) -> Value {
        let [_, title] = self.titles;
        let rows = self.rows.iter().map(|row| {
            let reasons = row.reasons.iter().map(|Reason { text, file, line }| match file {
                Some(file) => json!({ "reason": text, "file": file, "line": line }),
                None => json!({ "reason": text, "line": line }),
            });
            let mut fields =
                json!({ title: row.document, "reasons": reasons.collect::<Vec<_>>(), "cluster": row.decision });
            row.details.iter().for_each(|(key, value)| fields[key] = value.clone());
            fields
        });
        json!({ "format_version": 1, "question": self.query, "answers": rows.collect::<Vec<_>>() })
    }
}
