producers: # services/checkout produces records
  checkout: { doc: Takes orders from customers., language: {{language}}, topics: [orders] }

consumers: # after the last retry, a record goes to the dead-letter queue (`topology dlq list`)
  revenue:
    doc: Turns paid orders into payments.
    language: {{language}}
    topics: [orders]
    produces: [payments]
    on_error: { retries: 5, backoff: 200ms..30s, then: dead_letter }
  billing:
    doc: Sends an invoice for each payment.
    language: {{language}}
    topics: [payments]
    on_error: { retries: 5, backoff: 200ms..30s, then: dead_letter }
