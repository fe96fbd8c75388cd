//! Property tests that apply plans to an in-memory model of a cluster and a registry.

use std::collections::{BTreeMap, BTreeSet};

use schema::Format;
use schema::compatibility::Level;
use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};

use super::{observed, registered, replicas, subject};
use crate::engine::plan::{Plan, plan, plan_with_claims};
use crate::engine::undo::undo;
use crate::model::config::MIN_ISR;
use crate::model::run::{Invocation, Outcome, Purpose};
use crate::resource::acl::model::{DesiredAcl, ObservedAccess};
use crate::resource::change::{Change, Phase};
use crate::resource::ownership::{ClaimLog, Claimant, Claims};
use crate::resource::replica::model::ReplicaChange;
use crate::resource::run::{Fate, Owner, Run, RunState, RunStep};
use crate::resource::state::{Desired, DesiredAccess, Observed};
use crate::resource::subject::model::{
    DeleteSubject, DeleteVersion, DesiredSubject, ObservedSubject, RegisterSchema, SetCompatibility, Subject,
};
use crate::resource::topic::model::{AddPartitions, AlterConfig, CreateTopic, DesiredTopic, ObservedTopic};

/// Applies a change to the modelled state, as Kafka and a registry would.
fn apply_to(change: &Change, state: &mut Observed) {
    match change {
        Change::CreateTopic(CreateTopic { topic, partitions, replication_factor, config }) => {
            let (partitions, replication_factor) = (*partitions, *replication_factor);
            let created =
                ObservedTopic { partitions, replication_factor, config: config.clone(), ..ObservedTopic::default() };
            assert!(state.topics.insert(topic.to_string(), created).is_none(), "{topic} exists already");
        }
        Change::AddPartitions(AddPartitions { topic, before, after }) => {
            let topic = state.topics.get_mut(topic.as_str()).unwrap();
            assert!(topic.partitions == *before && before < after);
            topic.partitions = *after;
        }
        Change::Replicas(ReplicaChange::Reassign(change)) => {
            let topic = state.topics.get_mut(&change.topic).unwrap();
            assert_eq!(topic.replication_factor, change.before);
            topic.replication_factor = change.after;
            if let Some(value) = &change.min_in_sync {
                assert_eq!(topic.config.get(MIN_ISR), value.before.as_ref());
                match value.after.clone() {
                    Some(after) => topic.config.insert(MIN_ISR.to_owned(), after),
                    None => topic.config.remove(MIN_ISR),
                };
            }
            let placed = state.placement.topics.get_mut(&change.topic).unwrap();
            for moved in &change.partitions {
                let partition = &mut placed[usize::try_from(moved.partition).unwrap()];
                assert_eq!(partition.replicas, moved.before);
                partition.replicas.clone_from(&moved.after);
                partition.in_sync.clone_from(&moved.after);
                partition.leader = moved.after.first().copied();
            }
        }
        Change::Replicas(other) => panic!("unexpected change: {other:?}"),
        Change::AlterConfig(AlterConfig { topic, config }) => {
            let topic = state.topics.get_mut(topic.as_str()).unwrap();
            for (key, value) in config {
                assert_eq!(topic.config.get(key), value.before.as_ref());
                match &value.after {
                    Some(after) => topic.config.insert(key.clone(), after.to_lowercase()),
                    None => topic.config.remove(key),
                };
            }
        }
        Change::SetCompatibility(SetCompatibility { subject, before, after, .. }) => {
            let subject = state.registry.as_mut().unwrap().subjects.entry(subject.clone()).or_default();
            assert_eq!(subject.compatibility, *before);
            subject.compatibility = *after;
        }
        Change::RegisterSchema(RegisterSchema { subject, before, schema, .. }) => {
            let subject = state.registry.as_mut().unwrap().subjects.entry(subject.clone()).or_default();
            assert_eq!(subject.latest, *before);
            let version = before.as_ref().map_or(1, |before| before.version + 1);
            subject.latest = Some(registered(version, schema));
            subject.declared_version = Some(version);
        }
        Change::GrantRight(right) => {
            let Some(ObservedAccess::Told(rights)) = &mut state.access else { panic!("ACLs were not observed") };
            assert!(!rights.contains(right), "{right} already exists");
            rights.push(right.clone());
        }
        Change::RevokeRight(right) => {
            let Some(ObservedAccess::Told(rights)) = &mut state.access else { panic!("ACLs were not observed") };
            rights.remove(rights.iter().position(|known| known == right).expect("the ACL exists"));
        }
        Change::ConfigureSubject(_) | Change::SetMode(_) => panic!("the model declares no such setting"),
        Change::SetUser(_)
        | Change::SetQuota(_)
        | Change::SetConnector(_)
        | Change::CopyRecords(_)
        | Change::SnapshotTables(_) => {
            panic!("the model declares no such resource")
        }
        Change::DeleteTopic(change) => assert!(state.topics.remove(&change.topic).is_some()),
        Change::DeleteSubject(DeleteSubject { subject }) | Change::DeleteVersion(DeleteVersion { subject, .. }) => {
            state.registry.as_mut().unwrap().subjects.get_mut(subject).unwrap().latest = None;
        }
        Change::ProtectTopic(_) | Change::HandOver(_) => panic!("the model changes no ownership"),
    }
}

/// Generates the inputs of plans.
struct Rng(fastrand::Rng);

impl Rng {
    fn below(&mut self, limit: u64) -> u64 {
        self.0.u64(..limit)
    }

    fn of<T: Clone>(&mut self, choices: &[T]) -> T {
        let index = self.below(choices.len() as u64);
        choices[usize::try_from(index).unwrap()].clone()
    }

    fn config(&mut self) -> BTreeMap<String, String> {
        let keys = ["retention.ms", "cleanup.policy", "preallocate", "max.message.bytes", MIN_ISR];
        let values = ["1", "2", "-1", "true", "TRUE", "compact,delete", "compact, delete", "0.5"];
        (0..self.below(4)).map(|_| (self.of(&keys).to_owned(), self.of(&values).to_owned())).collect()
    }

    fn partitions(&mut self) -> u32 {
        u32::try_from(self.below(4)).unwrap() + 1
    }

    fn level(&mut self) -> Option<Level> {
        self.of(&[None, Some(Level::None), Some(Level::Backward), Some(Level::Forward), Some(Level::FullTransitive)])
    }

    fn right(&mut self) -> Right {
        let pattern = self.of(&[Pattern::Literal, Pattern::Prefixed]);
        Right {
            pattern,
            ..Right::of(Resource::Topic, self.of(&["a", "b"]), self.of(&[Operation::Read, Operation::All]))
        }
    }

    fn access(&mut self) -> Option<DesiredAccess> {
        let mut needs: BTreeSet<(&str, Right)> = BTreeSet::new();
        needs.extend((0..self.below(5)).map(|_| (self.of(&["User:one", "User:two"]), self.right())));
        let rights = needs.into_iter().map(|(principal, right)| DesiredAcl {
            principal: principal.parse().unwrap(),
            right,
            reason: "it is needed".to_owned(),
        });
        let access = DesiredAccess { rights: rights.collect(), revokes: self.below(2) > 0, ..DesiredAccess::default() };
        (self.below(3) > 0).then_some(access)
    }

    fn acls(&mut self) -> Vec<Acl> {
        let right = |rng: &mut Self| {
            let granted = Acl::granted(rng.of(&["User:one", "User:two", "User:foreign"]), rng.right());
            Acl { host: rng.of(&["*", "10.0.0.1"]).to_owned(), is_denial: rng.below(5) == 0, ..granted }
        };
        (0..self.below(6)).map(|_| right(self)).collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn desired(&mut self) -> Desired {
        let mut desired = Desired { access: self.access(), ..Desired::default() };
        for name in ["a", "b", "c", "d"] {
            if self.below(3) > 0 {
                let (partitions, replication_factor) = (self.partitions(), self.of(&[1, 2, 5]));
                let topic =
                    DesiredTopic { partitions, keeps_partitions: false, replication_factor, config: self.config() };
                desired.topics.insert(name.parse().unwrap(), topic);
                let schema = self.of(&["\"int\"", "\"long\""]).to_owned();
                desired.subjects.insert(
                    subject(name),
                    DesiredSubject { compatibility: self.level(), ..DesiredSubject::new(Format::Avro, schema) },
                );
            }
        }
        desired
    }

    fn observed(&mut self, desired: &Desired) -> Observed {
        let access = Some(ObservedAccess::Told(self.acls()));
        let mut state = Observed { registry: Some(super::registry(BTreeMap::new())), access, ..observed(&[]) };
        for name in ["a", "b", "c", "foreign"] {
            if self.below(2) > 0 {
                let (partitions, replication_factor) = (self.partitions(), self.of(&[1, 2]));
                let config = self.config();
                let topic = ObservedTopic { partitions, replication_factor, config, ..ObservedTopic::default() };
                state.topics.insert(name.to_owned(), topic);
                let wanted = desired.topics.iter().find(|(topic, _)| topic.as_str() == name);
                if wanted.is_some_and(|(_, wanted)| wanted.replication_factor != replication_factor) {
                    state.placement.topics.insert(name.to_owned(), replicas::on_first(partitions, replication_factor));
                }
            }
            if self.below(2) > 0 {
                let schema = self.of(&["\"int\"", "\"long\""]);
                let declared = desired.subjects.get(&subject(name)).is_some_and(|wanted| wanted.schema == schema);
                let seen = ObservedSubject {
                    latest: Some(registered(3, schema)),
                    declared_version: declared.then_some(3),
                    other_format: None,
                    compatibility: self.level(),
                    ..ObservedSubject::default()
                };
                state.registry.as_mut().unwrap().subjects.insert(subject(name), seen);
            }
        }
        state
    }
}

/// The ACLs that no plan may change: those of other principals, and DENY ACLs.
fn untouchable(state: &Observed) -> Vec<&Acl> {
    let Some(ObservedAccess::Told(rights)) = &state.access else { return Vec::new() };
    rights.iter().filter(|right| right.is_denial || right.principal == "User:foreign").collect()
}

#[test]
fn applying_a_plan_leaves_no_step_and_touches_nothing_else() {
    let mut rng = Rng(fastrand::Rng::with_seed(7));
    for _ in 0..3_000 {
        let desired = rng.desired();
        let before = rng.observed(&desired);
        let first = plan(&desired, &before);
        let mut after = before.clone();
        for step in &first.steps {
            apply_to(&step.change, &mut after);
        }
        let second = plan(&desired, &after);
        assert!(second.steps.is_empty(), "{desired:?}\n{before:?}\n{:?}", second.steps);
        assert_eq!(second.problems, first.problems);
        assert_eq!(after.topics.get("foreign"), before.topics.get("foreign"));
        assert_eq!(untouchable(&after), untouchable(&before));
    }
}

#[test]
fn a_plan_that_was_applied_in_part_can_be_finished_by_the_next() {
    let mut rng = Rng(fastrand::Rng::with_seed(11));
    for _ in 0..1_000 {
        let desired = rng.desired();
        let mut state = rng.observed(&desired);
        for step in &plan(&desired, &state).steps {
            if rng.below(2) > 0 {
                apply_to(&step.change, &mut state);
            }
        }
        for step in &plan(&desired, &state).steps {
            apply_to(&step.change, &mut state);
        }
        assert!(plan(&desired, &state).steps.is_empty());
    }
}

#[test]
fn steps_are_sorted_by_phase() {
    let mut rng = Rng(fastrand::Rng::with_seed(13));
    for _ in 0..500 {
        let desired = rng.desired();
        let state = rng.observed(&desired);
        let phases: Vec<Phase> = plan(&desired, &state).steps.iter().map(|step| step.change.phase()).collect();
        assert!(phases.is_sorted());
    }
}

/// The state that `undo` can restore: replicas and configs of topics, compatibility levels of subjects, and ACLs.
fn restorable(state: &Observed) -> (BTreeSet<String>, Vec<(&Subject, Level)>, BTreeSet<String>) {
    // Kafka normalizes the case of values.
    let topic = |(name, topic): (&String, &ObservedTopic)| {
        format!("{name} {} {:?}", topic.replication_factor, topic.config).to_lowercase()
    };
    let topics = state.topics.iter().map(topic);
    let subjects = state.registry.iter().flat_map(|registry| &registry.subjects);
    let levels = subjects.filter_map(|(name, seen)| Some((name, seen.compatibility?))).collect();
    let Some(ObservedAccess::Told(rights)) = &state.access else { panic!("ACLs were not observed") };
    (topics.collect(), levels, rights.iter().map(ToString::to_string).collect())
}

#[test]
fn undoing_a_run_restores_the_previous_state() {
    let mut rng = Rng(fastrand::Rng::with_seed(17));
    for _ in 0..1_000 {
        let declared = rng.desired();
        let before = rng.observed(&declared);
        let claimant = Claimant { manifest: "shop".into(), ..Claimant::default() };
        let desired = Desired { claimant: Some(claimant), ..declared };
        let mut log = BTreeMap::new();
        let claims = |log: &BTreeMap<_, _>| Claims { log: ClaimLog::Told(log.clone().into()), ..Claims::default() };
        let plan = plan_with_claims(&desired, &before, &claims(&log));
        let mut state = before.clone();
        plan.steps.iter().for_each(|step| apply_to(&step.change, &mut state));
        log.extend(plan.claims.iter().filter_map(|claim| Some((claim.claimed.clone(), claim.after.clone()?))));

        let run = Run::of(&plan);
        let nothing = Desired { claimant: desired.claimant.clone(), ..Desired::default() };
        let undone = undo(&run, &nothing, &state, &claims(&log));
        assert_eq!(undone.problems, []);
        undone.steps.iter().for_each(|step| apply_to(&step.change, &mut state));
        assert_eq!(restorable(&state), restorable(&before), "{plan:?}\n{undone:?}");
        assert!(undo(&run, &nothing, &state, &claims(&log)).steps.is_empty());
    }
}

impl Run {
    /// A run that has completed every step of a plan.
    fn of(plan: &Plan) -> Self {
        let errand =
            Invocation { manifest: "shop".into(), purpose: Purpose::Apply, undoes: None, by: "ana@laptop".into() };
        let steps = plan.steps.iter().map(|step| RunStep {
            id: step.id.clone(),
            reason: step.reason.clone(),
            change: step.change.clone(),
            owner: plan.claims.iter().find(|claim| claim.step == step.id).map(|_| Owner::Nobody),
            fate: Fate::Answered { outcome: Outcome::Done { note: None } },
        });
        Self {
            id: "00000000".parse().unwrap(),
            errand,
            began: 0,
            ended: None,
            state: RunState::Ended,
            followed_by: None,
            registry: None,
            steps: steps.collect(),
        }
    }
}
