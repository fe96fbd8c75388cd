//! Reads the catalogs of many sources concurrently, with one session for each database and user.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::catalog::{Catalog, Database};
use crate::session::{Error, LOGIN_KEYS, Session};
use crate::source::{Dialect, Source};
use crate::{mysql, postgres};

const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The limit for all databases together.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Many databases can share a server, which by default accepts 100 connections.
const MAX_SESSIONS: usize = 32;

/// The catalog of each named source, or why it could not be read.
pub async fn read(sources: Vec<(String, Source)>) -> Vec<(String, Result<Catalog, Error>)> {
    let mut groups: BTreeMap<_, Vec<(String, Source)>> = BTreeMap::new();
    for (name, source) in sources {
        let login = LOGIN_KEYS.map(|key| source.setting(key).map(str::to_owned));
        groups.entry((source.dialect, login)).or_default().push((name, source));
    }
    let sessions = Arc::new(Semaphore::new(MAX_SESSIONS));
    let tasks: JoinSet<_> = groups.into_values().map(|group| catalogs(group, Arc::clone(&sessions))).collect();
    tasks.join_all().await.into_iter().flatten().collect()
}

async fn catalogs(group: Vec<(String, Source)>, sessions: Arc<Semaphore>) -> Vec<(String, Result<Catalog, Error>)> {
    let tables: BTreeSet<String> = group.iter().flat_map(|(_, source)| source.tables.clone()).collect();
    let read = timeout(TIMEOUT, async {
        let _permit = sessions.acquire().await;
        Box::pin(database(&group[0].1, &tables)).await
    });
    let read = read.await.unwrap_or(Err(Error::Timeout(TIMEOUT.as_secs()))).map(Arc::new);
    group.into_iter().map(|(name, source)| (name, read.clone().map(|database| Catalog { source, database }))).collect()
}

async fn database(source: &Source, tables: &BTreeSet<String>) -> Result<Database, Error> {
    let opened = timeout(LOGIN_TIMEOUT, Session::open(source)).await;
    let mut session = opened.map_err(|_| Error::Timeout(LOGIN_TIMEOUT.as_secs()))??;
    let database = match source.dialect {
        Dialect::PostgreSql => postgres::read(&mut session, tables).await,
        Dialect::MySql | Dialect::MariaDb => mysql::read(&mut session, tables).await,
    };
    session.close().await;
    database
}
