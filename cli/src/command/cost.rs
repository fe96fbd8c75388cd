//! `cost`: estimates the monthly cost of the system for each provider.

mod document;
mod measured;
mod text;

use std::path::Path;

use topology::cost::{self, Estimate, Load, Prices, Provider};
use topology::internal::ir::{Environment, Topology};

use crate::args::{CostArgs, Format};
use crate::baseline;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::{self, Project};
use crate::terminal::Terminal;

pub(crate) fn run(args: &CostArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let prices = prices(args.prices.as_deref(), scope.terminal)?;
    if args.list_prices {
        scope.terminal.result(&text::prices(&prices));
        return Ok(ExitStatus::Clean);
    }
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let load = Load { internet: args.internet.into(), ..topology.cost_load() };
    let load = match args.measured {
        Some(period) => measured::load(load, period, &project, args, scope)?,
        None if load.is_idle() => return Err(without_traffic(&project, topology)),
        None => load,
    };
    let estimator = Estimator { load, prices, region: args.region.clone() };
    let mut report = estimator.estimate(&args.providers)?;
    if let Some(revision) = &args.diff {
        compare(&mut report, &estimator, revision, (&project, topology.environment(scope.global.env.as_deref())))?;
    }
    scope.terminal.result(&match args.format {
        Format::Human => text::report(topology, &estimator, &report, args.explain),
        Format::Json => format!("{:#}\n", document::of(topology, &estimator, &report)),
    });
    Ok(ExitStatus::Clean)
}

#[derive(Debug)]
struct CostReport {
    /// One for each provider that has prices in the region; never empty.
    estimates: Vec<Estimate>,
    baseline: Option<Baseline>,
}

/// The estimates of the same providers for another revision.
#[derive(Debug)]
struct Baseline {
    revision: String,
    estimates: Vec<Estimate>,
}

/// Adds the estimates for a revision, with the same prices.
fn compare(
    report: &mut CostReport,
    estimator: &Estimator,
    revision: &str,
    (project, environment): (&Project, Option<&Environment>),
) -> Result<(), Failure> {
    let old = baseline::load(project, revision)?;
    let Some(topology) = old.topology.as_ref().filter(|_| old.is_whole()) else {
        return Err(Failure::usage(format!("the manifest has errors at revision `{revision}`"))
            .help("compare with a revision that `topology lint` accepts"));
    };
    let topology = topology.with_environment(environment.map(|environment| environment.name.as_str()));
    let load = Load { internet: estimator.load.internet, ..topology.cost_load() };
    if load.is_idle() {
        return Err(Failure::usage(format!("no topic has `traffic` at revision `{revision}`"))
            .help("compare with a revision that declares `traffic`"));
    }
    let old = report.estimates.iter().filter_map(|now| estimator.of(now.provider, &load));
    report.baseline = Some(Baseline { revision: revision.to_owned(), estimates: old.collect() });
    Ok(())
}

#[derive(Debug)]
struct Estimator {
    load: Load,
    prices: Prices,
    region: Option<String>,
}

impl Estimator {
    /// Estimates the cost for each of `providers`, or for all providers if the list is empty.
    fn estimate(&self, providers: &[Provider]) -> Result<CostReport, Failure> {
        let providers = if providers.is_empty() { &Provider::ALL[..] } else { providers };
        if let Some(region) = &self.region
            && !self.prices.regions().any(|known| known == region)
        {
            let regions: Vec<&str> = self.prices.regions().collect();
            return Err(Failure::usage(format!("there are no prices for region `{region}`")).help(format!(
                "choose one of {}, or supply its prices with `--prices FILE`; `--list-prices` shows the items",
                regions.join(", ")
            )));
        }
        let estimates: Vec<_> = providers.iter().filter_map(|provider| self.of(*provider, &self.load)).collect();
        if estimates.is_empty() {
            let region = self.region.as_deref().unwrap_or_default();
            return Err(Failure::usage(format!("`{}` has no prices in `{region}`", providers[0].as_str()))
                .help("omit `--region`, or supply prices with `--prices FILE`"));
        }
        Ok(CostReport { estimates, baseline: None })
    }

    fn of(&self, provider: Provider, load: &Load) -> Option<Estimate> {
        cost::estimate(provider, load, &self.prices, self.region.as_deref())
    }
}

/// The published prices, overridden by those in a file.
fn prices(file: Option<&Path>, terminal: Terminal) -> Result<Prices, Failure> {
    let published = Prices::published();
    let Some(file) = file else { return Ok(published) };
    let name = file.display().to_string();
    let text = project::read_file(file)
        .map_err(|error| Failure::usage(format!("the price file `{name}` could not be read")).because(&error))?;
    let own = Prices::read(&name, text).map_err(|misread| {
        terminal.findings(&misread.sources, &misread.diagnostics);
        Failure::findings("the price file has errors; nothing was estimated")
    })?;
    Ok(published.with(own))
}

fn without_traffic(project: &Project, topology: &Topology) -> Failure {
    let Some(topic) = topology.managed_topics().next() else {
        let own = if topology.topics.is_empty() { "topics" } else { "topics other than external ones" };
        return Failure::findings(format!("the manifest has no {own}, so there is nothing to estimate"));
    };
    let line = project.sources.line_column(topic.declared).line;
    let file = project.sources.get(topic.declared.file).path();
    Failure::findings("no topic declares `traffic`, so the cost cannot be estimated").help(format!(
        "add it to your topics, for example to `{}` on line {line} of {file}:\n\
         traffic: {{ rate: 100/s, size: 300B }}",
        topic.name
    ))
}
