//! Timer-based shortage reminders for `inventory`. `cargo test -p warehouse-inventory` runs the tests.

use std::time::Duration;

use topology_runtime::stream::ProcessContext;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Emits the number of missing pieces two days after a shortage begins, and then daily until it ends.
pub fn overdue(missing: Option<i64>, state: &mut Option<i64>, stage: &mut ProcessContext<i64>) {
    match (missing, *state) {
        (Some(0), _) => {
            *state = None;
            stage.cancel_timer();
        }
        (Some(pieces), before) => {
            *state = Some(pieces);
            if before.is_none() {
                stage.set_timer(stage.time() + 2 * DAY);
            }
        }
        (None, pieces) => {
            stage.send(pieces.unwrap_or_default());
            stage.set_timer(stage.time() + DAY);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_shortage_does_not_postpone_the_timer() {
        let (mut state, mut stage) = (None, ProcessContext::new(0));
        overdue(Some(5), &mut state, &mut stage);
        let first = stage.timer();
        overdue(Some(7), &mut state, &mut stage);
        assert_eq!((state, stage.timer()), (Some(7), first));
        overdue(Some(0), &mut state, &mut stage);
        assert_eq!((state, stage.timer()), (None, None));
    }
}
