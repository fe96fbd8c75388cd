//! The state of each sub-topology of the installed flow.

use super::accumulator::Functions;
use super::build::GROUPS_CHANGELOG;
use super::engine::installed;
use super::flow::{Stage, Windowed};
use crate::stream::aggregate::RowCount;
use crate::streams::operator::incremental::{Aggregation, Stored};
use crate::streams::tests::simulation::*;

pub(super) struct Totals {
    pub(super) totals: Incremental<Table<Utf8, Functions<{ Stage::Totals as usize }>>>,
    pub(super) single: Option<Incremental<Table<Utf8, Functions<{ Stage::Single as usize }>>>>,
}

pub(super) struct Groups(pub(super) Table<Utf8, (Sum<i64>, RowCount)>);

pub(super) struct Windowing {
    pub(super) store: Incremental<Windows<Utf8, Functions<{ Stage::Windows as usize }>>>,
    pub(super) is_final: bool,
}

fn incremental<S: Aggregation<Kept: Stored>>(store: S) -> Incremental<S> {
    let store = Incremental::new(store);
    if installed().flow.is_on_disk { store.logging_distinct_on_disk() } else { store.logging_distinct() }
}

impl State for Totals {
    fn new() -> Self {
        let build = installed();
        Self {
            totals: incremental(Table::new(build.fingerprint(Stage::Totals))),
            single: build.flow.single.map(|_| incremental(Table::new(build.fingerprint(Stage::Single)))),
        }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(Stage::Totals.changelog(), &mut self.totals);
        if let Some(single) = &mut self.single {
            visit(Stage::Single.changelog(), single);
        }
    }

    fn is_on_disk() -> bool {
        installed().flow.is_on_disk
    }

    fn schemas() -> Vec<StoreSchema> {
        installed().schemas(Stage::Totals)
    }

    fn identities() -> Vec<StoreIdentity> {
        installed().identities(&[Stage::Totals.changelog(), Stage::Single.changelog()])
    }
}

impl State for Groups {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(GROUPS_CHANGELOG, &mut self.0);
    }

    fn is_on_disk() -> bool {
        installed().flow.is_on_disk
    }

    fn identities() -> Vec<StoreIdentity> {
        installed().identities(&[GROUPS_CHANGELOG])
    }
}

impl State for Windowing {
    fn new() -> Self {
        let build = installed();
        let Windowed { size, every, grace, is_final, .. } =
            *build.flow.windows.as_ref().expect("the flow has the stage");
        let store = incremental(Windows::new(build.fingerprint(Stage::Windows), TimeWindows { size, every, grace }));
        Self { store: if is_final { store.emitting_final() } else { store }, is_final }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(Stage::Windows.changelog(), &mut self.store);
    }

    fn is_on_disk() -> bool {
        installed().flow.is_on_disk
    }

    fn schemas() -> Vec<StoreSchema> {
        installed().schemas(Stage::Windows)
    }

    fn identities() -> Vec<StoreIdentity> {
        installed().identities(&[Stage::Windows.changelog()])
    }
}
