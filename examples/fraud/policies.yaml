policies:
  ownership:
    reason: The on-call engineer must know which team to call.
    topics: { require: [owner, doc] }
    services: { require: [owner] }
