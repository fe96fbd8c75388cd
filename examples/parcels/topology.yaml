# A parcel service that uses every schema format. `counter` produces dispatches (Protobuf) and complaints (JSON Schema). `desk`
# turns them into tracking events (two Avro event types in one topic), notifications (JSON Schema) and claims (Protobuf).
# Every key is a Protobuf message.
topology: parcels
version: 2

runtime: { path: ../.. }        # uses this repository's runtime; by default, the runtime is vendored into generated/

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }
  kafka: { cluster: { provider: kafka, version: "4.3.1", brokers: 1 } }

allow: { topic::not-enforced: Apache Kafka does not validate records; the embedded cluster demonstrates validation }

defaults:
  topics: { partitions: 3, replication_factor: 1 }

schemas:
  parcel:       { file: schemas/parcel.proto, compatibility: full }
  dispatch:     { file: schemas/dispatch.proto, compatibility: backward }
  claim:        { file: schemas/claim.proto, compatibility: backward }
  complaint:    { file: schemas/complaint.json, compatibility: backward, policy: lenient }
  notification: { file: schemas/notification.json, compatibility: forward, policy: lenient }
  sent:         { file: schemas/sent.avsc, compatibility: full }
  lost:         { file: schemas/lost.avsc, compatibility: full }

topics:
  dispatches:
    doc: Parcels that customers hand in.
    key: parcel
    value: dispatch
    validate: true              # the embedded cluster rejects records with any other schema
    owner: counter
  complaints:
    doc: Customer complaints.
    key: parcel
    value: complaint
    validate: true
    owner: counter
  tracking:
    doc: The tracking events of each parcel, with two event types in one topic.
    key: parcel
    value: [sent, lost]
    subject_name_strategy: record
    validate: true
    owner: desk
  notifications: { doc: Notifications to customers., key: parcel, value: notification, owner: desk }
  claims:        { doc: Compensation for lost parcels., key: parcel, value: claim, owner: desk }

producers:
  counter: { doc: Takes parcels and complaints., topics: [dispatches, complaints] }

processors:
  desk:
    doc: Converts dispatches and complaints into tracking events, notifications and claims.
    on_error: { then: skip }
    flow:
      dispatches: { source: dispatches }
      addressed:  { from: dispatches, filter: "to.is_some() && !customer.is_empty()" }
      sent:                     # Protobuf to Avro
        from: addressed
        into: sent
        map:
          parcel: key.number.as_str()
          city: to.as_ref().map_or("", |place| place.city.as_str())
          express: event.speed() == protobuf::parcels::v1::Speed::Express
          at: TimestampMillis(at.as_ref().map_or(0, |at| at.seconds * 1_000))
      tracked: { from: sent, sink: tracking }
      told:                     # Protobuf to JSON Schema; `urgent` is optional and can be omitted
        from: addressed
        into: notification
        map:
          parcel: key.number.as_str()
          customer: customer
          channel: |
            match contact {
                Some(protobuf::parcels::v1::dispatch::Contact::Phone(_)) => json::notification::NotificationChannel::Text,
                _ => json::notification::NotificationChannel::Mail,
            }
          text: format!("your parcel {} is on its way", key.number)
      notified: { from: told, sink: notifications }

      complaints: { source: complaints }
      gone:       { from: complaints, filter: "kind == json::complaint::ComplaintKind::Lost" }
      lost:                     # JSON Schema to Avro
        from: gone
        into: lost
        map: { parcel: key.number.as_str(), customer: customer, reason: message }
      tracked-too: { from: lost, sink: tracking }
      claim:                    # JSON Schema to Protobuf; `account` and `voucher` belong to the same oneof
        from: gone
        into: claim
        map:
          customer: customer
          amount: "Some(protobuf::parcels::v1::Money { cents: value.unwrap_or(2_500), currency: \"EUR\".to_owned() })"
          state: protobuf::parcels::v1::claim::State::Open
          voucher: value.is_none()
      claimed: { from: claim, sink: claims }

consumers:
  helpdesk: { doc: Logs parcel activity for customer support., topics: [tracking, notifications, claims], on_error: { retries: 5, backoff: 200ms..30s, then: skip } }
