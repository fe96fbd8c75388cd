producers: # services/checkout produces records
  checkout: { doc: Takes orders from customers., topics: [orders] }

processors: # services/revenue runs this flow; expressions are Rust, with the event's fields in scope
  revenue:
    doc: Turns paid orders into payments.
    flow:
      orders: { source: orders }
      paid: { from: orders, filter: "status == Status::Paid && amount > 0" }
      payment: { from: paid, map: { order_id: id, amount: amount, paid_at: created_at } }
      out: { from: payment, sink: payments }
    tests: # `topology test` runs these without a cluster
      only a paid order becomes a payment:
        given:
          - { in: orders, key: o1, value: { id: o1, status: NEW, amount: 5.00, created_at: 2026-01-01T00:00:00Z } }
          - { in: orders, key: o2, value: { id: o2, status: PAID, amount: 12.50, created_at: 2026-01-01T00:00:00Z } }
        expect:
          payments: [{ key: o2, value: { order_id: o2, amount: 12.50 } }]

consumers: # services/billing consumes records; after the last retry, a record goes to the dead-letter queue (`topology dlq list`)
  billing: { doc: Sends an invoice for each payment., topics: [payments], on_error: { retries: 5, backoff: 200ms..30s, then: dead_letter } }
