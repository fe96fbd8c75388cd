//! Finds stages that read updates and cannot produce the result that SQL would.
//!
//! Wherever the existing state allows it, generated code retracts the previous version of a row. These rules report the
//! remaining cases, which need an additional state store or a different flow. The findings are warnings, so that a
//! manifest for an earlier release still passes `lint`. The CLI refuses to deploy a flow with [`UPDATES_AS_RECORDS`],
//! unless the manifest allows that code.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Aggregate, ChangelogMode, Deletion, Function, Join, Operation, Outcome, Processor, Retractions, RowKey, Stage,
    StageId, Topology, Updates,
};
use crate::rule::Rule;
use crate::source::Spanned;

/// An example manifest with these stages downstream of a stream of sales.
macro_rules! sales {
    ($($stage:literal),*) => {
        concat!(
            "topics:\n  sales: { key: string, value: long }\n  report: { key: string, value: long, cleanup: compact }\n",
            "producers: { till: { topics: [sales] } }\nconsumers: { board: { topics: [report] } }\n",
            "processors:\n  report:\n    idle: 1m\n    flow:\n      sales: { source: sales }\n",
            $("      ", $stage, "\n",)*
            "      out: { from: result, sink: report }\n",
        )
    };
}

/// The code for a stage that treats updates as new records. Although it is a warning, it stops a deployment unless the
/// manifest allows it.
pub const UPDATES_AS_RECORDS: &str = "flow::updates-as-records";

const AS_RECORDS: Rule = Rule {
    code: UPDATES_AS_RECORDS,
    severity: Severity::Warning,
    summary: "An aggregate or a join that treats every update of a row as a new record.",
    why: "The output of a table, of an aggregate and of an eager window is updating: each value replaces an earlier one. A stage \
          that cannot retract the earlier value includes all intermediate values in its result. `to_stream` states that this is \
          intended. `up` and `apply` refuse the manifest until the finding is fixed or allowed.",
    example: sales!(
        "minutes: { from: sales, window: { tumbling: 1m }, aggregate: count(), into: long }",
        "result: { from: minutes, window: { tumbling: 1h, emit: final }, aggregate: first(event), into: long }"
    ),
    fix: sales!(
        "minutes: { from: sales, window: { tumbling: 1m, emit: final }, aggregate: count(), into: long }",
        "result: { from: minutes, window: { tumbling: 1h, emit: final }, aggregate: first(event), into: long }"
    ),
};

const DELETION: Rule = Rule {
    code: "flow::wrong-deletion",
    severity: Severity::Warning,
    summary: "A stage that leaves a deleted row in a compacted topic or a table, or deletes a row that still exists.",
    why: "A filter deletes a row that no longer passes only if it knows the previous version of the row, and a merge deletes a key \
          correctly only if it knows the rows of its other inputs. A `to_table` stores them.",
    example: sales!(
        "sums: { from: sales, aggregate: sum(event), into: long }",
        "hourly: { from: sums, dedupe: 1h }",
        "calm: { from: hourly, suppress: 1m }",
        "result: { from: calm, filter: event < 0 }"
    ),
    fix: sales!(
        "sums: { from: sales, aggregate: sum(event), into: long }",
        "hourly: { from: sums, dedupe: 1h }",
        "calm: { from: hourly, suppress: 1m }",
        "calm-table: { to_table: calm }",
        "result: { from: calm-table, filter: event < 0 }"
    ),
};

const SUPPRESS: Rule = Rule {
    code: "flow::suppress-of-several",
    severity: Severity::Warning,
    summary: "A `suppress` whose input can have several rows or windows for a key.",
    why: "`suppress` emits the last value of each key. It distinguishes windows only if just filters and maps are \
          between it and the aggregate. Otherwise one window or row replaces the others.",
    example: sales!(
        "minutes: { from: sales, window: { tumbling: 1m }, aggregate: count(), into: long }",
        "shops: { from: minutes, key_by: \"&key[..2]\" }",
        "result: { from: shops, suppress: 5m }"
    ),
    fix: sales!(
        "minutes: { from: sales, window: { tumbling: 1m }, aggregate: count(), into: long }",
        "calm: { from: minutes, suppress: 5m }",
        "result: { from: calm, key_by: \"&key[..2]\" }"
    ),
};

pub(super) const RULES: &[Rule] = &[AS_RECORDS, DELETION, SUPPRESS];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        let retractions = topology.retractions(processor);
        for (index, stage) in processor.flow.iter().enumerate() {
            let context = StageContext { processor, retractions: &retractions, id: StageId(index), stage };
            findings.extend(match &stage.operation {
                Operation::Aggregate(aggregate) => {
                    context.updating_inputs().find_map(|input| context.aggregate(aggregate, &input))
                }
                Operation::Join(Join { within: Some(_), .. }) => {
                    context.updating_inputs().find_map(|input| context.stream_join(&input))
                }
                Operation::Join(join) => context.lookup(join),
                Operation::Filter { .. } => context.filter().or_else(|| context.filter_of_merge()),
                Operation::KeyBy { .. } => context.key_by(),
                Operation::Merge => context.merge(),
                Operation::Suppress { .. } => context.suppress(),
                _ => None,
            });
        }
    }
}

struct StageContext<'p> {
    processor: &'p Processor,
    retractions: &'p Retractions,
    id: StageId,
    stage: &'p Stage,
}

struct UpdatingInput<'p> {
    position: usize,
    id: Spanned<StageId>,
    stage: &'p Stage,
    updates: Updates,
    origin: &'p Stage,
}

impl<'p> StageContext<'p> {
    fn mode(&self, stage: StageId) -> ChangelogMode {
        self.retractions.modes[stage.0]
    }

    fn updating_inputs(&self) -> impl Iterator<Item = UpdatingInput<'p>> {
        self.stage.inputs.iter().enumerate().filter_map(|(position, id)| {
            let updates = self.mode(id.value).updates()?;
            let [stage, origin] = [id.value, updates.origin].map(|stage| self.processor.stage(stage));
            Some(UpdatingInput { position, id: Spanned::new(id.value, id.location), stage, updates, origin })
        })
    }

    fn first_input(&self) -> Option<UpdatingInput<'p>> {
        self.updating_inputs().next().filter(|input| input.position == 0)
    }

    fn aggregate(&self, aggregate: &Aggregate, input: &UpdatingInput<'p>) -> Option<Diagnostic> {
        // Other rules check the aggregation of a table, and report errors.
        if input.updates.is_table {
            return None;
        }
        let retracts = self.retractions.are_consumed_by(self.id);
        let function = aggregate.results.iter().find_map(|(_, outcome)| {
            let Outcome::Function { function, .. } = outcome else { return None };
            let is_right = (retracts && (outcome.can_forget() || function.retracts_with_all_values()))
                || self.processor.ignores_earlier_versions(self.id, outcome, &self.retractions.modes);
            (outcome.input() == Some(input.position) && !is_right).then_some(*function)
        })?;
        let is_windowed = aggregate.window.as_ref().is_some_and(|window| !input.updates.stay_within(window));
        let fix = match function {
            _ if input.is_of_windows() => input.emit_final(),
            _ if self.stage.is_cogroup() => "aggregate each input separately, and `join` the results".to_owned(),
            _ if is_windowed => format!("put the `window` and the functions on the input of `{}`", input.origin.name),
            _ if input.updates.retractions_lost_in.is_some() => self.restore_retractions(input),
            Function::Fold => "add `remove = ...` to the `fold`, such as `remove = before - amount`".to_owned(),
            _ => format!("use `collect`, and compute `{}` from the list in a `map`", function.name()),
        };
        let (function, name) = (function.name(), &self.stage.name);
        let message =
            format!("`{function}` of stage `{name}` includes every intermediate value of `{}`", input.origin.name);
        Some(self.as_records(message, input, &fix).note("It cannot retract a value when an update replaces it."))
    }

    fn stream_join(&self, input: &UpdatingInput<'_>) -> Option<Diagnostic> {
        // Other rules report an error for `within` with a table on the `join` side, and for a join of a re-keyed table.
        if input.updates.is_table && (input.position == 1 || input.updates.row_key != RowKey::Key) {
            return None;
        }
        let fix = match input.position {
            _ if input.is_of_windows() => input.emit_final(),
            1 if input.updates.is_queryable => "remove `within` to join the current row".to_owned(),
            _ => "make both inputs tables with `to_table`, and remove `within`".to_owned(),
        };
        let message = format!("stage `{}` joins every intermediate value of `{}`", self.stage.name, input.origin.name);
        Some(self.as_records(message, input, &fix).note("A stream-stream join never retracts a result."))
    }

    fn lookup(&self, join: &Join) -> Option<Diagnostic> {
        let input = self.first_input().filter(|input| !input.updates.is_table)?;
        let table = self.stage.inputs.get(1).filter(|table| self.mode(table.value).is_queryable())?;
        if self.mode(self.id).retractable().is_some() {
            return None;
        }
        let (name, table) = (&self.stage.name, &self.processor.stage(table.value).name);
        // With a global or versioned table, and for windows, a lookup is the intended behaviour.
        if join.is_global || input.updates.is_queryable || input.is_of_windows() {
            return None;
        }
        let fix = match input.updates.row_key {
            RowKey::Regrouped => "join before the `key_by`, and give the join its expression as `on`".to_owned(),
            _ => to_table(input.stage),
        };
        let message = format!("stage `{name}` misses the changes of table `{table}`");
        let note =
            format!("It looks `{table}` up only when `{}` changes, so its result becomes stale.", input.stage.name);
        Some(self.as_records(message, &input, &fix).note(note))
    }

    fn filter(&self) -> Option<Diagnostic> {
        let input = self.first_input().filter(|input| input.updates.retractions_lost_in.is_some())?;
        self.retractions.stores_deletions(self.id).then(|| {
            let fix = if input.is_of_windows() { input.emit_final() } else { self.restore_retractions(&input) };
            self.deletion(format!("stage `{}` does not delete a row that no longer passes", self.stage.name), &input)
                .note("The last value that passed stays in the compacted topic or the table downstream.")
                .help(format!("{fix}{}", or_to_stream(input.stage)))
        })
    }

    /// Reports a filter downstream of a merge. The filter sees one row at a time, so it can delete a key for which
    /// another input of the merge still has a row.
    fn filter_of_merge(&self) -> Option<Diagnostic> {
        let input = self.first_input().filter(|input| input.updates.row_key == RowKey::Merged)?;
        self.retractions.stores_deletions(self.id).then(|| {
            self.deletion(format!("stage `{}` can delete a key that still has a row", self.stage.name), &input)
                .note(
                    "If two inputs of the merge have a row for one key, the tombstone for one also deletes the other.",
                )
                .help("filter each input of the `merge`, and merge the results")
        })
    }

    /// Reports a `key_by` that leaves stale rows. Several rows can share a new key, so `key_by` emits no tombstone for
    /// the previous key when a row moves.
    fn key_by(&self) -> Option<Diagnostic> {
        let input = self.first_input().filter(|_| self.retractions.stores_deletions(self.id))?;
        (input.updates.is_table || !self.stage.keeps_rows_of(input.origin)).then(|| {
            self.deletion(format!("stage `{}` leaves rows under their previous key", self.stage.name), &input)
                .note("When a row is deleted or gets another key, its last value stays in the compacted topic or the table downstream.")
                .help(format!(
                    "aggregate the rows of each new key, for example with `collect`{}",
                    or_to_stream(input.stage)
                ))
        })
    }

    /// Reports a merge of two branches of one table, where one branch's tombstone can arrive after the other branch's
    /// new value. That can happen if the merge can neither recompute both branches together nor look up their rows.
    fn merge(&self) -> Option<Diagnostic> {
        let own = self.mode(self.id).updates().filter(|_| self.retractions.stores_deletions(self.id))?;
        let inputs: Vec<UpdatingInput<'_>> = self.updating_inputs().collect();
        let is_ordered = |one: &UpdatingInput<'_>, other: &UpdatingInput<'_>| match own.retractions_lost_in {
            None => {
                (one.updates.is_queryable && other.updates.is_queryable)
                    || self.processor.stores_of(one.id.value) == self.processor.stores_of(other.id.value)
            }
            Some(_) => [(one, other), (other, one)].iter().any(|(branch, filter)| {
                matches!(branch.stage.operation, Operation::Else) && branch.stage.inputs[0].value == filter.id.value
            }),
        };
        let mut deleting = inputs.iter().filter(|input| input.updates.deletion == Deletion::Tombstone);
        let (one, other) = deleting.find_map(|one| {
            let mut others = inputs.iter().filter(|other| other.position != one.position);
            Some((one, others.find(|other| other.updates.origin == one.updates.origin && !is_ordered(one, other))?))
        })?;
        let (first, second) = (&one.stage.name, &other.stage.name);
        let fix = if one.updates.is_queryable && other.updates.is_queryable {
            format!(
                "merge them first, as in `rows: {{ merge: [{first}, {second}] }}`, and merge that stage with the others"
            )
        } else {
            format!("put a `to_table` between each of `{first}` and `{second}` and this stage")
        };
        Some(
            self.deletion(
                format!("stage `{}` can delete a row that moves from `{first}` to `{second}`", self.stage.name),
                one,
            )
            .note("The tombstone from one input can arrive after the new value from the other.")
            .help(fix),
        )
    }

    fn suppress(&self) -> Option<Diagnostic> {
        let input = self.stage.inputs.first().filter(|_| self.processor.windows_before(self.stage).is_none())?;
        let upstream = self.processor.walk_back(input.value, |stage| !stage.operation.has_state());
        let windows = upstream.into_iter().map(|id| self.processor.stage(id)).find(|stage| stage.window().is_some());
        let rows = self.first_input().filter(|input| input.updates.row_key == RowKey::Regrouped);
        let (what, origin) = windows.map(|stage| ("windows", stage)).or(rows.map(|input| ("rows", input.origin)))?;
        Some(
            SUPPRESS
                .finding(format!("stage `{}` emits only one of the {what} that share a key", self.stage.name))
                .label(self.stage.declared, "one value for each key")
                .label(origin.declared, format!("several {what} of this stage can have the same key there"))
                .note("The others are lost.")
                .help(format!("move the `suppress` upstream, so that it has `from: {}`", origin.name)),
        )
    }

    /// The help text for restoring the retractions that an upstream stage has lost.
    fn restore_retractions(&self, input: &UpdatingInput<'_>) -> String {
        let lost_in = input.updates.retractions_lost_in.unwrap_or(input.id.value);
        let stage = self.processor.stage(lost_in);
        match self.mode(lost_in).updates().map(|updates| updates.row_key) {
            Some(RowKey::Regrouped) => {
                format!("move `{}` upstream of the `key_by` or `flat_map`, and add a `to_table` after it", stage.name)
            }
            _ => to_table(stage),
        }
    }

    fn as_records(&self, message: String, input: &UpdatingInput<'_>, fix: &str) -> Diagnostic {
        self.labelled(AS_RECORDS.finding(message), input).help(format!("{fix}{}", or_to_stream(input.stage)))
    }

    fn deletion(&self, message: String, input: &UpdatingInput<'_>) -> Diagnostic {
        self.labelled(DELETION.finding(message), input)
    }

    fn labelled(&self, finding: Diagnostic, input: &UpdatingInput<'_>) -> Diagnostic {
        let finding = finding
            .label(input.id.location, "this input is updating")
            .label(input.origin.declared, "each value of this stage replaces an earlier one");
        match input.updates.retractions_lost_in {
            Some(stage) => finding.label(self.processor.stage(stage).declared, "this stage emits no retractions"),
            None => finding,
        }
    }
}

impl UpdatingInput<'_> {
    fn is_of_windows(&self) -> bool {
        self.origin.window().is_some()
    }

    fn emit_final(&self) -> String {
        format!("add `emit: final` to the `window` of `{}`", self.origin.name)
    }
}

fn to_table(Stage { name, .. }: &Stage) -> String {
    format!("add `{name}-table: {{ to_table: {name} }}` and read that instead of `{name}`")
}

fn or_to_stream(Stage { name, .. }: &Stage) -> String {
    format!("; if each update should count as a record, read `{name}-updates: {{ to_stream: {name} }}`")
}
