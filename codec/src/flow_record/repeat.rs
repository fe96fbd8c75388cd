//! Finds the edits that would make records reach a store that already includes them.
//!
//! Records reach a stage over a path of links, which ends at one of its sources. An edit repeats records if it adds a step
//! to a path whose records have also come over a path that this edit or an earlier one has removed. A path that is only
//! added is accepted, because a fresh computation would also read both. The stage is responsible if its source is new.
//! Otherwise every new step of the path is, because the offsets of a later step do not skip what an earlier one has yet to write.
//!
//! A topic without a known relation to the removed path can still be a copy, whose writer no record lists. Reading its old
//! records is therefore a suspected repeat.

use std::collections::BTreeSet;
use std::fmt;

use super::{FlowRecord, GroupInput, Link, TopicGraph};

/// A new step on a path to a stateful stage, over which records would reach that stage again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repeat {
    /// The processor of the stage.
    pub service: String,
    /// The stage.
    pub stage: String,
    /// The topic that the step reads.
    pub topic: String,
    /// The step; `None` if the stage itself reads the topic.
    pub link: Option<Link>,
    /// A topic that the repeated records come from.
    pub origin: String,
    /// Whether the step reads old records in any case. Otherwise it starts at the end or at the offsets of another
    /// stage, and repeats records only if some processor has lag, which no check can rule out.
    pub is_certain: bool,
    /// Whether no link relates the topic to the origin.
    pub is_suspected: bool,
    /// Whether the group of the step has no offsets in the topic, as far as that is known.
    pub lacks_offsets: bool,
    /// The inputs over which the same records have come before, and which their groups no longer read.
    pub replaces: BTreeSet<GroupInput>,
}

impl FlowRecord {
    /// The repeats in this flow's own stores.
    pub(super) fn repeats_since(&self, earlier: &Self) -> Vec<Repeat> {
        let mut found = earlier.repeats(&self.stage_sources, &self.links);
        for Repeat { topic, is_certain, lacks_offsets, .. } in found.iter_mut().filter(|repeat| repeat.link.is_none()) {
            *lacks_offsets = !earlier.sources.contains(topic);
            // `start: latest` does not apply to a topic in which the group has offsets.
            *is_certain &=
                earlier.former_sources.contains(topic) || !(self.starts_at_end || earlier.sources.contains(topic));
        }
        found
    }

    /// The repeats that this flow would write for the stores of `reader`, which is the last flow of any group.
    /// `declared` is the present flow of that group, if it is known.
    pub fn repeats_for(&self, reader: &Self, declared: Option<&Self>) -> Vec<Repeat> {
        let mut reader = self.with_current_names(reader);
        // The reader may have been deployed before this flow, so its record does not prove that these links have run.
        let unconfirmed: Vec<Link> =
            self.own_links().filter(|own| own.is_in(reader.repeating_links.keys())).cloned().collect();
        reader.links.retain(|link| !link.is_in(&unconfirmed));
        // Nor does it prove that they have not.
        reader.former_links.extend(unconfirmed);
        if self.own_links().all(|own| own.is_in(&reader.links)) {
            return Vec::new();
        }
        let is_read = |topic: &String| self.links.iter().any(|link| link.group == reader.group && link.input == *topic);
        let known = reader.stage_sources.iter().filter(|(_, topic)| is_read(topic)).cloned().collect();
        let mut found = reader.repeats(declared.map_or(&known, |flow| &flow.stage_sources), &self.links);
        found.retain(|repeat| repeat.link.as_ref().is_some_and(|link| link.group == self.group));
        for repeat in &mut found {
            repeat.is_certain &= !self.starts_at_end;
        }
        found
    }

    pub(super) fn own_links(&self) -> impl Iterator<Item = &Link> {
        self.links.iter().filter(|link| link.group == self.group)
    }

    /// The repeats in the stores of this earlier flow, if it is followed by one with these sources and links. A repeat
    /// is certain here if its topic has old records; the caller knows where the step starts to read.
    fn repeats(&self, stage_sources: &BTreeSet<(String, String)>, links: &BTreeSet<Link>) -> Vec<Repeat> {
        let stages: BTreeSet<&String> = stage_sources.iter().map(|(stage, _)| stage).collect();
        stages.into_iter().flat_map(|stage| self.repeats_in(stage, &sources_of(stage, stage_sources), links)).collect()
    }

    fn repeats_in(&self, stage: &str, sources: &BTreeSet<&str>, links: &BTreeSet<Link>) -> Vec<Repeat> {
        let last_sources = sources_of(stage, &self.stage_sources);
        let all_sources = &last_sources | &sources_of(stage, &self.former_stage_sources);
        let all_links = || self.links.iter().chain(&self.former_links);
        let (past, present) = (TopicGraph::upstream(all_links()), TopicGraph::upstream(links));
        let (fed, feeding) = (past.reachable(all_sources.iter().copied()), present.reachable(sources.iter().copied()));
        let is_removed = |link: &&Link| {
            fed.contains(link.output.as_str()) && !(feeding.contains(link.output.as_str()) && link.is_in(links))
        };
        let removed_inputs = all_links().filter(is_removed).map(|link| link.input.as_str());
        let included = past.reachable(removed_inputs.chain(all_sources.difference(sources).copied()));
        if included.is_empty() {
            return Vec::new();
        }

        // A step that replaces one with the same group and input continues exactly where that one has stopped.
        let last = TopicGraph::upstream(&self.links);
        let last_fed = last.reachable(last_sources.iter().copied());
        let ended = || self.links.iter().filter(is_removed).filter(|link| last_fed.contains(link.output.as_str()));
        let continues = |group: &str, topic: &str| {
            (group == self.group && last_sources.contains(topic) && !sources.contains(topic))
                || ended().any(|link| link.group == group && link.input == topic)
        };
        let is_kept = |link: &Link| link.is_in(&self.links) || continues(&link.group, &link.input);
        let added: Vec<&Link> = links.iter().filter(|link| !is_kept(link)).collect();
        let (kept_sources, added_sources): (Vec<&str>, Vec<&str>) =
            sources.iter().partition(|topic| last_sources.contains(*topic) || continues(&self.group, topic));
        let upstream = present.reachable(kept_sources);
        let new_links = added.iter().filter(|link| upstream.contains(link.output.as_str()));
        let new_steps = new_links.map(|link| (link.input.as_str(), Some(*link)));

        // A new link passes on the old records of its input only if it reads that topic from the beginning.
        let backfills = added.iter().filter(|link| !link.starts_at_end && !link.shares_offsets_with(&self.links));
        let certain = TopicGraph::upstream(all_links().chain(backfills.copied()));
        let possible = TopicGraph::upstream(all_links().chain(added.iter().copied()));
        let repeat = |(topic, link): (&str, Option<&Link>)| {
            let origin_in = |graph: &TopicGraph<'_>| {
                graph.reachable([topic]).intersection(&included).next().map(ToString::to_string)
            };
            let (origin, origins) = (origin_in(&certain), possible.reachable([topic]));
            let replaced = all_links().filter(is_removed).filter(|old| {
                !old.shares_offsets_with(links)
                    && past.reachable([old.input.as_str()]).iter().any(|it| origins.contains(it))
            });
            let known = origin.clone().or_else(|| origin_in(&possible));
            let lost = included.difference(&feeding).next();
            let suspected = match link {
                Some(_) => lost.or(included.first()),
                // A source that is derived from an earlier path continues that path.
                None => lost.filter(|_| present.reachable([topic]).is_disjoint(&fed)),
            };
            Some(Repeat {
                service: self.service.clone(),
                stage: stage.to_owned(),
                topic: topic.to_owned(),
                link: link.cloned(),
                is_certain: origin.is_some(),
                is_suspected: known.is_none(),
                lacks_offsets: false,
                replaces: replaced
                    .map(|old| GroupInput { group: old.group.clone(), topic: old.input.clone() })
                    .collect(),
                origin: known.or_else(|| suspected.map(ToString::to_string))?,
            })
        };
        added_sources.into_iter().map(|topic| (topic, None)).chain(new_steps).filter_map(repeat).collect()
    }
}

impl Repeat {
    /// Tells the user how to start `flow`, which has the new step, with right results.
    pub(super) fn remedy(&self, flow: &FlowRecord) -> String {
        let topic = &self.topic;
        let service = &flow.service;
        let reset = format!(
            "stop the old flow, and run `topology offsets reset {service} --topic {topic} --to POINT` with the first \
             record that the state does not include (`earliest` if it includes none)"
        );
        let rebuild = format!(
            "run `topology replay {service}` with the new flow (add `--restart` under `topology up`), which rebuilds \
             the state from only the records that its new sources still have"
        );
        match self {
            Self { is_suspected: true, lacks_offsets: true, .. } => reset,
            Self { link: Some(_), .. } => flow.start_command(topic),
            Self { is_certain: false, lacks_offsets: true, .. } => format!("{reset}. Alternatively, {rebuild}"),
            // `offsets reset` keeps the metadata of a stateful processor, so it resolves nothing in a topic that has offsets.
            Self { .. } => rebuild,
        }
    }
}

impl fmt::Display for Repeat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { service, stage, topic, link, origin, is_certain, is_suspected, .. } = self;
        let effect = match (is_certain, is_suspected) {
            (true, _) => "which repeats",
            (false, false) => "where any lag repeats",
            (false, true) => "which may have copies of",
        };
        match link {
            None => write!(
                f,
                "stage `{stage}` has the new source `{topic}`, {effect} records of `{origin}` that its state already includes"
            ),
            Some(Link { group, output, .. }) => write!(
                f,
                "group `{group}` starts to write topic `{output}` from `{topic}`, {effect} records of `{origin}` that the state of \
                 stage `{stage}` of `{service}` already includes"
            ),
        }
    }
}

impl Link {
    /// Whether `links` has this link, with any `start`.
    pub(super) fn is_in<'l>(&self, links: impl IntoIterator<Item = &'l Self>) -> bool {
        self.shares_offsets_with(links.into_iter().filter(|link| link.output == self.output))
    }

    /// Whether one of `links` reads the same topic in the same group.
    pub(super) fn shares_offsets_with<'l>(&self, links: impl IntoIterator<Item = &'l Self>) -> bool {
        links.into_iter().any(|link| link.input == self.input && link.group == self.group)
    }
}

fn sources_of<'s>(stage: &str, stage_sources: &'s BTreeSet<(String, String)>) -> BTreeSet<&'s str> {
    stage_sources.iter().filter(|(own, _)| own == stage).map(|(_, topic)| topic.as_str()).collect()
}
