# An event-sourced bank. The aggregate `account` turns commands into events. `transfers` is a saga that moves money between
# accounts exactly once, `ledger` projects the events into balances, and `wages` sends commands through a transactional outbox.
topology: bank
version: 2

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 3 } }
  kafka: { cluster: { provider: kafka, version: "4.3.1", brokers: 3 } }

defaults:
  topics: { partitions: 6, config: { min.insync.replicas: 2 } }

schemas:
  open:      { file: schemas/account.avdl, type: bank.Open }
  deposit:   { file: schemas/account.avdl, type: bank.Deposit }
  withdraw:  { file: schemas/account.avdl, type: bank.Withdraw }
  transfer:  { file: schemas/account.avdl, type: bank.Transfer }
  credit:    { file: schemas/account.avdl, type: bank.Credit }
  # Events are retained forever, so every later schema version must be able to read them.
  opened:    { file: schemas/account.avdl, type: bank.Opened, compatibility: backward_transitive }
  deposited: { file: schemas/account.avdl, type: bank.Deposited, compatibility: backward_transitive }
  paid-in:   { file: schemas/account.avdl, type: bank.PaidIn, compatibility: backward_transitive }
  withdrawn: { file: schemas/account.avdl, type: bank.Withdrawn, compatibility: backward_transitive }
  sent:      { file: schemas/account.avdl, type: bank.Sent, compatibility: backward_transitive }
  received:  { file: schemas/account.avdl, type: bank.Received, compatibility: backward_transitive }
  refused:   { file: schemas/account.avdl, type: bank.Refused, compatibility: backward_transitive }
  account:   { file: schemas/account.avdl, type: bank.Account }

topics:
  account-commands:
    doc: Commands, keyed by account.
    key: string
    value: [open, deposit, withdraw, transfer, credit]
    subject_name_strategy: topic_record
  account-events:
    doc: The event log, keyed by account and retained forever.
    key: string
    value: [opened, deposited, paid-in, withdrawn, sent, received, refused]
    subject_name_strategy: topic_record
    retention: forever
  balances:
    doc: The balance of each account, in cents.
    key: string
    value: long
    cleanup: compact

producers:
  teller: { doc: Simulates customers at a counter., topics: [account-commands] }
  wages:
    doc: "Pays wages to the staff in its database."
    topics: [account-commands]
    outbox: sqlite              # one database transaction records a payment and inserts its command
    settings: { database: "sqlite://wages.db" }

aggregates:
  account:
    doc: Validates account commands and emits events.
    commands: account-commands
    events: account-events
    state: account
    upcast: { paid-in: deposited }      # reads the legacy event as the current one
    functions: account.rs
    tests:
      a transfer cannot exceed the balance:
        given:
          - { in: account-events, key: ada, value: { Opened: { owner: Ada } } }       # the existing history
          - { in: account-events, key: ada, value: { PaidIn: { euros: 1 } } }
          - { in: account-commands, key: ada, value: { Transfer: { to: bob, amount: 130 } } }
          - crash
          - { in: account-commands, key: ada, value: { Transfer: { to: bob, amount: 30 } } }
        expect:
          account-events: [{ key: ada, value: { Sent: { to: bob, amount: 30 } } }]
        rejected: [{ key: ada, error: only 100 cents }]
      a credit to an unopened account is refused:
        given:
          - { in: account-commands, key: dan, value: { Credit: { from: ada, to: dan, amount: 30 } } }
        expect:
          account-events: [{ key: dan, value: { Refused: { from: ada, amount: 30 } } }]
        rejected: []

processors:
  transfers:
    doc: Credits each transfer to its target account, or refunds it if that account is not open.
    guarantee: exactly_once
    functions: transfers.rs
    flow:
      events:  { source: account-events }
      sent:    { from: events, flat_map: "sent(key, event)", into: credit }
      by-to:   { from: sent, key_by: to }
      credits: { from: by-to, sink: account-commands }
      refused: { from: events, filter: "payer(event).is_some()" }
      by-from: { from: refused, key_by: "payer(event).unwrap_or_default()" }
      refunds: { from: by-from, flat_map: "refund(event)", into: deposit }
      back:    { from: refunds, sink: account-commands }
  ledger:
    doc: Computes the balance of each account.
    functions: ledger.rs
    flow:
      events:   { source: account-events }
      balances: { from: events, into: long, aggregate: "sum(change(event))" }
      out:      { from: balances, sink: balances }

consumers:
  board: { doc: Shows balances., topics: [balances] }
