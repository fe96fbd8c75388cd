//! Selects the topics and subjects of an import, samples their records, and reports what the user must review.

use std::collections::{BTreeMap, BTreeSet};

use provision::Connection;
use provision::claims::Claimed;
use provision::plan::is_internal;
use topology::import::FoundTopic;
use topology::import::internal::{Catalog, Omission, Pattern, Patterns, Remarks, Survey, resembles_internal};

use crate::args::ImportProjectArgs;
use crate::failure::Failure;
use crate::interrupt;
use crate::terminal::Terminal;

/// Removes the topics that are not imported, and returns why. The survey has no samples yet.
pub(super) fn select(
    args: &ImportProjectArgs,
    connection: &Connection,
    topics: &mut BTreeMap<String, FoundTopic>,
    catalog: Catalog,
) -> Result<(Survey, BTreeMap<String, Omission>), Failure> {
    if let Some(pattern) = unmatched(&args.include, topics, &catalog).next() {
        return Err(Failure::usage(format!("`--include {pattern}` matches no topic or subject; nothing was written"))
            .help("a pattern matches a whole name, and `*` matches any characters, as in `--include 'sales.*'`"));
    }
    interrupt::block_on(Box::pin(async {
        let mut applications = BTreeSet::new();
        if topics.keys().any(|name| resembles_internal(name)) {
            applications = provision::internal::applications(connection).await?;
        }
        let patterns = Patterns { include: args.include.clone(), exclude: args.exclude.clone() };
        let mut omitted = patterns.omissions(topics, &catalog, &applications);
        // A type that a manifest already owns is only referenced.
        if omitted.subjects.values().any(|why| *why == Omission::Unneeded) {
            let owners = provision::internal::ownership_records(connection).await.unwrap_or_default().log;
            for (name, why) in omitted.subjects.iter_mut().filter(|(_, why)| **why == Omission::Unneeded) {
                *why = owners.owner_of(&Claimed::Subject(name.clone())).map_or(*why, |_| Omission::Excluded);
            }
        }
        omitted.topics.retain(|name, why| matches!(why, Omission::Tool(_)) || !is_internal(name));
        topics.retain(|name, _| !is_internal(name) && !omitted.topics.contains_key(name));
        Ok((Survey { catalog, samples: BTreeMap::new(), omitted: omitted.subjects }, omitted.topics))
    }))
}

/// The patterns that match no topic and no subject.
pub(super) fn unmatched<'a>(
    patterns: &'a [Pattern],
    topics: &BTreeMap<String, FoundTopic>,
    catalog: &Catalog,
) -> impl Iterator<Item = &'a Pattern> {
    patterns.iter().filter(|pattern| !topics.keys().chain(catalog.subjects.keys()).any(|name| pattern.matches(name)))
}

/// Lists the topics or the subjects of each tool, and counts those that the patterns omit.
pub(super) fn report_omitted(kind: &str, omitted: &BTreeMap<String, Omission>, terminal: Terminal) {
    let mut by_tool: BTreeMap<Option<&str>, Vec<&str>> = BTreeMap::new();
    for (name, why) in omitted {
        let tool = if let Omission::Tool(tool) = why { Some(*tool) } else { None };
        by_tool.entry(tool).or_default().push(name);
    }
    for (tool, names) in by_tool {
        terminal.info(&match tool {
            Some(tool) => format!("skipped the {kind} of {tool}: {}", names.join(", ")),
            None => format!("skipped the {kind} that the patterns do not select: {}", names.len()),
        });
    }
}

/// Lists the soft-deleted subjects and versions among those that the import selects.
pub(super) fn report_deleted(survey: &Survey, terminal: Terminal) {
    let (mut subjects, mut versions) = (Vec::new(), Vec::new());
    let selected =
        survey.catalog.subjects.iter().filter(|(name, it)| !it.is_alias && !survey.omitted.contains_key(*name));
    for (name, subject) in selected {
        let deleted = subject.versions.iter().filter(|(_, version)| version.is_deleted);
        let numbers: Vec<String> = deleted.map(|(number, _)| number.to_string()).collect();
        match numbers.len() {
            0 => {}
            count if count == subject.versions.len() => subjects.push(name.clone()),
            _ => versions.push(format!("{name} ({})", numbers.join(", "))),
        }
    }
    for (kind, names) in [("subjects", subjects), ("versions", versions)] {
        if !names.is_empty() {
            terminal.info(&format!("skipped the soft-deleted {kind}: {}", names.join(", ")));
        }
    }
}

/// Warns about every declaration that the cluster does not confirm.
pub(super) fn report_warnings(survey: &Survey, remarks: &Remarks, terminal: Terminal) {
    let mut unread: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (topic, sample) in &survey.samples {
        if let Some(why) = &sample.failure {
            unread.entry(why).or_default().push(topic);
        }
    }
    for (why, topics) in unread {
        terminal.report(&format!(
            "warning: cannot read the records of {}: {why}\n    \
             help: without records, types come only from the names of subjects; review them, or import again",
            topics.join(", ")
        ));
    }
    let mut by_text: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (topic, warning) in &remarks.warnings {
        by_text.entry(warning).or_default().push(format!("`{topic}`"));
    }
    let mut by_text = Vec::from_iter(by_text);
    by_text.sort_by(|(_, one), (_, other)| one.cmp(other));
    for (warning, topics) in by_text {
        let noun = if topics.len() == 1 { "topic" } else { "each of the topics" };
        terminal.report(&format!("warning: {noun} {}: {warning}", topics.join(", ")));
    }
    for topic in survey.samples.keys().filter(|name| resembles_internal(name)) {
        terminal.info(&format!("note: imported `{topic}`; if a stream processor manages it, use `--exclude {topic}`"));
    }
}
