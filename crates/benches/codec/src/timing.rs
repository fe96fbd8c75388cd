//! Times several candidates, interleaving their samples.

use std::time::Instant;

/// The number of samples for each candidate of a fast operation.
pub(crate) const SAMPLES: usize = 400;

pub(crate) struct Candidate<'a> {
    name: &'static str,
    run: Box<dyn FnMut() + 'a>,
}

impl<'a> Candidate<'a> {
    /// `run` performs all operations of one sample.
    pub(crate) fn new(name: &'static str, run: impl FnMut() + 'a) -> Self {
        Self { name, run: Box::new(run) }
    }
}

/// The time per operation, in nanoseconds.
#[derive(Clone, Copy, Default)]
pub(crate) struct Timing {
    /// From the fastest sample.
    pub(crate) min: f64,
    /// From the median sample.
    pub(crate) median: f64,
}

/// Takes `count` samples of each candidate, round-robin. `operations` is the number of operations in one sample.
pub(crate) fn interleave(
    mut candidates: Vec<Candidate<'_>>,
    operations: usize,
    count: usize,
) -> Vec<(&'static str, Timing)> {
    let mut samples: Vec<Vec<f64>> = vec![Vec::with_capacity(count); candidates.len()];
    for _ in 0..count {
        for (candidate, samples) in candidates.iter_mut().zip(&mut samples) {
            let start = Instant::now();
            (candidate.run)();
            samples.push(start.elapsed().as_secs_f64() * 1e9);
        }
    }
    let timing = |mut samples: Vec<f64>| {
        samples.sort_by(f64::total_cmp);
        let of = |index: usize| samples.get(index).copied().unwrap_or_default() / to_f64(operations);
        Timing { min: of(0), median: of(count / 2) }
    };
    candidates.into_iter().map(|candidate| candidate.name).zip(samples.into_iter().map(timing)).collect()
}

fn to_f64(count: usize) -> f64 {
    u32::try_from(count).map_or(f64::NAN, f64::from)
}
