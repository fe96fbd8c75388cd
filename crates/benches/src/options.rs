//! Reads the command line of a driver: the names of jobs, and options that start with `--`.
//!
//! `cargo xtask bench` has already rejected unknown arguments.

use std::env;
use std::num::NonZeroU32;

/// Whether the command line has this job or flag.
pub fn has(name: &str) -> bool {
    env::args().skip(1).any(|arg| arg == name)
}

/// Whether a job runs: it is named, or no job is.
pub fn is_selected(job: &str) -> bool {
    has(job) || env::args().skip(1).all(|arg| arg.starts_with("--"))
}

/// The named ones of `choices`, or all of them if none is named.
pub fn select<T: Copy>(choices: &[T], name: impl Fn(T) -> &'static str) -> Vec<T> {
    let named: Vec<T> = choices.iter().copied().filter(|&choice| has(name(choice))).collect();
    if named.is_empty() { choices.to_vec() } else { named }
}

/// How often each side runs, if `--rounds=N` is given.
pub fn rounds() -> Option<u32> {
    number("--rounds")
}

/// The number of measured records of a run, if `--records=N` is given.
pub fn records() -> Option<u32> {
    number("--records")
}

/// The value of an option of the form `--name=N`.
///
/// # Panics
///
/// If the value is not a positive number.
pub fn number(option: &str) -> Option<u32> {
    let value = env::args().find_map(|arg| Some(arg.strip_prefix(option)?.strip_prefix('=')?.parse::<NonZeroU32>()))?;
    Some(value.unwrap_or_else(|_| panic!("{option} takes a positive number")).get())
}
