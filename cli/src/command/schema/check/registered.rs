//! Checks a file against a registered subject, or every schema of the manifest against the registry.

use operate::internal::connect;
use provision::connection::Timeouts;
use provision::internal::Desired;
use provision::registry::{Client, Refusal, SchemaVersion};
use schema::compatibility::{Level, Older, Policy, check};
use schema::{Document, Referenced, Source, Strictness};
use topology::internal::compatibility::{Audience, Texts, findings, version_not_compared};
use topology::source::{FileId, Sources};

use super::CheckResult;
use crate::args::SchemaCheckArgs;
use crate::command::Scope;
use crate::command::schema::source;
use crate::failure::Failure;
use crate::interrupt;

/// Checks every schema of the manifest against the versions of its subject.
pub(super) fn project(args: &SchemaCheckArgs, scope: &Scope) -> Result<CheckResult, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let client = match &args.registry_url {
        Some(url) => {
            connect::registry_at(url, args.ca_file.as_deref(), Timeouts::default(), project.topology.as_ref())?
        }
        None => connect::registry(&project, environment)?,
    };
    let mut desired = Desired::for_environment(topology, environment);
    for subject in desired.subjects.values_mut() {
        subject.compatibility = args.level.map(Level::from).or(subject.compatibility);
        subject.policy = args.policy.map(Policy::from).or(subject.policy);
    }
    let observing = async { provision::internal::observe_subjects(&client, &desired).await.map_err(Failure::from) };
    let registry = interrupt::block_on(observing)?;
    let (problems, notices) = provision::internal::check_external_schemas(&desired, Some(&registry));
    desired.subjects.retain(|name, _| !desired.external.subjects.contains_key(name));
    client.require_readable(&registry, &desired.subjects)?;
    for notice in &notices {
        scope.terminal.report(&notice.to_string());
    }
    if let Some(first) = problems.first() {
        let all: Vec<String> =
            problems.iter().map(|it| [&[it.what.clone()][..], &it.details].concat().join(": ")).collect();
        return Err(Failure::findings(all.join("\n")).help(first.help.clone()));
    }
    let mut sources = project.sources.clone();
    let diagnostics = provision::internal::contracts::diagnostics(topology, &mut sources, &desired, &registry);
    Ok(CheckResult { sources, diagnostics, level: None })
}

/// Checks a file against the versions of a subject, by default at the subject's compatibility level.
pub(super) fn file(file: &str, args: &SchemaCheckArgs, scope: &Scope) -> Result<CheckResult, Failure> {
    let Some(subject) = &args.subject else {
        return Err(Failure::usage("the subject is missing").help("name it with `--subject`, such as orders-value"));
    };
    let mut sources = Sources::default();
    let new = source::read(file, &args.text, Strictness::Strict, &mut sources)?;
    let client = if let Some(url) = &args.registry_url {
        connect::registry_at(url, args.ca_file.as_deref(), Timeouts::default(), None)?
    } else {
        let project = scope.global.project()?;
        let topology = project.checked(scope.terminal)?;
        connect::registry(&project, scope.global.environment(topology)?)?
    };
    let refused = |refusal| Failure::from(client.error(&format!("describe subject `{subject}`"), refusal));
    let mut diagnostics = new.diagnostics;
    let config = client.effective_config(subject).map_err(refused)?;
    let level = args.level.map(Level::from).or(config.compatibility).unwrap_or(Level::Backward);
    let policy = args.policy.map(Policy::from).or(config.policy).unwrap_or_default();
    if let Some(document) = &new.document {
        let query = VersionQuery { subject, level, group: config.group.as_deref() };
        let older = versions(&client, &query, &mut sources).map_err(refused)?;
        if older.is_empty() && level != Level::None {
            scope
                .terminal
                .info(&format!("subject `{subject}` has no versions at {}: nothing to compare with", client.url()));
        }
        let mut versions = Vec::new();
        for Version { number, read, .. } in &older {
            match read {
                Ok(document) => versions.push(Older { version: *number, document }),
                Err(why) => diagnostics.push(version_not_compared(subject, *number, why, &new.files)),
            }
        }
        let report = check(document, &versions, level, policy);
        let old: Vec<_> = older.iter().map(|version| (version.number, version.files.clone())).collect();
        let audience = Audience { subject: format!("subject `{subject}`"), ..Audience::default() };
        diagnostics.extend(findings(&report, Texts { new: &new.files, old: &old }, &audience));
    }
    Ok(CheckResult { sources, diagnostics, level: Some(level) })
}

struct VersionQuery<'a> {
    subject: &'a str,
    level: Level,
    /// The compatibility group: only versions with the latest version's value of this metadata property are compared.
    group: Option<&'a str>,
}

struct Version {
    number: u32,
    files: Vec<FileId>,
    /// The parsed schema, or why it cannot be parsed.
    read: Result<Document, String>,
}

/// The versions that the compatibility level covers, without soft-deleted ones, oldest first.
fn versions(client: &Client, query: &VersionQuery<'_>, sources: &mut Sources) -> Result<Vec<Version>, Refusal> {
    let VersionQuery { subject, level, group } = *query;
    let property = |version: &SchemaVersion| {
        let properties = version.metadata.as_ref()?.get("properties")?;
        properties.get(group?)?.as_str().map(str::to_owned)
    };
    let mut numbers = client.versions(subject, false)?;
    if !level.is_transitive() {
        numbers = numbers.split_off(numbers.len().saturating_sub(1));
    }
    let mut of_latest = None;
    let mut found = Vec::new();
    for number in numbers.into_iter().rev() {
        let Some(version) = client.version(subject, number, false)? else { continue };
        if *of_latest.get_or_insert_with(|| property(&version)) != property(&version) {
            continue;
        }
        let references = client.referenced(&version.references)?;
        found.push(parse(subject, &version, references, sources));
    }
    found.reverse();
    Ok(found)
}

fn parse(subject: &str, version: &SchemaVersion, references: Vec<Referenced>, sources: &mut Sources) -> Version {
    let name = |subject: &str, number: u32| format!("{subject} version {number}");
    let mut files = vec![sources.add(name(subject, version.version), version.schema.as_str())];
    files.extend(references.iter().map(|text| sources.add(name(&text.subject, text.version), text.text.to_string())));
    let read = match version.format() {
        Some(format) => {
            let source = Source { format, text: version.schema.as_str().into(), references };
            Document::parse(&source, Strictness::Lenient).or_reason()
        }
        None => Err("its schema type is not supported".to_owned()),
    };
    Version { number: version.version, files, read }
}
