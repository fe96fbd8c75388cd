//! Copies ordinary column types from `tables` to a `table`, in PostgreSQL and MariaDB and under a prefix.

use topology_tests::mariadb::MariaDb;
use topology_tests::postgres::Postgres;
use topology_tests::up::Up;
use topology_tests::{binary, poll, project};

const PASSWORD: &str = "mirror-secret";

const MANIFEST: &str = r#"topology: mirror
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1 }, prefix: dev. } }
defaults: { topics: { partitions: 3, replication_factor: 1 } }
connectors:
  pg:
    database: postgresql
    tables: [public.items]
    config:
      database.hostname: "${PGHOST}"
      database.port: "${PGPORT}"
      database.dbname: postgres
      database.user: bank
      database.password: "${env:DB_PASSWORD}"
      transforms: mask
      transforms.mask.type: org.apache.kafka.connect.transforms.MaskField$Value
      transforms.mask.fields: email
      transforms.mask.replacement: hidden
      transforms.mask.replace.null.with.default: false
  my:
    database: mariadb
    tables: [shop.items]
    config:
      database.hostname: "${MYSQL_HOST}"
      database.port: "${MYSQL_PORT}"
      database.user: cdc
      database.password: "${env:DB_PASSWORD}"
  pg-copy:
    reads: [pg.public.items]
    table: copies
    config:
      connection.url: "jdbc:postgresql://${PGHOST}:${PGPORT}/postgres"
      connection.username: bank
      connection.password: "${env:DB_PASSWORD}"
  my-copy:
    reads: [my.shop.items]
    table: copies
    config:
      connection.url: "jdbc:mariadb://${MYSQL_HOST}:${MYSQL_PORT}/shop"
      connection.username: cdc
      connection.password: "${env:DB_PASSWORD}"
"#;

const POSTGRES_TABLES: &str = r#"CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE items (id int, part uuid DEFAULT gen_random_uuid(), "order" smallint DEFAULT 7, "isPaid" boolean, price numeric(30, 4),
  ratio real, mood mood, doc jsonb, sizes int[], parts uuid[], day date, at time, local timestamp, instant timestamptz,
  image bytea, address inet, span interval, email text, PRIMARY KEY (id, part));
CREATE TABLE copies (LIKE items INCLUDING ALL)"#;
const POSTGRES_ROW: &str = r#"DEFAULT, -3, true, 12345678901234567890.1234, 1.1, 'glad', '{"a": [1]}', '{1,NULL}',
  ARRAY[gen_random_uuid()], '1969-07-20', '23:59:59.123456', '2026-03-08 02:30:00.123456', '2026-01-01 00:00:00.123456+05',
  '\x00ff', '10.0.0.1', '02:03:04.5', 'ada@example.com'"#;

const MARIADB_TABLES: &str = "CREATE TABLE items (id int, part bigint unsigned DEFAULT 18446744073709551615, `order` smallint DEFAULT 7,
  paid boolean DEFAULT true, price decimal(30, 4), ratio float, size int unsigned, mood enum('sad', 'glad'), tags set('a', 'b'), doc json,
  day date, at time(6), short datetime, exact datetime(6), instant timestamp(6) NULL, image blob, made year,
  flags bit(10), PRIMARY KEY (id, part));
CREATE TABLE copies LIKE items; SET GLOBAL time_zone = '+02:00'";
const MARIADB_ROW: &str = r#"DEFAULT, -3, false, 12345678901234567890.1234, 1.1, 4294967295, 'glad', 'a,b', '{"ä": [1]}',
  '1969-07-20', '23:59:59.123456', '2026-01-01 00:00:00', '2026-03-08 02:30:00.123456', '2026-01-01 00:00:00.123456', x'0041', 2026, b'0100000011'"#;

#[test]
fn the_copy_of_a_table_equals_it() {
    let postgres = Postgres::for_replication(PASSWORD);
    let mariadb = MariaDb::start(PASSWORD);
    let insert = |id: u32, row: &str| {
        format!("INSERT INTO items VALUES ({id}, {row}); INSERT INTO items (id) VALUES ({id} + 1)")
    };
    postgres.query(&format!("{POSTGRES_TABLES}; {}", insert(1, POSTGRES_ROW)));
    mariadb.query(&format!("{MARIADB_TABLES}; {}", insert(1, MARIADB_ROW)));
    let addresses = [postgres.variables(), mariadb.variables()].concat();
    let mut variables: Vec<(&str, &str)> = addresses.iter().map(|(name, value)| (*name, value.as_str())).collect();
    // The time zones of the user and of MariaDB must not move any value.
    variables.extend([("DB_PASSWORD", PASSWORD), ("TZ", "America/New_York")]);
    variables.extend([("TOPOLOGY_ANY_PORT", "1"), ("TOPOLOGY_NO_CONSOLE", "1")]);
    let folder = project::manifest(MANIFEST);
    binary::run_with(folder.path(), &["connectors", "schemas"], &variables).expect_code(0);
    let mut up = Up::start_with(folder.path(), &[], &variables);
    up.wait_for("in another terminal shows more", 0, 600);

    let changes = r#"DELETE FROM items WHERE id = 2; UPDATE items SET id = 5, "order" = NULL WHERE id = 4"#;
    postgres.query(&format!("{}; {changes}", insert(3, POSTGRES_ROW)));
    mariadb.query(&format!("{}; {}", insert(3, MARIADB_ROW), changes.replace('"', "`")));
    let rows = |table: &str| {
        let select = format!("SELECT * FROM {table} ORDER BY id");
        postgres.query(&select) + &mariadb.query(&select)
    };
    let expected = rows("items").replace("ada@example.com", "hidden");
    poll::until("the copies equal their tables", 120, || {
        let copied = rows("copies");
        if copied == expected { Ok(()) } else { Err(format!("{copied}instead of\n{expected}")) }
    });
    up.stop();
}
