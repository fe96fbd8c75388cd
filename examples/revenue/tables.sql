-- The two source tables, and the target table. The server needs `wal_level = logical`.
CREATE TABLE customers (
    id      bigint PRIMARY KEY,
    country text   NOT NULL
);

CREATE TABLE orders (
    id          bigint         PRIMARY KEY,
    customer_id bigint         NOT NULL REFERENCES customers,
    status      text           NOT NULL,
    amount      numeric(18, 2) NOT NULL
);

-- A truncation names no rows, so they would stay in the totals until the next `topology apply`.
CREATE FUNCTION refuse_truncate() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'Debezium does not capture TRUNCATE' USING HINT = 'Use DELETE.';
END
$$;
CREATE TRIGGER refuse_truncate BEFORE TRUNCATE ON orders EXECUTE FUNCTION refuse_truncate();

CREATE TABLE totals (
    country text           PRIMARY KEY,
    orders  bigint         NOT NULL,
    amount  numeric(20, 2) NOT NULL
);

INSERT INTO customers VALUES (1, 'Chile'), (2, 'Kenya');
INSERT INTO orders VALUES (1, 1, 'paid', 12.00), (2, 1, 'open', 3.00), (3, 2, 'paid', 4.50);
