//! Times encoding and decoding of the shop's `order` with the generated code and with `apache-avro`.
//!
//! All candidates run interleaved in one process, so that background load affects them equally. Each sample processes
//! all [`orders::ORDERS`] distinct orders, so that the branch predictor cannot memorize a single order. The minimum
//! approximates the cost of the code itself, and the median is the typical time. Compare the ratios, because the
//! absolute times depend on the machine.
//!
//! Run with `cargo xtask bench codec`.

mod orders;
mod baseline;
mod timing;

use std::hint::black_box;
use std::io::{self, Write};

use codec::Encode;

use baseline::Baseline;
use timing::{Candidate, Timing};

/// The candidate that the others are compared with.
const PEER: &str = "apache-avro, serde";

fn main() -> io::Result<()> {
    let orders = orders::orders();
    let encoded: Vec<Vec<u8>> = orders.iter().map(codec::to_bytes).collect();
    let baseline = Baseline::new();
    let baseline_orders: Vec<baseline::Order> = encoded.iter().map(|bytes| baseline.decode_value(bytes)).collect();
    assert_agreement(&baseline, &baseline_orders, &encoded);

    let bytes: usize = encoded.iter().map(Vec::len).sum();
    let mut out = io::stdout().lock();
    writeln!(out, "order: {} distinct values, {} bytes on average", orders.len(), bytes / orders.len())?;
    report(&mut out, "encode", &encode(&orders, &baseline, &baseline_orders))?;
    report(&mut out, "decode", &decode(&orders, &encoded, &baseline))
}

/// Checks that both libraries encode the same bytes, without which the comparison would be meaningless.
fn assert_agreement(baseline: &Baseline, baseline_orders: &[baseline::Order], encoded: &[Vec<u8>]) {
    let mut buffer = Vec::new();
    for (order, bytes) in baseline_orders.iter().zip(encoded) {
        buffer.clear();
        baseline.encode_value(order, &mut buffer);
        assert_eq!(buffer, *bytes, "both libraries must write the same bytes");
    }
}

fn encode(
    orders: &[shop_events::Order],
    baseline: &Baseline,
    baseline_orders: &[baseline::Order],
) -> Vec<(&'static str, Timing)> {
    let [mut ours, mut by_serde, mut by_value] = [const { Vec::new() }; 3];
    let generated = each("generated", orders, |order| {
        ours.clear();
        order.encode(&mut ours);
        black_box(&ours);
    });
    let generated_new = each("generated, new buffer", orders, |order| {
        black_box(codec::to_bytes(order));
    });
    let serde = each(PEER, baseline_orders, |order| {
        by_serde.clear();
        baseline.encode_serde(order, &mut by_serde);
        black_box(&by_serde);
    });
    let value = each("apache-avro, Value", baseline_orders, |order| {
        by_value.clear();
        baseline.encode_value(order, &mut by_value);
        black_box(&by_value);
    });
    timing::interleave(vec![generated, generated_new, serde, value], orders.len(), timing::SAMPLES)
}

fn decode(orders: &[shop_events::Order], encoded: &[Vec<u8>], baseline: &Baseline) -> Vec<(&'static str, Timing)> {
    let owned = each("generated", encoded, |bytes| {
        black_box(codec::from_bytes::<shop_events::Order>(bytes).is_ok());
    });
    // A lower bound for any owned value: allocating and freeing its strings and lists.
    let copy = each("clone of the value", orders, |order| {
        black_box(order.clone());
    });
    let view = each("view", encoded, |bytes| {
        black_box(&codec::view::<shop_events::Order>(bytes));
    });
    let view_and_lines = each("view, its lines read", encoded, |bytes| {
        for line in codec::view::<shop_events::Order>(bytes).expect("the bytes are an order").lines {
            black_box(line);
        }
    });
    let serde = each(PEER, encoded, |bytes| {
        black_box(baseline.decode_serde(bytes));
    });
    let value = each("apache-avro, Value", encoded, |bytes| {
        black_box(baseline.decode_value(bytes));
    });
    timing::interleave(vec![owned, copy, view, view_and_lines, serde, value], encoded.len(), timing::SAMPLES)
}

/// A candidate that runs one operation on each item per sample.
fn each<'a, T>(name: &'static str, items: &'a [T], mut run: impl FnMut(&'a T) + 'a) -> Candidate<'a> {
    Candidate::new(name, move || items.iter().for_each(&mut run))
}

/// Prints the times of each candidate, and its speedup over [`PEER`].
fn report(out: &mut impl Write, title: &str, timings: &[(&'static str, Timing)]) -> io::Result<()> {
    writeln!(out, "\n{title:<24} {:>10} {:>10} {:>14} {:>14}", "min ns", "median ns", "ratio (min)", "ratio (median)")?;
    let peer = timings.iter().find(|(name, _)| *name == PEER).map_or_default(|(_, timing)| *timing);
    for (name, timing) in timings {
        let (min, median) = (peer.min / timing.min, peer.median / timing.median);
        writeln!(out, "{name:<24} {:>10.1} {:>10.1} {min:>14.2} {median:>14.2}", timing.min, timing.median)?;
    }
    Ok(())
}
