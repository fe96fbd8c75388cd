//! The text of each notice.

use std::fmt::Display;

use super::Notice;
use super::connectors::{DatabaseWarning, UnknownConnectorKeys};
use super::encodings::{ChangedEncoding, UncheckedEncodings};
use super::teams::{AffectedReader, ForeignTopicAcls, SharedSubjects, UnaffectedReader};
use crate::model::run::{Invocation, RunId};
use crate::text::{in_line, listed};

impl Display for Notice {
    #[expect(clippy::too_many_lines, reason = "it is a table with the text of each notice")]
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&match self {
        Notice::TopicsNotInManifest { topics } => {
            let noun = if topics.len() == 1 { "topic" } else { "topics" };
            format!("Ignored: {} {noun} of the cluster that this manifest does not declare (see `--format json`)", topics.len())
        }
        Notice::Partial { targets } => {
            format!("Partial plan: limited to {}, with dependencies. Other resources may differ from the manifest", in_line(targets))
        }
        Notice::LeftOut { changes, .. } if changes.is_empty() => "No step depends on these problems".to_owned(),
        Notice::LeftOut { changes, .. } => format!("Left out until the problems are solved:\n    {}", listed(changes)),
        Notice::AclsOfOther { manifest, acls } => {
            format!("No longer declared here, but still in effect, because manifest {manifest} declares them:\n    {}", listed(acls))
        }
        Notice::AclsOfStrimzi => "Strimzi's User Operator deletes ACLs that no KafkaUser declares. Deploy them with `topology export \
            kubernetes`, or list their users in the operator's STRIMZI_IGNORED_USERS_PATTERN"
            .to_owned(),
        Notice::SettingsNotCompared { topics } => format!(
            "Settings not compared, because this principal needs DescribeConfigs on these topics: {}",
            in_line(topics)
        ),
        Notice::TopicsNotVisible { topics } => format!(
            "Not compared, because this principal needs Describe on these topics to see whether they exist: {}",
            in_line(topics)
        ),
        Notice::RecordsNotChecked { topics } => format!(
            "Not checked for incompatible state or partitioning, which needs Read on these topics: {}",
            in_line(topics)
        ),
        Notice::NotValidated { topics, why } => {
            format!("Not validated by the brokers ({why}): {}", in_line(topics))
        }
        Notice::Database(DatabaseWarning { what, why, help }) => format!("Warning for {what}\n    {why}\n    help: {help}"),
        Notice::AclsNotOwned { acls } => {
            format!("Not declared and not known to be created by this manifest, so `--delete` keeps these ACLs:\n    {}", listed(acls))
        }
        Notice::OwnAclsKept { principal, acls } => format!(
            "Not deleted, because {principal} runs this command and would lock itself out; run it as another principal to delete:\n    {}",
            listed(acls)
        ),
        Notice::SubjectsNotCompared { subjects, why } => format!(
            "Subjects not compared, because this principal needs read access to them and their settings (the \
             registry returned: {why}): {}",
            in_line(subjects)
        ),
        Notice::ReadersNotKnown { topics, groups } => format!(
            "Not deleted: {}. To check for consumers, this principal needs Describe on these groups: {}",
            in_line(topics),
            in_line(groups)
        ),
        Notice::Copied { from, topic } => {
            format!("Topic {topic} has all records of {from}, from which it was renamed")
        }
        Notice::CopiesDeleted { from, topic, why } => {
            format!("Topic {topic} may lack records that {from} still has: {why}")
        }
        Notice::ForeignThrottles { topics } => format!(
            "Replication throttles that were set elsewhere are not removed (`kafka-reassign-partitions --verify` removes them): {}",
            in_line(topics)
        ),
        Notice::NameShared { manifest, things } => format!(
            "Another manifest appears to be named {manifest} too. Rename this manifest; it does not own: {}",
            in_line(things)
        ),
        Notice::NotCopied { from, topic } => format!(
            "Nothing is copied from {from}: topic {topic} already has records, and the cluster has no record of an \
             earlier copy"
        ),
        Notice::NotMadeHere { topics } => format!(
            "Changed by this plan, but not owned by this manifest (`topology adopt` takes ownership): {}",
            in_line(topics)
        ),
        Notice::ClaimsDamaged { things } => format!(
            "Damaged ownership records (run `topology adopt` with the owning manifest to rewrite them): {}",
            in_line(things)
        ),
        Notice::NewerVersion { subject, declared, latest } => format!(
            "Subject {subject}: the declared schema is version {declared}; the newer version {latest} stays registered"
        ),
        Notice::RegistryDisagrees { subject } => {
            format!("Subject {subject}: the registry would accept this schema, but consumers would still fail")
        }
        Notice::Alias { subject, target } => {
            format!("Subject {subject} is an alias of {target} in the registry, so its schema is registered there")
        }
        Notice::ProgressLeftBehind { service, group, left, topic } => format!(
            "Service {service} starts reading {topic} without committed offsets, and those of group {left} are \
             abandoned: set `group: {left}` to resume from them, or `group: {group}` to confirm the new group"
        ),
        Notice::AccessNotCompared { why } => format!("ACLs are not compared: {why}"),
        Notice::UsersNotCompared { why } => format!("Users are not compared: {why}"),
        Notice::PasswordsNotCompared { why } => {
            format!("Passwords of existing users are not changed, because their revisions are unknown: {why}")
        }
        Notice::QuotasNotCompared { why } => format!("Quotas are not compared: {why}"),
        Notice::NotCompared { resources, why } => format!("{resources} are not compared: {why}"),
        Notice::Unchanged { resources, count } => format!("{resources} that are as declared: {count}"),
        Notice::ConnectorKeysUnknown(UnknownConnectorKeys { connector, keys }) => format!(
            "Keys of connector `{connector}` that are not validated, because its class does not list them:\n    {}",
            listed(keys)
        ),
        Notice::SurplusRights { rights } => {
            format!("ACLs that the manifest does not need; `--delete` deletes them:\n    {}", listed(rights))
        }
        Notice::LeftManifest { things } => {
            format!("Removed from the manifest, and would be deleted with `--delete`:\n    {}", listed(things))
        }
        Notice::NotInEnvironment { environment, things } => format!(
            "Not declared for environment {environment}, and would be deleted with `--delete`:\n    {}",
            listed(things)
        ),
        Notice::MadeByOther { manifest, things } => {
            format!("Owned by manifest {manifest}, and declared here without changes: {}", in_line(things))
        }
        Notice::ClaimsNotKnown { why } => {
            format!("The ownership records cannot be read, so resources that were removed from the manifest are not \
                 deleted: {why}")
        }
        Notice::RunInterrupted { run, errand, done, steps } => interrupted(run, errand, *done, *steps),
        Notice::NotUndone { things } => format!("Not reverted:\n    {}", things.join("\n    ")),
        Notice::RunUnderWay { run, errand } => format!("Run {run}, {errand}, is changing this cluster now"),
        Notice::LeadersLacking { partitions } => {
            format!("Leaders unchanged, because the preferred leader is not in sync: {}", in_line(partitions))
        }
        Notice::RightDenied { right, reason } => {
            format!("A DENY ACL overrides this required ACL: {right}\n    {reason}")
        }
        Notice::StateOutdated { aggregate } => format!(
            "Aggregate {aggregate} will not start: its stored state has a different schema than its declared \
             `state`. Its events are intact: run `topology aggregates rebuild {aggregate}` to rebuild the state from \
             them (add `--restart` under `topology up`)"
        ),
        Notice::StageOutdated { processor, stage } => format!(
            "Processor {processor} will not start: the state of stage {stage} was built with a different schema, \
             function or window. Run `topology replay {processor}` to rebuild the state (add `--restart` under \
             `topology up`)"
        ),
        Notice::RebuildRequired { processor, stage, reason } => format!(
            "Processor {processor} will not start: cannot migrate stage `{stage}`: {reason}. To continue, {}",
            codec::internal::migration::remedy(processor)
        ),
        Notice::StoreChanged { processor, stage, verbs, needs_savepoint: false, .. } => {
            format!("Stage `{stage}` of processor {processor} continues with its existing state:\n    {}", verbs.join("\n    "))
        }
        Notice::StoreChanged { processor, stage, verbs, needs_migration, migrates_in_rollout, deleted_values, .. } => format!(
            "Stage `{stage}` of processor {processor} needs a {}:\n    {}\n    To deploy it, {}",
            if *needs_migration { "migration" } else { "savepoint" },
            verbs.join("\n    "),
            codec::internal::wanted_flow::deployment_steps(processor, migrates_in_rollout.then_some(deleted_values))
        ),
        Notice::PathChanged { processors, effects, .. } => format!(
            "The new path through {} needs a migration:\n    {}\n    To deploy it, run `topology migrate` before the new versions start",
            processors.join(", "),
            effects.join("\n    ")
        ),
        Notice::ResultsStranded { processor, reason, remedy } => {
            format!("Processor {processor} will not start, because {reason}. Revert the edit, or {remedy}")
        }
        Notice::RecordsRepeated { processor, reason, remedy } => {
            format!("Processor {processor} would process records twice, because {reason}. Revert the edit, or {remedy}")
        }
        Notice::PathNotRecorded { processor, reason, remedy } => {
            format!("Processor {processor} must not start yet, because {reason}. First {remedy}")
        }
        Notice::StateIdentityNotChecked { processor } => format!(
            "Not checked whether processor {processor} can continue with its state: no identity was found, as in state from an earlier \
             release. The first start adopts it. If the flow, its functions or its settings were edited too, deploy the upgrade without \
             that edit first, or run `topology replay {processor}`. `topology lint --against REV` finds such edits"
        ),
        Notice::EmptyGroupsRemain { processor, stage } => format!(
            "Processor {processor} may not delete the existing groups of stage {stage} when they are empty, because an earlier release \
             has not counted their rows. Run `topology replay {processor}` after the upgrade (add `--restart` under `topology up`)"
        ),
        Notice::StateSchemaChanged { service, stage, incompatibility } => {
            state_schema_changed(service, stage.as_deref(), incompatibility.as_deref())
        }
        Notice::StateSchemaNotChecked { topic } => format!(
            "Not checked whether the new schemas can read the state in {topic}, because reading it failed or took too long. Run \
             `topology lint --against REV` with each revision that has written state"
        ),
        Notice::StateMustMove { processor, before, after } => format!(
            "Processor {processor} goes from {before} to {after} partitions, and does not process the added ones until they have their \
             state. After this plan, run `topology processors repartition {processor}` (add `--restart` under `topology up`)"
        ),
        Notice::RetractionsMissing { processor, stage } => format!(
            "Processor {processor} needs a replay: stage {stage} now retracts the previous value of each updated row, but its state \
             includes every intermediate value. Stop all instances before the first new one starts, and run `topology replay {processor}` \
             to correct the state (add `--restart` under `topology up`). To keep counting each update, put a `to_stream` upstream of the stage"
        ),
        Notice::BackfillAvailable { processor, reach } => format!(
            "`topology migrate {processor} --backfill STAGE[.FIELD]` also applies the edit to earlier records: {}",
            reach.join(", and ")
        ),
        Notice::SourceTruncated { processor, topic, offsets } => format!(
            "Topic {topic} has lost its earliest records ({offsets} of its offsets), so a replay or reset of {processor} would rebuild \
             all its state without them. `topology replay {processor} --dry-run` counts the rows that would change"
        ),
        Notice::KeysElsewhere { processor, topic } => format!(
            "Processor {processor} will miss matches for records of topic {topic}: its latest records are not in the \
             partitions of their keys. Either their producer does not use the Java client's partitioner (in \
             librdkafka: `partitioner=murmur2_random`), or partitions were added later. Add a `key_by: key` stage \
             downstream of the topic to repartition them"
        ),
        Notice::KeysMove { service, topic, is_aggregate: true } => format!(
            "Aggregate {service} will restart from empty state for most keys: the key schema of topic {topic} gets a new id, and producers \
             hash the id with the key. Revert the change of the key schema"
        ),
        Notice::KeysMove { service, topic, is_aggregate: false } => format!(
            "Processor {service} will not find its state for most keys: the key schema of topic {topic} gets a new id, and producers hash \
             the id with the key. Revert the change of the key schema, or read the topic with `source` and `key_by: key` (then `to_table` \
             for a table) and run `topology replay {service}` (add `--restart` under `topology up`)"
        ),
        Notice::AbandonedTopicInUse { processor, topic, help } => format!(
            "Running instances of processor {processor} use topic {topic}, which the new flow does not read. Records that are unread there \
             when they stop are lost: {help}"
        ),
        Notice::AbandonedTopicNotChecked { processor, topic, why, help } => format!(
            "Processor {processor} no longer reads topic {topic}, which could not be checked for unread records ({why}). To lose none, {help}"
        ),
        Notice::EncodingChanges(ChangedEncoding { risk, .. }) => format!("! risk: {risk}"),
        Notice::EncodingsNotChecked(UncheckedEncodings { topics }) => {
            format!("Not checked for keys that move, because their records were not read in time: {}", in_line(topics))
        }
        Notice::ExternalNotVerified { things, why } => format!("External, and not verified ({why}): {}", in_line(things)),
        Notice::ExternalNotCompacted { topic } => format!(
            "External topic {topic} is declared as compacted, but is not: retention can delete the latest record of a key"
        ),
        Notice::SubjectReferenced { subject, by } => {
            format!("Subject {subject} is not deleted, because it is referenced by {}", in_line(by))
        }
        Notice::SubjectsSoftDeleted { subjects } => format!(
            "Soft-deleted and without an owner, so deleted permanently only with `--purge=SUBJECT,...`: {}",
            in_line(subjects)
        ),
        Notice::NothingToPurge { subjects } => format!("Named in `--purge`, but not in the registry: {}", in_line(subjects)),
        Notice::ExternalVersionsUnreadable { subject, versions } => format!(
            "External subject {subject}: the declared schema cannot read older versions ({}). Consumers fail on any \
             record of them that the topic still has",
            in_line(&versions.iter().map(ToString::to_string).collect::<Vec<_>>())
        ),
        Notice::SubjectsDeclaredByOther(SharedSubjects { manifest, subjects }) => {
            format!("Subjects that this plan changes, and that manifest {manifest} also declares: {}", in_line(subjects))
        }
        Notice::AclsOnTopicsOfOther(ForeignTopicAcls { manifest, topics, acls }) => {
            format!("Changes the access to topics that manifest {manifest} owns ({}): {}", in_line(topics), in_line(acls))
        }
        Notice::ReaderBroken(AffectedReader { manifest, topic, subject, why }) => {
            format!("Breaks manifest {manifest}, which cannot read the new schema of {subject} in topic {topic}: {why}")
        }
        Notice::ReaderUncertain(AffectedReader { manifest, topic, subject, why }) => {
            format!("May break manifest {manifest}, if it reads the new schema of {subject} in topic {topic}: {why}")
        }
        Notice::ReaderUnaffected(UnaffectedReader { manifest, topic, subject }) => {
            format!("Does not break manifest {manifest}, which can read the new schema of {subject} in topic {topic}")
        }
        Notice::DeclaredByOther { manifest, topics } => {
            format!("Changed by this plan, and also declared by manifest {manifest}: {}", in_line(topics))
        }
        Notice::NotKept { subject, what } => {
            format!("Subject {subject}: the registry has the schema without its {what}, which this registry does not \
                 store")
        }
        })
    }
}

fn interrupted(run: &RunId, errand: &Invocation, done: usize, steps: usize) -> String {
    let again = errand.again();
    format!(
        "Run {run}, {errand}, was interrupted: {done} of {steps} steps are known to be done. `topology {again}` \
         finishes it, and `topology undo {run}` reverts its changes"
    )
}

fn state_schema_changed(service: &str, stage: Option<&str>, incompatibility: Option<&str>) -> String {
    let (kind, state, command, source) = match stage {
        Some(stage) => ("Processor", format!("the state of stage {stage}"), "replay", "source topics"),
        None => ("Aggregate", "its state".to_owned(), "aggregates rebuild", "events"),
    };
    match incompatibility {
        Some(reason) => format!(
            "{kind} {service} cannot read {state}: {reason}. Do not deploy it until `topology {command} {service}` has rebuilt \
             the state (add `--restart` under `topology up`)"
        ),
        None => format!(
            "{kind} {service} will convert {state} to the new schema. New fields have their defaults in existing values, unless \
             `topology {command} {service}` computes them from the {source}"
        ),
    }
}
