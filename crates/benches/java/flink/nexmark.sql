-- The Nexmark queries in Flink SQL. Each follows a line with its name, the columns of its result, and the columns of its record key.
-- A result with a primary key is updating. The column `record_key` is not part of the record's value.
-- Rankings break ties by a second column, so that both sides must produce the same rows.

-- persons: id BIGINT, name STRING, email_address STRING, credit_card STRING, city STRING, state STRING, date_time BIGINT, extra STRING

-- auctions: id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT, expires BIGINT, seller BIGINT, category BIGINT, extra STRING

-- bids: auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING

-- q0: auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING; KEY auction
SELECT auction, bidder, price, date_time, extra FROM bids

-- q1: auction BIGINT, bidder BIGINT, price DOUBLE, date_time BIGINT, extra STRING; KEY auction
SELECT auction, bidder, CAST(0.908 AS DOUBLE) * price, date_time, extra FROM bids

-- q2: auction BIGINT, price BIGINT; KEY auction
SELECT auction, price FROM bids WHERE MOD(auction, 123) = 0

-- q3: record_key BIGINT, name STRING, city STRING, state STRING, auction BIGINT; KEY record_key
SELECT P.id, name, city, state, A.id FROM auctions A JOIN persons P ON A.seller = P.id
WHERE category = 10 AND state IN ('OR', 'ID', 'CA')

-- q4: id BIGINT, price DOUBLE; PRIMARY KEY id
SELECT category, AVG(CAST(price AS DOUBLE))
FROM (SELECT category, MAX(price) AS price FROM auctions A JOIN bids B ON A.id = B.auction AND B.date_time BETWEEN A.date_time AND A.expires GROUP BY A.id, category)
GROUP BY category

-- q5: start_time BIGINT, auction BIGINT, bids BIGINT; KEY start_time
SELECT CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', window_start) AS BIGINT) * 1000, auction, num FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY num DESC, auction DESC) AS n FROM (
    SELECT window_start, window_end, auction, COUNT(*) AS num
    FROM TABLE(HOP(TABLE bids, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '10' SECOND))
    GROUP BY window_start, window_end, auction))
WHERE n <= 1

-- q6: id BIGINT, price DOUBLE; PRIMARY KEY id
SELECT seller, AVG(CAST(price AS DOUBLE)) FROM (
  SELECT seller, price, ROW_NUMBER() OVER (PARTITION BY seller ORDER BY date_time DESC) AS recency FROM (
    SELECT seller, price, B.date_time, ROW_NUMBER() OVER (PARTITION BY A.id ORDER BY price DESC, B.date_time) AS n
    FROM auctions A JOIN bids B ON A.id = B.auction AND B.date_time BETWEEN A.date_time AND A.expires)
  WHERE n <= 1)
WHERE recency <= 10 GROUP BY seller

-- q7: record_key BIGINT, auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING; KEY record_key
SELECT date_time / 10000 * 10000, auction, bidder, price, channel, url, date_time, extra FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC, date_time DESC) AS n
  FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(ts), INTERVAL '10' SECOND)))
WHERE n <= 1

-- q8: id BIGINT, name STRING, start_time BIGINT; KEY id
SELECT P.id, name, CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', P.window_start) AS BIGINT) * 1000 FROM (
  SELECT id, name, window_start, window_end FROM TABLE(TUMBLE(TABLE persons, DESCRIPTOR(ts), INTERVAL '10' SECOND))
  GROUP BY id, name, window_start, window_end) P
JOIN (
  SELECT seller, window_start, window_end FROM TABLE(TUMBLE(TABLE auctions, DESCRIPTOR(ts), INTERVAL '10' SECOND))
  GROUP BY seller, window_start, window_end) A
ON P.id = A.seller AND P.window_start = A.window_start AND P.window_end = A.window_end

-- q9: id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT, expires BIGINT, seller BIGINT, category BIGINT, extra STRING, bidder BIGINT, price BIGINT, channel STRING, url STRING, bid_time BIGINT, bid_extra STRING; PRIMARY KEY id
SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra,
  bidder, price, channel, url, bid_time, bid_extra
FROM (
  SELECT A.id, item_name, description, initial_bid, reserve, A.date_time, expires, seller, category, A.extra,
    bidder, price, channel, url, B.date_time AS bid_time, B.extra AS bid_extra,
    ROW_NUMBER() OVER (PARTITION BY A.id ORDER BY price DESC, B.date_time) AS n
  FROM auctions A JOIN bids B ON A.id = B.auction AND B.date_time BETWEEN A.date_time AND A.expires)
WHERE n <= 1

-- q11: bidder BIGINT, bids BIGINT, start_time BIGINT, end_time BIGINT; KEY bidder
SELECT bidder, COUNT(*), MIN(date_time), MAX(date_time) FROM bids GROUP BY bidder, SESSION(ts, INTERVAL '10' SECOND)

-- q15: day_number BIGINT, total_bids BIGINT, low_bids BIGINT, medium_bids BIGINT, high_bids BIGINT, total_bidders BIGINT, low_bidders BIGINT, medium_bidders BIGINT, high_bidders BIGINT, total_auctions BIGINT, low_auctions BIGINT, medium_auctions BIGINT, high_auctions BIGINT; PRIMARY KEY day_number
SELECT date_time / 86400000,
  COUNT(*),
  COUNT(*) FILTER (WHERE price < 10000),
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(*) FILTER (WHERE price >= 1000000),
  COUNT(DISTINCT bidder),
  COUNT(DISTINCT bidder) FILTER (WHERE price < 10000),
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 1000000),
  COUNT(DISTINCT auction),
  COUNT(DISTINCT auction) FILTER (WHERE price < 10000),
  COUNT(DISTINCT auction) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(DISTINCT auction) FILTER (WHERE price >= 1000000)
FROM bids GROUP BY date_time / 86400000

-- q16: channel STRING, day_number BIGINT, minute_number BIGINT, total_bids BIGINT, low_bids BIGINT, medium_bids BIGINT, high_bids BIGINT, total_bidders BIGINT, low_bidders BIGINT, medium_bidders BIGINT, high_bidders BIGINT, total_auctions BIGINT, low_auctions BIGINT, medium_auctions BIGINT, high_auctions BIGINT; PRIMARY KEY channel, day_number
SELECT channel, date_time / 86400000, MAX(date_time / 60000),
  COUNT(*),
  COUNT(*) FILTER (WHERE price < 10000),
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(*) FILTER (WHERE price >= 1000000),
  COUNT(DISTINCT bidder),
  COUNT(DISTINCT bidder) FILTER (WHERE price < 10000),
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 1000000),
  COUNT(DISTINCT auction),
  COUNT(DISTINCT auction) FILTER (WHERE price < 10000),
  COUNT(DISTINCT auction) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(DISTINCT auction) FILTER (WHERE price >= 1000000)
FROM bids GROUP BY channel, date_time / 86400000

-- q17: auction BIGINT, day_number BIGINT, total_bids BIGINT, low_bids BIGINT, medium_bids BIGINT, high_bids BIGINT, min_price BIGINT, max_price BIGINT, avg_price DOUBLE, sum_price BIGINT; PRIMARY KEY auction, day_number
SELECT auction, date_time / 86400000,
  COUNT(*),
  COUNT(*) FILTER (WHERE price < 10000),
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000),
  COUNT(*) FILTER (WHERE price >= 1000000),
  MIN(price), MAX(price), AVG(CAST(price AS DOUBLE)), SUM(price)
FROM bids GROUP BY auction, date_time / 86400000

-- q18: auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING; PRIMARY KEY bidder, auction
SELECT auction, bidder, price, channel, url, date_time, extra FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY bidder, auction ORDER BY ts DESC) AS n FROM bids)
WHERE n <= 1

-- q19: auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING, rank_number BIGINT; PRIMARY KEY auction, rank_number
SELECT auction, bidder, price, channel, url, date_time, extra, n FROM (
  SELECT auction, bidder, price, channel, url, date_time, extra,
    ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC, date_time DESC) AS n
  FROM bids)
WHERE n <= 10

-- q20: id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT, expires BIGINT, seller BIGINT, category BIGINT, extra STRING, bidder BIGINT, price BIGINT, channel STRING, url STRING, bid_time BIGINT, bid_extra STRING; KEY id
SELECT A.id, item_name, description, initial_bid, reserve, A.date_time, expires, seller, category, A.extra,
    bidder, price, channel, url, B.date_time AS bid_time, B.extra AS bid_extra
FROM bids B JOIN auctions A ON B.auction = A.id WHERE category = 10
