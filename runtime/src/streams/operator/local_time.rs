//! Converts between event time and the local time in which tumbling and hopping windows are aligned.
//!
//! Local time never runs backwards here: it stands still while clocks repeat an hour, so the windows of a key do not interleave.
//! Generated code lists the transitions of a time zone, so a result does not depend on the time zone database of a machine.

/// A change of a time zone's offset from UTC: when it happens, in seconds since 1970, and the new offset in seconds.
pub type Transition = (i64, i32);

/// A time zone, and a fixed shift within it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LocalTime {
    /// In ascending order; empty for UTC. The offset of the first transition also applies to earlier times.
    pub(super) transitions: &'static [Transition],
    /// The offset of the window starts from the multiples of their interval, in milliseconds.
    pub(super) shift: i64,
}

impl LocalTime {
    /// The local time of an instant.
    #[inline]
    pub(super) fn of(self, time: i64) -> i64 {
        if self.transitions.is_empty() { time.saturating_sub(self.shift) } else { self.of_in_zone(time) }
    }

    #[inline(never)]
    fn of_in_zone(self, time: i64) -> i64 {
        let passed = self.transitions.partition_point(|transition| start(*transition) <= time);
        let local = match self.transitions[..passed] {
            [.., previous, current] => time.saturating_add(offset(current)).max(start(current) + offset(previous) - 1),
            _ => time.saturating_add(self.transitions.first().copied().map_or(0, offset)),
        };
        local.saturating_sub(self.shift)
    }

    /// The first instant at which the local time is at least `local`.
    #[inline]
    pub(super) fn instant(self, local: i64) -> i64 {
        let local = local.saturating_add(self.shift);
        self.transitions.split_first().map_or(local, |(first, later)| self.instant_in_zone(local, first, later))
    }

    #[inline(never)]
    fn instant_in_zone(self, local: i64, first: &Transition, later: &[Transition]) -> i64 {
        let mut passed = later.partition_point(|transition| start(*transition) + offset(*transition) <= local);
        // In a repeated hour, the earlier offset reaches the time first.
        if passed > 0 && local < start(later[passed - 1]) + offset(self.transitions[passed - 1]) {
            passed -= 1;
        }
        let instant = local.saturating_sub(offset(later[..passed].last().copied().unwrap_or(*first)));
        // A local time in a skipped hour maps to the instant of the transition.
        later.get(passed).map_or(instant, |next| instant.min(start(*next)))
    }
}

fn start((seconds, _): Transition) -> i64 {
    seconds * 1000
}

fn offset((_, seconds): Transition) -> i64 {
    i64::from(seconds) * 1000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_local_time_maps_to_its_earliest_instant() {
        let zone = LocalTime { transitions: &[(0, 1), (10, 3), (20, 1), (30, -2), (40, 5)], shift: 500 };
        let locals: Vec<i64> = (0..50_000).map(|time| zone.of(time)).collect();
        assert!(locals.is_sorted());
        for local in 1000..50_000 {
            let first = locals.partition_point(|other| *other < local);
            assert_eq!(zone.instant(local), i64::try_from(first).unwrap(), "{local}");
        }
    }
}
