//! Random edits of the stateless links upstream of a store. Each is refused, or one deployed flow has all the paths over
//! which a record has reached the store. Offsets that no flow reads stay, or expire at random.

use super::*;

/// Links lead from earlier topics to later ones. The store reads the last.
const TOPICS: [&str; 5] = ["a", "b", "c", "d", "z"];
const STORE: usize = TOPICS.len() - 1;
const WRITERS: [&str; 2] = ["q", "r"];

/// The input, the output and the group of each link.
type Links = BTreeSet<(usize, usize, &'static str)>;

/// A record or a copy of it.
#[derive(Clone)]
struct Record {
    id: usize,
    /// The deployment that has written it, and the links of that deployment over which it has come.
    path: (usize, Links),
}

#[derive(Default)]
struct Cluster {
    history: History,
    logs: [Vec<Record>; TOPICS.len()],
    offsets: BTreeMap<(&'static str, usize), (usize, String)>,
    deployed: Vec<Links>,
}

/// The flow of a group, with only the links that a manifest relates to it.
fn declared(group: &str, links: &Links) -> FlowRecord {
    let lines = links.iter().map(|(input, output, owner)| format!("{} {} {owner}", TOPICS[*input], TOPICS[*output]));
    let lines: Vec<String> = lines.chain(["z x p".to_owned()]).collect();
    let all = among(group, &Vec::from_iter(lines.iter().map(String::as_str)));
    let (upstream, downstream) = (TopicGraph::upstream(&all.links), TopicGraph::downstream(&all.links));
    let origins = upstream.reachable(all.sources.iter().map(String::as_str));
    let related = downstream.reachable(origins);
    let links =
        all.links.iter().filter(|link| related.contains(link.input.as_str()) || all.sinks.contains(&link.output));
    FlowRecord { links: links.cloned().collect(), ..all.clone() }
}

impl Cluster {
    fn refuses(&self, group: &'static str, links: &Links, history: &History) -> bool {
        let flow = declared(group, links);
        let offsets = self.offsets.iter().filter(|((own, it), _)| *own == group && flow.sources.contains(TOPICS[*it]));
        let offsets =
            offsets.map(|((_, topic), (_, metadata))| (TOPICS[*topic].to_owned(), metadata.clone())).collect();
        let mut history = History { offsets, ..history.clone() };
        let own = History { records: BTreeMap::new(), ..history.clone() };
        if !flow.needs_other_changelogs(&own) {
            history = own;
        }
        let found = flow.continue_from(&history);
        let upstream = TopicGraph::upstream(&flow.links);
        let is_confirmed = |conflict: &Conflict| {
            let Conflict::Repeated(repeat) = conflict else { return false };
            let origins = upstream.reachable([repeat.topic.as_str()]);
            TOPICS.iter().zip(&self.logs).any(|(topic, log)| origins.contains(topic) && !log.is_empty())
        };
        !found.conflicts.is_empty() || found.suspected.iter().any(is_confirmed)
    }

    /// Deploys the store and then the writers, unless one of them is refused. Nobody runs `plan`.
    fn deploy(&mut self, links: Links) {
        self.history.now += 1;
        let mut history = self.history.clone();
        let record = declared("p", &links).continue_from(&history).record;
        history.records.insert("p-n-changelog".to_owned(), record);
        if !WRITERS.iter().any(|group| self.refuses(group, &links, &history)) {
            self.history = history;
            self.deployed.push(links);
        }
    }

    /// Produces a record, and processes all records.
    fn produce(&mut self, topic: usize) {
        let (id, deployment) = (self.logs.iter().map(Vec::len).sum(), self.deployed.len());
        self.logs[topic].push(Record { id, path: (deployment, Links::new()) });
        let Some(links) = self.deployed.last() else { return };
        let inputs: BTreeSet<_> = links.iter().map(|(input, _, group)| (*input, *group)).collect();
        for (input, group) in inputs {
            let (log, flow) = (self.logs[input].clone(), declared(group, links));
            if log.is_empty() {
                continue;
            }
            let mut metadata = CHANGELOGS_LABEL.to_owned();
            sinks::append(&mut metadata, &flow.sinks);
            sinks::append_reached(&mut metadata, &flow.sinks_from(TOPICS[input]).unwrap_or_default());
            if !flow.downstream_stores.is_empty() {
                sinks::append_time(&mut metadata, self.history.now);
            }
            let start = self.offsets.insert((group, input), (log.len(), metadata)).map_or(0, |(offset, _)| offset);
            for link in links.iter().filter(|link| (link.0, link.2) == (input, group)) {
                self.logs[link.1].extend(log[start..].iter().map(|Record { id, path }| {
                    let earlier = path.1.iter().filter(|_| path.0 == deployment);
                    Record { id: *id, path: (deployment, earlier.chain([link]).copied().collect()) }
                }));
            }
        }
    }

    fn has_repeats(&self) -> bool {
        let mut paths = BTreeMap::<usize, Links>::new();
        for record in &self.logs[STORE] {
            paths.entry(record.id).or_default().extend(record.path.1.iter().copied());
        }
        paths.values().any(|used| !self.deployed.iter().any(|links| used.is_subset(links)))
    }
}

/// The deployed flows, if they have repeated a record.
fn failure(seed: u64) -> Option<Vec<Links>> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut below = |end: usize| rng.usize(..end);
    let mut cluster = Cluster::default();
    for _ in 0..8 {
        let mut links = cluster.deployed.last().cloned().unwrap_or_default();
        if below(8) == 0 {
            cluster.offsets.retain(|read, _| links.iter().any(|link| (link.2, link.0) == *read));
        }
        links.retain(|_| below(4) > 0);
        for _ in 0..below(3) {
            let input = below(STORE);
            links.insert((input, input + 1 + below(STORE - input), WRITERS[below(3) / 2]));
        }
        cluster.deploy(links);
        cluster.produce(below(STORE));
        if cluster.has_repeats() {
            return Some(cluster.deployed);
        }
    }
    None
}

#[test]
fn a_link_that_has_run_does_not_hide_a_new_link_before_it() {
    let mut cluster = Cluster::default();
    cluster.deploy([(0, 1, "q"), (0, STORE, "q")].into());
    cluster.produce(0);
    cluster.deploy([(0, 1, "q"), (2, STORE, "q")].into());
    cluster.produce(2);
    cluster.deploy([(0, 1, "q"), (1, 2, "q"), (2, STORE, "q")].into());
    assert_eq!(cluster.deployed.len(), 2);
}

#[test]
fn no_accepted_sequence_of_edits_repeats_a_record() {
    for seed in 0..400 {
        assert_eq!(failure(seed), None, "seed {seed}");
    }
}
