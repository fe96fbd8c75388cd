# Every format, alone and together, as key and as value.
topology: formats
version: 1

schemas:
  customer: { file: schemas/customer.proto, message: shop.v1.Customer }
  address: { file: schemas/customer.proto, message: shop.v1.Customer.Address }
  order: schemas/order.avsc
  invoice: { file: schemas/invoice.avsc, references: { shop.Order: order } }
  click: schemas/click.json
  place: schemas/place.json
  awkward: { file: schemas/awkward.proto, message: mod.Type.str.Awkward }
  legacy: schemas/legacy.proto
  wide: schemas/wide.proto
  hard: schemas/hard.json
  choices: schemas/choices.json
  row: schemas/row.json
  row-id: schemas/row-id.json

topics:
  customers: { key: address, value: customer, partitions: 3, cleanup: compact, owner: crm }
  shop-events:
    key: string
    value: [customer, address, order, click]
    subject_name_strategy: topic_record
    owner: crm

  clicks:
    key: place
    value: click
    owner: web

  clicks-and-orders:
    key: place
    value: [click, order]
    subject_name_strategy: record
    owner: web
  invoices: { value: invoice, owner: crm }
  journal:
    key: place
    value: [order, click, customer]
    subject_name_strategy: record
    owner: collect

  awkwards: { key: string, value: awkward, owner: odd }
  legacies: { key: string, value: legacy, owner: maps }
  wides: { key: string, value: wide, owner: odd }
  hards: { key: string, value: hard, framing: none, owner: odd }
  hards-too: { key: string, value: hard, framing: none, owner: maps }
  awkwards-too: { key: string, value: awkward, owner: maps }

  # Keys that may be null, values without framing, and constant headers.
  stock-ints: { key: int, null_keys: true, value: wide, framing: none, headers: { a: "x\"y" }, owner: stock }
  stock-bytes: { key: bytes, null_keys: true, value: string, headers: { a: b }, partitioner: crc32, owner: stock }
  stock-places: { key: place, null_keys: true, value: order, owner: stock }
  stock-choices:
    key: [order, customer]
    null_keys: true
    value: [click, place]
    framing: none
    subject_name_strategy: { key: record, value: record }
    headers: { type: { click: c, place: p } }
    owner: stock

producers:
  stock: { topics: [stock-ints, stock-bytes, stock-places, stock-choices] }
  odd: { topics: [awkwards, wides, hards] }
  crm: { topics: [customers, shop-events, invoices] }
  web: { topics: [clicks, clicks-and-orders] }

processors:
  maps:
    flow:
      awkwards: { source: awkwards }
      some: { from: awkwards, filter: "truth.is_none() && r#fn.is_empty() && default.is_none()" }
      legacy:
        from: some
        into: legacy
        map:
          id: set_kind
          count: clone
          state: Some(protobuf::State::Old.into())
          states: vec![protobuf::State::New.into()]
          inner: None
          small: push_kinds.unsigned_abs()
      legacies: { from: legacy, sink: legacies }
      hard:
        from: awkwards
        into: hard
        map:
          id: key
          nothing: ()
          nullable: None
          tags: vec![]
          Option: json::hard::Option::None
          anything: Some(5.into())
          "1": Some(key.to_owned())
          rest: "Some(json::hard::Rest { rest: None, ..Default::default() })"
          vague: None
          tree: Some(Default::default())
      hards-out: { from: hard, sink: hards-too }
      hards: { source: hards }
      awkward:
        from: hards
        into: awkward
        map:
          option: Some(protobuf::mod_package::r#type::str_package::Option {})
          kind: protobuf::mod_package::r#type::str_package::Kind::AB
          set_kind: id
          gone: key
          fooBar1: foo_bar.as_deref().unwrap_or_default()
          awkward: Default::default()
          duration: "Some(protobuf::prost_types::Duration { seconds: signed.unwrap_or_default(), nanos: 0 })"
          Extern: huge.unwrap_or_default()
      awkwards-out: { from: awkward, sink: awkwards-too }
  archive:
    flow:
      customers: { source: customers }
      named: { from: customers, filter: "!event.name.is_empty()" }
      out: { from: named, sink: customers }
      by-message: { from: customers, into: customer, key_by: event.clone() }
      messages: { from: by-message, aggregate: count(), into: long }
      by-object: { from: customers, into: click, key_by: Default::default() }
      objects: { from: by-object, aggregate: count(), into: long }
  collect:
    flow:
      clicks: { source: clicks }
      ordered: { from: clicks, into: order, map: { id: event.id.clone() } }
      order: { from: ordered, sink: journal }
      some: { source: clicks-and-orders }
      rest: { from: some, filter: "!matches!(event, ClicksAndOrders::Order(_))" }
      others: { from: rest, sink: journal }

consumers:
  neighbour: { topics: [stock-ints, stock-bytes, stock-choices], produces: [stock-places] }
  batcher: { topics: [stock-places], batch: 10 }
  mailer: { topics: [customers, shop-events, clicks, journal, invoices, legacies, wides, hards-too, awkwards-too] }
