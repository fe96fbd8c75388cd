# Every kind of root that is not a record, as key and as value.
topology: roots
version: 1

schemas:
  guest: guest.avsc
  count: count.avsc
  photo: photo.avsc
  price: price.avsc
  arrived: arrived.avsc
  departed: departed.avsc
  stay: { file: stay.avsc, references: { hotel.Arrived: arrived, hotel.Departed: departed } }
  note: note.avsc
  reading: reading.avsc
  floor: floor.avsc
  card: card.avsc
  tags: tags.avsc
  extras: extras.avsc
  code: code.json
  rates: rates.json
  offer: offer.json

topics:
  stays: { key: guest, value: stay }
  counts: { key: guest, value: count, cleanup: compact }
  photos: { key: photo, value: price }
  notes: { key: guest, value: note }
  readings: { key: note, value: reading }
  tags: { key: floor, value: tags }
  extras: { key: card, value: extras }
  offers: { key: code, value: offer }

processors:
  reception:
    flow:
      stays: { source: stays }
      known: { from: stays, filter: 'key != "nobody" && !key.is_empty()' }
      arrivals: { from: known, filter: "matches!(value, StayValue::Arrived(_))" }
      by-name: { from: arrivals, key_by: key.to_lowercase(), into: guest }
      counted: { from: by-name, aggregate: { value: count() }, into: count }
      counts: { from: counted, sink: counts }
      tags: { source: tags }
      words: { from: tags, flat_map: value, into: guest }
      by-word: { from: words, key_by: value, into: guest }
      arrived: { from: by-word, map: { guest: key, room: 1 }, into: arrived }
      stay: { from: arrived, map: event, into: stay }
      note: { from: stay, map: '(key != "silent").then(|| format!("for {key}"))', into: note }
      notes: { from: note, sink: notes }
      floors: { from: tags, map: key, into: floor }
      by-code: { from: floors, key_by: key.as_str(), into: code }
      latest: { from: by-code, aggregate: last(event), into: floor }
