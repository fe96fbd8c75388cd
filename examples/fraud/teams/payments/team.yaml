schemas:
  payment: { file: ../../schemas/payment.avsc, compatibility: backward }

topics:
  payments: { doc: "Each payment, keyed by card.", owner: checkout, key: string, value: payment }

producers:
  checkout: { doc: Takes a sample payment every second., owner: payments, language: java, topics: [payments] }

consumers:
  ledger: { doc: Books the accepted payments., owner: payments, topics: [verdicts] }
