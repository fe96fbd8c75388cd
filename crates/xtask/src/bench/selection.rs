//! Parses the arguments of `cargo xtask bench`: names of benchmarks, each followed by any of its jobs.
//!
//! The jobs are listed here as well as in the drivers, so that a mistake is reported before anything is built.

/// Each benchmark with its jobs and options, in the order of a complete run.
const BENCHMARKS: [(&str, &[&str]); 12] = [
    ("lint", &["manifest", "queries", "lsp", "plan"]),
    ("codec", &[]),
    ("broker", &["embedded", "kafka"]),
    ("services", SERVICES),
    ("languages", LANGUAGES),
    ("streams", STREAMS),
    ("nexmark", NEXMARK),
    ("schema", &["engine", "against"]),
    ("registry", &["start", "failover", "lookups", "registrations"]),
    ("console", &["polling", "memory", "graph", "scan", "kafka"]),
    ("provision", &["resources", "connectors", "kafka", "--rtt=N", "--traffic"]),
    ("up", &["shop", "rust", "python"]),
];

const SERVICES: &[&str] = &[
    "produce",
    "process",
    "consume",
    "batch",
    "send",
    "embedded",
    "kafka",
    "--rtt=N",
    "--produce-delay=N",
    "--traffic",
    "--rounds=N",
    "--records=N",
];

const LANGUAGES: &[&str] = &[
    "python",
    "java",
    "await",
    "produce",
    "consume",
    "process",
    "--rtt=N",
    "--produce-delay=N",
    "--traffic",
    "--rounds=N",
    "--records=N",
];

const STREAMS: &[&str] = &[
    "filter",
    "filter-exactly",
    "join",
    "tumbling",
    "rekeyed",
    "wordcount",
    "stages",
    "latency",
    "latency-64",
    "merge-latency",
    "restore",
    "disk",
    "aggregates",
    "migrate",
    "scale",
    "--alone",
    "--disk",
    "--keys=N",
    "--rtt=N",
    "--produce-delay=N",
    "--traffic",
    "--rounds=N",
    "--records=N",
];

const NEXMARK: &[&str] = &[
    "q0", "q1", "q2", "q3", "q4", "q5", "q6", "q7", "q8", "q9", "q11", "q15", "q16", "q17", "q18", "q19", "q20",
    "--disk", "--reuse", "--alone", "--flink", "--sql", "--engine",
];

/// Each shorthand with the benchmark and the job that it stands for.
const SHORTHANDS: [(&str, &str, &str); 5] = [
    ("plan", "lint", "plan"),
    ("send", "services", "send"),
    ("aggregates", "streams", "aggregates"),
    ("disk", "streams", "disk"),
    ("nexmark-disk", "nexmark", "--disk"),
];

#[derive(Debug)]
pub(super) struct Selection<'a> {
    pub(super) name: &'a str,
    /// The jobs and options that follow the name. If no job is named, all jobs run.
    pub(super) jobs: Vec<&'a str>,
}

impl Selection<'_> {
    /// The named jobs, or else all. Valid only for benchmarks without options, because an option would count as a job.
    pub(super) fn jobs_or_all(&self) -> &[&str] {
        if self.jobs.is_empty() { jobs_of(self.name) } else { self.jobs.as_slice() }
    }
}

/// Returns the selected benchmarks, or all by default. A word such as `send` is read as a job of the preceding
/// benchmark if possible, and otherwise as a shorthand.
pub(super) fn parse<'a>(args: &[&'a str]) -> Result<Vec<Selection<'a>>, String> {
    if args.is_empty() {
        return Ok(BENCHMARKS.iter().map(|&(name, _)| Selection { name, jobs: Vec::new() }).collect());
    }
    let mut selections: Vec<Selection<'a>> = Vec::new();
    for &arg in args {
        match selections.last_mut() {
            Some(last) if jobs_of(last.name).iter().any(|job| is_job(job, arg)) => last.jobs.push(arg),
            last => {
                let preceding = last.map(|selection| selection.name);
                selections.push(benchmark(arg).ok_or_else(|| unknown(arg, preceding))?);
            }
        }
    }
    Ok(selections)
}

/// The `N` at the end of an option stands for a positive number.
fn is_job(job: &str, arg: &str) -> bool {
    let Some(option) = job.strip_suffix('N') else { return job == arg };
    arg.strip_prefix(option).is_some_and(|number| number.parse::<std::num::NonZeroU32>().is_ok())
}

fn benchmark(arg: &str) -> Option<Selection<'_>> {
    if BENCHMARKS.iter().any(|&(name, _)| name == arg) {
        return Some(Selection { name: arg, jobs: Vec::new() });
    }
    let &(_, name, job) = SHORTHANDS.iter().find(|&&(shorthand, ..)| shorthand == arg)?;
    Some(Selection { name, jobs: vec![job] })
}

fn jobs_of(benchmark: &str) -> &'static [&'static str] {
    BENCHMARKS.iter().find(|&&(name, _)| name == benchmark).map_or_default(|&(_, jobs)| jobs)
}

fn unknown(arg: &str, preceding: Option<&str>) -> String {
    let names = BENCHMARKS.map(|(name, _)| name).join(", ");
    let shorthands = SHORTHANDS.map(|(shorthand, ..)| shorthand).join(", ");
    let help = format!("  help: the benchmarks are {names}; the shorthands are {shorthands}");
    let Some(name) = preceding else { return format!("no benchmark `{arg}`\n{help}") };
    let jobs = match jobs_of(name) {
        [] => format!("`{name}` has no jobs"),
        jobs => format!("`{name}` takes {}", jobs.join(", ")),
    };
    format!("`{arg}` is neither a job of `{name}` nor a benchmark\n  help: {jobs}\n{help}")
}

#[cfg(test)]
mod tests {
    use super::{BENCHMARKS, parse};

    /// The selections of a command line, separated by semicolons.
    fn selected(line: &str) -> Result<String, String> {
        let args: Vec<&str> = line.split_whitespace().collect();
        let selections = parse(&args)?;
        let texts: Vec<String> = selections.iter().map(|one| format!("{}({})", one.name, one.jobs.join(" "))).collect();
        Ok(texts.join("; "))
    }

    #[test]
    fn no_arguments_select_every_benchmark() {
        assert_eq!(parse(&[]).unwrap().len(), BENCHMARKS.len());
    }

    #[test]
    fn jobs_belong_to_the_preceding_benchmark() {
        for (line, expected) in [
            ("lint codec", "lint(); codec()"),
            ("streams tumbling --alone nexmark q5", "streams(tumbling --alone); nexmark(q5)"),
            ("streams migrate --keys=500", "streams(migrate --keys=500)"),
            ("services send", "services(send)"),
            ("send embedded broker embedded", "services(send embedded); broker(embedded)"),
            ("nexmark-disk q11 disk", "nexmark(--disk q11); streams(disk)"),
        ] {
            assert_eq!(selected(line).unwrap(), expected);
        }
    }

    #[test]
    fn an_unknown_argument_is_an_error_that_lists_the_choices() {
        for (line, expected) in [
            ("tumbling", "no benchmark `tumbling`"),
            ("streams q5", "`streams` takes filter, "),
            ("streams migrate --keys=many", "--keys=N"),
            ("codec encode", "`codec` has no jobs"),
        ] {
            let message = selected(line).unwrap_err();
            assert!(message.contains(expected), "{message}");
        }
    }
}
