schemas:
  verdict: { file: ../../schemas/verdict.avsc, compatibility: backward }

topics:
  verdicts: { doc: "The decision on each payment, keyed by card.", owner: risk, key: string, value: verdict }

consumers:
  scorer:
    doc: Sends large payments to a review.
    owner: risk
    language: python
    topics: [payments]
    produces: [verdicts]
    on_error: { retries: 3, then: dead_letter }
    settings:
      limit: { type: int, default: 100, doc: "The largest amount that is accepted without a review, in euros." }
