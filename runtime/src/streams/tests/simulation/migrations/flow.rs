//! The flows that are migrated, and their edits.
//!
//! ```text
//! source -> filter -+-> key_by -+-> totals -+-> [filter] -> compacted sink
//!                   |           |           +-> [map -> key_by -> groups -> compacted sink]
//!                   |           +-> [single -> compacted sink]
//!                   +-> [key_by -> windows -> sink]
//! ```

use crate::streams::tests::simulation::world::World;

pub(super) const KEYS: i64 = 4;
/// The amounts of one key. It is a multiple of every divisor of the filter.
pub(super) const AMOUNTS_PER_KEY: i64 = 60;
/// A value is an amount times this number, plus the number of its record.
pub(super) const MAX_RECORDS: i64 = 62;
/// How many elements a record adds to a collection, so that a few records make it spill.
pub(super) const ELEMENTS: i64 = 14;
const MAX_FIELDS: i64 = 5;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Flow {
    /// The first `filter` drops the amounts that are multiples of this number.
    pub(super) filter: i64,
    /// The `key_by` rotates the keys by this number.
    pub(super) shift: i64,
    pub(super) totals: Vec<Field>,
    /// The `filter` before the sink of `totals` drops the rows whose weight is a multiple of this number.
    pub(super) having: Option<i64>,
    /// `groups` adds up the weights of the rows of `totals`, by their remainder of a division by this number.
    pub(super) groups: Option<i64>,
    /// An aggregation whose result is a single value.
    pub(super) single: Option<Field>,
    pub(super) windows: Option<Windowed>,
    pub(super) is_on_disk: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Windowed {
    pub(super) size: i64,
    pub(super) every: i64,
    pub(super) grace: i64,
    pub(super) is_final: bool,
    /// The first is [`Field::RECORDS`].
    pub(super) fields: Vec<Field>,
}

/// The aggregations over the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Totals,
    Single,
    Windows,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Field {
    /// Fields with different numbers share neither a name nor an argument.
    pub(super) number: i64,
    pub(super) function: Function,
    /// Each field has two possible names, and two possible arguments.
    pub(super) is_renamed: bool,
    pub(super) has_other_argument: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Function {
    Sum,
    Max,
    CountDistinct,
    Collect,
}

impl Flow {
    pub(super) fn draw(rng: &World) -> Self {
        Self {
            filter: rng.within(3..7),
            shift: 0,
            totals: (0..rng.within(1..4)).map(|number| Field::draw(rng, number)).collect(),
            having: (rng.below(3) == 0).then(|| rng.within(2..5)),
            groups: (rng.below(2) == 0).then(|| rng.within(1..5)),
            single: (rng.below(3) == 0).then(|| Field::single(rng)),
            windows: (rng.below(2) == 0).then(|| Windowed::draw(rng)),
            is_on_disk: rng.below(8) == 0,
        }
    }

    /// Another flow, which differs in one place.
    pub(super) fn edited(&self, rng: &World) -> Self {
        let mut new = self.clone();
        while new == *self {
            match (rng.below(24), &mut new.windows) {
                (0, _) => new.filter = rng.within(3..7),
                (1, _) => new.shift = rng.within(0..KEYS),
                (2..=6, _) => edit_fields(rng, &mut new.totals, 0),
                (7, _) => new.having = (rng.below(3) > 0).then(|| rng.within(2..5)),
                (8 | 9, _) => new.groups = (rng.below(3) > 0).then(|| rng.within(1..5)),
                (10 | 11, _) => new.single = (rng.below(4) > 0).then(|| Field::single(rng)),
                (12, None) => new.windows = Some(Windowed::draw(rng)),
                (12, Some(_)) => new.windows = None,
                (13 | 14, Some(windows)) => edit_fields(rng, &mut windows.fields, 1),
                (15..=19, Some(windows)) => windows.grace = Windowed::draw(rng).grace,
                (_, Some(windows)) => Windowed { size: windows.size, every: windows.every, .. } = Windowed::draw(rng),
                (_, None) => {}
            }
        }
        new
    }

    /// Whether it has each of the optional stateful stages.
    pub(super) fn stages(&self) -> [bool; 3] {
        [self.groups.is_some(), self.single.is_some(), self.windows.is_some()]
    }

    /// Whether the service may refuse this flow with `error` after `old` has run. It does not migrate another `emit`,
    /// and only the CLI drops the results of a final window.
    pub(super) fn may_be_refused(&self, old: &Self, error: &str) -> bool {
        let both = self.windows.as_ref().zip(old.windows.as_ref());
        let has_other_emit = both.is_some_and(|(new, old)| new.is_final != old.is_final);
        has_other_emit && error.contains("stage `windows`")
    }

    /// The fields of a stage; none if the flow lacks the stage.
    pub(super) fn fields(&self, stage: Stage) -> &[Field] {
        match stage {
            Stage::Totals => &self.totals,
            Stage::Single => self.single.as_slice(),
            Stage::Windows => self.windows.as_ref().map_or(&[], |windows| &windows.fields),
        }
    }

    /// Applies the first `filter` and the `key_by`.
    pub(super) fn key(&self, value: i64) -> Option<String> {
        let amount = value / MAX_RECORDS;
        (amount % self.filter != 0).then(|| format!("k{}", (amount / AMOUNTS_PER_KEY + self.shift) % KEYS))
    }

    /// Applies the `filter` before the sink of `totals`.
    pub(super) fn shows(&self, row: &[i64]) -> bool {
        self.having.is_none_or(|divisor| weight(row) % divisor != 0)
    }
}

/// A number that depends on every field of a row.
pub(super) fn weight(row: &[i64]) -> i64 {
    row.iter().sum()
}

/// Edits one of the fields from position `first` on, or adds one.
fn edit_fields(rng: &World, fields: &mut Vec<Field>, first: usize) {
    let drawn = Field::draw(rng, rng.within(0..MAX_FIELDS));
    let position = first + rng.below(fields.len() - first);
    match rng.below(8) {
        0..=2 if fields.iter().all(|field| field.number != drawn.number) => {
            fields.insert(position + rng.below(2), drawn);
        }
        3 if fields.len() > first + 1 => _ = fields.remove(position),
        4 => fields[position].function = drawn.function,
        5 => fields[position].is_renamed ^= true,
        6 => fields[position].has_other_argument ^= true,
        7 => fields[first..].rotate_left(1),
        _ => {}
    }
}

impl Windowed {
    fn draw(rng: &World) -> Self {
        let every = [50, 100, 250, 350][rng.below(4)];
        let fields = (0..rng.within(1..3)).map(|number| Field::draw(rng, number));
        Self {
            size: if rng.below(4) == 0 { 2 * every } else { every },
            every,
            grace: [0, 0, 40, 600][rng.below(4)],
            is_final: rng.below(3) > 0,
            fields: [Field::RECORDS].into_iter().chain(fields).collect(),
        }
    }
}

impl Stage {
    pub(super) const ALL: [Self; 3] = [Self::Totals, Self::Single, Self::Windows];

    pub(super) fn name(self) -> &'static str {
        ["totals", "single", "windows"][self as usize]
    }

    pub(super) fn changelog(self) -> &'static str {
        ["totals-changelog", "single-changelog", "windows-changelog"][self as usize]
    }
}

impl Field {
    /// A sum with one bit for each record, which shows the records of a window.
    const RECORDS: Self = Self::new(MAX_FIELDS, Function::Sum);

    pub(super) const fn new(number: i64, function: Function) -> Self {
        Self { number, function, is_renamed: false, has_other_argument: false }
    }

    fn draw(rng: &World, number: i64) -> Self {
        Self::new(number, [Function::Sum, Function::Max, Function::CountDistinct, Function::Collect][rng.below(4)])
    }

    fn single(rng: &World) -> Self {
        let function = [Function::Sum, Function::Max, Function::CountDistinct][rng.below(3)];
        Self { has_other_argument: rng.below(3) == 0, ..Self::new(0, function) }
    }

    pub(super) fn name(self) -> String {
        format!("{}{}", if self.is_renamed { "renamed" } else { "field" }, self.number)
    }

    pub(super) fn divisor(self) -> i64 {
        11 + 2 * self.number + i64::from(self.has_other_argument)
    }

    pub(super) fn argument(self, value: i64) -> i64 {
        if self == Self::RECORDS { 1 << (value % MAX_RECORDS) } else { 1 + value % self.divisor() }
    }
}

impl Function {
    pub(super) fn name(self) -> &'static str {
        ["sum", "max", "count_distinct", "collect"][self as usize]
    }
}
