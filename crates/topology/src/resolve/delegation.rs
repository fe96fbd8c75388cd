//! Resolves `delegations`, which only the root manifest can have.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::contract::file;
use super::declared::Declared;
use super::fields::{Field, Fields, Shortened};
use super::include::{self, Included};
use super::policy::non_empty;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::delegation::DELEGATION;
use crate::internal::ir::{Action, Boundaries, DelegatedScope, Delegation};
use crate::source::{FileId, Sources};
use crate::syntax::Kind;

/// The names that delegations can refer to.
struct Names<'s, 't> {
    sources: &'s Sources,
    environments: &'s Declared<'t, usize>,
}

pub(super) fn resolve<'t>(
    root: &Fields<'t>,
    included: &[Included<'_>],
    (sources, environments): (&Sources, &Declared<'t, usize>),
    findings: &mut Findings,
) -> Boundaries {
    let files = included.iter().map(|file| file.source).chain([root.place.file]);
    let paths: BTreeMap<FileId, String> = files.map(|file| (file, sources.get(file).path().to_owned())).collect_map();
    let list = root.get("delegations").filter(|field| field.items("a list of delegations", findings).is_some());
    let names = Names { sources, environments };
    let items = list.iter().flat_map(Field::one_or_many);
    Boundaries { paths, delegations: items.filter_map(|item| delegation(&item, &names, findings)).collect() }
}

fn delegation<'t>(item: &Field<'t>, names: &Names<'_, 't>, findings: &mut Findings) -> Option<Delegation> {
    let Kind::Mapping(entries) = item.value.kind() else {
        return item.mismatch("a mapping such as `{ to: teams/sre/team.yaml, may: [override] }`", findings);
    };
    let key = entries.iter().next().map_or(item.key, |(key, _)| key);
    let fields = Fields::read(&DELEGATION, None, key, item.value, findings)?;
    let to = fields.require("to", "PATH", findings).map(|field| files(&field, names.sources, findings));
    let actions = fields.require("may", "[override]", findings).map(|field| {
        field.one_or_many().iter().filter_map(|item| Some(item.word::<Action>(findings)?.value)).collect()
    });
    let [topics, services] = ["topics", "services"].map(|key| fields.get(key).map(|field| patterns(&field, findings)));
    let declared_in = fields.get("declared_in").map(|field| files(&field, names.sources, findings));
    let scope = (topics.is_some() || services.is_some() || declared_in.is_some()).then(|| DelegatedScope {
        topics: topics.unwrap_or_default(),
        services: services.unwrap_or_default(),
        declared_in: declared_in.unwrap_or_default(),
    });
    let environments = fields.get("environments").map(|field| {
        let items = non_empty(&field, "a list of environments", findings);
        items.iter().filter_map(|item| Some(names.environments.find(item, findings)?.value)).collect()
    });
    fields.get("doc").and_then(|field| field.prose(findings));
    Some(Delegation { to: to?, actions: actions?, scope, environments })
}

/// Resolves paths or glob patterns against the files that have been read.
fn files(field: &Field<'_>, sources: &Sources, findings: &mut Findings) -> BTreeSet<FileId> {
    let mut found = BTreeSet::new();
    for item in field.one_or_many() {
        let Some(written) = item.text("a path or a glob pattern", findings) else { continue };
        let pattern = file::joined("", written.value).unwrap_or_default();
        let matching = sources.iter().filter(|(_, source)| include::matches(&pattern, source.path()));
        let matching: Vec<FileId> = matching.map(|(file, _)| file).collect();
        if matching.is_empty() {
            let message = format!("`{}` matches no file of the manifest", Shortened(written.value));
            findings.push_absence(
                item.point(Diagnostic::error("include::no-match", message), "no such file is included")
                    .note("The delegation would have no effect.")
                    .help("write the path of an included file, relative to the root manifest"),
            );
        }
        found.extend(matching);
    }
    found
}

/// Reads names and prefixes. They need not be declared, because an ACL can cover the topics of other manifests.
fn patterns(field: &Field<'_>, findings: &mut Findings) -> Vec<String> {
    const EXPECTED: &str = "a name, or a prefix such as `orders-*`";
    let items = non_empty(field, "a list of names or prefixes", findings);
    let read = |item: &Field<'_>| {
        let text = item.text(EXPECTED, findings)?.value;
        let is_pattern = text.strip_suffix('*').unwrap_or(text).contains(['*', '?', '[']);
        if is_pattern { item.mismatch(EXPECTED, findings) } else { Some(text.to_owned()) }
    };
    items.iter().filter_map(read).collect()
}
