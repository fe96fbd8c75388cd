-- Records that wait to be written to Kafka.
CREATE TABLE IF NOT EXISTS topology_outbox (
    service TEXT NOT NULL,
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    topic TEXT NOT NULL,
    key BLOB,
    value BLOB,
    headers TEXT NOT NULL,
    schemas TEXT,
    time INTEGER NOT NULL
);
CREATE INDEX IF NOT EXISTS topology_outbox_service ON topology_outbox (service);
-- Who writes them, and what it writes next.
CREATE TABLE IF NOT EXISTS topology_outbox_relay (
    service TEXT PRIMARY KEY,
    instance TEXT NOT NULL,
    name TEXT NOT NULL,
    beats INTEGER NOT NULL,
    mark TEXT NOT NULL,
    ids TEXT NOT NULL
);
