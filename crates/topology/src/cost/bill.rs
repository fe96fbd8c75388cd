//! The lines of an estimate. Each is a quantity times a price, so that the explanation matches the calculation.

use std::ops::Add;

use super::load::TopicLoad;
use super::price::{ITEMS, Price, Prices};

/// A cost category.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// Brokers, and the machines of services.
    Compute,
    /// Disks and object storage.
    Storage,
    /// The load balancer in front of the services.
    LoadBalancer,
    /// Produced, consumed, cross-zone and internet traffic.
    Network,
}

/// A range of US dollars per month.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Amount {
    /// The lower bound.
    pub least: f64,
    /// The upper bound; `None` if the price is unpublished, or if only a starting price is published.
    pub most: Option<f64>,
}

/// One line of a bill.
#[derive(Clone, Debug)]
pub struct Line {
    /// Its cost category.
    pub part: Part,
    /// The billed service.
    pub what: &'static str,
    /// Factors whose product is the quantity.
    pub factors: Vec<Factor>,
    /// The price item; see [`ITEMS`].
    pub item: &'static str,
    /// Its price, if published.
    pub price: Option<Price>,
    /// How the cost is divided among topics.
    pub share: Share,
}

/// A number with its unit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Factor {
    /// The number.
    pub value: f64,
    /// The unit.
    pub what: &'static str,
}

/// The measure by which a line is divided among topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Share {
    /// Bytes produced.
    Written,
    /// Bytes consumed.
    Read,
    /// Bytes produced and consumed.
    Moved,
    /// Bytes stored, in one replica.
    Stored,
    /// Bytes stored, in all replicas.
    Replicated,
    /// Partitions, including replicas.
    Partitions,
    /// The line is a cost of running services, and is not attributed to topics.
    Services,
}

/// Collects the lines of one bill, and looks up their prices.
#[derive(Debug)]
pub(super) struct Bill<'p> {
    pub(super) prices: &'p Prices,
    pub(super) region: &'p str,
    pub(super) lines: Vec<Line>,
}

impl<'p> Bill<'p> {
    pub(super) fn new(prices: &'p Prices, region: &'p str) -> Self {
        Self { prices, region, lines: Vec::new() }
    }

    /// Adds a line, unless its quantity is zero.
    pub(super) fn add(&mut self, part: Part, what: &'static str, item: &'static str, share: Share, of: &[Quantity]) {
        let factors: Vec<Factor> = of.iter().map(|(value, what)| Factor { value: *value, what }).collect();
        let price = self.prices.find(self.region, item).cloned();
        let line = Line { part, what, factors, item, price, share };
        if line.quantity() > 0.0 {
            self.lines.push(line);
        }
    }
}

/// A number with its unit.
pub(super) type Quantity = (f64, &'static str);

impl Amount {
    /// Whether both bounds are equal.
    pub fn is_exact(self) -> bool {
        self.most == Some(self.least)
    }
}

impl Add for Amount {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        let most = self.most.zip(other.most).map(|(one, other)| one + other);
        Self { least: self.least + other.least, most }
    }
}

impl std::iter::Sum for Amount {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        amounts.fold(Self { least: 0.0, most: Some(0.0) }, Add::add)
    }
}

impl Line {
    /// The billed quantity.
    pub fn quantity(&self) -> f64 {
        self.factors.iter().map(|factor| factor.value).product()
    }

    /// The cost of the line.
    pub fn amount(&self) -> Amount {
        let quantity = self.quantity();
        match &self.price {
            Some(price) => Amount { least: price.least * quantity, most: price.most.map(|most| most * quantity) },
            None => Amount { least: 0.0, most: None },
        }
    }

    /// The billing unit, such as `broker-hour`.
    pub fn unit(&self) -> &'static str {
        ITEMS.iter().find(|(item, _)| *item == self.item).map_or("", |(_, unit)| unit)
    }
}

impl Share {
    /// The weight of a topic when the cost of a line is divided among topics.
    pub(super) fn of(self, topic: &TopicLoad) -> f64 {
        match self {
            Self::Written => topic.written,
            Self::Read => topic.read(),
            Self::Moved => topic.written + topic.read(),
            Self::Stored => topic.stored(),
            Self::Replicated => topic.stored() * f64::from(topic.replicas),
            Self::Partitions => topic.all_replicas(),
            Self::Services => 0.0,
        }
    }
}
