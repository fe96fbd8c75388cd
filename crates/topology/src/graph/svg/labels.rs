//! Spreads the labels between two layers so that none overlaps another.

/// Returns a centre for each wanted centre, so that any two are at least `pitch` apart and none is below `min`.
///
/// `wanted` must be sorted. A label gets `None` if it would be so far from its edge that it could be taken for another
/// edge's.
pub(super) fn spread(wanted: &[i64], pitch: i64, min: i64) -> Vec<Option<i64>> {
    let mut shown: Vec<usize> = (0..wanted.len()).collect();
    loop {
        let centres = pack(shown.iter().map(|index| wanted[*index]), pitch, min);
        let shift = |position: &usize| (centres[*position] - wanted[shown[*position]].max(min)).abs();
        if let Some(farthest) = (0..shown.len()).max_by_key(shift).filter(|position| shift(position) > pitch * 3 / 4) {
            shown.remove(farthest);
            continue;
        }
        let mut placed = vec![None; wanted.len()];
        for (index, centre) in shown.into_iter().zip(centres) {
            placed[index] = Some(centre);
        }
        return placed;
    }
}

/// Joins labels that overlap into runs, and centres each run on the positions that its labels want.
fn pack(wanted: impl Iterator<Item = i64>, pitch: i64, min: i64) -> Vec<i64> {
    // A run is the sum of the positions that its labels want for its first label, and their number.
    let start = |(sum, count): (i64, i64)| (sum / count).max(min);
    let mut runs: Vec<(i64, i64)> = Vec::new();
    for centre in wanted {
        let mut run = (centre, 1);
        while let Some((sum, count)) = runs.pop_if(|before| start(*before) + before.1 * pitch > start(run)) {
            run = (sum + run.0 - run.1 * count * pitch, count + run.1);
        }
        runs.push(run);
    }
    runs.into_iter().flat_map(|run| (0..run.1).map(move |rank| start(run) + rank * pitch)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn labels_move_only_as_far_as_they_must() {
        assert_eq!(spread(&[100, 100, 200], 32, 16), [Some(84), Some(116), Some(200)]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn labels_never_overlap(mut wanted in proptest::collection::vec(0..600_i64, 1..40)) {
            wanted.sort_unstable();
            let centres: Vec<i64> = spread(&wanted, 32, 16).into_iter().flatten().collect();
            prop_assert!(centres[0] >= 16 && centres.windows(2).all(|pair| pair[1] - pair[0] >= 32), "{:?}", centres);
        }
    }
}
