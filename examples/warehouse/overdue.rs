//! Timer-based shortage reminders for `inventory`. `cargo test -p warehouse-inventory` runs the tests.

use std::time::Duration;

use topology_runtime::stream::Stage;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Emits the number of missing pieces two days after a shortage begins, and then daily until it ends.
pub fn overdue(missing: Option<i64>, kept: &mut Option<i64>, stage: &mut Stage<i64>) {
    match (missing, *kept) {
        (Some(0), _) => {
            *kept = None;
            stage.sleep();
        }
        (Some(pieces), before) => {
            *kept = Some(pieces);
            if before.is_none() {
                stage.wake_at(stage.time() + 2 * DAY);
            }
        }
        (None, pieces) => {
            stage.send(pieces.unwrap_or_default());
            stage.wake_at(stage.time() + DAY);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_shortage_does_not_postpone_the_timer() {
        let (mut kept, mut stage) = (None, Stage::new(0));
        overdue(Some(5), &mut kept, &mut stage);
        let first = stage.wakes_at();
        overdue(Some(7), &mut kept, &mut stage);
        assert_eq!((kept, stage.wakes_at()), (Some(7), first));
        overdue(Some(0), &mut kept, &mut stage);
        assert_eq!((kept, stage.wakes_at()), (None, None));
    }
}
