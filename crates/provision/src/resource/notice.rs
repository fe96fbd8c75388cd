//! The information in a plan that needs no step, and its text.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

use super::acl::model::NO_AUTHORIZER;
use super::subject::model::Subject;
use crate::model::run::{Invocation, RunId};
use crate::text::{in_line, listed};

/// Information about a plan that needs no step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Notice {
    /// Topics that the manifest does not declare. They are left alone.
    TopicsNotInManifest {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// The plan creates ACLs on a cluster whose operator deletes them again.
    AclsOfStrimzi,
    /// This principal may not read the configs of these topics. They are left alone.
    SettingsNotCompared {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// This principal may not describe these topics, so they may or may not exist. They are neither created nor changed.
    TopicsNotVisible {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// This principal may not read records that the plan would check for incompatible state or partitioning.
    RecordsNotChecked {
        /// The topics of the check that was skipped, sorted.
        topics: Vec<String>,
    },
    /// The brokers did not validate the changes to these topics, and may still reject them.
    NotValidated {
        /// Their names, sorted.
        topics: Vec<String>,
        /// The reason.
        why: String,
    },
    /// This principal may not read these subjects. They are left alone.
    SubjectsNotCompared {
        /// Their names, sorted.
        subjects: Vec<String>,
        /// The registry's message.
        why: String,
    },
    /// Topics are not deleted, because groups that cannot be described may consume them.
    ReadersNotKnown {
        /// The topics.
        topics: Vec<String>,
        /// The groups that this principal may not describe.
        groups: Vec<String>,
    },
    /// All records of a renamed topic have been copied.
    Copied {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
    },
    /// A renamed topic was copied, and may no longer have all the copied records.
    CopiesDeleted {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
        /// The reason.
        why: String,
    },
    /// Topics have a replication throttle that this program did not set. The throttle is not removed.
    ForeignThrottles {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// Resources are owned under this manifest's name, but appear to belong to another manifest.
    NameShared {
        /// The name of the topology.
        manifest: String,
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// A renamed topic has records that are not known to be copies from its old topic. Nothing is copied.
    NotCopied {
        /// The earlier name.
        from: String,
        /// The name in the manifest.
        topic: String,
    },
    /// Topics that the plan changes and that no manifest owns.
    NotMadeHere {
        /// Their names, sorted.
        topics: Vec<String>,
    },
    /// The ownership records of these resources cannot be read.
    ClaimsDamaged {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// A schema is registered, but a newer version follows it.
    NewerVersion {
        /// The subject.
        subject: Subject,
        /// The version that matches the declared schema.
        declared: u32,
        /// The newest version.
        latest: u32,
    },
    /// The built-in compatibility check rejects a schema that the registry would accept.
    RegistryDisagrees {
        /// The subject.
        subject: Subject,
    },
    /// The subject is an alias, so the declared schema is registered under its target.
    Alias {
        /// The name in the manifest.
        subject: Subject,
        /// The target of the alias.
        target: String,
    },
    /// A service would start without committed offsets, and an abandoned group has consumed the same topic.
    ProgressLeftBehind {
        /// The service.
        service: String,
        /// Its group, which is new.
        group: String,
        /// The abandoned group.
        left: String,
        /// A topic that both read.
        topic: String,
    },
    /// The stored state of an aggregate has a different schema than its `state`, so the aggregate will not start.
    StateOutdated {
        /// The aggregate.
        aggregate: String,
    },
    /// The stored state of a stage is incompatible with its declaration, so its processor will not start.
    StageOutdated {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// An edit of a flow, its functions or its settings would make the results of a stage wrong, so its processor will not start.
    RebuildRequired {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
        /// What has changed.
        reason: String,
    },
    /// An edit would lose the pending results or the state of a stage, so the processor will not start.
    ResultsStranded {
        /// The processor.
        processor: String,
        /// Which results are affected.
        reason: String,
        /// What to do so that the processor can start.
        remedy: String,
    },
    /// A stateful stage has a new source that repeats the records of its earlier source, so the processor will not start.
    RecordsRepeated {
        /// The processor.
        processor: String,
        /// Which stage and topics are affected.
        reason: String,
        /// What to do so that the processor can start.
        remedy: String,
    },
    /// A processor has a new path to the state of another, which must be deployed first. ACLs keep the service from
    /// waiting for that itself.
    PathNotRecorded {
        /// The processor.
        processor: String,
        /// Which path and state are affected.
        reason: String,
        /// What to do so that the processor can start.
        remedy: String,
    },
    /// The state of a processor has no identity, so an edit of its flow cannot be detected.
    StateIdentityNotChecked {
        /// The processor.
        processor: String,
    },
    /// An aggregation has state from a release that did not delete a group together with its last row.
    EmptyGroupsRemain {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// The changelog of a stage or an aggregate records other state schemas than are declared now.
    StateSchemaChanged {
        /// The processor or aggregate.
        service: String,
        /// The stage; `None` for an aggregate.
        stage: Option<String>,
        /// Why the service cannot read the state; `None` if it can.
        incompatibility: Option<String>,
    },
    /// A changelog has values of other schemas, and could not be read in time to check them.
    StateSchemaNotChecked {
        /// The changelog.
        topic: String,
    },
    /// The source of a stateful sub-topology gets more partitions, which wait until state is moved into them.
    StateMustMove {
        /// The processor.
        processor: String,
        /// The old partition count.
        before: u32,
        /// The new partition count.
        after: u32,
    },
    /// An aggregate retracts the updates of its input, and its state was accumulated without retractions.
    RetractionsMissing {
        /// The processor.
        processor: String,
        /// The stage.
        stage: String,
    },
    /// A topic is not co-partitioned with the topic that it is joined with: equal keys are in different partitions.
    KeysElsewhere {
        /// The processor that reads both.
        processor: String,
        /// The topic.
        topic: String,
    },
    /// The key schema of a declared topic gets a new id, which moves its keys away from the state that a service has for them.
    KeysMove {
        /// The processor or aggregate that has the state.
        service: String,
        /// The topic.
        topic: String,
        /// Whether the service is an aggregate, which cannot repartition its commands.
        is_aggregate: bool,
    },
    /// A flow no longer has an internal topic that running instances still use.
    AbandonedTopicInUse {
        /// The processor.
        processor: String,
        /// The topic.
        topic: String,
        /// How to avoid losing records: an imperative sentence without a period.
        help: String,
    },
    /// A flow no longer has an internal topic, which could not be checked for unread records.
    AbandonedTopicNotChecked {
        /// The processor.
        processor: String,
        /// The topic.
        topic: String,
        /// The reason.
        why: String,
        /// How to avoid losing records: an imperative sentence without a period.
        help: String,
    },
    /// The registry accepted a schema but dropped its metadata or rules.
    NotKept {
        /// The subject.
        subject: Subject,
        /// What it dropped: `metadata` or `rules`.
        what: String,
    },
    /// The manifest needs ACLs, but the cluster refuses to list them.
    AccessNotCompared {
        /// The reason.
        why: String,
    },
    /// The manifest declares users, but the cluster refuses to list them.
    UsersNotCompared {
        /// The reason.
        why: String,
    },
    /// The manifest declares password revisions, but the applied revisions cannot be read.
    PasswordsNotCompared {
        /// The reason.
        why: String,
    },
    /// The manifest declares quotas, but the cluster refuses to list them.
    QuotasNotCompared {
        /// The reason.
        why: String,
    },
    /// Principals of the manifest have ACLs that they do not need. These ACLs are left alone.
    SurplusRights {
        /// Each ACL as a sentence without a period.
        rights: Vec<String>,
    },
    /// The resources of a kind that has no notice of its own could not be read. They are left alone.
    NotCompared {
        /// The kind as it begins a sentence, such as `Connectors`.
        resources: String,
        /// The reason.
        why: String,
    },
    /// Resources of a kind that the summary of a plan does not count are unchanged.
    Unchanged {
        /// The kind as it begins a sentence, such as `Connectors`.
        resources: String,
        /// Their number.
        count: usize,
    },
    /// Principals of the manifest have ACLs that it neither declares nor is known to have created. They are never deleted.
    AclsNotOwned {
        /// Each ACL as a sentence without a period.
        acls: Vec<String>,
    },
    /// ACLs that would be deleted are kept, because the principal that runs the command could not restore them.
    OwnAclsKept {
        /// That principal.
        principal: String,
        /// Each ACL as a sentence without a period.
        acls: Vec<String>,
    },
    /// Resources that this manifest owns and no longer declares. They are deleted only on request.
    LeftManifest {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// Like [`Notice::LeftManifest`], in an environment that omits some declarations of the manifest.
    NotInEnvironment {
        /// The name of the environment.
        environment: String,
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
    },
    /// Topics that another manifest owns and that this manifest declares without changes.
    MadeByOther {
        /// The name of its topology.
        manifest: String,
        /// The topics.
        things: Vec<String>,
    },
    /// The ownership records cannot be read.
    ClaimsNotKnown {
        /// The reason.
        why: String,
    },
    /// A run of this manifest was interrupted. The next run finishes it.
    RunInterrupted {
        /// The run id.
        run: RunId,
        /// The manifest, user and purpose of the run.
        errand: Invocation,
        /// How many of its steps are known to be done.
        done: usize,
        /// The total number of steps.
        steps: usize,
    },
    /// Changes of a run that `undo` does not revert.
    NotUndone {
        /// Each change with the reason, as a sentence without a period.
        things: Vec<String>,
    },
    /// A run of this manifest is changing the cluster.
    RunUnderWay {
        /// The run id.
        run: RunId,
        /// The manifest, user and purpose of the run.
        errand: Invocation,
    },
    /// Partitions whose leader is unchanged, because the preferred leader is out of sync.
    LeadersLacking {
        /// Each as its topic and its number, such as `orders:3`.
        partitions: Vec<String>,
    },
    /// External topics or subjects could not be verified. That is normal for another team's resources.
    ExternalNotVerified {
        /// Each with its kind, such as `topic orders`.
        things: Vec<String>,
        /// The reason.
        why: String,
    },
    /// An external topic is declared as compacted, but is not.
    ExternalNotCompacted {
        /// The topic.
        topic: String,
    },
    /// The declared schema reads the latest version of an external subject, but not all older ones.
    ExternalVersionsUnreadable {
        /// The subject.
        subject: Subject,
        /// The versions that it cannot read.
        versions: Vec<u32>,
    },
    /// Another manifest declares topics whose settings or schemas the plan changes.
    DeclaredByOther {
        /// The name of its topology.
        manifest: String,
        /// The topics, sorted.
        topics: Vec<String>,
    },
    /// A DENY ACL overrides an ACL that the manifest needs.
    RightDenied {
        /// The needed ACL, as a sentence without a period.
        right: String,
        /// Why it is needed, with the line of the manifest.
        reason: String,
    },
}

impl Notice {
    /// Whether this notice says that the current state of a declared resource could not be read.
    pub(crate) fn skips_resources(&self) -> bool {
        match self {
            Self::AccessNotCompared { why } => why != NO_AUTHORIZER,
            Self::TopicsNotVisible { .. }
            | Self::SettingsNotCompared { .. }
            | Self::SubjectsNotCompared { .. }
            | Self::UsersNotCompared { .. }
            | Self::PasswordsNotCompared { .. }
            | Self::NotCompared { .. }
            | Self::QuotasNotCompared { .. } => true,
            _ => false,
        }
    }
}

impl Display for Notice {
    #[expect(clippy::too_many_lines, reason = "it is a table with the text of each notice")]
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&match self {
        Notice::TopicsNotInManifest { topics } => {
            let noun = if topics.len() == 1 { "topic" } else { "topics" };
            format!("Ignored: {} {noun} of the cluster that this manifest does not declare (see `--format json`)", topics.len())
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
            "Processor {processor} will not start, because stage `{stage}` has to be rebuilt: {reason}. Run `topology replay {processor}` \
             when you deploy this change (add `--restart` under `topology up`)"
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
        Notice::ExternalNotVerified { things, why } => format!("External, and not verified ({why}): {}", in_line(things)),
        Notice::ExternalNotCompacted { topic } => format!(
            "External topic {topic} is declared as compacted, but is not: retention can delete the latest record of a key"
        ),
        Notice::ExternalVersionsUnreadable { subject, versions } => format!(
            "External subject {subject}: the declared schema cannot read older versions ({}). Consumers fail on any \
             record of them that the topic still has",
            in_line(&versions.iter().map(ToString::to_string).collect::<Vec<_>>())
        ),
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

/// The counts of unchanged resources that follow those of topics and subjects in the summary of an empty plan.
pub(crate) fn describe_unchanged(acls: usize, clients: usize) -> String {
    match (acls, clients) {
        (0, 0) => String::new(),
        (acls, 0) => format!(", and {acls} ACLs"),
        (0, clients) => format!(", and {clients} users and quotas"),
        (acls, clients) => format!(", {acls} ACLs, and {clients} users and quotas"),
    }
}
