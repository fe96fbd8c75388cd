# The flow of `cargo xtask bench streams migrate`. Each edit enables the lines with its mark.
topology: migrate
version: 1

runtime: { path: ../.. }

allow: { topic::no-producer: the driver writes it, topic::no-consumer: the driver reads it }

environments:
  bench: { cluster: { provider: external, bootstrap_servers: "127.0.0.1:9092", brokers: 1 } }

defaults:
  topics: { partitions: 3, replication_factor: 1 }

schemas: { total: total.avsc }

topics:
  sales:  { key: string, value: long }
  totals: { key: string, value: string, cleanup: compact }
  #derive categories: { key: string, value: long, cleanup: compact }

processors:
  summary:
    #disk store: disk
    max_producer_delay: 1s
    flow:
      sales:    { source: sales }
      products: { from: sales, key_by: "key[1..].to_owned()" }
      totals:
        from: products
        into: total
        aggregate:
          cents: sum(event)
          orders: count()
          #field later: sum(event.signum())
      texts: { from: totals, map: 'format!("{cents} {orders} {later}")', into: string }
      out:   { from: texts, sink: totals }

      #derive amounts:     { from: totals, map: cents, into: long }
      #derive by-category: { from: amounts, key_by: "key[5..].to_owned()" }
      #derive categories:  { from: by-category, aggregate: sum(event), into: long }
      #derive derived:     { from: categories, sink: categories }
