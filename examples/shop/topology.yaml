# An order system. `checkout` produces orders, `revenue` turns paid orders into payments, and `billing` consumes payments.
# `report` sums payments by region and minute and counts the words in order notes; `board` shows the results.
topology: shop
version: 2

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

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
    traffic: { rate: 500/s, peak: 3, size: 300B }     # input for the estimate of `topology cost`
  payments:
    doc: Payments, keyed by order id.
    key: string
    value: payment
    partitions: 12                # as many as `orders`, so that each partition stays in event-time order for `report`
    retention: 30d
    owner: revenue
    traffic: { rate: 400/s, peak: 3, size: 200B }
  revenue-per-minute:
    doc: Revenue per region, emitted when each one-minute window closes.
    key: string
    value: revenue
    retention: 30d
    owner: report
    traffic: { rate: 5/m, size: 60B }
  note-words:
    doc: How often each word occurs in order notes.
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
      paid:   { from: orders, filter: "status == Status::Paid && amount > 0" }
      payment:
        from: paid
        carry: [customer, region, amount]
        map: { order_id: id, paid_at: created_at }
      out:    { from: payment, sink: payments }
  report:
    doc: Sums payments and counts the words in order notes.
    on_error: { then: skip }      # `billing` already dead-letters payments that cannot be deserialized
    idle: 30s                     # idle timeout: windows close even when no more payments arrive
    max_producer_delay: 30s       # covers the failover of an instance of `revenue`, which writes the payments
    flow:
      payments:  { source: payments }
      by-region: { from: payments, key_by: region }
      minutes:
        from: by-region
        window: { tumbling: 1m, grace: 5s, emit: final }
        aggregate: { region: key, minute: window.start, total: sum(amount), payments: count() }
      revenue:   { from: minutes, sink: revenue-per-minute }

      orders:    { source: orders }
      words:     { from: orders, flat_map: "note.iter().flat_map(|note| note.split_whitespace())" }
      by-word:   { from: words, key_by: "event.to_lowercase()" }
      counts:    { from: by-word, aggregate: count() }
      count:     { from: counts, sink: note-words }
    tests:
      a minute is emitted when its window closes:
        given:
          - { in: payments, key: o1, at: 0s, value: &payment { order_id: o1, customer: ada, region: EU, amount: 12.5, paid_at: 2026-01-01T00:00:00Z } }
          - { in: payments, key: o2, at: 59s, value: { <<: *payment, order_id: o2, amount: 7.5 } }
          - crash                       # the open window survives the crash
          - { in: payments, key: o3, at: 65s, value: { <<: *payment, order_id: o3 } }
        expect:
          revenue-per-minute: [{ key: EU, value: { minute: 2026-01-01T00:00:00Z, total: 20, payments: 2 } }]
      a payment after the grace period is dropped:
        given:
          - { in: payments, key: o1, at: 65s, value: *payment }
          - { in: payments, key: o2, at: 59s, value: *payment }
        expect:
          revenue-per-minute: []
      word counts ignore case:
        given:
          - { in: orders, key: o1, value: &order { id: o1, customer: ada, region: EU, amount: 12.5, status: PAID, created_at: 2026-01-01T00:00:00Z, note: Tea and tea } }
          - { in: orders, key: o2, value: { <<: *order, id: o2, note: null } }
        expect:
          note-words: { tea: 2, and: 1, coffee: null }

consumers:
  # A failed payment is retried in place, then after 1 and 10 minutes, and is finally dead-lettered: see `topology dlq list`.
  billing: { doc: Sends an invoice for each payment., topics: [payments],
    on_error: { retries: 5, backoff: 200ms..30s, retry_topics: [1m, 10m], then: dead_letter } }
  board: { doc: Shows the results of `report`., topics: [revenue-per-minute, note-words] }
