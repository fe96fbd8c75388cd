topology: awkward
version: 1
environments:
  local: { cluster: { provider: kafka, version: "4.3.1", brokers: 1, coordination: kraft } }
defaults:
  topics: { partitions: 1, replication_factor: 1 }
schemas:
  message: { file: message.avsc }
  small: { file: small.avsc }
  sums: { file: sums.avsc }
  note: { file: note.json }
topics:
  a.b: { key: string, value: message, doc: "Two lines:\n    the second is indented, <tagged> and [linked]; see https://example.com/docs." }
  a-b: { key: string, value: message }
  type: { key: message, value: string }
  self: { key: int, value: long }
  2024-orders: { value: bytes }
  orderEvents: { key: long, value: int }
  bytes: { key: bytes, value: bytes }
  tables: { key: string, value: message, cleanup: compact }
  copies: { key: string, value: message, cleanup: compact }
  smalls: { key: string, value: small, cleanup: compact }
  texts: { key: string, value: string, cleanup: compact }
  a-b-small: { key: string, value: small }
  sums: { key: string, value: sums }
  numbers: { key: string, value: int, cleanup: compact }
  asked: { key: bytes, value: string }
  answered: { key: bytes, value: string, retention: forever }
  keyless: { key: string, value: long, null_keys: true }
  keyless-even: { key: string, value: long, null_keys: true }
  keyless-odd: { key: string, value: long, null_keys: true }
producers:
  caller: { topics: [asked] }
  message: { topics: [a.b, a-b, type, self, 2024-orders, orderEvents, bytes, tables, texts, numbers], doc: "Sends `everything`." }
  f: { topics: [a.b], settings: { rate: 10 } }
  outbox: { topics: [a.b, type, self, 2024-orders, tables, numbers], outbox: postgres, was: old, doc: Inserts `everything`. }
consumers:
  type: { topics: [smalls, answered], doc: A keyword. }
  context: { topics: [a.b, a-b, type, self, 2024-orders, orderEvents, bytes, tables, texts, numbers] }
  tokio: { topics: [copies], start: latest, on_error: { retries: 1, backoff: 1500ms, then: skip } }
  deps: { topics: [copies], on_error: { retries: 0, then: stop } }
  # What handlers write, and how they are called, in every way that goes together.
  output:
    topics: [a.b, self, 2024-orders, tables]
    produces: [a.b, a-b, type, self, 2024-orders, orderEvents, bytes, tables, texts, numbers]
    guarantee: exactly_once
    deadline: 1500ms
    on_error: { retry_topics: [1m], then: dead_letter }
    settings: { type: a word, self: { type: secret, doc: "Known to <nobody>." }, count: 3, ratio: 0.5, on: true, pause: { type: duration, default: 1s } }
  result: { topics: [a.b, smalls], produces: [smalls], guarantee: exactly_once, batch: 10 }
  batch: { topics: [a.b, 2024-orders, texts], batch: 1024 }
  batches: { topics: [a.b, texts], produces: [2024-orders], batch: 2, concurrency: 3, deadline: 1m }
  strands: { topics: [a.b, type], concurrency: 32, deadline: 10s }
  settings: { topics: [bytes], produces: [texts], concurrency: 1, settings: { name: { type: string } } }
aggregates:
  aggregate: { commands: asked, events: answered, state: note, functions: rules.rs }
processors:
  processor:
    doc: Everything that a flow can hold.
    flow:
      key: { source: a.b }
      event: { from: key, filter: "event == \"a\" || key > 1 && !self_" }
      output: { from: key, filter: "match r#type { Output::Ok => 1, _ => 2 } == 1" }
      type: { from: event, filter: "format!(\"{event}{key:>width$}\", width = 3).len() > 2 && tags.contains_key(\"x\")" }
      message:
        from: type
        into: message
        map:
          event: format!("{event}-{key}")
          key: key + 1
          type: r#type
          self: "!self_"
          Result: result
          either: MessageEither::Int(i32::from(self_))
          hash: hash
          price: price
          tags: tags
          on: on
          id: id
      whole: { from: type, into: small, map: "if self_ { Small { name: event.to_owned(), ..Default::default() } } else { Small { name: key.to_string(), count: 2 } }" }
      # What is left out has the schema's defaults.
      few: { from: type, into: small, map: { count: i32::from(self_) } }
      some: { from: type, into: sums, map: { out: key, time: event, kept: Some(event.to_owned()) } }
      e: { from: few, sink: smalls }
      f: { from: some, sink: sums }
      fold-unused: { from: message, filter: "true" }
      b: { from: message, sink: a-b }
      c: { from: whole, sink: smalls }
      copy: { from: message, sink: copies }
      d: { from: output, sink: copies }
  tables:
    flow:
      rows: { source: tables }
      kept: { from: rows, filter: "self_" }
      changed: { from: kept, into: small, map: "Small { name: event.to_owned(), count: i32::from(self_) }" }
      copies: { from: kept, sink: copies }
      small: { from: changed, sink: smalls }
      plain: { from: kept, sink: a-b }
      words: { source: texts }
      long-words: { from: words, filter: "event.len() > 3 && key != \"x\"" }
      texts: { from: long-words, sink: texts }
      counts: { source: numbers }
      odd: { from: counts, filter: "event % 2 == 1" }
      numbers: { from: odd, sink: numbers }
      # What is deleted goes both ways, and no expression sees it.
      short-words: { else: long-words }
      shorts: { from: short-words, sink: texts }
      loud: { from: words, filter: event.to_uppercase() == event }
      quiet: { else: loud }
      said: { from: quiet, peek: "event.parse::<i32>()" }
      said-out: { from: said, sink: texts }
      even: { else: odd }
      event: { from: even, peek: event }
      other: { else: kept }
      others: { from: other, sink: copies }
      dropped: { else: kept }
      dropped-out: { from: dropped, sink: a-b }
  pipes:
    flow:
      numbers: { source: orderEvents }
      again: { source: orderEvents }
      even: { from: numbers, filter: "event % 2 == 0 && key > 0" }
      out: { from: even, sink: orderEvents }
      else: { else: even }
      match: { from: else, peek: "tracing::info!(event, %key, \"odd\")" }
      odd-out: { from: match, sink: orderEvents }
      raw: { source: bytes }
      short: { from: raw, filter: "event.len() < 10 && key.first() == Some(&1)" }
      sunk: { from: short, sink: bytes }
      nothing: { source: 2024-orders }
      none: { from: nothing, sink: 2024-orders }
  memory:
    flow:
      state: { source: smalls }
      once: { from: state, dedupe: 1m }
      again: { from: once, sink: smalls }
      latest: { from: once, aggregate: last(event), into: small }
      latests: { from: latest, sink: smalls }
      by-name: { from: state, key_by: name }
      sums:
        from: by-name
        window: { session: 1m }
        into: sums
        aggregate: { names: collect(name), out: count(), cursor: sum(count), kept: Some(key.to_owned()), time: max(name) }
      out: { from: sums, sink: sums }
      few: { from: by-name, into: sums, aggregate: { time: max(name), out: count() } }
      few-out: { from: few, sink: sums }
      folded:
        from: by-name
        window: { sliding: 1m }
        into: sums
        aggregate: { out: fold(before.unwrap_or_default() + i64::from(count)), time: fold(name), kept: "fold(before.unwrap_or_default() + key)" }
      folded-out: { from: folded, sink: sums }
      missed: { late: folded }
      missed-out: { from: missed, sink: smalls }
      longest: { from: by-name, into: small, aggregate: "fold(before.filter(|before| before.count > event.count).unwrap_or(event.clone()))" }
      longest-out: { from: longest, sink: smalls }
      seen: { from: by-name, aggregate: key, into: string }
      key: { from: seen, sink: texts }
      rows: { table: tables }
      globe: { global: smalls }
      found: { from: by-name, join: globe, on: "event.name.as_str()", kind: left, into: string, map: "format!(\"{name}{other:?}\")" }
      found-out: { from: found, sink: texts }
      world: { global: numbers }
      counted: { from: state, join: world, on: count, into: string, map: "format!(\"{other}\")" }
      counted-out: { from: counted, sink: texts }
      both: { from: state, join: rows, kind: left, into: small, map: "Small { name: key.to_owned(), count: i32::from(other.is_some()) }" }
      other: { from: both, sink: smalls }
      many: { from: state, filter: count > 9 }
      few-again: { else: many }
      near: { from: many, join: few-again, within: 1m, into: small, map: other }
      near-out: { from: near, sink: smalls }
      on-rows: { from: rows, filter: "self_" }
      off-rows: { else: on-rows }
      on: { from: few-again, join: on-rows, kind: left, into: small, map: "Small { name: key.to_owned(), count: i32::from(other.is_some()) }" }
      off: { from: many, join: off-rows, into: small, map: "Small { name: other.event.clone(), count }" }
      on-off: { merge: [on, off] }
      on-off-out: { from: on-off, sink: smalls }
      visits:
        from: by-name
        window: { session: 1m }
        into: sums
        aggregate: { out: "fold(before.unwrap_or_default() + i64::from(count), merge = before.max(other), remove = before)", time: "fold(name, merge = key)", names: collect(name) }
      visits-out: { from: visits, sink: sums }
      by-count: { from: state, key_by: count, into: int }
      counts: { from: by-count, window: { session: 1m }, into: small, aggregate: "fold(event, merge = if key > 1 { before } else { other })" }
      counts-out: { from: counts, peek: "event.name.as_str()" }
      first: { from: state, join: once, within: 1m, into: small, map: other }
      pairs: { from: first, sink: smalls }
  keys:
    on_error: { then: dead_letter }
    flow:
      smalls: { source: smalls }
      key: { from: smalls, into: small, key_by: { name: key, count: count / 10 } }
      counts: { from: key, aggregate: count(), into: long }
      windows: { from: key, window: { sliding: 1m, late: dead_letter }, aggregate: max(key.count), into: int }
      rows: { table: texts }
      group: { from: rows, into: small, key_by: "Small { name: event.to_owned(), count: 1 }" }
      sizes: { from: group, aggregate: count(), into: long }
      seen: { from: sizes, peek: key.name.as_str() }
  rows:
    flow:
      change: { table: numbers, history: 1h }
      row: { table: texts }
      group: { from: change, filter: "event > 1" }
      left: { from: group, into: long, map: "i64::from(event)" }
      right: { from: left, join: row, kind: outer, into: long, map: "event.unwrap_or_default() + i64::from(other.is_some())" }
      due: { from: right, suppress: 1m }
      time: { from: due, into: int, map: "i32::try_from(event).unwrap_or_default()" }
      out: { from: time, sink: numbers }
      by-size: { from: left, key_by: event, into: long }
      sizes: { from: by-size, aggregate: sum(event), into: long }
      large: { from: left, filter: event > 9 }
      rest: { else: large }
      larges: { from: large, peek: event }
      rests: { from: rest, peek: "if event == key.len() as i64 { println!(\"{event}\") }" }
      grouped: { from: rests, key_by: event % 10, into: long }
      seen: { from: grouped, peek: "format!(\"{key}{event}\")" }
      product: { from: seen, into: long, aggregate: "fold(before.unwrap_or(1) * event, remove = before / event)" }
      long: { from: row, filter: event.len() > 3 }
      short: { else: long }
      told: { from: short, peek: event }
      sides: { from: larges, join: told, kind: left, into: string, map: "format!(\"{event}{other:?}\")" }
      sides-out: { from: sides, sink: texts }
      words: { source: texts }
      lengths: { from: words, join: left, into: string, map: "format!(\"{event}{other}\")" }
      again: { from: lengths, join: change, kind: left, into: string, map: "format!(\"{event}{other:?}\")" }
      texts: { from: again, sink: texts }
      looked-up: { from: words, join: sides, into: string, map: other }
      looked-up-out: { from: looked-up, sink: texts }
      call: { from: left, process: "{ *kept = event; stage.wake_at(stage.time()); Ok(()) }", keeps: long, into: long }
      kept: { from: call, process: "if event.is_none() { stage.send(key) }", state: message, into: string }
      stage: { from: kept, sink: texts }
      unread: { from: by-size, process: "{ *state = None; stage.cancel_timer() }", state: small, into: small }
  # Streams become tables and tables streams, several are put together, and sinks say where records go.
  shapes:
    idle: 1m
    on_error: { then: dead_letter }
    flow:
      smalls: { source: smalls }
      texts: { source: texts }
      # It is listed before the table that it looks into, and called after it.
      short: { from: texts, filter: event.len() < 9 }
      echo: { from: short, join: words, into: string, map: other }
      echo-out: { from: echo, sink: texts }
      by-name: { from: smalls, key_by: name }
      last: { to_table: by-name, ttl: 1d }
      lengths: { from: texts, into: int, map: "i32::try_from(event.len()).unwrap_or_default()" }
      past: { to_table: lengths, history: 1h }
      words: { to_table: texts }
      both: { from: last, join: past, kind: left, into: string, map: "format!(\"{name}{other:?}\")" }
      named: { from: words, join: last, on: event, into: small, map: other }
      kept: { to_table: both }
      changes: { to_stream: both }
      counts: { from: changes, aggregate: count(), into: int, ttl: 1d }
      known: { to_table: counts }
      seen: { from: texts, join: known, into: int, map: other }
      constant: { from: seen, aggregate: "1", into: int }
      type: { to_stream: named }
      all:
        cogroup: [by-name, texts, type]
        into: sums
        aggregate: { names: texts.collect(event), out: by_name.sum(count), cursor: r#type.avg(count), kept: texts.last(event), time: key.to_uppercase() }
      visits:
        cogroup: [lengths, by-name]
        window: { session: 1m, emit: final, late: dead_letter }
        into: sums
        aggregate: { out: lengths.count(), kept: "by_name.fold(name, merge = before + &other)", cursor: lengths.max(event), time: key }
      sums: { merge: [all, visits] }
      other: { from: sums, sink: sums, partition: time.len(), headers: { out: out } }
      chosen: { from: type, sink: [smalls, a-b-small], choose: 'if count > 1 { "smalls" } else { name }', headers: { name: name } }
      messages: { source: a.b }
      copied: { from: messages, sink: [a-b, copies], choose: 'format!("{event}s")' }
      numbers: { source: self }
      partition: { from: numbers, sink: self, partition: -event }
  # Whatever waits: for other systems, and for time to pass.
  handler-error:
    idle: 1500ms
    flow:
      texts: { source: texts, time: "event.parse::<i64>().ok()" }
      table: { table: numbers, time: i64::from(event) }
      long: { from: texts, filter: 'event.len() > 3 && header("kind").is_none()' }
      short: { else: long }
      handler: { from: short, enrich: { concurrency: 2, deadline: 1s }, into: string }
      header: { from: handler, sink: texts, headers: { content-type: '"text"', 1st: 'header("x").unwrap_or_default()' } }
      numbers: { source: self, time: event }
      type: { from: numbers, enrich: {}, into: long }
      back: { from: type, sink: self, headers: { key: key } }
      smalls: { source: smalls }
      whole: { from: smalls, enrich: {}, into: small }
      clone: { from: smalls, enrich: {}, into: small }
      updated: { from: clone, sink: a-b-small }
      some: { from: whole, sink: a-b-small, headers: { name: name } }
      by-length: { from: long, key_by: event.len() }
      passes: { from: by-length, window: { sliding: 1m, emit: final }, aggregate: count(), into: int }
      sessions: { from: passes, window: { session: 1m, emit: final }, aggregate: sum(event), into: int }
      minutes: { from: sessions, window: { hopping: 2m, every: 1m }, aggregate: max(event), into: int }
      time: { from: minutes, suppress: 10s }
      alone: { from: time, join: passes, kind: outer, within: 1m, into: int, map: event.or(other).unwrap_or_default() }
      called: { from: alone, process: "stage.send(event.unwrap_or_default())", keeps: int, into: int }
      due: { from: called, grace: 1s, process: stage.send_tombstone(), keeps: int, into: int }
      answer: { from: due, enrich: {}, into: int }
      out: { from: answer, sink: numbers }
  # Each of these two uses half of the functions. This one calls `format!`, and needs no module `format`.
  router:
    functions: shared.rs
    flow:
      keyless: { source: keyless }
      out: { from: keyless, sink: [keyless-even, keyless-odd], choose: parity(event) }
  # Its event time does not depend on the key.
  doubler:
    functions: shared.rs
    flow:
      even: { source: keyless-even, time: event }
      twice: { from: even, key_by: double(event), into: long }
      minutes: { from: twice, window: { tumbling: 1m }, aggregate: count(), into: int }
      out: { from: minutes, sink: orderEvents }
      copy: { from: even, sink: keyless-odd }
