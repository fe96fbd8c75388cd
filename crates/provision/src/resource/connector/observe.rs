//! Reads the connectors that a manifest declares or owns, in three requests and one for each class.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::{ConfigText, ConnectorKind, Topology};

use super::client::{ConnectClient, Info};
use super::model::{ConnectorDefinition, DesiredConnector, ObservedConnect, ObservedConnector};
use super::sharing::Numbering;
use super::snapshot;
use super::status::ConnectorStatus;
use super::value::{Values, is_declared};
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::model::error::Error;
use crate::model::reply::Reply;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::ownership::Claims;
use crate::resource::run::Run;
use crate::resource::state::{Desired, Observed};

pub(super) const NO_WORKERS: &str = "the environment has no Connect cluster, or `topology up` does not run its worker";

/// What is known of a connector before it is read.
#[derive(Default)]
struct Wanted {
    declared: Option<DesiredConnector>,
    /// The definition in its ownership record.
    applied: Option<ConnectorDefinition>,
    /// The definition that `undo` would restore.
    earlier: Option<ConnectorDefinition>,
    /// The definition that a run has set.
    later: Option<ConnectorDefinition>,
    is_to_be_deleted: bool,
}

/// Reads the declared connectors, and the owned ones that are no longer declared. Sends no request if there are none.
pub(crate) async fn declared(
    connection: &Connection,
    desired: &Desired,
    (observed, claims): (&mut Observed, &mut Claims),
) -> Result<(), Error> {
    let declared = desired.connectors.iter();
    let declared =
        declared.map(|(name, it)| (name.clone(), Wanted { declared: Some(it.clone()), ..Wanted::default() }));
    let is_to_be_deleted = desired.claimant.as_ref().is_some_and(|claimant| claimant.deletion.is_some());
    let removed = claims.log.removed(desired).filter_map(|(claimed, _)| match claimed {
        Claimed::Connector(name) => Some((name.clone(), Wanted { is_to_be_deleted, ..Wanted::default() })),
        _ => None,
    });
    let wanted = declared.chain(removed).collect_map();
    observe(connection, wanted, (observed, claims)).await?;
    if observed.connect.connectors.available().is_some() && claims.log.available().is_some() {
        let is_new = |name: &str| observed.connect.get(name).is_none();
        let sources = desired.connectors.iter().filter(|(_, it)| it.kind == ConnectorKind::Source);
        let sources = sources.filter(|(name, it)| it.capture.is_some() || is_new(name)).collect();
        observed.connect.sources = Box::pin(snapshot::state::read(connection, sources)).await?;
    }
    find_busy_groups(connection, &mut observed.connect).await
}

/// Finds the sinks that would join a group with members. Asks the brokers only if a sink gets a group that no connector has.
async fn find_busy_groups(connection: &Connection, connect: &mut ObservedConnect) -> Result<(), Error> {
    let joining = connect.targets.keys().filter(|name| connect.subscriptions.is_unused(name));
    let joining: Vec<(String, String)> =
        joining.filter_map(|name| Some((name.clone(), connect.target(name)?.group(name)?))).collect();
    if !joining.is_empty() {
        let active = Box::pin(Cluster::connect(connection)).await?.active_groups().await?;
        connect.subscriptions.busy =
            joining.into_iter().filter(|(_, group)| active.contains(group)).map(|it| it.0).collect();
    }
    Ok(())
}

/// Reads the connectors that a run has changed.
pub(crate) async fn of_run(
    connection: &Connection,
    run: &Run,
    state: (&mut Observed, &mut Claims),
) -> Result<(), Error> {
    let wanted = run.steps.iter().filter_map(|step| {
        let Change::SetConnector(change) = &step.change else { return None };
        let (earlier, later) = (change.before.clone(), change.after.clone());
        Some((
            change.connector.clone(),
            Wanted { earlier, later, is_to_be_deleted: change.adds(), ..Wanted::default() },
        ))
    });
    let wanted = wanted.collect_map();
    observe(connection, wanted, state).await
}

/// The manifest that owns a connector, according to the ownership records.
///
/// # Errors
///
/// If no worker can be reached.
pub async fn owner(connection: &Connection, name: &str, mut claims: Claims) -> Result<Option<String>, Error> {
    let mut observed = Observed::default();
    observe(connection, BTreeMap::from([(name.to_owned(), Wanted::default())]), (&mut observed, &mut claims)).await?;
    let claim = claims.log.available().and_then(|records| records.get(&Claimed::Connector(name.to_owned())));
    Ok(claim.filter(|claim| observed.connect.is_recorded_in(name, claim)).map(|claim| claim.manifest.clone()))
}

/// All connectors, if `added` has any; empty if they cannot be read.
pub(crate) async fn existing(connection: &Connection, added: &BTreeSet<Claimed>) -> Vec<Claimed> {
    if !added.iter().any(|claimed| matches!(claimed, Claimed::Connector(_))) {
        return Vec::new();
    }
    let Ok(Some(client)) = ConnectClient::of(connection) else { return Vec::new() };
    let names: Vec<String> =
        client.blocking(|client| client.request("GET", "/connectors", None).unwrap_or_default()).await;
    names.into_iter().map(Claimed::Connector).collect()
}

async fn observe(
    connection: &Connection,
    mut wanted: BTreeMap<String, Wanted>,
    (observed, claims): (&mut Observed, &mut Claims),
) -> Result<(), Error> {
    if wanted.is_empty() || connection.skips_connectors() {
        return Ok(());
    }
    for (name, wanted) in &mut wanted {
        let claim = claims.log.available().and_then(|records| records.get(&Claimed::Connector(name.clone())));
        wanted.applied = claim.and_then(ConnectorDefinition::applied).cloned();
    }
    let Some(client) = ConnectClient::of(connection)? else {
        // `up` stops its worker only after it has deleted the last connector, so a record of that worker is stale.
        let is_stale = |it: &Wanted| it.declared.is_none() && it.applied.as_ref().is_some_and(|it| it.url.is_none());
        if wanted.values().any(|it| it.is_to_be_deleted || !is_stale(it)) {
            observed.connect.connectors = Reply::Withheld(NO_WORKERS.to_owned());
        }
        return Ok(());
    };
    let deleted: Vec<String> =
        wanted.iter().filter(|(_, it)| it.is_to_be_deleted).map(|(name, _)| name.clone()).collect();
    let values = Values::new(&observed.cluster_id, &client);
    observed.connect = client.blocking(move |client| read(client, wanted, values)).await?;
    // A sink is deleted before its topics, so its tasks do not keep them from being deleted. Each deletion of a topic
    // checks the readers again.
    let groups = deleted.iter().filter_map(|name| observed.connect.get(name)?.definition.group(name));
    let groups: BTreeSet<String> = groups.collect();
    for reader in claims.uses.values_mut().flat_map(|topic| &mut topic.readers).filter(|it| groups.contains(&it.group))
    {
        reader.members = 0;
    }
    Ok(())
}

fn read(
    client: &ConnectClient,
    wanted: BTreeMap<String, Wanted>,
    mut values: Values,
) -> Result<ObservedConnect, Error> {
    let kafka_cluster_id = client.kafka_cluster_id()?;
    let (infos, statuses) = (client.infos()?, client.statuses()?);
    let (mut connectors, mut targets) = (BTreeMap::new(), BTreeMap::new());
    let mut passwords: BTreeMap<String, Option<BTreeSet<String>>> = BTreeMap::new();
    let mut is_password = |class: &str, key: &str| {
        let keys = passwords.entry(class.to_owned()).or_insert_with(|| client.password_keys(class));
        keys.as_ref().map(|keys| keys.contains(key))
    };
    let mut numbering = Numbering::default();
    for (name, info) in &infos {
        numbering.add_current(name, info.direction().unwrap_or(ConnectorKind::Source), &info.config);
    }
    for (name, Wanted { declared, applied, earlier, later, .. }) in wanted {
        let applied = applied.map(|definition| values.without_secrets(definition));
        let mut target = match (&declared, &earlier) {
            (Some(DesiredConnector { kind, config, .. }), _) => {
                // An adoption or a restart stores the configuration without a validation, which would find the password.
                let class = config.get("connector.class").map_or("", ConfigText::written);
                let mut literal = config.iter().filter(|(_, text)| infos.contains_key(&name) && text.is_literal());
                let config = match literal.find(|(key, _)| is_password(class, key.as_str()) == Some(true)) {
                    Some((key, _)) => Err(format!("`{key}` is a password in plain text")),
                    None => values.declared(config),
                };
                Some(config.map(|config| ConnectorDefinition { kind: *kind, url: client.recorded_url(), config }))
            }
            (None, Some(earlier)) => Some(
                values
                    .raw_config(earlier)
                    .map(|_| ConnectorDefinition { url: client.recorded_url(), ..earlier.clone() }),
            ),
            (None, None) => None,
        };
        if let Some(Ok(target)) = &target
            && let Ok(raw) = values.raw_config(target)
        {
            numbering.add_target(&name, target.kind, &raw);
        } else if later.is_some() && earlier.is_none() {
            numbering.add_deletion(&name);
        }
        if let Some(info) = infos.get(&name) {
            let known =
                [later.as_ref(), target.as_ref().and_then(|it| it.as_ref().ok()), applied.as_ref(), earlier.as_ref()];
            let known: Vec<&ConnectorDefinition> = known.into_iter().flatten().collect();
            let failure = statuses
                .get(&name)
                .filter(|(status, _)| !status.is_suspended())
                .and_then(|(status, _)| status.failure());
            let class = info.config.get("connector.class").map_or("", String::as_str);
            let is_secret = |key: &str| {
                let written = declared.as_ref().and_then(|declared| declared.config.get(key));
                written.is_some_and(|text| text.variables().next().is_some()) || is_password(class, key).unwrap_or(true)
            };
            // A masked password may be the cause of a failure, so it is then sent again.
            let trusted = applied.as_ref().filter(|_| failure.is_none() || later.is_some());
            let config = values.observed(&info.config, (&known, trusted), is_secret);
            let kind = info.direction().or(known.first().map(|known| known.kind)).unwrap_or(ConnectorKind::Source);
            let definition = ConnectorDefinition { kind, url: client.recorded_url(), config };
            if let Some(Ok(target)) = &mut target {
                target.keep_manifest_of(&definition);
            }
            let is_suspended = statuses.get(&name).is_some_and(|(status, _)| status.is_suspended());
            connectors.insert(name.clone(), ObservedConnector { definition, failure, is_suspended });
        }
        targets.extend(target.map(|target| (name, target)));
    }
    Ok(ObservedConnect {
        connectors: Reply::Told(connectors),
        targets,
        kafka_cluster_id,
        subscriptions: numbering.subscriptions,
        sources: BTreeMap::new(),
    })
}

/// The status of every connector, in one request; `None` for one that has only its name in common with a declared one.
///
/// This needs no ownership records, which the connectors of an export lack.
pub fn connector_statuses(
    client: &ConnectClient,
    topology: &Topology,
) -> Result<BTreeMap<String, Option<ConnectorStatus>>, Error> {
    let declared = DesiredConnector::all(topology);
    let checked = |(name, (status, info)): (String, (ConnectorStatus, Info))| {
        let is_shown = declared.get(&name).is_none_or(|it| is_declared(&it.config, &info.config, &client.lookup));
        (name, is_shown.then_some(status))
    };
    Ok(client.statuses()?.into_iter().map(checked).collect_map())
}

impl Info {
    /// `None` if the worker lacks the class.
    pub(super) fn direction(&self) -> Option<ConnectorKind> {
        match self.kind.as_str() {
            "source" => Some(ConnectorKind::Source),
            "sink" => Some(ConnectorKind::Sink),
            _ => None,
        }
    }
}
