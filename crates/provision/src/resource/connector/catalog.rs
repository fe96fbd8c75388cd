//! Reads the databases of sources that list their tables, with the login of each connector.
//!
//! Only a worker has config providers, so `env`, `file` and `directory` are resolved on this machine instead.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use database::internal::{Catalog, Dialect, Source};
use schema::internal::CollectMap as _;
use topology::convert::internal::property;
use topology::internal::ir::{ConfigPart, ConfigReference, ConfigText, DatabaseKind};

use super::observe::NO_WORKERS;
use crate::client::connection::Connection;

/// The catalog of each connector, or why it could not be read.
pub type Catalogs = BTreeMap<String, Result<Catalog, String>>;

type Config = BTreeMap<String, ConfigText>;

/// An extension of a connection: the catalogs that a plan has read, so that its checks need not read them again.
#[derive(Default)]
pub(crate) struct ObservedCatalogs(Mutex<Catalogs>);

impl ObservedCatalogs {
    /// Stores catalogs if the connection has this extension, and returns the previous ones.
    pub(crate) fn replace(connection: &Connection, catalogs: Catalogs) -> Catalogs {
        let Some(Self(stored)) = connection.extension::<Self>() else { return Catalogs::new() };
        std::mem::replace(&mut *stored.lock().unwrap_or_else(PoisonError::into_inner), catalogs)
    }
}

/// The catalogs that were read through a connection from `for_one_plan`.
pub fn take_observed_catalogs(connection: &Connection) -> Catalogs {
    ObservedCatalogs::replace(connection, Catalogs::new())
}

/// Like [`read_catalogs`], with the directory and the variables of a connection.
pub(crate) async fn read(connection: &Connection, sources: Vec<(&str, &Config)>) -> Catalogs {
    match connection.connect_settings() {
        Some(settings) => read_catalogs(sources, &settings.root, &*settings.lookup).await,
        None => sources.into_iter().map(|(name, _)| (name.to_owned(), Err(NO_WORKERS.to_owned()))).collect_map(),
    }
}

/// Reads the catalogs of connectors with these names and complete configurations. Paths are relative to `root`.
pub async fn read_catalogs(
    sources: Vec<(&str, &Config)>,
    root: &Path,
    lookup: &(dyn Fn(&str) -> Option<String> + Send + Sync),
) -> Catalogs {
    let mut catalogs = Catalogs::new();
    let mut resolved = Vec::new();
    for (name, config) in sources {
        match source(config, root, lookup) {
            Ok(source) => resolved.push((name.to_owned(), source)),
            Err(why) => drop(catalogs.insert(name.to_owned(), Err(why))),
        }
    }
    for (name, catalog) in database::internal::read(resolved).await {
        catalogs.insert(name, catalog.map_err(|error| error.to_string()));
    }
    catalogs
}

fn source(config: &Config, root: &Path, lookup: &dyn Fn(&str) -> Option<String>) -> Result<Source, String> {
    let written = |key: &str| config.get(key).map_or("", ConfigText::written);
    let dialect = match DatabaseKind::of_class(written("connector.class")) {
        Some(DatabaseKind::PostgreSql) => Dialect::PostgreSql,
        Some(DatabaseKind::MySql) => Dialect::MySql,
        Some(DatabaseKind::MariaDb) => Dialect::MariaDb,
        _ => return Err("`class` is not one of Debezium's".to_owned()),
    };
    let mut settings = BTreeMap::from(Source::SESSION_KEYS.map(|key| (key.to_owned(), written(key).to_owned())));
    for (key, text) in config.iter().filter(|(key, text)| Source::needs(key) || text.is_literal()) {
        let part = |part: ConfigPart<'_>| match part {
            ConfigPart::Literal(text) => Ok(text.to_owned()),
            ConfigPart::Variable(name) => lookup(name).ok_or_else(|| format!("`{key}` needs the variable `{name}`")),
            ConfigPart::Reference(text) => {
                let value = ConfigText::new(text).references().find_map(|it| provided(it, root, lookup));
                value.ok_or_else(|| format!("`{key}` needs `{text}`, which cannot be resolved on this machine"))
            }
        };
        let value = text.parts().into_iter().map(part).collect::<Result<String, String>>()?;
        let is_path = matches!(key.as_str(), "database.sslrootcert" | "database.sslcert" | "database.sslkey");
        let value = if is_path && !value.is_empty() { root.join(value).display().to_string() } else { value };
        settings.insert(key.clone(), value);
    }
    let tables = written("table.include.list").split(',').map(|table| table.trim().replace('\\', ""));
    Source::new(dialect, tables.collect(), settings).map_err(|error| error.to_string())
}

fn provided(reference: ConfigReference<'_>, root: &Path, lookup: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    // Reading a pipe or a device may never end.
    let read = |path: &Path| path.is_file().then(|| std::fs::read_to_string(path).ok()).flatten();
    let path = root.join(reference.path);
    match reference.provider {
        "env" => lookup(reference.key),
        "file" => property(&read(&path)?, reference.key),
        "directory" => read(&path.join(reference.key)),
        _ => None,
    }
}
