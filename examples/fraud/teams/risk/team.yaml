topics:
  verdicts: { doc: "`accept` or `review` for each payment, keyed by card.", owner: risk, key: string, value: string }

consumers:
  scorer:
    doc: Sends large payments to a review.
    owner: risk
    topics: [payments]
    produces: [verdicts]
    command: [python3, scorer.py]
    ready: /ready
    image: registry.example.com/risk/scorer:1.0.0
    settings:
      limit: { type: int, default: 10000, doc: "The largest amount that is accepted without a review, in cents." }
