//! Remembers which jobs of a long tier have passed, so that a run continues after an interruption or a failure.
//!
//! A result counts only for the sources that gave it, and is forgotten when all jobs of its run have passed.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use super::job::Job;
use crate::shell;

pub(super) struct Progress {
    file: PathBuf,
    sources: String,
    passed: BTreeSet<String>,
    /// The jobs of this run, including those that it skips.
    selected: BTreeSet<String>,
}

impl Progress {
    /// Removes the jobs that have already passed, and the setup that only they need.
    pub(super) fn resume(file: PathBuf, sources: String, jobs: &mut Vec<Job>) -> Self {
        let text = shell::read(&file).unwrap_or_default();
        let names = text.strip_prefix(&format!("{sources}\n")).unwrap_or_default().lines();
        let passed: BTreeSet<String> = names.map(str::to_owned).collect();
        let selected: BTreeSet<String> = jobs.iter().map(|job| job.name.clone()).collect();
        // A job that others wait for has an output that they use.
        let is_pending = |job: &&Job| !job.is_setup && !passed.contains(&job.name);
        let mut needed: BTreeSet<String> = jobs.iter().filter(is_pending).map(|job| job.name.clone()).collect();
        while let Some(name) = jobs
            .iter()
            .filter(|job| needed.contains(&job.name))
            .flat_map(|job| &job.after)
            .find(|it| !needed.contains(*it))
        {
            needed.insert(name.clone());
        }
        jobs.retain(|job| needed.contains(&job.name));
        if jobs.len() < selected.len() {
            let count = passed.intersection(&selected).count();
            eprintln!("\n== {count} jobs have passed with these sources; to repeat them, delete {}", file.display());
        }
        Self { file, sources, passed, selected }
    }

    pub(super) fn pass(&mut self, job: &str) -> Result<(), String> {
        self.passed.insert(job.to_owned());
        self.save()
    }

    /// Ends a run in which every job has passed.
    pub(super) fn complete(mut self) -> Result<(), String> {
        self.passed = &self.passed - &self.selected;
        self.save()
    }

    fn save(&self) -> Result<(), String> {
        let text: String = [&self.sources].into_iter().chain(&self.passed).map(|line| format!("{line}\n")).collect();
        let partial = self.file.with_extension("partial");
        shell::write(&partial, &text)?;
        fs::rename(partial, &self.file).map_err(|error| format!("`{}` cannot be written: {error}", self.file.display()))
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::super::job::Expected;
    use super::super::tiers::Tier;
    use super::*;

    #[test]
    fn a_run_continues_only_with_the_same_sources_and_until_it_is_complete() {
        let directory = tempfile::tempdir().unwrap();
        let resume = |sources: &str| {
            let job = |name: &str| Job::new(name, Tier::Full, Command::new("true"), Expected::Success);
            let a = Job { after: vec!["build".to_owned()], ..job("a") };
            let mut jobs = vec![Job { is_setup: true, ..job("build") }, a, job("b")];
            let progress = Progress::resume(directory.path().join("passed"), sources.to_owned(), &mut jobs);
            (progress, Vec::from_iter(jobs.into_iter().map(|job| job.name)))
        };
        resume("old").0.pass("build").unwrap();
        assert_eq!(resume("old").1, ["build", "a", "b"]);
        resume("old").0.pass("a").unwrap();
        assert_eq!(resume("old").1, ["b"]);
        assert_eq!(resume("new").1, ["build", "a", "b"]);
        resume("old").0.complete().unwrap();
        assert_eq!(resume("old").1, ["build", "a", "b"]);
    }
}
