//! Property test: after a random flow is edited between two runs, either the edit is refused or the results equal those
//! of a fresh computation.
//!
//! The runtime's simulation has no manifest to edit, so this test runs the flow on a model of the engine. The model
//! retracts a row by evaluating the current stages, stores accumulators by position, and hashes values with their
//! types. `TOPOLOGY_EDITS=0..5000` selects the seeds.

use std::fmt::Write as _;

use super::*;

/// A stateless stage between the table and its aggregation.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Above(i64),
    AboveSetting,
    Add(i64),
    /// Calls a function that uses a constant.
    Scale,
    Peek,
}

#[derive(Clone, Debug)]
struct Flow {
    steps: Vec<Step>,
    groups: i64,
    /// Each field of the aggregation, with the factor of its sum.
    sums: Vec<(&'static str, i64)>,
    minimum: i64,
    factor: i64,
    is_wide: bool,
    has_counter: bool,
    /// Varies only what cannot affect the results: comments, whitespace, the names of stateless stages, and unrelated
    /// stages and functions.
    style: i64,
}

#[derive(Debug, Default, PartialEq)]
struct State {
    table: BTreeMap<i64, i64>,
    sums: BTreeMap<i64, Vec<i64>>,
    counts: BTreeMap<i64, i64>,
    /// The compacted topic with the keys that pass all filters.
    output: BTreeSet<i64>,
    hashes: BTreeSet<(bool, i64)>,
}

/// Generates steps and records.
struct Rng(fastrand::Rng);

impl Rng {
    fn below(&mut self, limit: i64) -> i64 {
        self.0.i64(0..limit)
    }

    fn index(&mut self, length: usize) -> usize {
        self.below(length.try_into().unwrap()).try_into().unwrap()
    }

    fn step(&mut self) -> Step {
        [Step::Above(self.below(60)), Step::AboveSetting, Step::Add(self.below(9)), Step::Scale, Step::Peek]
            [self.index(5)]
    }

    /// Rows by key; `None` deletes one.
    fn records(&mut self) -> Vec<(i64, Option<i64>)> {
        let record = |_| {
            let (key, value) = (self.below(12), self.below(100));
            (key, (self.below(4) > 0).then_some(value))
        };
        (0..60).map(record).collect()
    }
}

impl Flow {
    fn draw(random: &mut Rng) -> Self {
        let steps = (0..random.below(4)).map(|_| random.step()).collect();
        let (groups, minimum, factor) = (2 + random.below(3), random.below(60), 2 + random.below(3));
        let sums = vec![("paid", 1), ("refunded", 2 + random.below(3))];
        Self { steps, groups, sums, minimum, factor, is_wide: false, has_counter: random.below(2) == 0, style: 0 }
    }

    /// Applies a random edit, and returns whether the edit is certainly harmless.
    fn edit(&mut self, random: &mut Rng) -> bool {
        let position = random.index(self.steps.len() + 1);
        let (has_setting, has_scale) = (self.steps.contains(&Step::AboveSetting), self.steps.contains(&Step::Scale));
        let kind = random.below(12);
        match kind {
            0 => self.style += 1,
            1 | 2 => self.sums.reverse(),
            3 => self.steps.insert(position, Step::Peek),
            4 => self.minimum += 20,
            5 => self.factor += 1,
            6 => self.has_counter ^= true,
            7 => self.steps.insert(position, random.step()),
            8 if position < self.steps.len() => _ = self.steps.remove(position),
            8 => self.groups += 1,
            9 if position < self.steps.len() => self.steps[position] = random.step(),
            9 | 10 => self.sums[0].1 += 1,
            _ => self.is_wide ^= true,
        }
        kind <= 3 || (kind == 4 && !has_setting) || (kind == 5 && !has_scale) || (kind == 6 && !self.has_counter)
    }

    fn load(&self) -> Topology {
        let Self { groups, minimum, factor, style, .. } = self;
        let (mut stages, mut from, space) =
            (String::new(), "rows".to_owned(), " ".repeat((*style).try_into().unwrap()));
        for (index, step) in self.steps.iter().enumerate() {
            let operation = match step {
                Step::Above(limit) => format!("filter: event >{space} {limit}"),
                Step::AboveSetting => "filter: event > settings.minimum".to_owned(),
                Step::Add(number) => format!("map: event + {number} /* {style} */, into: long"),
                Step::Scale => "map: scale(event), into: long".to_owned(),
                Step::Peek => "peek: event".to_owned(),
            };
            writeln!(stages, "      s{index}-{style}: {{ from: {from}, {operation} }}").unwrap();
            from = format!("s{index}-{style}");
        }
        let sums: Vec<String> =
            self.sums.iter().map(|(field, factor)| format!("{field}: sum(event * {factor})")).collect();
        let counter = if self.has_counter { "counts: { from: groups, aggregate: count(), into: long }" } else { "" };
        let manifest = format!(
            "topology: shop\nversion: 1\nschemas: {{ sums: sums.avsc }}\ntopics:
  rows: {{ key: long, value: long, cleanup: compact }}
  passed: {{ key: long, value: long, cleanup: compact }}
processors:
  report:
    functions: rules.rs
    settings: {{ minimum: {minimum} }}
    flow:
      rows: {{ table: rows }}
{stages}      passed: {{ from: {from}, sink: passed }}
      groups: {{ from: {from}, key_by: event % {groups}, into: long }}
      sums: {{ from: groups, into: sums, aggregate: {{ {} }} }}
      {counter}
      changes: {{ to_stream: rows }}
      distinct: {{ from: changes, aggregate: count_distinct(bucket(event)), into: long }}
      other-{style}: {{ from: changes, peek: event + {style} }}\n",
            sums.join(", ")
        );
        let functions = format!(
            "const FACTOR: i64 = {factor}; // {style}\npub fn scale(n: i64) -> i64 {{ n *{space} FACTOR }}
            pub fn bucket(n: i64) -> {} {{ (n % 10) as _ }}\nfn unused() -> i64 {{ {style} }}",
            if self.is_wide { "i64" } else { "i32" }
        );
        load(&manifest, &|text| if text == RULES { functions.clone() } else { text.to_owned() })
    }

    fn evaluate(&self, row: Option<i64>) -> Option<i64> {
        self.steps.iter().try_fold(row?, |value, step| match step {
            Step::Above(limit) => (value > *limit).then_some(value),
            Step::AboveSetting => (value > self.minimum).then_some(value),
            Step::Add(number) => Some(value + number),
            Step::Scale => Some(value * self.factor),
            Step::Peek => Some(value),
        })
    }

    /// Applies the records to the state. `order[i]` is the index in `self.sums` of the field that is stored at position
    /// `i` of an accumulator.
    fn run(&self, state: &mut State, records: &[(i64, Option<i64>)], order: &[usize]) {
        for &(key, row) in records {
            let old = state.table.remove(&key);
            state.table.extend(row.map(|row| (key, row)));
            let (old, new) = (self.evaluate(old), self.evaluate(row));
            for (value, sign) in [(old, -1), (new, 1)].into_iter().filter_map(|(value, sign)| Some((value?, sign))) {
                let sums = state.sums.entry(value % self.groups).or_insert_with(|| vec![0; order.len()]);
                sums.iter_mut().zip(order).for_each(|(sum, field)| *sum += sign * value * self.sums[*field].1);
                *state.counts.entry(value % self.groups).or_default() += sign * i64::from(self.has_counter);
                _ = if sign > 0 { state.output.insert(key) } else { state.output.remove(&key) };
            }
            state.hashes.extend(row.map(|row| (self.is_wide, row % 10)));
        }
    }

    /// Normalizes the state for comparison: removes empty groups, and sorts each accumulator by field name.
    fn results(&self, mut state: State, order: &[usize]) -> State {
        state.sums.retain(|_, sums| sums.iter().any(|sum| *sum != 0));
        state.sums.values_mut().filter(|_| self.sums[order[0]].0 != "paid").for_each(|sums| sums.reverse());
        state.counts.retain(|_, count| self.has_counter && *count != 0);
        state
    }
}

#[test]
fn after_a_random_edit_the_results_are_right_or_the_edit_is_refused() {
    #[expect(clippy::disallowed_methods, reason = "it selects the seeds of a test")]
    let seeds = std::env::var("TOPOLOGY_EDITS").unwrap_or_else(|_| "0..100".to_owned());
    let (first, end) = seeds.split_once("..").expect("TOPOLOGY_EDITS is a range such as 0..5000");
    let (first, end): (u64, u64) = (first.parse().unwrap(), end.parse().unwrap());
    let (mut accepted, mut prevented) = (0, 0);
    for seed in first..end {
        let random = &mut Rng(fastrand::Rng::with_seed(seed));
        let before = Flow::draw(random);
        let mut after = before.clone();
        let mut is_harmless = after.edit(random);
        is_harmless &= random.below(3) > 0 || after.edit(random);

        // Like the service, this compares the identity of each store with the recorded identity.
        let (old, new) = (before.load(), after.load());
        let [recorded, own] = [&old, &new].map(|topology| topology.state_identities(&topology.services[0], None));
        let (mut is_refused, mut order) = (false, vec![0, 1]);
        for own in own.values() {
            let Some(recorded) = recorded.values().find(|recorded| recorded.stage == own.stage) else { continue };
            is_refused |= own.adopt_record(&recorded.to_bytes(), None).is_err();
            order = own.order_of(recorded).filter(|_| own.stage == "sums").unwrap_or(order);
        }
        let context = format!("seed {seed}: {before:?} to {after:?}");
        let is_migrated = findings(&new, &old, &[Severity::Warning]).concat().contains("needs a migration");
        assert_eq!(
            is_refused,
            is_migrated || !findings(&new, &old, &[Severity::Error]).is_empty(),
            "lint disagrees at {context}"
        );
        assert!(!(is_harmless && is_refused), "{context}");

        let (earlier, later, mut edited, mut fresh) =
            (random.records(), random.records(), State::default(), State::default());
        before.run(&mut edited, &earlier, &[0, 1]);
        after.run(&mut edited, &later, &order);
        after.run(&mut fresh, &[earlier, later].concat(), &[0, 1]);
        let is_right = after.results(edited, &order) == after.results(fresh, &[0, 1]);
        assert!(is_right || is_refused, "{context}");
        (accepted, prevented) = (accepted + u64::from(!is_refused), prevented + u64::from(!is_right));
    }
    assert!(
        end - first < 100 || accepted.min(prevented) > (end - first) / 5,
        "{accepted} accepted, {prevented} prevented"
    );
}
