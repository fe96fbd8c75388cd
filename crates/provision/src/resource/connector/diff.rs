//! Compares the declared connectors with those of the Connect cluster.
//!
//! Writing an identical configuration restarts a connector, so only a difference or a failure gives a step. Unlike a
//! topic, a connector without an owner is never changed: its name is all that it has in common with the declaration.

use std::collections::BTreeSet;

use topology::internal::ir::ConnectorKind;

use super::model::{ConnectorDefinition, DesiredConnector, SetConnector};
use super::sink::SourceTables;
use super::{risk, snapshot};
use crate::model::problem::Problem;
use crate::model::reply::Reply;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::notice::connectors::DatabaseWarning;
use crate::resource::ownership::Claims;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, REMOVED, Step};

/// The kind, as notices name it.
const RESOURCES: &str = "Connectors";

/// The inputs of the comparison.
struct Comparison<'a> {
    desired: &'a Desired,
    observed: &'a Observed,
    claims: &'a Claims,
}

pub(crate) fn compare(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    if let Reply::Withheld(why) = &observed.connect.connectors
        && !desired.connectors.is_empty()
    {
        findings.notices.push(not_compared(why.clone()));
    }
    let comparison = Comparison { desired, observed, claims };
    comparison.removed(findings);
    let mut count = 0;
    for (name, declared) in &desired.connectors {
        let outcome = match observed.connect.targets.get(name) {
            None => continue,
            Some(Ok(after)) => comparison.step(name, declared, after),
            Some(Err(why)) => Err(problem(
                name,
                format!("connector `{name}` cannot be compared: {why}"),
                "A plan needs the value of every variable, and stores the configuration as it is written.",
                "write `${NAME}` and set the variable, or write `${env:NAME}` so that the worker reads its own",
            )),
        };
        match outcome {
            Ok(step) => {
                let snapshot = comparison.snapshot(name, declared, findings);
                count += usize::from(step.is_none() && snapshot.is_none());
                findings.steps.extend(step.into_iter().chain(snapshot));
            }
            Err(problem) => findings.problems.push(problem),
        }
    }
    findings.notices.extend((count > 0).then(|| Notice::Unchanged { resources: RESOURCES.to_owned(), count }));
}

pub(crate) fn not_compared(why: String) -> Notice {
    Notice::NotCompared { resources: RESOURCES.to_owned(), why }
}

/// The risk of a connector that replaces another.
struct Succession {
    risk: String,
    loses_offsets: bool,
}

impl Comparison<'_> {
    /// Whether the command deletes every kind of removed resource.
    fn deletes(&self) -> bool {
        self.desired.claimant.as_ref().is_some_and(|claimant| claimant.deletion.is_some())
    }

    fn deletes_connectors(&self) -> bool {
        self.deletes() || self.desired.connector_rules.deletes_removed
    }

    /// The owned connectors that are no longer declared.
    fn removed_names(&self) -> impl Iterator<Item = &String> {
        self.claims.log.removed(self.desired).filter_map(|(claimed, claim)| match claimed {
            Claimed::Connector(name) if self.observed.connect.is_recorded_in(name, claim) => Some(name),
            _ => None,
        })
    }

    /// Deletes the removed connectors if the rules say so. Refuses any deletion that they would outlast, because a source
    /// would create its topics again.
    fn removed(&self, findings: &mut Findings) {
        if !self.deletes() && self.desired.connector_rules.deletes_removed {
            findings.steps.extend(self.removed_names().filter_map(|name| removal(name, self.observed)));
        }
        let Reply::Withheld(why) = &self.observed.connect.connectors else { return };
        for name in self.removed_names().filter(|_| self.deletes()) {
            let other = if self.desired.destroys() {
                "pass `--skip-connectors` to delete everything else".to_owned()
            } else {
                format!("give the connector up with `topology release {name}`")
            };
            findings.problems.push(problem(
                name,
                format!("connector `{name}` cannot be deleted: {why}"),
                "It would keep running without its topics, or create them again.",
                &format!("set `connect.url` or run `topology up`, or {other}"),
            ));
        }
    }

    /// The snapshot that a source needs. If it cannot get one, the loss is added to the findings.
    fn snapshot(&self, name: &str, declared: &DesiredConnector, findings: &mut Findings) -> Option<Step> {
        let connect = &self.observed.connect;
        let seen = connect.get(name);
        let Some(topics) = &declared.capture else {
            let (seen, records) = seen.zip(self.claims.log.available())?;
            let missing = declared.writes.iter().filter(|topic| !self.observed.topics.contains_key(*topic));
            for topic in missing.map(|it| Claimed::Topic(it.clone())).filter(|it| records.contains_key(it)) {
                if let Some(step) = findings.steps.iter_mut().find(|step| step.change.resource() == topic) {
                    step.risks.push(risk::recreated_topic(name, &seen.definition));
                }
            }
            return None;
        };
        findings.problems.extend(snapshot::step::moved_keys(name, topics, &findings.steps));
        if seen.is_some() || connect.sources.get(name).is_some_and(|it| it.has_existed) {
            snapshot::step::add_topic_risks(name, topics, &mut findings.steps);
        }
        let step = snapshot::step::plan(name, &self.desired.connectors, self.observed)?;
        let (why, help) = if self.not_owned(name).is_some() {
            (
                "This manifest does not own it, so `apply` takes no snapshot.",
                format!("run `topology connectors snapshot {name}`"),
            )
        } else if seen.is_some_and(|seen| seen.is_suspended) && !connect.sources.get(name)?.is_left_suspended {
            (
                "It takes no snapshot while it is paused or stopped.",
                format!("run `topology connectors resume {name}` and apply again"),
            )
        } else {
            return Some(step);
        };
        let what = format!("connector `{name}`: some of its tables are not in sync");
        findings.notices.push(Notice::Database(DatabaseWarning { what, why: why.to_owned(), help }));
        None
    }

    fn step(
        &self,
        name: &str,
        declared: &DesiredConnector,
        after: &ConnectorDefinition,
    ) -> Result<Option<Step>, Problem> {
        let seen = self.observed.connect.get(name);
        let before = seen.map(|seen| seen.definition.clone());
        let is_same = before.as_ref().is_some_and(|before| before.config == after.config);
        let (action, reason) = match seen.map(|seen| &seen.failure) {
            None => ("create", "the manifest declares it"),
            Some(None) if is_same => return Ok(None),
            // Plans and runs store the reason, so it lacks the worker's message.
            Some(Some(failure)) if is_same => ("restart", failure.split(':').next().unwrap_or_default()),
            Some(_) => ("update", "its configuration differs from the manifest"),
        };
        let (subscriptions, removed) = (&self.observed.connect.subscriptions, self.removed_names());
        let removed = (&removed.map(String::as_str).collect::<BTreeSet<_>>(), self.deletes_connectors());
        let shared = || subscriptions.conflict(name, removed);
        if let Some(problem) = self.other_cluster(name, declared).or_else(|| self.not_owned(name)).or_else(shared) {
            return Err(problem);
        }
        let successions = if before.is_none() { self.predecessors(name, after) } else { Vec::new() };
        let losses = successions.iter().filter(|it| it.loses_offsets).map(|it| it.risk.clone());
        let losses = losses.chain(before.iter().flat_map(|before| risk::updated(before, after)));
        if let Some(problem) = self.unaccepted_reread(name, &losses.collect::<Vec<_>>()) {
            return Err(problem);
        }
        let has_existed = self.observed.connect.sources.get(name).is_some_and(|it| it.has_existed);
        let gaps = match &before {
            _ if declared.capture.is_some() => Vec::new(),
            Some(before) => risk::continued_source(name, before, after),
            None => Vec::from_iter(has_existed.then(|| risk::recreated_source(name, after))),
        };
        let risks = successions.into_iter().map(|it| it.risk).chain(subscriptions.risk(name, removed));
        let source_tables = declared.source_tables.clone();
        let target = declared.target_table.as_ref().filter(|_| before.is_none());
        let stale = target.map(|table| risk::stale_target(name, table, &source_tables));
        let risks = risks.chain(gaps).chain(stale).collect();
        let before = if is_same { Some(after.clone()) } else { before };
        let (after, unchecked_keys) = (Some(after.clone()), declared.unchecked_keys.clone());
        let connector = name.to_owned();
        let change = Change::SetConnector(SetConnector { connector, before, after, unchecked_keys, source_tables });
        Ok(Some(Step { risks, ..Step::new(format!("connector/{name}/{action}"), reason, change) }))
    }

    /// The problem of a step with these risks to its offsets, if nobody reviews the plan.
    fn unaccepted_reread(&self, name: &str, risks: &[String]) -> Option<Problem> {
        let accepted = self.desired.connector_rules.may_reread.as_ref()?;
        (!risks.is_empty() && !accepted.contains(name)).then(|| {
            problem(
                name,
                format!("connector `{name}` may not continue from its offsets"),
                &risks.join(" "),
                &format!("revert the edit, or run `topology up --accept-reread {name}`"),
            )
        })
    }

    /// The problem of workers that would read and write the topics of another Kafka cluster.
    fn other_cluster(&self, name: &str, declared: &DesiredConnector) -> Option<Problem> {
        let (own, theirs) = (&self.observed.cluster_id, self.observed.connect.kafka_cluster_id.as_ref()?);
        (own != theirs && !declared.is_redirected()).then(|| {
            problem(
                name,
                format!(
                    "the Connect workers use Kafka cluster `{}`, but this is cluster `{own}`",
                    theirs.escape_debug()
                ),
                "The connector would not use the topics of this environment.",
                "correct `connect.url`, or give the connector `producer.override.bootstrap.servers` or \
                 `consumer.override.bootstrap.servers`",
            )
        })
    }

    /// The problem with changing a connector that has no owner, or with creating one that another manifest owns. The
    /// engine reports a change to another manifest's connector.
    fn not_owned(&self, name: &str) -> Option<Problem> {
        let (own, connect) = (&self.desired.claimant.as_ref()?.manifest, &self.observed.connect);
        let claim = self.claims.log.available().and_then(|records| records.get(&Claimed::Connector(name.to_owned())));
        let owner = claim.filter(|claim| connect.is_recorded_in(name, claim)).map(|claim| &claim.manifest);
        match (connect.get(name), owner) {
            (Some(seen), None) => Some(problem(
                name,
                format!(
                    "connector `{name}` exists with class `{}`, and this manifest does not own it",
                    seen.definition.class().escape_debug()
                ),
                "It may be another team's connector, whose configuration and offsets this manifest would take over.",
                &format!("choose another name; if it is yours, run `topology adopt {name}`"),
            )),
            (None, Some(other)) if other != own => Some(problem(
                name,
                format!("connector `{name}` is owned by manifest `{other}`"),
                "It is deleted at the moment, or runs on another Connect cluster. The two would share their offsets.",
                &format!("choose another name, or run `topology release {name}` with that manifest"),
            )),
            _ => None,
        }
    }

    /// The name under which this environment has applied a connector before its prefix changed.
    fn under_earlier_prefix(&self, name: &str) -> Option<&str> {
        let own = self.desired.environment.as_ref()?;
        self.claims.log.available()?.iter().find_map(|(claimed, claim)| {
            let Claimed::Connector(old) = claimed else { return None };
            let prefix = claim.manifest.strip_suffix(&own.topology).filter(|prefix| *prefix != own.prefix)?;
            let is_same = old.strip_prefix(prefix)? == name.strip_prefix(&own.prefix)?;
            (is_same && claim.environments.contains(&own.name)).then_some(old.as_str())
        })
    }

    /// The risks of a new connector that may replace an owned one: under another name or prefix, or on another Connect cluster.
    fn predecessors(&self, name: &str, new: &ConnectorDefinition) -> Vec<Succession> {
        let own = self.claims.log.available().and_then(|records| records.get(&Claimed::Connector(name.to_owned())));
        let moved = own.and_then(ConnectorDefinition::applied).filter(|old| old.url != new.url);
        let renamed = self.claims.log.removed(self.desired).filter_map(|(claimed, _)| {
            let Claimed::Connector(earlier) = claimed else { return None };
            let old = &self.observed.connect.get(earlier)?.definition;
            (old.class_alias() == new.class_alias()).then_some((earlier.as_str(), old))
        });
        let common =
            |old: &ConnectorDefinition| old.config.iter().filter(|(key, it)| new.config.get(*key) == Some(*it)).count();
        let renamed = renamed.max_by_key(|(_, old)| common(old));
        let stays = |old: &str| format!("`{old}` keeps running beside it until you apply with `--delete`.");
        let risks = [
            moved.map(|old| Succession { risk: risk::moved(old), loses_offsets: old.kind == ConnectorKind::Source }),
            self.under_earlier_prefix(name)
                .map(|old| Succession { risk: risk::prefixed(old, new.kind), loses_offsets: true }),
            renamed.map(|(earlier, old)| Succession {
                risk: risk::renamed((earlier, old), (name, new)),
                loses_offsets: old.group(earlier).is_none_or(|group| new.group(name) != Some(group)),
            }),
            renamed
                .filter(|_| !self.deletes_connectors())
                .map(|(old, _)| Succession { risk: stays(old), loses_offsets: false }),
        ];
        risks.into_iter().flatten().collect()
    }
}

/// The step that deletes a connector, if it exists.
pub(crate) fn removal(name: &str, observed: &Observed) -> Option<Step> {
    let before = Some(observed.connect.get(name)?.definition.clone());
    let change = SetConnector {
        connector: name.to_owned(),
        before,
        after: None,
        unchecked_keys: Vec::new(),
        source_tables: SourceTables::new(),
    };
    Some(Step::new(format!("connector/{name}/delete"), REMOVED, Change::SetConnector(change)))
}

pub(super) fn problem(name: &str, what: String, why: &str, help: &str) -> Problem {
    Problem {
        about: format!("connector/{name}"),
        what,
        why: why.to_owned(),
        help: help.to_owned(),
        details: Vec::new(),
    }
}
