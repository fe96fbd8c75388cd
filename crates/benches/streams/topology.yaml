# The services that `cargo xtask bench streams` compares with Kafka Streams.
topology: jobs
version: 1

runtime: { path: ../.. }

environments:
  bench: { cluster: { provider: external, bootstrap_servers: "127.0.0.1:9092", brokers: 1 } }

defaults:
  topics: { partitions: 3, replication_factor: 1 }

topics:
  lines:    { value: string }
  words:    { key: string, value: long }
  readings: { key: string, value: long }
  sums:     { key: string, value: long }
  regrouped: { key: string, value: long }
  orders:   { key: string, value: long }
  users:    { key: string, value: string, cleanup: compact }
  sold:     { key: string, value: string }
  events:   { value: string }
  filtered: { value: string }
  filtered-exactly: { value: string }
  ticks:    { value: string }
  relayed:  { value: string }
  wide-ticks:   { key: string, value: string, partitions: 64 }
  wide-relayed: { key: string, value: string, partitions: 64 }
  relayed-by-key: { key: string, value: string }
  rekeyed-ticks: { value: string }
  joined-ticks:  { value: string }
  labels:   { key: string, value: string, cleanup: compact }
  members:  { key: string, value: long, cleanup: compact }
  commands: { key: string, value: long }
  decided:  { key: string, value: long, retention: forever }
  openings: { key: string, value: long }
  opened:   { key: string, value: long, retention: forever }
  history:  { key: string, value: long, retention: forever }
  baseline-events:   { key: string, value: long }
  baseline-balances: { key: string, value: long, cleanup: compact }
  visits:   { value: string, partitions: 12 }
  visit-counts: { key: string, value: long, partitions: 12 }
  few:      { key: string, value: long }
  many:     { key: string, value: long }
  left:     { key: string, value: long }

producers:
  filler: { topics: [lines, readings, orders, users, events, ticks, wide-ticks, rekeyed-ticks, joined-ticks, labels, members, visits, few, many, commands, openings, history, baseline-events, baseline-balances] }

aggregates:
  account: { commands: commands, events: decided, state: long, functions: account.rs }
  owner:   { commands: openings, events: opened, state: long, functions: owner.rs }

processors:
  wordcount:
    flow:
      lines:   { source: lines }
      words:   { from: lines, flat_map: "event.split(' ')", into: string }
      by-word: { from: words, key_by: event }
      counts:  { from: by-word, aggregate: count(), into: long }
      out:     { from: counts, sink: words }
  tumbling:
    flow:
      readings: { source: readings }
      minutes:  { from: readings, window: { tumbling: 1m }, aggregate: sum(event), into: long }
      out:      { from: minutes, sink: sums }
  rekeyed:
    flow:
      readings: { source: readings }
      by-value: { from: readings, key_by: event.to_string() }
      minutes:  { from: by-value, window: { tumbling: 1m }, aggregate: sum(event), into: long }
      out:      { from: minutes, sink: regrouped }
  join:
    flow:
      orders: { source: orders }
      users:  { table: users }
      sold:   { from: orders, join: users, into: string, map: "format!(\"{other}|{event}\")" }
      out:    { from: sold, sink: sold }
  filter:
    flow:
      events: { source: events }
      even:   { from: events, filter: "event.as_bytes()[10] % 2 == 0" }
      upper:  { from: even, into: string, map: event.to_uppercase() }
      out:    { from: upper, sink: filtered }
  filter-exactly:
    guarantee: exactly_once
    flow:
      events: { source: events }
      even:   { from: events, filter: "event.as_bytes()[10] % 2 == 0" }
      upper:  { from: even, into: string, map: event.to_uppercase() }
      out:    { from: upper, sink: filtered-exactly }
  relay:
    guarantee: exactly_once
    flow:
      ticks: { source: ticks }
      even:  { from: ticks, filter: "event.as_bytes()[10] % 2 == 0" }
      upper: { from: even, into: string, map: event.to_uppercase() }
      out:   { from: upper, sink: relayed }
  relay-64:
    guarantee: exactly_once
    flow:
      ticks: { source: wide-ticks }
      even:  { from: ticks, filter: "event.as_bytes()[10] % 2 == 0" }
      upper: { from: even, into: string, map: event.to_uppercase() }
      out:   { from: upper, sink: wide-relayed }
  relay-rekeyed:
    flow:
      ticks:     { source: rekeyed-ticks }
      even:      { from: ticks, filter: "event.as_bytes()[10] % 2 == 0" }
      by-number: { from: even, key_by: "event[..10].to_owned()" }
      firsts:    { from: by-number, dedupe: 1ms }
      out:       { from: firsts, sink: relayed-by-key }
  relay-joined:
    flow:
      ticks:     { source: joined-ticks }
      even:      { from: ticks, filter: "event.as_bytes()[10] % 2 == 0" }
      by-number: { from: even, key_by: "event[..10].to_owned()" }
      labels:    { table: labels }
      labelled:  { from: by-number, join: labels, kind: left, into: string, map: "format!(\"{event}{}\", other.unwrap_or_default())" }
      out:       { from: labelled, sink: relayed-by-key }
  scale:
    flow:
      visits:  { source: visits }
      by-page: { from: visits, key_by: event }
      counts:  { from: by-page, aggregate: count(), into: long }
      out:     { from: counts, sink: visit-counts }
  members:
    flow:
      members: { table: members }
  disk-table:
    store: disk
    flow:
      members: { table: members }
  disk-windows:
    store: disk
    flow:
      members: { source: members }
      hours:   { from: members, window: { tumbling: 1h, grace: 1h }, aggregate: sum(event), into: long }
  disk-dedupe:
    store: disk
    flow:
      members: { source: members }
      firsts:  { from: members, dedupe: 2h }
      none:    { from: firsts, filter: event < 0 }
      out:     { from: none, sink: left }
  disk-join:
    store: disk
    flow:
      members: { source: members }
      few:     { source: few }
      pairs:   { from: members, join: few, within: 2h, into: long, map: event + other }
      out:     { from: pairs, sink: left }
  ledger:
    flow:
      history:  { source: history }
      balances: { from: history, aggregate: sum(event), into: long }
  stages:
    doc: A chain of one stage and a chain of nine, to measure the cost of an additional stage. The last filter of each drops every record.
    flow:
      few:     { source: few }
      none:    { from: few, filter: event == 7 }
      out:     { from: none, sink: left }
      many:    { source: many }
      first:   { from: many, filter: event != 1 }
      second:  { from: first, into: long, map: event.wrapping_mul(event).wrapping_add(1) }
      third:   { from: second, filter: event != 3 }
      fourth:  { from: third, into: long, map: event.wrapping_mul(event).wrapping_add(1) }
      fifth:   { from: fourth, filter: event != 5 }
      sixth:   { from: fifth, into: long, map: event.wrapping_mul(event).wrapping_add(1) }
      seventh: { from: sixth, filter: event != 7 }
      eighth:  { from: seventh, into: long, map: event.wrapping_mul(event).wrapping_add(1) }
      last:    { from: eighth, filter: event == 7 }
      others:  { from: last, sink: left }

consumers:
  reader: { topics: [words, sums, regrouped, sold, filtered, filtered-exactly, relayed, wide-relayed, relayed-by-key, visit-counts, left, decided, opened, baseline-events, baseline-balances] }
