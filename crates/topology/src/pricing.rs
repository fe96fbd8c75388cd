//! The Kafka providers and their prices, as data. `resolve` reads price files, and `cost` computes estimates.

use std::collections::BTreeMap;

/// A Kafka provider with known prices.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Provider {
    /// Amazon MSK with standard brokers.
    AwsMsk,
    /// Amazon MSK with Express brokers.
    AwsMskExpress,
    /// Amazon MSK Serverless.
    AwsMskServerless,
    /// Self-managed Apache Kafka on AWS.
    AwsSelfManaged,
    /// Confluent Cloud: the Basic or the Standard tier, whichever costs less in eCKUs (Confluent's capacity units).
    Confluent,
    /// Aiven for Apache Kafka.
    Aiven,
    /// Google Cloud Managed Service for Apache Kafka.
    Google,
    /// WarpStream.
    WarpStream,
}

impl Provider {
    /// All variants, in display order.
    pub const ALL: [Self; 8] = [
        Self::AwsMsk,
        Self::AwsMskExpress,
        Self::AwsMskServerless,
        Self::AwsSelfManaged,
        Self::Confluent,
        Self::Aiven,
        Self::Google,
        Self::WarpStream,
    ];

    /// Its name on the command line and in JSON output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::AwsMsk => "aws-msk",
            Self::AwsMskExpress => "aws-msk-express",
            Self::AwsMskServerless => "aws-msk-serverless",
            Self::AwsSelfManaged => "aws-self-managed",
            Self::Confluent => "confluent",
            Self::Aiven => "aiven",
            Self::Google => "google",
            Self::WarpStream => "warpstream",
        }
    }
}

/// The pseudo-region for prices that apply in every region.
pub const ANYWHERE: &str = "any";

/// Every price item that an estimate uses, with its billing unit.
pub const ITEMS: &[(&str, &str)] = &[
    ("aws.msk.m7g.large", "broker-hour"),
    ("aws.msk.m7g.xlarge", "broker-hour"),
    ("aws.msk.m7g.2xlarge", "broker-hour"),
    ("aws.msk.m7g.4xlarge", "broker-hour"),
    ("aws.msk.m7g.8xlarge", "broker-hour"),
    ("aws.msk.m7g.12xlarge", "broker-hour"),
    ("aws.msk.m7g.16xlarge", "broker-hour"),
    ("aws.msk.storage", "GiB-month"),
    ("aws.msk-express.m7g.large", "broker-hour"),
    ("aws.msk-express.m7g.xlarge", "broker-hour"),
    ("aws.msk-express.m7g.2xlarge", "broker-hour"),
    ("aws.msk-express.m7g.4xlarge", "broker-hour"),
    ("aws.msk-express.m7g.8xlarge", "broker-hour"),
    ("aws.msk-express.m7g.12xlarge", "broker-hour"),
    ("aws.msk-express.m7g.16xlarge", "broker-hour"),
    ("aws.msk-express.storage", "GiB-month"),
    ("aws.msk-express.written", "GiB"),
    ("aws.msk-serverless.cluster", "hour"),
    ("aws.msk-serverless.partition", "partition-hour"),
    ("aws.msk-serverless.written", "GiB"),
    ("aws.msk-serverless.read", "GiB"),
    ("aws.msk-serverless.storage", "GiB-month"),
    ("aws.ec2.m5.large", "machine-hour"),
    ("aws.ec2.m5.xlarge", "machine-hour"),
    ("aws.ec2.t3.medium", "machine-hour"),
    ("aws.ebs.gp3", "GiB-month"),
    ("aws.load-balancer", "hour"),
    ("aws.load-balancer.capacity", "capacity unit and month"),
    ("aws.zones", "GiB"),
    ("aws.internet.first-10-tb", "GB"),
    ("aws.internet.next-40-tb", "GB"),
    ("aws.internet.next-100-tb", "GB"),
    ("aws.internet.more", "GB"),
    ("google.kafka.compute", "DCU-hour"),
    ("google.kafka.disk", "GiB-month"),
    ("google.kafka.storage", "GiB-month"),
    ("google.kafka.zones", "GiB"),
    ("google.machine", "machine-hour"),
    ("google.load-balancer", "hour"),
    ("google.internet", "GB"),
    ("confluent.basic.unit", "eCKU-hour"),
    ("confluent.basic.traffic", "GiB"),
    ("confluent.basic.storage", "GiB-month"),
    ("confluent.standard.unit", "eCKU-hour"),
    ("confluent.standard.traffic", "GiB"),
    ("confluent.standard.storage", "GiB-month"),
    ("aiven.startup", "month"),
    ("aiven.business", "month"),
    ("aiven.premium", "month"),
    ("warpstream.cluster", "15 minutes"),
    ("warpstream.agent", "machine-hour"),
    ("warpstream.storage", "GiB-month"),
];

/// One price in US dollars.
#[derive(Clone, Debug, PartialEq)]
pub struct Price {
    /// The lower bound.
    pub least: f64,
    /// The upper bound; `None` if only a starting price is published.
    pub most: Option<f64>,
    /// When it was published: `2026-06-23`, `2026-06` or `2026`.
    pub date: String,
    /// The source of the price.
    pub source: String,
}

/// Prices by region and item.
#[derive(Clone, Debug, Default)]
pub struct Prices(pub(crate) BTreeMap<String, BTreeMap<String, Price>>);

impl Prices {
    /// Overrides these prices with those of `others`.
    pub fn with(mut self, others: Self) -> Self {
        for (region, prices) in others.0 {
            self.0.entry(region).or_default().extend(prices);
        }
        self
    }

    /// The regions that have prices, except [`ANYWHERE`].
    pub fn regions(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|region| *region != ANYWHERE)
    }

    /// Every price with its region and item.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str, &Price)> {
        self.0.iter().flat_map(|(region, prices)| {
            prices.iter().map(move |(item, price)| (region.as_str(), item.as_str(), price))
        })
    }

    /// Whether a region has prices for a provider. `prefix` is the common prefix of that provider's items.
    pub(crate) fn has(&self, region: &str, prefix: &str) -> bool {
        self.0.get(region).is_some_and(|prices| prices.keys().any(|item| item.starts_with(prefix)))
    }

    /// The price of an item in a region, if it is known.
    pub fn find(&self, region: &str, item: &str) -> Option<&Price> {
        [region, ANYWHERE].into_iter().find_map(|region| self.0.get(region)?.get(item))
    }
}
