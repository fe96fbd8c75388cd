# The queries of `topology.yaml` in SQL. `cargo xtask bench nexmark --sql` compares their results and their cost.
topics:
  sql-q0:  { key: long, value: short-bid }
  sql-q1:  { key: long, value: euro-bid }
  sql-q2:  { key: long, value: price }
  sql-q3:  { key: long, value: local-item }
  sql-q4:  { key: long, value: average, cleanup: [compact, delete] }
  sql-q5:  { key: long, value: hot-item, cleanup: [compact, delete] }
  sql-q7:  { key: long, value: bid, cleanup: [compact, delete] }
  sql-q9:  { key: long, value: auction-bid, cleanup: [compact, delete] }
  sql-q11: { key: long, value: session }
  sql-q15: { key: long, value: day-report, cleanup: [compact, delete] }
  sql-q16: { key: string, value: channel-report, cleanup: [compact, delete] }
  sql-q17: { key: long, value: auction-report }
  sql-q18: { key: string, value: bid, cleanup: [compact, delete] }
  sql-q19: { key: long, value: top-bids, cleanup: [compact, delete] }
  sql-q20: { key: long, value: auction-bid }

processors:
  sql-q0:
    guarantee: exactly_once
    flow:
      bids:  &bids { source: bids }
      short: { sql: "SELECT auction, bidder, price, date_time, extra FROM bids" }
      out:   { from: short, sink: sql-q0 }

  sql-q1:
    guarantee: exactly_once
    flow:
      bids:  *bids
      euros:
        sql: SELECT auction, bidder, 0.908 * CAST(price AS double precision) AS price, date_time, extra FROM bids
      out:   { from: euros, sink: sql-q1 }

  sql-q2:
    guarantee: exactly_once
    flow:
      bids:   *bids
      prices: { sql: "SELECT auction, price FROM bids WHERE auction % 123 = 0" }
      out:    { from: prices, sink: sql-q2 }

  sql-q3:
    flow:
      auctions: &auctions { source: auctions }
      persons:  { source: persons }
      matches:
        sql: |
          SELECT p.name, p.city, p.state, a.id AS auction
          FROM auctions a JOIN persons p
            ON a.seller = p.key AND p.event_time BETWEEN a.event_time - INTERVAL '1' DAY AND a.event_time + INTERVAL '1' DAY
          WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA')
      out:      { from: matches, sink: sql-q3 }

  sql-q4:
    flow:
      auctions: *auctions
      bids:     *bids
      averages:
        sql: |
          SELECT category AS id, avg(CAST(price AS double precision)) AS price
          FROM (
            SELECT max(a.category) AS category, max(b.price) AS price
            FROM auctions a JOIN bids b
              ON a.key = b.key AND b.event_time BETWEEN a.event_time AND a.event_time + INTERVAL '1' DAY
            WHERE b.date_time <= a.expires
            GROUP BY a.key
          ) winners
          GROUP BY category
      out:      { from: averages, sink: sql-q4 }

  sql-q5:
    flow:
      bids: *bids
      hottest:
        grace: 4s
        emit: final
        sql: |
          SELECT DISTINCT ON (millis) start, auction, bids
          FROM (
            SELECT window_start AS start, key AS auction, count(*) AS bids,
              CAST(EXTRACT(EPOCH FROM window_start) * 1000 AS bigint) AS millis
            FROM TABLE(HOP(TABLE bids, DESCRIPTOR(event_time), INTERVAL '2' SECOND, INTERVAL '10' SECOND))
            GROUP BY key, window_start, window_end
          ) counts
          ORDER BY millis, bids DESC, auction DESC
      out:  { from: hottest, sink: sql-q5 }

  sql-q7:
    flow:
      bids: *bids
      highest:
        grace: 4s
        emit: final
        sql: |
          SELECT DISTINCT ON (millis) auction, bidder, price, channel, url, date_time, extra
          FROM (
            SELECT *, CAST(EXTRACT(EPOCH FROM window_start) * 1000 AS bigint) AS millis
            FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(event_time), INTERVAL '10' SECOND))
            QUALIFY ROW_NUMBER() OVER (PARTITION BY key, window_start, window_end ORDER BY price DESC, date_time DESC) = 1
          ) best
          ORDER BY millis, price DESC, date_time DESC
      out:  { from: highest, sink: sql-q7 }

  sql-q9:
    flow:
      auctions: *auctions
      bids:     *bids
      winners:
        sql: |
          SELECT DISTINCT ON (a.key)
            a.*, b.bidder, b.price, b.channel, b.url, b.date_time AS bid_time, b.extra AS bid_extra
          FROM auctions a JOIN bids b
            ON a.key = b.key AND b.event_time BETWEEN a.event_time AND a.event_time + INTERVAL '1' DAY
          WHERE b.date_time <= a.expires
          ORDER BY a.key, b.price DESC, b.date_time
      out:      { from: winners, sink: sql-q9 }

  sql-q11:
    flow:
      bids: *bids
      sessions:
        grace: 4s
        emit: final
        sql: |
          SELECT bidder, count(*) AS bids, min(date_time) AS start, max(date_time) AS "end"
          FROM TABLE(SESSION(TABLE bids PARTITION BY bidder, DESCRIPTOR(event_time), INTERVAL '10' SECOND))
          GROUP BY bidder, window_start, window_end
      out:  { from: sessions, sink: sql-q11 }

  sql-q15:
    flow:
      bids: *bids
      report:
        sql: |
          SELECT CAST(CAST(date_time AS date) - DATE '1970-01-01' AS bigint) AS day,
            count(*) AS total_bids,
            count(*) FILTER (WHERE price < 10000) AS low_bids,
            count(*) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_bids,
            count(*) FILTER (WHERE price >= 1000000) AS high_bids,
            count(DISTINCT bidder) AS total_bidders,
            count(DISTINCT bidder) FILTER (WHERE price < 10000) AS low_bidders,
            count(DISTINCT bidder) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_bidders,
            count(DISTINCT bidder) FILTER (WHERE price >= 1000000) AS high_bidders,
            count(DISTINCT auction) AS total_auctions,
            count(DISTINCT auction) FILTER (WHERE price < 10000) AS low_auctions,
            count(DISTINCT auction) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_auctions,
            count(DISTINCT auction) FILTER (WHERE price >= 1000000) AS high_auctions
          FROM bids
          GROUP BY 1
      out:  { from: report, sink: sql-q15 }

  sql-q16:
    flow:
      bids: *bids
      report:
        sql: |
          SELECT channel || '/' || day AS key, first_value(channel) AS channel, first_value(day) AS day,
            max(CAST(floor(EXTRACT(EPOCH FROM date_time)) AS bigint) / 60) AS minute,
            count(*) AS total_bids,
            count(*) FILTER (WHERE price < 10000) AS low_bids,
            count(*) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_bids,
            count(*) FILTER (WHERE price >= 1000000) AS high_bids,
            count(DISTINCT bidder) AS total_bidders,
            count(DISTINCT bidder) FILTER (WHERE price < 10000) AS low_bidders,
            count(DISTINCT bidder) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_bidders,
            count(DISTINCT bidder) FILTER (WHERE price >= 1000000) AS high_bidders,
            count(DISTINCT auction) AS total_auctions,
            count(DISTINCT auction) FILTER (WHERE price < 10000) AS low_auctions,
            count(DISTINCT auction) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_auctions,
            count(DISTINCT auction) FILTER (WHERE price >= 1000000) AS high_auctions
          FROM (SELECT *, CAST(date_time AS date) - DATE '1970-01-01' AS day FROM bids) days
          GROUP BY 1
      out:  { from: report, sink: sql-q16 }

  sql-q17:
    flow:
      bids: *bids
      report:
        sql: |
          SELECT key AS auction, CAST(window_start AS date) - DATE '1970-01-01' AS day,
            count(*) AS total_bids,
            count(*) FILTER (WHERE price < 10000) AS low_bids,
            count(*) FILTER (WHERE price BETWEEN 10000 AND 999999) AS medium_bids,
            count(*) FILTER (WHERE price >= 1000000) AS high_bids,
            min(price) AS min_price, max(price) AS max_price,
            avg(CAST(price AS double precision)) AS avg_price, sum(price) AS sum_price
          FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(event_time), INTERVAL '1' DAY))
          GROUP BY key, window_start, window_end
      calm: { from: report, suppress: 10s }
      out:  { from: calm, sink: sql-q17 }

  sql-q18:
    flow:
      bids: *bids
      last:
        sql: |
          SELECT * FROM bids
          QUALIFY ROW_NUMBER() OVER (PARTITION BY bidder || '/' || auction ORDER BY event_time DESC) = 1
      out:  { from: last, sink: sql-q18 }

  sql-q19:
    flow:
      bids: *bids
      top:
        sql: SELECT array_agg(b ORDER BY price DESC, date_time DESC LIMIT 10) AS bids FROM bids b GROUP BY key
      out:  { from: top, sink: sql-q19 }

  sql-q20:
    flow:
      auctions: *auctions
      bids:     *bids
      expanded:
        sql: |
          SELECT a.*, b.bidder, b.price, b.channel, b.url, b.date_time AS bid_time, b.extra AS bid_extra
          FROM auctions a JOIN bids b
            ON a.key = b.key AND b.event_time BETWEEN a.event_time - INTERVAL '1' DAY AND a.event_time + INTERVAL '1' DAY
          WHERE a.category = 10
      out:      { from: expanded, sink: sql-q20 }
