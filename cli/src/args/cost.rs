//! Arguments of `cost`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use topology::cost::Provider;

use super::{Endpoints, Format, duration};

#[derive(Debug, Args)]
#[command(after_help = "The estimate uses the `traffic` of each topic in the manifest, such as\n  \
                        orders: { value: order, traffic: { rate: 500/s, peak: 3, size: 300B } }\n\n\
                        Examples:\n  \
                        topology cost\n  \
                        topology cost --provider aws-msk --explain\n  \
                        topology cost --diff main")]
pub(crate) struct CostArgs {
    /// Only this provider. Can be repeated.
    #[arg(long = "provider", value_name = "NAME", value_parser = provider())]
    pub(crate) providers: Vec<Provider>,
    /// Region whose prices to use. Default: us-east-1, or us-central1 for Google.
    #[arg(long, value_name = "NAME")]
    pub(crate) region: Option<String>,
    /// File with prices that override the published ones.
    #[arg(long, value_name = "FILE")]
    pub(crate) prices: Option<PathBuf>,
    /// Monthly internet egress in GB, for example to customers or a CDN.
    #[arg(long, value_name = "GB", default_value_t = 0)]
    pub(crate) internet: u32,
    /// Measure the throughput of topics on the running cluster over this period. Default: 10s.
    #[arg(long, value_name = "DURATION", value_parser = duration, num_args = 0..=1, default_missing_value = "10s")]
    pub(crate) measured: Option<Duration>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Compare with the manifest at a git revision.
    #[arg(long, value_name = "REVISION", conflicts_with = "measured")]
    pub(crate) diff: Option<String>,
    /// Show the formula and the price source of each line item.
    #[arg(long)]
    pub(crate) explain: bool,
    /// List all prices instead of estimating.
    #[arg(long, conflicts_with_all = ["providers", "explain", "internet", "measured", "diff"])]
    pub(crate) list_prices: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

fn provider() -> impl clap::builder::TypedValueParser<Value = Provider> {
    let names = Provider::ALL.map(Provider::as_str);
    PossibleValuesParser::new(names).try_map(|name| {
        let found = Provider::ALL.into_iter().find(|provider| provider.as_str() == name);
        found.ok_or("no such provider")
    })
}
