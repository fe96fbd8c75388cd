policies:
  team-boundaries:
    reason: A team must review every change to its own topics and services.
    boundaries: true
  ownership:
    reason: The on-call engineer must know which team to call.
    topics: { require: [owner, doc] }
    services: { require: [owner] }
