//! Chooses the version of each target: the pinned one, the one that it has, or the latest.

use std::collections::{BTreeMap, BTreeSet};

use super::copies::Copies;
use super::declarations::PullError;
use super::targets::{Selection, Target, Targets};
use crate::import::internal::{Catalog, VersionKey};
use crate::internal::ir::Side;

pub(super) struct Versions<'a> {
    pub(super) chosen: Vec<(&'a Target<'a>, VersionKey<'a>)>,
    /// The highest version of each subject that is needed. The entries of other versions have a `version`.
    pub(super) current: BTreeMap<&'a str, u32>,
    pub(super) warnings: Vec<String>,
}

pub(super) fn choose<'a>(targets: &'a Targets<'a>, copies: Copies<'a>) -> Result<Versions<'a>, PullError> {
    let entry = |target: &Target<'_>| copies.declarations.entries.get(target.schema.as_ref()?);
    let present = |target: &Target<'_>| copies.version_of(&entry(target)?.path, &target.subject);
    let mut warnings = targets.warnings.clone();
    let mut chosen: Vec<(&Target<'a>, VersionKey<'a>)> = Vec::new();
    for target in &targets.list {
        let key = match target.selection {
            Selection::Omitted => present(target),
            Selection::All | Selection::Named => wanted(target, copies, &mut warnings)?,
        };
        chosen.extend(key.map(|key| (target, key)));
    }
    let subjects = |key: VersionKey<'a>| closure(copies.catalog, key).into_iter().map(|(subject, _)| subject);
    let selected = chosen.iter().filter(|(target, _)| target.selection != Selection::Omitted);
    let affected: BTreeSet<&str> = selected.flat_map(|(_, key)| subjects(*key)).collect();
    chosen.retain(|(_, key)| subjects(*key).any(|subject| affected.contains(subject)));

    // A shared type advances with the schemas that reference it, so that they need no second version of it.
    let referenced: BTreeSet<&str> =
        chosen.iter().flat_map(|&(_, key)| subjects(key).filter(move |it| *it != key.0)).collect();
    let is_floating =
        |target: &Target<'_>| target.topic.is_none() && entry(target).is_some_and(|it| it.version.is_none());
    let mut needed: BTreeSet<VersionKey<'a>> = BTreeSet::new();
    for &(target, key) in &chosen {
        let follows = is_floating(target) && target.selection == Selection::All && referenced.contains(key.0);
        let root = if follows { present(target) } else { Some(key) };
        needed.extend(root.into_iter().flat_map(|root| closure(copies.catalog, root)));
    }
    let mut current: BTreeMap<&str, u32> = BTreeMap::new();
    current.extend(needed);
    for (_, key) in chosen.iter_mut().filter(|(target, _)| is_floating(target)) {
        key.1 = *current.entry(key.0).or_insert(key.1);
    }
    Ok(Versions { chosen, current, warnings })
}

/// The version for a selected target; `None` if it needs no subject and has none.
fn wanted<'a>(
    target: &Target<'_>,
    copies: Copies<'a>,
    warnings: &mut Vec<String>,
) -> Result<Option<VersionKey<'a>>, PullError> {
    let subject = &target.subject;
    let entry = target.schema.as_ref().and_then(|name| copies.declarations.entries.get(name));
    let path = entry.map(|entry| entry.path.as_str()).filter(|path| copies.exists(path));
    let versions = copies.live_versions(subject);
    let Some(&latest) = versions.first() else {
        let is_needed = !target.may_be_absent() || (target.schema.is_some() && path.is_none());
        return if is_needed { Err(unregistered(target)) } else { Ok(None) };
    };
    let present = path.and_then(|path| copies.version_of(path, subject));
    let keyed = target.topic.filter(|_| target.is_key()).map(|(topic, _)| topic);
    let key_version = keyed.and_then(|topic| topic.key_version);
    if let Some(number) = entry.and_then(|entry| entry.version).or(key_version) {
        // Services accept the same substitutes in a registry that numbers the versions differently.
        let substitute = if key_version.is_some() { (versions.len() == 1).then_some(latest) } else { present };
        let found = versions.iter().copied().find(|key| key.1 == number).or(substitute);
        let help = format!("correct `version` or `key_version`; the latest version is {}", latest.1);
        return found
            .map(Some)
            .ok_or_else(|| PullError::new(format!("subject `{subject}` has no version {number}"), help));
    }
    let Some(topic) = keyed.map(|topic| &topic.name) else { return Ok(Some(latest)) };
    let pin = if keyed.is_some_and(|it| it.types(Side::Key).len() > 1) { "version" } else { "key_version" };
    let newest = latest.1;
    match present {
        Some((_, number)) if number != newest => warnings.push(format!(
            "the keys of topic `{topic}` stay on version {number} of `{subject}`, because version {newest} gives them other \
             partitions; set `{pin}` to the version that the owner's producers use, and pull again"
        )),
        None if copies.versions(subject).len() > 1 => warnings.push(format!(
            "the keys of topic `{topic}` get version {newest} of `{subject}`, and each version gives them other partitions; if \
             the owner's producers use another, set `{pin}`, and pull again"
        )),
        _ => {}
    }
    Ok(present.or(Some(latest)))
}

/// A version with its direct and transitive references.
fn closure<'a>(catalog: &'a Catalog, root: VersionKey<'a>) -> BTreeSet<VersionKey<'a>> {
    let mut found = BTreeSet::new();
    let mut pending = vec![root];
    while let Some(key) = pending.pop() {
        if found.insert(key) {
            pending.extend(catalog.references(key).unwrap_or_default().into_iter().map(|(_, target)| target));
        }
    }
    found
}

fn unregistered(target: &Target<'_>) -> PullError {
    let help = match target.topic {
        Some((topic, side)) => format!(
            "check `--env` and the `subject_name_strategy` of topic `{}`; if it has no schema, declare `{}: string` or `bytes`",
            topic.name,
            side.as_str()
        ),
        None => "check `--env`, and the schema's `subject` and `prefixed`".to_owned(),
    };
    PullError::new(format!("the registry has no subject `{}`", target.subject), help)
}
