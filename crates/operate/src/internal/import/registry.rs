//! Reads the subjects of a registry: all for an import, and some for `schema pull`.

use provision::internal::subject_history;
use provision::registry::{Client, Config, Listing, SchemaVersion, Scope};
use provision::{Connection, Error};
use schema::internal::CollectMap as _;
use topology::import::internal::{Catalog, CatalogSubject, CatalogVersion};
use topology::internal::ir::subject_context;

/// The HTTP status for a principal that lacks a permission.
const FORBIDDEN: u16 = 403;

/// The contents of a connection's registry. The subjects in the context of its URL have unqualified names.
pub fn catalog(connection: &Connection) -> Result<Catalog, Error> {
    let mut catalog = Catalog::default();
    let Some(endpoint) = &connection.registry else { return Ok(catalog) };
    let client = Client::of(endpoint, connection)?;
    let home = url_context(&endpoint.url).map_or_default(|context| format!(":{context}:"));
    let subjects = provision::internal::subjects(&client).map_err(|it| client.error("list its contents", it))?;
    // A principal that may read subjects may still lack access to the global settings.
    catalog.level = client.config(Scope::Global).ok().flatten().and_then(|config| config.compatibility);
    let mut aliases = Vec::new();
    for (name, (config, versions)) in subjects {
        let name = relative(&name, "", &home);
        aliases.extend(config.alias.as_ref().map(|target| (name.clone(), relative(target, &name, &home))));
        let versions =
            versions.into_iter().filter_map(|it| Some((it.version, version(it, &name, &home)?))).collect_map();
        let subject = CatalogSubject { versions, is_alias: config.alias.is_some(), settings: settings(config) };
        catalog.subjects.insert(name, subject);
    }
    for (alias, target) in aliases {
        let versions = catalog.subjects.get(&target).map_or_default(|target| target.versions.clone());
        catalog.subjects.entry(alias).or_default().versions = versions;
    }
    Ok(catalog)
}

/// All versions of some subjects, and of those that they reference. Each subject comes with whether it is required; any
/// other is omitted if the principal may not read it.
pub fn partial_catalog(client: &Client, mut pending: Vec<(String, bool)>) -> Result<Catalog, Error> {
    let home = url_context(client.url()).map_or_default(|context| format!(":{context}:"));
    let mut catalog = Catalog::default();
    // Required subjects are read first, so that their references are required too.
    pending.sort_by_key(|(_, is_required)| *is_required);
    while let Some((name, is_required)) = pending.pop() {
        if catalog.subjects.contains_key(&name) {
            continue;
        }
        let versions = match subject_history(client, &name) {
            Err(refusal) if !is_required && refusal.status == FORBIDDEN => continue,
            found => found.map_err(|refusal| client.error(&format!("describe subject `{name}`"), refusal))?,
        };
        let versions =
            versions.into_iter().filter_map(|it| Some((it.version, version(it, &name, &home)?))).collect_map();
        let subject = CatalogSubject { versions, ..CatalogSubject::default() };
        let references = subject.versions.values().flat_map(|version| &version.references);
        pending.extend(references.map(|(_, target, _)| (target.clone(), is_required)));
        catalog.subjects.insert(name, subject);
    }
    Ok(catalog)
}

/// The names of the subjects; empty if the principal may not list them.
pub fn subject_names(client: &Client) -> Result<Vec<String>, Error> {
    match client.subjects(Listing::default()) {
        Err(refusal) if refusal.status == FORBIDDEN => Ok(Vec::new()),
        found => found.map_err(|refusal| client.error("list its subjects", refusal)),
    }
}

/// The context that the URL of a registry selects, such as `.staging`.
fn url_context(url: &str) -> Option<&str> {
    url.rsplit_once("/contexts/").map(|(_, context)| context.trim_matches([':', '/']))
}

/// The name of a subject in the catalog. Without a qualifier, it is in the context of the subject `from`.
fn relative(subject: &str, from: &str, home: &str) -> String {
    match subject_context(subject) {
        (_, name) if name == subject => format!("{}{name}", subject_context(from).0),
        (context, name) if context == home => name.to_owned(),
        _ => subject.to_owned(),
    }
}

/// `None` for a schema in an unknown format.
fn version(version: SchemaVersion, subject: &str, home: &str) -> Option<CatalogVersion> {
    let format = version.format()?;
    let SchemaVersion { id, guid, schema, references, metadata, rule_set, deleted, .. } = version;
    let references = references
        .into_iter()
        .map(|to| (to.name, relative(&to.subject, subject, home), u32::try_from(to.version).ok()));
    Some(CatalogVersion {
        id,
        guid,
        format,
        schema,
        references: references.collect(),
        metadata,
        rules: rule_set,
        is_deleted: deleted,
    })
}

fn settings(config: Config) -> Vec<(String, String)> {
    let settings = [
        ("compatibility", config.compatibility.map(|level| level.to_string().to_lowercase())),
        ("compatibility_group", config.group),
        ("policy", config.policy.map(|policy| format!("{policy:?}").to_lowercase())),
        ("normalize", config.normalize.map(|normalize| normalize.to_string())),
    ];
    settings.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
}
