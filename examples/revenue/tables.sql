-- The source table, its publication, and the target table. The server needs `wal_level = logical`.
CREATE TABLE orders (
    id       bigint PRIMARY KEY,
    customer text   NOT NULL,
    status   text   NOT NULL,
    cents    bigint NOT NULL
);
-- Without this, the change of a row omits the large values that it has not changed.
ALTER TABLE orders REPLICA IDENTITY FULL;
CREATE PUBLICATION revenue FOR TABLE orders;

-- A truncation names no rows, so they would stay in the topic and in the totals.
CREATE FUNCTION refuse_truncate() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'Debezium does not capture TRUNCATE' USING HINT = 'Use DELETE.';
END
$$;
CREATE TRIGGER refuse_truncate BEFORE TRUNCATE ON orders EXECUTE FUNCTION refuse_truncate();

CREATE TABLE totals (
    customer text   PRIMARY KEY,
    orders   bigint NOT NULL,
    cents    bigint NOT NULL
);

INSERT INTO orders VALUES (1, 'ada', 'paid', 1200), (2, 'ada', 'open', 300), (3, 'bob', 'paid', 450);
