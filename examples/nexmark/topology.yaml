# The Nexmark queries q0 to q9, q11 and q15 to q20 over an online auction. `cargo xtask bench nexmark` runs them beside Flink.
topology: nexmark
version: 2

runtime: { path: ../.. }

include: [sql.yaml]

allow: { topic::no-producer: the benchmark writes the events, topic::no-consumer: the benchmark reads the results }

environments:
  local: { cluster: { provider: embedded, brokers: 1 } }

defaults:
  topics: { partitions: 4, replication_factor: 1, retention: forever }
  services: { compression: lz4 }

schemas:
  person:         { file: nexmark.avdl, type: nexmark.Person }
  auction:        { file: nexmark.avdl, type: nexmark.Auction }
  bid:            { file: nexmark.avdl, type: nexmark.Bid }
  short-bid:      { file: nexmark.avdl, type: nexmark.ShortBid }
  euro-bid:       { file: nexmark.avdl, type: nexmark.EuroBid }
  price:          { file: nexmark.avdl, type: nexmark.Price }
  local-item:     { file: nexmark.avdl, type: nexmark.LocalItem }
  average:        { file: nexmark.avdl, type: nexmark.Average }
  hot-item:       { file: nexmark.avdl, type: nexmark.HotItem }
  new-seller:     { file: nexmark.avdl, type: nexmark.NewSeller }
  auction-bid:    { file: nexmark.avdl, type: nexmark.AuctionBid }
  session:        { file: nexmark.avdl, type: nexmark.Session }
  day-report:     { file: nexmark.avdl, type: nexmark.DayReport }
  channel-report: { file: nexmark.avdl, type: nexmark.ChannelReport }
  auction-report: { file: nexmark.avdl, type: nexmark.AuctionReport }
  top-bids:       { file: nexmark.avdl, type: nexmark.TopBids }

topics:
  persons:  { key: long, value: person }
  auctions: { key: long, value: auction }
  bids:     { doc: Keyed by auction., key: long, value: bid }

  q0:  { key: long, value: short-bid }
  q1:  { key: long, value: euro-bid }
  q2:  { key: long, value: price }
  q3:  { key: long, value: local-item }
  q4:  { key: long, value: average, cleanup: [compact, delete] }
  q5:  { key: long, value: hot-item, cleanup: [compact, delete] }
  q6:  { key: long, value: average, cleanup: [compact, delete] }
  q7:  { key: long, value: bid, cleanup: [compact, delete] }
  q8:  { key: long, value: new-seller }
  q9:  { key: long, value: auction-bid, cleanup: [compact, delete] }
  q11: { key: long, value: session }
  q15: { key: long, value: day-report, cleanup: [compact, delete] }
  q16: { key: string, value: channel-report, cleanup: [compact, delete] }
  q17: { key: long, value: auction-report }
  q18: { key: string, value: bid, cleanup: [compact, delete] }
  q19: { key: long, value: top-bids, cleanup: [compact, delete] }
  q20: { key: long, value: auction-bid }

processors:
  q0:
    doc: Passes every bid through.
    guarantee: exactly_once
    flow:
      bids:  &bids { source: bids }
      short:
        from: bids
        into: short-bid
        map: { auction: auction, bidder: bidder, price: price, date_time: date_time, extra: extra }
      out:   { from: short, sink: q0 }

  q1:
    doc: Converts prices to euros.
    guarantee: exactly_once
    flow:
      bids:  *bids
      euros:
        from: bids
        into: euro-bid
        map: { auction: auction, bidder: bidder, price: 0.908 * price as f64, date_time: date_time, extra: extra }
      out:   { from: euros, sink: q1 }

  q2:
    doc: Selects the bids for some auctions.
    guarantee: exactly_once
    flow:
      bids:     *bids
      selected: { from: bids, filter: auction % 123 == 0 }
      prices:   { from: selected, into: price, map: { auction: auction, price: price } }
      out:      { from: prices, sink: q2 }

  q3:
    doc: Finds who sells items of one category in three states.
    flow:
      auctions: &auctions { source: auctions }
      persons:  { source: persons }
      items:    { from: auctions, filter: category == 10 }
      sellers:  { from: items, key_by: seller, into: long }
      locals:   { from: persons, filter: 'matches!(state, "OR" | "ID" | "CA")' }
      matches:
        from: sellers
        join: locals
        within: 1d
        into: local-item
        map: { name: other.name.clone(), city: other.city.clone(), state: other.state.clone(), auction: id }
      out:      { from: matches, sink: q3 }

  q4:
    doc: Averages the winning bids of each category.
    flow:
      auctions:    *auctions
      bids:        *bids
      offers: &offers
        from: auctions
        join: bids
        within: { before: 0s, after: 1d }
        map: { auction: id, seller: seller, category: category, price: other.price, date_time: other.date_time, expires: expires }
      valid:       &valid { from: offers, filter: date_time <= expires }
      winners:     &winners { from: valid, aggregate: "max_by(event, (price, std::cmp::Reverse(date_time)))" }
      by-category: { from: winners, key_by: category, into: long }
      averages:    { from: by-category, into: average, aggregate: { id: key, price: avg(price) } }
      out:         { from: averages, sink: q4 }

  q5:
    doc: Finds the auction with the most bids in the last ten seconds, every two seconds.
    flow:
      bids:      *bids
      counts:
        from: bids
        window: { hopping: 10s, every: 2s, grace: 4s, emit: final }
        into: hot-item
        aggregate: { start: window.start, auction: key, bids: count() }
      by-window: { from: counts, key_by: start.0, into: long }
      hottest:   { from: by-window, into: hot-item, aggregate: "max_by(event, (bids, auction))" }
      out:       { from: hottest, sink: q5 }

  q6:
    doc: Averages the last ten winning bids of each seller.
    flow:
      auctions:  *auctions
      bids:      *bids
      offers:    *offers
      valid:     *valid
      winners:   *winners
      by-seller: { from: winners, key_by: seller, into: long }
      latest:    { from: by-seller, aggregate: { prices: "max_by(price, date_time, limit = 10)" } }
      averages:
        from: latest
        into: average
        map: { id: key, price: "prices.iter().sum::<i64>() as f64 / prices.len() as f64" }
      out:       { from: averages, sink: q6 }

  q7:
    doc: Finds the highest bid of every ten seconds, first for each auction.
    flow:
      bids:      *bids
      highest:
        from: bids
        window: { tumbling: 10s, grace: 4s, emit: final }
        aggregate: { start: window.start, bid: "max_by(event, (price, date_time))" }
      by-window: { from: highest, key_by: start.0, into: long }
      overall:   { from: by-window, into: bid, aggregate: "max_by(bid, (bid.price, bid.date_time))" }
      out:       { from: overall, sink: q7 }

  q8:
    doc: Finds persons who open an auction in the ten seconds in which they register.
    flow:
      auctions: *auctions
      persons:  { source: persons }
      sellers:  { from: auctions, key_by: seller, into: long }
      activity:
        cogroup: [persons, sellers]
        window: { tumbling: 10s, grace: 4s, emit: final }
        aggregate: { start: window.start, name: persons.last(name), auctions: sellers.count() }
      both:     { from: activity, filter: name.is_some() && auctions > 0 }
      new:      { from: both, into: new-seller, map: { id: key, name: name.as_deref().unwrap_or_default(), start: start } }
      out:      { from: new, sink: q8 }

  q9:
    doc: Finds the winning bid of each auction.
    flow:
      auctions: *auctions
      bids:     *bids
      offers:
        from: auctions
        join: bids
        within: { before: 0s, after: 1d }
        into: auction-bid
        map: &auction-bid
          id: id
          item_name: item_name
          description: description
          initial_bid: initial_bid
          reserve: reserve
          date_time: date_time
          expires: expires
          seller: seller
          category: category
          extra: extra
          bidder: other.bidder
          price: other.price
          channel: other.channel.clone()
          url: other.url.clone()
          bid_time: other.date_time
          bid_extra: other.extra.clone()
      valid:    { from: offers, filter: bid_time <= expires }
      winners:  { from: valid, into: auction-bid, aggregate: "max_by(event, (price, std::cmp::Reverse(bid_time)))" }
      out:      { from: winners, sink: q9 }

  q11:
    doc: Counts the bids in each session of a bidder.
    flow:
      bids:      *bids
      by-bidder: { from: bids, key_by: bidder, into: long }
      sessions:
        from: by-bidder
        window: { session: 10s, grace: 4s, emit: final }
        into: session
        aggregate: { bidder: key, bids: count(), start: min(date_time), end: max(date_time) }
      out:       { from: sessions, sink: q11 }

  q15:
    doc: Counts the bids, bidders and auctions of each day, by price range.
    flow:
      bids:   *bids
      by-day: { from: bids, key_by: date_time.0 / 86_400_000, into: long }
      report:
        from: by-day
        into: day-report
        aggregate:
          day: key
          total_bids: count()
          low_bids: count(filter = price < 10_000)
          medium_bids: count(filter = (10_000..1_000_000).contains(&price))
          high_bids: count(filter = price >= 1_000_000)
          total_bidders: count_distinct(bidder)
          low_bidders: count_distinct(bidder, filter = price < 10_000)
          medium_bidders: count_distinct(bidder, filter = (10_000..1_000_000).contains(&price))
          high_bidders: count_distinct(bidder, filter = price >= 1_000_000)
          total_auctions: count_distinct(auction)
          low_auctions: count_distinct(auction, filter = price < 10_000)
          medium_auctions: count_distinct(auction, filter = (10_000..1_000_000).contains(&price))
          high_auctions: count_distinct(auction, filter = price >= 1_000_000)
      out:    { from: report, sink: q15 }

  q16:
    doc: The same for each channel.
    flow:
      bids:       *bids
      by-channel: { from: bids, key_by: 'format!("{channel}/{}", date_time.0 / 86_400_000)' }
      report:
        from: by-channel
        into: channel-report
        aggregate:
          channel: first(channel)
          day: first(date_time.0 / 86_400_000)
          minute: max(date_time.0 / 60_000)
          total_bids: count()
          low_bids: count(filter = price < 10_000)
          medium_bids: count(filter = (10_000..1_000_000).contains(&price))
          high_bids: count(filter = price >= 1_000_000)
          total_bidders: count_distinct(bidder)
          low_bidders: count_distinct(bidder, filter = price < 10_000)
          medium_bidders: count_distinct(bidder, filter = (10_000..1_000_000).contains(&price))
          high_bidders: count_distinct(bidder, filter = price >= 1_000_000)
          total_auctions: count_distinct(auction)
          low_auctions: count_distinct(auction, filter = price < 10_000)
          medium_auctions: count_distinct(auction, filter = (10_000..1_000_000).contains(&price))
          high_auctions: count_distinct(auction, filter = price >= 1_000_000)
      out:        { from: report, sink: q16 }

  q17:
    doc: Summarizes the bids for each auction and day, at most every ten seconds.
    flow:
      bids: *bids
      report:
        from: bids
        window: { tumbling: 1d }
        into: auction-report
        aggregate:
          auction: key
          day: window.start.0 / 86_400_000
          total_bids: count()
          low_bids: count(filter = price < 10_000)
          medium_bids: count(filter = (10_000..1_000_000).contains(&price))
          high_bids: count(filter = price >= 1_000_000)
          min_price: min(price)
          max_price: max(price)
          avg_price: avg(price)
          sum_price: sum(price)
      calm: { from: report, suppress: 10s }
      out:  { from: calm, sink: q17 }

  q18:
    doc: Finds the last bid of each bidder for each auction.
    flow:
      bids:    *bids
      by-pair: { from: bids, key_by: 'format!("{bidder}/{auction}")' }
      last:    { from: by-pair, into: bid, aggregate: last(event) }
      out:     { from: last, sink: q18 }

  q19:
    doc: Lists the ten highest bids of each auction.
    flow:
      bids: *bids
      top:  { from: bids, into: top-bids, aggregate: { bids: "max_by(event, (price, date_time), limit = 10)" } }
      out:  { from: top, sink: q19 }

  q20:
    doc: Adds its auction to each bid in one category.
    flow:
      auctions: *auctions
      bids:     *bids
      items:    { from: auctions, filter: category == 10 }
      expanded: { from: items, join: bids, within: 1d, into: auction-bid, map: *auction-bid }
      out:      { from: expanded, sink: q20 }
