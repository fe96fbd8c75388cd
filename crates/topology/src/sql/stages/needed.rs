//! Finds the steps and the exports that the result of a query depends on.

use std::collections::BTreeSet;

use crate::sql::expr::{Expr, Op, StepId};
use crate::sql::plan::{Action, Plan};

/// For each step, the positions of its needed exports; `None` if the step itself is not needed.
///
/// All aggregate functions are needed, so that the state of a subquery does not depend on the query around it.
pub(super) fn find(plan: &Plan, last: StepId) -> Vec<Option<BTreeSet<usize>>> {
    let mut exports: Vec<BTreeSet<usize>> = vec![BTreeSet::new(); plan.steps.len()];
    let mut steps = BTreeSet::from([last]);
    for (id, step) in plan.steps.iter().enumerate().rev() {
        if !steps.contains(&id) {
            continue;
        }
        steps.extend(&step.inputs);
        let kept =
            step.exports.iter().enumerate().filter(|(_, it)| it.is_pinned || matches!(it.value.op, Op::Aggregate(_)));
        exports[id].extend(kept.map(|(position, _)| position));
        let mut values: Vec<&Expr> = exports[id].iter().map(|position| &step.exports[*position].value).collect();
        match &step.action {
            Action::Filter(value) | Action::Aggregate { whole: Some(value), .. } => values.push(value),
            Action::KeyBy(mapping) | Action::Result(mapping) => {
                values.extend(mapping.assignments().iter().map(|it| &it.value));
            }
            Action::Join(join) => values.extend(join.on.iter().map(|(_, probe)| probe)),
            Action::Merge(maps) => {
                let read = exports[maps[0]].clone();
                for map in maps {
                    exports[*map].clone_from(&read);
                }
            }
            _ => {}
        }
        while let Some(value) = values.pop() {
            if let Op::Output(step, position) = value.op {
                exports[step].insert(position);
            }
            values.extend(&value.args);
        }
    }
    exports.into_iter().enumerate().map(|(id, exports)| steps.contains(&id).then_some(exports)).collect()
}
