-- Records that wait to be written to Kafka.
CREATE TABLE IF NOT EXISTS topology_outbox (
    service text NOT NULL,
    id bigint GENERATED ALWAYS AS IDENTITY,
    topic text NOT NULL,
    key bytea,
    value bytea,
    headers text NOT NULL,
    schemas text,
    time bigint NOT NULL,
    PRIMARY KEY (service, id)
);
-- Who writes them, and what it writes next.
CREATE TABLE IF NOT EXISTS topology_outbox_relay (
    service text PRIMARY KEY,
    instance text NOT NULL,
    name text NOT NULL,
    beats bigint NOT NULL,
    mark text NOT NULL,
    ids text NOT NULL
);
