//! Creates, updates, restarts and deletes connectors.
//!
//! A worker may make a change and still respond with an error, and writing it twice restarts the connector twice. So the
//! connector is read before every attempt, which also keeps a step from overwriting what another client has written since
//! the plan.

use serde_json::json;

use super::active_topics;
use super::client::{ConnectClient, MAX_REQUESTS, RawConfig, is_rebalancing, path};
use super::defaults::{self, Setting};
use super::model::{ConnectorDefinition, SetConnector};
use super::observe::NO_WORKERS;
use super::snapshot::step as snapshots;
use super::startup;
use super::value::Values;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::ItemResponse;
use crate::client::connection::Connection;
use crate::client::registry::transport::{Retry, Transport};
use crate::client::registry::wire::Refusal;
use crate::model::error::{Error, Reason};
use crate::model::run::Outcome;
use crate::resource::journal::Journal;
use crate::resource::step::Step;

const PLAN_AGAIN: &str = "plan again and review the current differences";

/// Executes steps. Deletions come first, because a successor may need what they free, such as a replication slot.
pub(crate) async fn apply<'a>(
    cluster: &Cluster,
    target: (&Connection, &str),
    steps: Vec<(&'a Step, &'a SetConnector)>,
    journal: &mut Journal<'a>,
) {
    if journal.all_succeeded()
        && let Err(failure) = Box::pin(snapshots::prepare((cluster, target.0), &steps, journal.steps)).await
    {
        for (step, _) in steps {
            journal.finish(step, Outcome::Failed { why: failure.why.clone(), help: failure.help.clone() });
        }
        return;
    }
    let (deletions, others) = steps.into_iter().partition(|(_, change)| change.destroys());
    for steps in [deletions, others] {
        execute(target, steps, journal).await;
    }
}

/// Executes steps, and waits until their connectors run or are gone.
async fn execute<'a>(
    (connection, cluster_id): (&Connection, &str),
    steps: Vec<(&'a Step, &'a SetConnector)>,
    journal: &mut Journal<'a>,
) {
    let all = || steps.iter().map(|(step, _)| *step);
    if steps.is_empty() {
        return;
    }
    if !journal.all_succeeded() {
        return journal.skip(all(), "an earlier step failed, and the connector may depend on it");
    }
    let client = match ConnectClient::of(connection) {
        Ok(Some(client)) => client,
        Ok(None) => return journal.skip(all(), NO_WORKERS),
        Err(error) => return all().for_each(|step| journal.respond(step, rejected(&error))),
    };
    let snapshots = snapshots::planned(journal.steps);
    let mut written = Vec::new();
    let mut batches = steps.chunks(MAX_REQUESTS);
    while let Some(batch) = batches.next() {
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let writes = batch.iter().map(|(_, change)| {
            let values = Values::new(cluster_id, &client);
            let write = Write { client: client.clone(), change: (*change).clone(), values, may_be_written: false };
            move || write.run()
        });
        let mut is_unresponsive = true;
        for (&(step, change), result) in
            batch.iter().zip(Transport::concurrently(MAX_REQUESTS, writes.collect::<Vec<_>>()).await)
        {
            is_unresponsive &= matches!(result, Err(Failure { is_unresponsive: true, .. }));
            match result {
                // It cannot run until its snapshot has deleted its offsets.
                Ok(()) if snapshots.iter().any(|(_, it)| it.resets_offsets && it.connector == change.connector) => {
                    journal.finish(step, Outcome::Done { note: None });
                }
                Ok(()) => {
                    journal.mark_effective(step);
                    written.push((step, change));
                }
                Err(failure) => journal.respond(step, failure.response),
            }
        }
        if is_unresponsive {
            // Every further batch would wait for its own timeout.
            journal.skip(batches.by_ref().flatten().map(|(step, _)| *step), "the Connect cluster does not respond");
        }
    }
    let outdated = written.iter().filter_map(|(_, change)| active_topics::outdated_by(change)).collect();
    startup::wait(&client, written, journal).await;
    // Workers can forbid the reset, and only `drift` depends on it.
    drop(active_topics::reset(connection, outdated).await);
}

/// The write of one step.
struct Write {
    client: ConnectClient,
    change: SetConnector,
    values: Values,
    /// Whether an attempt has had an unknown outcome.
    may_be_written: bool,
}

struct Failure {
    response: ItemResponse,
    is_unresponsive: bool,
}

impl Write {
    fn run(mut self) -> Result<(), Failure> {
        let (name, url) = (self.change.connector.clone(), self.client.recorded_url());
        let mut planned = self.change.before.iter().chain(&self.change.after).filter_map(|it| it.url.as_ref());
        if let Some(other) = planned.find(|planned| url.as_ref().is_some_and(|url| url != *planned)) {
            return Err(refused(format!("the step is for the Connect cluster at {other}")));
        }
        let raw = self.change.after.as_ref().map(|after| self.values.raw_config(after)).transpose().map_err(refused)?;
        let mut added = self.change.after.as_ref().map_or_default(defaults::of);
        let mut retries = self.client.retries();
        loop {
            let current = self.client.info(&name).map_err(|error| self.failure(&error))?.map(|info| info.config);
            let [is_before, is_after] =
                [&self.change.before, &self.change.after].map(|it| is(&mut self.values, it.as_ref(), current.as_ref()));
            match (is_before, is_after) {
                (true, _) if self.change.restarts() => break,
                // A masked password fits both definitions, so it is written in any case.
                (true, _) => {}
                (false, true) if self.may_be_written || !self.change.adds() => break,
                (false, _) if self.change.adds() => {
                    return Err(refused("another client has created it since the plan".to_owned()));
                }
                (false, _) => {
                    return Err(refused("another client has changed or deleted it since the plan".to_owned()));
                }
            }
            let Err(refusal) = self.send(raw.clone(), &added) else { break };
            let unwanted = added.iter().position(|setting| defaults::is_named_in(&refusal.message, *setting));
            if let Some(index) = unwanted.filter(|_| refusal.status == 400) {
                added.remove(index);
                continue;
            }
            let is_lost = matches!(refusal.status, 0 | 502 | 504);
            self.may_be_written |= (is_lost && refusal.reason != Reason::Refused) || refusal.status >= 500;
            let is_transient = is_rebalancing(&refusal) || is_lost || refusal.is_absent();
            if !is_transient || !retries.wait_blocking() {
                let refusal = self.client.redacted(refusal, raw.as_ref().unwrap_or(&RawConfig::new()));
                return Err(self.failure(&self.client.error_about(&name, "change", refusal)));
            }
        }
        Ok(())
    }

    /// Sends the change once. A creation uses `POST`, which never replaces a connector.
    fn send(&self, mut raw: Option<RawConfig>, added: &[Setting]) -> Result<(), Refusal> {
        if let Some(raw) = &mut raw {
            raw.extend(added.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())));
        }
        let name = &self.change.connector;
        let (method, path, body) = match raw {
            None => ("DELETE", path(name, ""), None),
            Some(raw) if self.change.adds() => {
                ("POST", "/connectors".to_owned(), Some(json!({ "name": name, "config": raw })))
            }
            Some(raw) => ("PUT", path(name, "/config"), Some(json!(raw))),
        };
        self.client.transport_for(body.as_ref()).text(method, &path, body.as_ref(), Retry::Never).map(drop)
    }

    fn failure(&self, error: &Error) -> Failure {
        let is_unresponsive =
            !matches!(error, Error::Server { reason: Reason::Other(_) | Reason::Authorization(_), .. });
        let unknown =
            || ItemResponse::Unknown { why: format!("{error}; the change may have been made"), help: error.help() };
        Failure { response: if self.may_be_written { unknown() } else { rejected(error) }, is_unresponsive }
    }
}

/// Whether a connector has a definition. `None` stands for a connector that does not exist.
fn is(values: &mut Values, definition: Option<&ConnectorDefinition>, current: Option<&RawConfig>) -> bool {
    match (definition, current) {
        (Some(definition), Some(current)) => values.matches(definition, current),
        (definition, current) => definition.is_none() && current.is_none(),
    }
}

fn refused(why: String) -> Failure {
    Failure { response: ItemResponse::Rejected { why, help: PLAN_AGAIN.to_owned() }, is_unresponsive: false }
}

fn rejected(error: &Error) -> ItemResponse {
    ItemResponse::Rejected { why: error.to_string(), help: error.help() }
}
