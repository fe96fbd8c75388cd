# A warehouse modelled as tables of shelves, suppliers and prices. The processors show joins, aggregations, windows and timers.
# `topology test` runs the tests that each processor declares.
topology: warehouse
version: 2

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }
  kafka: { cluster: { provider: kafka, version: "4.3.1", brokers: 1 } }

defaults:
  topics: { partitions: 3, replication_factor: 1 }

schemas:
  article:  schemas/article.avsc
  supplier: schemas/supplier.avsc
  shelf:    schemas/shelf.avsc
  offer:    schemas/offer.avsc
  stock:    schemas/stock.avsc
  delivery: schemas/delivery.avsc
  moves:    schemas/moves.avsc

topics:
  articles:  { key: string, value: article, cleanup: compact }
  suppliers: { key: long, value: supplier, cleanup: compact, partitions: 2 }
  shelves:   { key: string, value: shelf, cleanup: compact }
  prices:    { doc: "In cents, by article.", key: string, value: long, cleanup: compact }
  sales:     { doc: "Pieces sold, by article.", key: string, value: long }
  offers:    { key: string, value: offer, cleanup: compact }
  stock:     { key: string, value: stock, cleanup: compact }
  places:    { doc: "The shelf that each article was last put on.", key: string, value: shelf, cleanup: compact }
  orders:    { doc: "Pieces to reorder, by article.", key: string, value: long, cleanup: compact }
  reminders: { doc: "Pieces that have been missing for days, by article.", key: string, value: long }
  takings:   { doc: "In cents, by article.", key: string, value: long }
  receipts:  { doc: "Receipt lines, by article.", key: string, value: string }
  demand:    { doc: "Moving average of pieces per sale, by article.", key: string, value: long, cleanup: compact }
  rushes:    { doc: "The sales in each session window, by article.", key: string, value: string }
  deliveries: { doc: "By article.", key: string, value: delivery }
  postage:   { doc: "In cents, by article.", key: string, value: long }
  loads:     { doc: "Pieces shipped per ten-second window, by town.", key: string, value: long }
  days:      { doc: "Running total of pieces shipped per day, by town.", key: string, value: long }
  moves:     { doc: "By article.", key: string, value: moves, cleanup: compact }
  owed:      { doc: "Value of pieces sold but not yet shipped, in cents, by article.", key: string, value: long, cleanup: compact }
  repricings: { doc: "How many prices an article has had.", key: string, value: long, cleanup: compact }
  vans:      { doc: "Small deliveries, with one partition per loading ramp.", key: string, value: delivery }
  trucks:    { doc: "Large deliveries, with one partition per loading ramp.", key: string, value: delivery }

producers:
  office: { doc: Produces the master data and the sales., topics: [articles, suppliers, shelves, prices, sales, deliveries] }

processors:
  catalogue:
    doc: Joins each article with its supplier.
    flow:
      articles:  { table: articles }
      listed:    { from: articles, filter: is_listed }     # a delisted article becomes a tombstone downstream
      suppliers: { table: suppliers }
      offers:
        from: listed
        join: suppliers
        on: supplier                    # the foreign key
        into: offer
        map: { title: event.title.as_str(), supplier: other.name.as_str(), days: other.days }
      out:       { from: offers, sink: offers }
    tests:
      an offer follows its article and its supplier:
        given:
          - { in: articles, key: tea, value: &tea { title: Green tea, supplier: 1 } }
          - { in: suppliers, key: 1, value: { name: Ada, days: 3 } }
          - { in: articles, key: rice, value: { title: Rice, supplier: 2 } }
          - crash
          - { in: suppliers, key: 1, value: { name: Ada, days: 2 } }
          - { in: suppliers, key: 2, value: { name: Bob, days: 9 } }
          - { in: articles, key: rice, value: { title: Rice, supplier: 2, is_listed: false } }
        expect:
          offers: { tea: { title: Green tea, supplier: Ada, days: 2 }, rice: null }

  inventory:
    doc: Totals the stock on all shelves and reports shortages.
    store: disk
    standby: true
    functions: overdue.rs
    idle: 1h
    allow: { flow::wrong-deletion: "`places` records the last shelf of an article, even after the article is removed" }
    flow:
      shelves:    { table: shelves }
      by-article: { from: shelves, key_by: article }
      places:     { from: by-article, sink: places }
      stock:      { from: by-article, into: stock, aggregate: { shelves: count(), pieces: sum(pieces) } }
      stock-out:  { from: stock, sink: stock }
      missing:    { from: stock, into: long, map: (20 - pieces).max(0) }
      settled:    { from: missing, suppress: 1m }          # drops intermediate totals while shelves are restocked
      orders:     { from: settled, sink: orders }
      overdue:    { from: missing, process: "overdue(event, state, stage)", state: long, into: long }
      reminders:  { from: overdue, sink: reminders }
    tests:
      a restocked shelf counts once:
        given:
          - { in: shelves, key: a1, value: { article: tea, pieces: 5 } }
          - { in: shelves, key: a2, at: 10s, value: { article: tea, pieces: 7 } }
          - { in: shelves, key: a1, at: 20s, value: { article: rice, pieces: 50 } }
          - { in: shelves, key: a3, at: 61s, value: { article: salt, pieces: 1 } }
        expect:
          stock: { tea: { shelves: 1, pieces: 7 }, rice: { shelves: 1, pieces: 50 }, salt: { shelves: 1 } }
          places: { tea: { pieces: 7 }, rice: { pieces: 50 } }
          orders: { tea: 13 }
      a lasting shortage triggers daily reminders:
        given:
          - { in: shelves, key: a1, value: { article: tea, pieces: 5 } }
          - { in: shelves, key: a2, value: { article: rice, pieces: 9 } }
          - { in: shelves, key: a1, at: 1d, value: { article: tea, pieces: 8 } }
          - crash
          - { in: shelves, key: a2, at: 47h, value: { article: rice, pieces: 50 } }
          - { in: shelves, key: a3, at: 3d, value: { article: salt, pieces: 50 } }
          - { in: shelves, key: a1, at: 80h, value: { article: tea, pieces: 40 } }
          - { in: shelves, key: a3, at: 9d, value: { article: salt, pieces: 50 } }
        expect:
          reminders: [{ key: tea, at: 2d, value: 12 }, { key: tea, at: 3d, value: 12 }]

  till:
    doc: Computes takings at the price valid at each sale, tracks demand and prints receipts.
    functions: pricing.rs
    flow:
      prices: { table: prices, history: 1d }
      sales:  { source: sales }
      paid:   { from: sales, join: prices, into: long, map: "total(event, other)" }
      out:    { from: paid, sink: takings }
      articles: { global: articles }                       # a global table: every instance has all rows
      named:    { from: sales, join: articles, into: string, map: "format!(\"{event} x {}\", other.title)" }
      receipts: { from: named, sink: receipts }
      bulk:   { from: sales, filter: event >= 100 }
      told:   { from: bulk, peek: "tracing::info!(article = key, pieces = event, \"sold in bulk\")" }
      retail: { else: bulk }                               # bulk sales would distort the average
      usual:  { from: retail, into: long, aggregate: "fold((3 * before.unwrap_or(event) + event) / 4)" }
      demand: { from: usual, sink: demand }
      rush:
        from: retail
        window: { session: 5m, grace: 5m }
        into: string
        aggregate: "fold(list(before, event), merge = before + \", \" + &other)"
      rushes: { from: rush, sink: rushes }
    tests:
      an out-of-order sale uses the price at its event time:
        given:
          - { in: prices, key: tea, at: 0s, value: 300 }
          - { in: prices, key: tea, at: 10m, value: 350 }
          - { in: sales, key: tea, at: 11m, value: 2 }
          - { in: articles, key: tea, value: *tea }
          - { in: sales, key: tea, at: 9m, value: 10 }
        expect:
          takings: [{ key: tea, value: 700 }, { key: tea, value: 2700 }]
          receipts: [{ key: tea, value: 10 x Green tea }]
          demand: { tea: 4 }
      a sale between two sessions merges them:
        given:
          - { in: sales, key: tea, at: 0s, value: 1 }
          - { in: sales, key: tea, at: 8m, value: 2 }
          - { in: sales, key: tea, at: 8m, value: 500 }
          - { in: sales, key: tea, at: 4m, value: 3 }
        expect:
          rushes: [{ key: tea, value: "1" }, { key: tea, value: "2" }, { key: tea, value: "1, 2, 3" }]
          demand: { tea: 1 }

  shipping:
    doc: Looks up the postage of each delivery and totals the pieces shipped.
    idle: 2s                                               # idle timeout: the watermark advances without input
    flow:
      deliveries: { source: deliveries, time: left_at }
      sent:       { from: deliveries, filter: 'header("carrier").is_some()' }
      postage:    { from: sent, enrich: { concurrency: 8, deadline: 5s }, into: long }   # see services/shipping
      charged:    { from: postage, sink: postage, headers: { currency: '"EUR"' } }
      by-town:    { from: deliveries, key_by: town }
      loads:      { from: by-town, window: { tumbling: 10s, emit: final }, aggregate: sum(pieces), into: long }
      loads-out:  { from: loads, sink: loads }
      days:       { from: loads, window: { tumbling: 1d }, aggregate: sum(event), into: long }
      seldom:     { from: days, suppress: 1m }
      days-out:   { from: seldom, sink: days }
    tests:
      only a delivery with a carrier is charged postage:
        given:
          - { in: deliveries, key: tea, value: &parcel { town: Bonn, pieces: 2, left_at: 2026-01-01T00:00:01Z }, headers: { carrier: post } }
          - { in: deliveries, key: tea, value: *parcel }
        expect:
          postage: [{ key: tea, value: 450, headers: { carrier: post, currency: EUR } }]
          loads: []
      the last window closes when the input is idle:
        given:
          - { in: deliveries, key: tea, value: { <<: *parcel, left_at: 2025-12-30T23:59:45Z } }
          - { in: deliveries, key: tea, value: { <<: *parcel, left_at: 2025-12-30T23:59:55Z } }
          - crash
          - { in: deliveries, key: tea, value: { <<: *parcel, left_at: 2025-12-31T00:00:01Z, pieces: 7 } }
          - wait: 2m
        expect:
          loads: [{ key: Bonn, value: 2 }, { key: Bonn, value: 2 }, { key: Bonn, value: 7, at: 2025-12-31T00:00:01Z }]
          days: [{ key: Bonn, value: 4 }, { key: Bonn, value: 7 }]

  dispatch:
    doc: Values the unshipped sales and routes each delivery to its ramp.
    flow:
      sales:      { source: sales }
      deliveries: { source: deliveries }
      moves:
        cogroup: [sales, deliveries]
        into: moves
        aggregate: { sold: sales.sum(event), left: deliveries.sum(pieces), town: deliveries.last(town) }
      moves-out:  { from: moves, sink: moves }
      latest:     { to_table: moves }                      # a table-table join updates on new prices too
      prices:     { table: prices }
      owed:       { from: latest, join: prices, into: long, map: (sold - left) * other }
      owed-out:   { from: owed, sink: owed }
      changes:    { to_stream: prices }                    # counts price changes rather than rows
      repricings: { from: changes, aggregate: count(), into: long }
      counted:    { from: repricings, sink: repricings }
      ramps:
        from: deliveries
        sink: [vans, trucks]
        choose: if pieces < 100 { "vans" } else { "trucks" }
        partition: match town { "Bonn" => 0, "Kiel" => 1, _ => 2 }
    tests:
      the amount owed follows sales, deliveries and prices:
        given:
          - { in: prices, key: tea, value: 300 }
          - { in: sales, key: tea, value: 5 }
          - { in: sales, key: rice, value: 1 }
          - crash
          - { in: deliveries, key: tea, value: *parcel }
          - { in: prices, key: tea, value: 400 }
          - { in: prices, key: tea, value: null }
        expect:
          moves: { tea: { sold: 5, left: 2, town: Bonn }, rice: { sold: 1, left: 0, town: null } }
          owed: [{ key: tea, value: 1500 }, { key: tea, value: 900 }, { key: tea, value: 1200 }, { key: tea, value: null }]
          repricings: { tea: 2 }
      a large delivery takes a truck:
        given:
          - { in: deliveries, key: tea, value: *parcel }
          - { in: deliveries, key: rice, value: { <<: *parcel, pieces: 100 } }
        expect:
          vans: [{ key: tea }]
          trucks: [{ key: rice }]

consumers:
  shop: { doc: Shows offers and stock levels., topics: [offers, stock, places, orders, reminders, takings, receipts, demand, rushes] }
  accounts: { doc: Pays the carriers., topics: [postage, loads, days, moves, owed, repricings, vans, trucks] }
