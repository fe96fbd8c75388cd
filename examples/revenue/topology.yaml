# Change data capture: Debezium streams two tables from PostgreSQL, a processor totals the paid orders of each country,
# and a JDBC sink writes the totals back. docs/guides/change-data-capture.md explains how to run it.
topology: revenue
version: 2

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }
  kafka: { cluster: { provider: kafka, version: "4.3.1", brokers: 1 } }

defaults:
  topics: { partitions: 3, replication_factor: 1, cleanup: compact }

schemas:
  total: schemas/total.json

topics:
  totals: { key: string, value: total, framing: none }

connectors:
  db:
    doc: Keeps a compacted topic equal to each table. `topology connectors schemas` writes their schemas.
    database: postgresql
    tables:
      - public.customers
      - public.orders
    config:
      database.hostname: "${PGHOST}"
      database.port: "${PGPORT}"
      database.dbname: "${PGDATABASE}"
      database.user: "${PGUSER}"
      database.password: "${env:PGPASSWORD}"        # resolved by the worker, and never stored

  totals-jdbc:
    doc: Keeps the table `totals` equal to the topic `totals`.
    reads: [totals]
    table: totals
    key_column: country
    config:
      connection.url: "jdbc:postgresql://${PGHOST}:${PGPORT}/${PGDATABASE}"
      connection.username: "${PGUSER}"
      connection.password: "${env:PGPASSWORD}"

processors:
  totals:
    doc: Counts and sums the paid orders of each country.
    flow:
      orders:     { table: db.public.orders }
      customers:  { table: db.public.customers }
      paid:       { from: orders, filter: status == "paid" }
      sales:      { from: paid, join: customers, on: customer_id, map: { country: other.country, amount: amount } }
      by-country: { from: sales, key_by: country }
      totals:     { from: by-country, aggregate: { orders: count(), amount: sum(amount) } }
      out:        { from: totals, sink: totals }
    tests:
      totals follow updates and deletions:
        given:
          - { in: db.public.customers, key: { id: 1 }, value: { id: 1, country: Chile } }
          - { in: db.public.customers, key: { id: 2 }, value: { id: 2, country: Kenya } }
          - { in: db.public.orders, key: { id: 1 }, value: { id: 1, customer_id: 1, status: paid, amount: 5.00 } }
          - { in: db.public.orders, key: { id: 2 }, value: { id: 2, customer_id: 1, status: open, amount: 0.70 } }
          - { in: db.public.orders, key: { id: 3 }, value: { id: 3, customer_id: 2, status: paid, amount: 0.09 } }
          - crash
          - { in: db.public.orders, key: { id: 2 }, value: { id: 2, customer_id: 1, status: paid, amount: 0.70 } }
          - { in: db.public.orders, key: { id: 3 }, value: null }
        expect:
          totals: { Chile: { orders: 2, amount: 5.70 }, Kenya: null }
