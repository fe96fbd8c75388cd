# An order system: `checkout` writes orders, `revenue` turns the paid ones into payments, `billing` handles payments, and
# `report` sums them up by region and minute and counts the words of customers' notes, which `board` shows.
topology: shop
version: 1

runtime: { path: ../.. }        # this repository's runtime; a project of your own carries its source in generated/

environments:                   # the first is the default
  local:  { cluster: { provider: embedded, brokers: 3 } }
  kafka:  { cluster: { provider: kafka, version: "4.3.1", brokers: 3, coordination: kraft } }
  legacy: { cluster: { provider: kafka, version: "3.9.1", brokers: 3, coordination: zookeeper } }

defaults:
  topics: { partitions: 6, replication_factor: 3, config: { min.insync.replicas: 2 } }

schemas:
  order:   { file: schemas/order.avsc, compatibility: full_transitive }
  payment: { file: schemas/payment.avsc, compatibility: backward }
  revenue: { file: schemas/revenue.avsc, compatibility: backward }

topics:
  orders:
    doc: Every order, keyed by its id.
    key: string
    value: order
    partitions: 12
    retention: 7d
    owner: checkout
    traffic: { rate: 500/s, peak: 3, size: 300B }     # what `topology cost` makes an estimate from
  payments:
    doc: What has been paid, keyed by the order's id.
    key: string
    value: payment
    retention: 30d
    owner: revenue
    traffic: { rate: 400/s, peak: 3, size: 200B }
  revenue-per-minute:
    doc: What each region has paid, once the minute is over.
    key: string
    value: revenue
    retention: 30d
    owner: report
    traffic: { rate: 5/m, size: 60B }
  note-words:
    doc: How often each word stands in the notes of orders.
    key: string
    value: long
    cleanup: compact
    owner: report
    traffic: { rate: 2000/s, peak: 3, size: 20B, keys: 50000 }

producers:
  checkout: { doc: Takes orders from customers., topics: [orders] }

processors:
  revenue:
    doc: Turns paid orders into payments.
    flow:
      orders: { source: orders }
      paid:   { from: orders, filter: "status == Status::Paid && amount > 0.0" }
      payment:
        from: paid
        into: payment
        map:
          order_id: id
          customer: customer
          region: region
          amount: "(amount * 100.0).round() / 100.0"
          paid_at: created_at
      out:    { from: payment, sink: payments }
  report:
    doc: Sums up payments, and counts the words of notes.
    on_error: { then: skip }      # what it cannot read is among the dead letters of `billing`
    idle: 30s                     # a minute ends also where no more payments come
    flow:
      payments:  { source: payments }
      by-region: { from: payments, key_by: region }
      minutes:
        from: by-region
        window: { tumbling: 1m, grace: 5s, emit: final }
        into: revenue
        aggregate: { region: key, minute: window.start, total: sum(amount), payments: count() }
      revenue:   { from: minutes, sink: revenue-per-minute }

      orders:    { source: orders }
      words:     { from: orders, flat_map: "note.iter().flat_map(|note| note.split_whitespace())", into: string }
      by-word:   { from: words, key_by: "event.to_lowercase()" }
      counts:    { from: by-word, aggregate: count(), into: long }
      count:     { from: counts, sink: note-words }
    tests:
      a minute is told once it is over:
        given:
          - { in: payments, key: o1, at: 0s, value: &payment { order_id: o1, customer: ada, region: EU, amount: 12.5, paid_at: 2026-01-01T00:00:00Z } }
          - { in: payments, key: o2, at: 59s, value: { <<: *payment, order_id: o2, amount: 7.5 } }
          - crash                       # what the minute came to so far is kept
          - { in: payments, key: o3, at: 65s, value: { <<: *payment, order_id: o3 } }
        expect:
          revenue-per-minute: [{ key: EU, value: { minute: 2026-01-01T00:00:00Z, total: 20, payments: 2 } }]
      a payment that comes later than the grace is left out:
        given:
          - { in: payments, key: o1, at: 65s, value: *payment }
          - { in: payments, key: o2, at: 59s, value: *payment }
        expect:
          revenue-per-minute: []
      words are counted whatever their case:
        given:
          - { in: orders, key: o1, value: &order { id: o1, customer: ada, region: EU, amount: 12.5, status: PAID, created_at: 2026-01-01T00:00:00Z, note: Tea and tea } }
          - { in: orders, key: o2, value: { <<: *order, id: o2, note: null } }
        expect:
          note-words: { tea: 2, and: 1, coffee: null }

consumers:
  # A payment that fails is tried again after 1 and after 10 minutes, and is a dead letter in the end: see `topology dlq list`.
  billing: { doc: Sends an invoice for each payment., topics: [payments],
    on_error: { retries: 5, backoff: 200ms..30s, retry_topics: [1m, 10m], then: dead_letter } }
  board: { doc: Shows what `report` makes of it., topics: [revenue-per-minute, note-words] }
