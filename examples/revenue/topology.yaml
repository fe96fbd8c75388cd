# Change data capture: Debezium streams the table `orders` from PostgreSQL, a processor totals the paid orders of each
# customer, and a JDBC sink writes the totals back. docs/guides/change-data-capture.md explains how to run it.
topology: revenue
version: 1

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }
  kafka: { cluster: { provider: kafka, version: "4.3.1", brokers: 1 } }

defaults:
  topics: { partitions: 3, replication_factor: 1, cleanup: compact }

schemas:
  order: schemas/order.json
  total: schemas/total.json

topics:
  db.public.orders: { key: long, value: order, framing: none }
  totals:           { key: string, value: total, framing: none }

connectors:
  orders-cdc:
    doc: Writes the current row of each order, and a tombstone when the order is deleted.
    class: io.debezium.connector.postgresql.PostgresConnector
    plugins: io.debezium:debezium-connector-postgres:3.6.0.Final:tar.gz:plugin
    writes: [db.public.orders]
    config:
      database.hostname: "${PGHOST}"
      database.port: "${PGPORT}"
      database.dbname: "${PGDATABASE}"
      database.user: "${PGUSER}"
      database.password: "${env:PGPASSWORD}"        # resolved by the worker, and never stored
      plugin.name: pgoutput
      slot.name: revenue
      publication.name: revenue
      publication.autocreate.mode: disabled
      topic.prefix: db
      table.include.list: public.orders
      transforms: row,id
      transforms.row.type: io.debezium.transforms.ExtractNewRecordState
      transforms.row.delete.tombstone.handling.mode: delete-to-tombstone
      transforms.row.replace.null.with.default: false
      transforms.id.type: org.apache.kafka.connect.transforms.ExtractField$Key
      transforms.id.field: id
      value.converter: org.apache.kafka.connect.json.JsonConverter
      value.converter.schemas.enable: false
      value.converter.replace.null.with.default: false

  totals-jdbc:
    doc: Mirrors the topic `totals` in the table `totals`.
    class: io.debezium.connector.jdbc.JdbcSinkConnector
    plugins: io.debezium:debezium-connector-jdbc:3.6.0.Final:tar.gz:plugin
    reads: [totals]
    config:
      connection.url: "jdbc:postgresql://${PGHOST}:${PGPORT}/${PGDATABASE}"
      connection.username: "${PGUSER}"
      connection.password: "${env:PGPASSWORD}"
      collection.name.format: totals
      insert.mode: upsert
      delete.enabled: true
      primary.key.mode: record_key
      consumer.override.isolation.level: read_committed
      transforms: key
      transforms.key.type: org.apache.kafka.connect.transforms.HoistField$Key
      transforms.key.field: customer
      value.converter: org.apache.kafka.connect.json.JsonConverter
      value.converter.schema.content: >-
        {"type": "struct", "fields": [{"field": "orders", "type": "int64"}, {"field": "cents", "type": "int64"}]}

processors:
  totals:
    doc: Counts and sums the paid orders of each customer.
    flow:
      orders:      { table: db.public.orders }
      paid:        { from: orders, filter: status == "paid" }
      by-customer: { from: paid, key_by: customer }
      totals:      { from: by-customer, into: total, aggregate: { orders: count(), cents: sum(cents) } }
      out:         { from: totals, sink: totals }
    tests:
      totals follow updates and deletions:
        given:
          - { in: db.public.orders, key: 1, value: { customer: ada, status: paid, cents: 500 } }
          - { in: db.public.orders, key: 2, value: { customer: ada, status: open, cents: 70 } }
          - { in: db.public.orders, key: 3, value: { customer: bob, status: paid, cents: 9 } }
          - crash
          - { in: db.public.orders, key: 2, value: { customer: ada, status: paid, cents: 70 } }
          - { in: db.public.orders, key: 3, value: null }
        expect:
          totals: { ada: { orders: 2, cents: 570 }, bob: null }
