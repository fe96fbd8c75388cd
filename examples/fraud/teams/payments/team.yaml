topics:
  payments: { doc: "The amount of each payment in cents, keyed by card.", owner: checkout, key: string, value: string }

producers:
  checkout:
    doc: Produces sample payments, and exits.
    owner: payments
    topics: [payments]
    command: [python3, checkout.py]

consumers:
  ledger:
    doc: Books the accepted payments. It runs in another data centre.
    owner: payments
    topics: [verdicts]
    external: true
