//! Reads price files, which have a price, a date and a source for each region and item.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::fields::{Field, Fields, Shortened};
use super::unit;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::word::PriceFileVersion;
use crate::grammar::{Shape, Type, key};
use crate::pricing::{ITEMS, Price, Prices};
use crate::syntax::Tree;

const FILE: Shape = Shape {
    noun: "the price file",
    keys: &[key("version", Type::Integer, "The format version."), key("prices", Type::Any, "The items, by region.")],
    later: &[],
};
const PRICE: Shape = Shape {
    noun: "item",
    keys: &[
        key("price", Type::Number, "The price in US dollars."),
        key("date", Type::Text, "When it was published."),
        key("source", Type::Text, "Where it was published."),
    ],
    later: &[],
};

/// The highest accepted price in US dollars, far above any hourly or monthly price.
const MAX_PRICE: f64 = 1e9;

/// Reads as many prices of a file as possible; `None` if the file is not a mapping.
pub(crate) fn prices(tree: &Tree<'_>, findings: &mut Findings) -> Option<Prices> {
    let root = Fields::of_root(&FILE, tree.root()?, findings)?;
    if let Some(field) = root.require("version", "1", findings) {
        field.word::<PriceFileVersion>(findings);
    }
    let field = root.require("prices", "{ us-east-1: { ... } }", findings)?;
    let mut prices = BTreeMap::new();
    for region in field.named_entries(findings)? {
        let entries = region.named_entries(findings).unwrap_or_default();
        let read = entries.iter().filter_map(|entry| Some((item(entry, findings)?, price(entry, findings)?)));
        prices.insert(region.key.text().to_owned(), read.collect_map());
    }
    Some(Prices(prices))
}

fn item(entry: &Field<'_>, findings: &mut Findings) -> Option<String> {
    let text = entry.key.text();
    if ITEMS.iter().any(|(item, _)| *item == text) {
        return Some(text.to_owned());
    }
    let message = format!("`{}` is not a known price item", Shortened(text));
    let finding = Diagnostic::error("manifest::unknown-key", message)
        .label(entry.key.location(), "no such item")
        .note("The price would never be used.");
    let nearest = findings.nearest(text, ITEMS.iter().map(|(item, _)| *item));
    findings.push(match nearest {
        Some(nearest) => finding.help(format!("did you mean `{nearest}`?")).fix(entry.key.location(), nearest),
        None => finding.help("use a name that `topology cost --list-prices` shows"),
    });
    None
}

fn price(entry: &Field<'_>, findings: &mut Findings) -> Option<Price> {
    let fields = Fields::of_named(&PRICE, entry.key, entry.value, findings)?;
    let price = fields.require("price", "0.204", findings).and_then(|field| range(&field, findings));
    let date = fields.require("date", "2026-06-23", findings).and_then(|field| date(&field, findings));
    let source = fields.require("source", "our contract", findings).and_then(|field| field.prose(findings));
    let (least, most) = price?;
    Some(Price { least, most, date: date?, source: source? })
}

/// Reads `0.204`, `0.10..0.20`, or `200..` for a starting price.
fn range(field: &Field<'_>, findings: &mut Findings) -> Option<(f64, Option<f64>)> {
    const EXPECTED: &str = "a price in US dollars such as `0.204`, `0.10..0.20` or `200..`";
    let text = field.text(EXPECTED, findings)?.value;
    let dollars = |text: &str| {
        let is_decimal = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        text.parse::<f64>().ok().filter(|dollars| is_decimal && *dollars <= MAX_PRICE)
    };
    let range = match text.split_once("..") {
        None => dollars(text).map(|price| (price, Some(price))),
        Some((least, "")) => dollars(least).map(|least| (least, None)),
        Some((least, most)) => dollars(least).zip(dollars(most)).map(|(least, most)| (least, Some(most))),
    };
    let Some((least, most)) = range else {
        let message = format!("`price` of {} is `{}`, which is not a price", field.subject, Shortened(text));
        let finding = field.point(Diagnostic::error("manifest::wrong-type", message), "not an amount in dollars");
        findings.push(finding.help(format!("write {EXPECTED}")));
        return None;
    };
    if most.is_some_and(|most| most < least) {
        let message = format!("`price` of {} is a range that ends before it starts", field.subject);
        let finding = field.point(Diagnostic::error("manifest::empty-range", message), "an empty range");
        findings.push(finding.help("write the lower price first"));
        return None;
    }
    Some((least, most))
}

/// Reads a day, a month or a year.
fn date(field: &Field<'_>, findings: &mut Findings) -> Option<String> {
    let text = field.text("a date such as `2026-06-23`", findings)?.value;
    // Pads a month or a year to a full date.
    let rest = match text.len() {
        4 => "-01-01",
        7 => "-01",
        _ => "",
    };
    if unit::timestamp(&format!("{text}{rest}T00:00:00Z")).is_some() {
        return Some(text.to_owned());
    }
    let message = format!("`date` of {} is `{}`, which is not a date", field.subject, Shortened(text));
    let finding = field.point(Diagnostic::error("manifest::wrong-type", message), "not a date");
    findings.push(
        finding.help("write the date on which the price was published, such as `2026-06-23`, `2026-06` or `2026`"),
    );
    None
}
