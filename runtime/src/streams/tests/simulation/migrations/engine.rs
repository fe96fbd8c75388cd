//! Runs a flow on the engine, as generated code would.

use std::cell::RefCell;
use std::rc::Rc;

use super::accumulator::Functions;
use super::build::{Build, GROUPS_CHANGELOG};
use super::flow::{Function, Stage, Windowed, weight};
use super::state::{Groups, Totals, Windowing};
use crate::streams::format::TableChanges;
use crate::streams::tests::simulation::pipelines::partial::Listed;
use crate::streams::tests::simulation::*;

/// A topic whose values are lists of numbers in JSON.
pub(super) type Sink = Topic<Utf8, Nullable<Utf8>>;

pub(super) const GROUP: &str = "migrated";
pub(super) const SOURCE: Topic<Utf8, Long> = Topic::new("source");
pub(super) const TOTALS_SINK: Sink = Topic::new("totals");
pub(super) const SINGLE_SINK: Sink = Topic::new("single");
pub(super) const GROUPS_SINK: Sink = Topic::new("groups");
/// Each row follows the number of the build that has written it, and the bounds of its window.
pub(super) const WINDOWS_SINK: Sink = Topic::new("windows");
const BY_KEY: Topic<Utf8, Long> = Topic::new("by-key-repartition");
const BY_GROUP: Topic<Utf8, TableChanges<Long, i64>> = Topic::new("by-group-repartition");
const BY_WINDOW: Topic<Utf8, Long> = Topic::new("by-window-repartition");

type Handled = Result<(), HandlerError>;

thread_local! {
    static INSTALLED: RefCell<Option<Rc<Build>>> = RefCell::default();
}

/// Sets the build whose code runs on this thread.
pub(super) fn install(build: &Rc<Build>) {
    INSTALLED.set(Some(Rc::clone(build)));
}

pub(super) fn installed() -> Rc<Build> {
    INSTALLED.with_borrow(Clone::clone).expect("a build is installed")
}

/// The topics of all flows.
pub(super) fn topics() -> Vec<&'static str> {
    let sinks = [TOTALS_SINK, SINGLE_SINK, GROUPS_SINK, WINDOWS_SINK].map(|sink| sink.name());
    let inputs = [SOURCE.name(), BY_KEY.name(), BY_GROUP.name(), BY_WINDOW.name()];
    [&sinks[..], &inputs, &Stage::ALL.map(Stage::changelog), &[GROUPS_CHANGELOG]].concat()
}

/// The processor of the installed build.
pub(super) fn processor() -> Processor {
    const WRITERS: &[Writer] = &[Writer { inputs: &["source"], after: &[] }];
    let build = installed();
    let base = Stage::Totals.changelog();
    let inputs = &["by-key-repartition"];
    let order =
        Watermark { stage: "totals", changelog: None, inputs, delay: 0, after: &[], drops_late: false, fire: None };
    let mut processor = Processor::new(INFO, GROUP).flow(SOURCE, source).repartition(BY_KEY).sink(TOTALS_SINK);
    let mut part = SubTopology::new().input(BY_KEY, totals);
    if build.flow.totals.iter().any(|field| field.function == Function::Collect) {
        part = part.watermark(order);
        processor = processor.shuffle(Shuffle { topic: BY_KEY.name(), writers: WRITERS, is_timed: false });
    }
    processor = processor.part(part).holds_back(build.holders);
    processor = processor.derivable(base, &[("totals-out", TOTALS_SINK.name())], |key, state: &mut Totals, output| {
        forward(stored_row(&state.totals, key, |_, kept| Some(kept.row()))?, totals_out, output)
    });
    if build.flow.single.is_some() {
        let results = [("single-out", SINGLE_SINK.name())];
        processor = processor.derivable(Stage::Single.changelog(), &results, |key, state: &mut Totals, output| {
            let single = state.single.as_ref().expect("the flow has the stage");
            forward(stored_row(single, key, |_, kept| Some(kept.row()))?, single_out, output)
        });
        processor = processor.sink(SINGLE_SINK);
    }
    if build.flow.groups.is_some() {
        let results = [("groups", GROUPS_CHANGELOG), ("groups-out", GROUPS_SINK.name())];
        processor = processor.derivable(base, &results, |key, state: &mut Totals, output| {
            forward(stored_row(&state.totals, key, |_, kept| Some(kept.row()))?, by_group, output)
        });
        processor = processor.part(SubTopology::new().input(BY_GROUP, groups)).repartition(BY_GROUP).sink(GROUPS_SINK);
    }
    let Some(Windowed { is_final, .. }) = build.flow.windows else { return processor };
    let watermark = Watermark {
        stage: "windows",
        changelog: Some(Stage::Windows.changelog()),
        inputs: &["by-window-repartition"],
        delay: 0,
        after: &[],
        drops_late: true,
        fire: if is_final { Some(tick) } else { None },
    };
    processor
        .part(SubTopology::new().input(BY_WINDOW.with_partials::<Listed>(), windows).watermark(watermark))
        .shuffle(Shuffle { topic: BY_WINDOW.name(), writers: WRITERS, is_timed: true })
        .repartition(BY_WINDOW)
        .sink(WINDOWS_SINK)
}

fn source(_: &str, value: &i64, output: &mut Output) -> Handled {
    let build = installed();
    let Some(key) = build.flow.key(*value) else { return Ok(()) };
    output.send(&BY_KEY, &key, value)?;
    match build.flow.windows {
        Some(Windowed { size, every, .. }) if size == every => {
            let add = |listed: &mut Listed, time| listed.0.push((time, *value));
            output.combine(&BY_WINDOW, (&key, value), (0, Grouping::Tumbling { size, offset: 0 }), add)
        }
        Some(_) => output.send(&BY_WINDOW, &key, value),
        None => Ok(()),
    }
}

fn totals(key: &str, value: &i64, state: &mut Totals, output: &mut Output) -> Handled {
    if let Some(single) = &mut state.single {
        let (kept, time) = single.update(key, output.time(), |kept| kept.add(*value));
        single_out(key, &Change { old: None, new: Some(kept.row()), time }, output)?;
    }
    let (kept, time) = state.totals.update(key, output.time(), |kept| kept.add(*value));
    let change = Change { new: Some(kept.row()), old: state.totals.previous().map(Functions::row), time };
    output.at(time, |output| {
        by_group(key, &change, output)?;
        totals_out(key, &change, output)
    })
}

type RowChange = Change<Vec<i64>>;

fn forward(
    row: Option<(String, RowChange)>,
    stage: fn(&str, &RowChange, &mut Output) -> Handled,
    output: &mut Output,
) -> Handled {
    row.map_or(Ok(()), |(key, change)| output.at(change.time, |output| stage(&key, &change, output)))
}

fn totals_out(key: &str, change: &RowChange, output: &mut Output) -> Handled {
    let shown = change.then(|row| installed().flow.shows(row).then(|| format!("{row:?}")));
    shown.map_or(Ok(()), |change| output.update(&TOTALS_SINK, key, &change.new))
}

fn single_out(key: &str, change: &RowChange, output: &mut Output) -> Handled {
    output.update(&SINGLE_SINK, key, &change.new.as_ref().map(|row| format!("{row:?}")))
}

fn by_group(_: &str, change: &RowChange, output: &mut Output) -> Handled {
    let Some((groups, change)) = installed().flow.groups.zip(change.then(|row| Some(weight(row)))) else {
        return Ok(());
    };
    let mut changes = change.by(|weight| (weight % groups).to_string());
    changes.try_for_each(|(group, change)| output.send(&BY_GROUP, &group, &change))
}

fn groups(key: &str, change: &Change<i64>, state: &mut Groups, output: &mut Output) -> Handled {
    let updated = state.0.update_by(key, output.time(), change, |(sum, rows)| {
        if let Some(weight) = change.old {
            sum.remove(weight);
            rows.remove("groups", || None);
        }
        if let Some(weight) = change.new {
            sum.add(weight);
            rows.add();
        }
    });
    let ((sum, rows), time) = updated.ok_or_else(|| unknown_row("groups"))?;
    let row = (!rows.is_empty()).then(|| format!("[{}]", sum.value()));
    if row.is_none() {
        state.0.remove(key, time);
    }
    output.at(time, |output| output.update(&GROUPS_SINK, key, &row))
}

fn windows(key: &str, value: &Subtotal<i64, Partial<Listed>>, state: &mut Windowing, output: &mut Output) -> Handled {
    let time = output.time();
    for window in state.store.of(time) {
        let (kept, _) = state.store.update(key, window, time, |kept| match value {
            Subtotal::One(value) => kept.add(*value),
            Subtotal::Of(partial) => partial.functions.0.iter().for_each(|(_, value)| kept.add(*value)),
        });
        if !state.is_final {
            windows_out(key, window, &kept.row(), output)?;
        }
    }
    if state.is_final { final_results(state, output).map(drop) } else { Ok(()) }
}

fn tick(time: i64, state: &mut Windowing, output: &mut Output) -> Result<bool, HandlerError> {
    state.store.pass(time);
    final_results(state, output)
}

fn final_results(state: &mut Windowing, output: &mut Output) -> Result<bool, HandlerError> {
    let mut has_emitted = false;
    while let Some(closed) = state.store.next_final() {
        has_emitted = true;
        output.at(closed.time, |output| windows_out(&closed.key, closed.window, &closed.value.row(), output))?;
    }
    Ok(has_emitted)
}

fn windows_out(key: &str, window: Window, row: &[i64], output: &mut Output) -> Handled {
    let numbers = [&[installed().number as i64, window.start.0, window.end.0], row].concat();
    output.send(&WINDOWS_SINK, key, &Some(format!("{numbers:?}")))
}
