//! Times encoding and decoding of the shop's `order` with the generated code and with `apache-avro`.
//!
//! All contenders run in one process and take turns, so that what else the machine does hits them alike. Each sample
//! goes through all of [`orders::ORDERS`] distinct orders, so that the branch predictor cannot learn one by heart.
//! The minimum says what the code costs, the median what one gets; the ratios are the point, for absolute times are
//! the machine's.
//!
//! Run with `cargo xtask bench codec`.

mod orders;
mod oracle;
mod timing;

use std::hint::black_box;
use std::io::{self, Write};

use codec::Encode;

use oracle::Oracle;
use timing::{Contender, Timing};

/// What the others are compared with.
const PEER: &str = "apache-avro, serde";

fn main() -> io::Result<()> {
    let orders = orders::orders();
    let encoded: Vec<Vec<u8>> = orders.iter().map(codec::to_bytes).collect();
    let oracle = Oracle::new();
    let twins: Vec<oracle::Order> = encoded.iter().map(|bytes| oracle.decode_value(bytes)).collect();
    assert_agreement(&oracle, &twins, &encoded);

    let bytes: usize = encoded.iter().map(Vec::len).sum();
    let mut out = io::stdout().lock();
    writeln!(out, "order: {} distinct values, {} bytes on average", orders.len(), bytes / orders.len())?;
    report(&mut out, "encode", &encode(&orders, &oracle, &twins))?;
    report(&mut out, "decode", &decode(&orders, &encoded, &oracle))
}

/// A benchmark of code that does something else would be worth nothing.
fn assert_agreement(oracle: &Oracle, twins: &[oracle::Order], encoded: &[Vec<u8>]) {
    let mut buffer = Vec::new();
    for (twin, bytes) in twins.iter().zip(encoded) {
        buffer.clear();
        oracle.encode_value(twin, &mut buffer);
        assert_eq!(buffer, *bytes, "both write the same bytes");
    }
}

fn encode(orders: &[shop_events::Order], oracle: &Oracle, twins: &[oracle::Order]) -> Vec<(&'static str, Timing)> {
    let [mut ours, mut by_serde, mut by_value] = [const { Vec::new() }; 3];
    let generated = each("generated", orders, |order| {
        ours.clear();
        order.encode(&mut ours);
        black_box(&ours);
    });
    let generated_new = each("generated, new buffer", orders, |order| {
        black_box(codec::to_bytes(order));
    });
    let serde = each(PEER, twins, |twin| {
        by_serde.clear();
        oracle.encode_serde(twin, &mut by_serde);
        black_box(&by_serde);
    });
    let value = each("apache-avro, Value", twins, |twin| {
        by_value.clear();
        oracle.encode_value(twin, &mut by_value);
        black_box(&by_value);
    });
    timing::race(vec![generated, generated_new, serde, value], orders.len(), timing::SAMPLES)
}

fn decode(orders: &[shop_events::Order], encoded: &[Vec<u8>], oracle: &Oracle) -> Vec<(&'static str, Timing)> {
    let owned = each("generated", encoded, |bytes| {
        black_box(codec::from_bytes::<shop_events::Order>(bytes).is_ok());
    });
    // What an owned value costs at least: its texts and lists are allocated and freed.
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
        black_box(oracle.decode_serde(bytes));
    });
    let value = each("apache-avro, Value", encoded, |bytes| {
        black_box(oracle.decode_value(bytes));
    });
    timing::race(vec![owned, copy, view, view_and_lines, serde, value], encoded.len(), timing::SAMPLES)
}

/// A contender of which a sample does one operation for each item.
fn each<'a, T>(name: &'static str, items: &'a [T], mut run: impl FnMut(&'a T) + 'a) -> Contender<'a> {
    Contender::new(name, move || items.iter().for_each(&mut run))
}

/// Prints each contender and how many times quicker than [`PEER`] it is.
fn report(out: &mut impl Write, title: &str, timings: &[(&'static str, Timing)]) -> io::Result<()> {
    writeln!(out, "\n{title:<24} {:>10} {:>10} {:>14} {:>14}", "min ns", "median ns", "times (min)", "times (median)")?;
    let peer = timings.iter().find(|(name, _)| *name == PEER).map(|(_, timing)| *timing).unwrap_or_default();
    for (name, timing) in timings {
        let (min, median) = (peer.min / timing.min, peer.median / timing.median);
        writeln!(out, "{name:<24} {:>10.1} {:>10.1} {min:>14.2} {median:>14.2}", timing.min, timing.median)?;
    }
    Ok(())
}
