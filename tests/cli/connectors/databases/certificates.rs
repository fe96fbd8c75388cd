//! Compares the CLI with `psql` and `mysql` on hand-made certificates.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::postgres::Postgres;
use topology_tests::{binary, project};

use crate::connectors::mysql::{self, MySql};

const PASSWORD: &str = "a-password";

/// The server's certificate is its own CA and has no alternative names. The client's key is not in PKCS #8.
const CERTIFICATES: &str = "set -e; umask 077
    for name in other:other server:localhost client:bank; do
        openssl req -new -x509 -days 2 -nodes -newkey rsa:2048 -subj /CN=${name#*:} -keyout ${name%:*}.key -out ${name%:*}.crt
    done
    cat other.crt server.crt >bundle.crt
    openssl rsa -traditional -in client.key -out old.key
    openssl pkcs8 -topk8 -nocrypt -in client.key -outform DER -out client.pk8
    openssl rsa -aes128 -passout pass:a-password -in client.key -out locked.key";

fn shell(directory: &Path, script: &str) {
    let output = Command::new("sh").args(["-c", script]).current_dir(directory).output().expect("`sh` runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Whether the CLI reads the table `shop.t`, with the certificates in `system` as the CAs of the system.
fn connects(directory: &Path, kind: &str, config: &str, system: &str) -> bool {
    let manifest = format!(
        "topology: shop\nversion: 1\nconnectors: {{ db: {{ database: {kind}, tables: [shop.t], \
         config: {{ database.password: '${{PASSWORD}}', {config} }} }} }}\n"
    );
    fs::write(directory.join("topology.yaml"), manifest).expect("the directory is writable");
    let home = directory.to_string_lossy();
    let variables = [("PASSWORD", PASSWORD), ("SSL_CERT_FILE", system), ("HOME", &*home)];
    let outcome = binary::run_with(directory, &["connectors", "schemas"], &variables);
    assert!(matches!(outcome.code, 0 | 3), "{}", outcome.transcript());
    outcome.code == 0
}

#[test]
fn the_cli_accepts_what_psql_does() {
    let folder = project::manifest("");
    let directory = folder.path();
    shell(directory, CERTIFICATES);
    let mut postgres = Postgres::for_replication(PASSWORD);
    let port = BTreeMap::from_iter(postgres.variables())["PGPORT"].clone();
    let data = postgres.query("CREATE SCHEMA shop; CREATE TABLE shop.t (id int PRIMARY KEY); SHOW data_directory");
    let data = data.trim();
    let login = |settings: &str| format!("port={port} user=bank dbname=postgres host=localhost {settings}");
    let accepts = |settings: &str, system: &str| {
        let login = login(settings);
        let entries: BTreeMap<_, _> = login.split(' ').filter_map(|it| it.split_once('=')).collect();
        let config: Vec<String> = entries.iter().map(|(key, value)| format!("database.{key}: {value}")).collect();
        let config = config.join(", ").replace("host:", "hostname:").replace(PASSWORD, "'${PASSWORD}'");
        connects(directory, "postgresql", &config, system)
    };
    let compare = |settings: &str, expected: bool| {
        let mut psql = Command::new("psql");
        psql.args(["-Xwc", "SELECT 1", &login(settings)]).env("PGPASSWORD", PASSWORD).current_dir(directory);
        let results = (psql.output().unwrap().status.success(), accepts(settings, "other.crt"));
        assert_eq!(results, (expected, expected), "{settings}");
    };
    compare("sslmode=prefer", true);
    compare("sslmode=require", false);

    let mut restart_with = |rule: &str| {
        shell(
            directory,
            &format!(
                "cp server.* client.crt {data}; chown --reference {data} {data}/*.crt {data}/*.key; cd {data}; \
                 printf \"ssl = on\nssl_ca_file = 'client.crt'\n\" >>postgresql.conf; \
                 echo '{rule}' >pg_hba.conf"
            ),
        );
        postgres.stop();
        postgres.serve();
    };
    restart_with("hostssl all all all scram-sha-256");
    for (settings, expected) in [
        ("sslmode=disable", false),
        ("sslmode=allow", true),
        ("sslmode=require", true),
        ("sslmode=require sslrootcert=absent.crt", true),
        ("sslmode=verify-ca sslrootcert=absent.crt", false),
        ("sslmode=verify-ca sslrootcert=server.crt host=127.0.0.1", true),
        ("sslmode=verify-full sslrootcert=server.crt host=127.0.0.1", false),
        ("sslmode=verify-full sslrootcert=server.crt", true),
        ("sslmode=verify-full sslrootcert=bundle.crt", true),
        ("sslmode=verify-full sslrootcert=other.crt", false),
    ] {
        compare(settings, expected);
    }
    // Unlike `psql`, the CLI verifies only in the modes that say so, and always trusts the CAs of the system.
    assert!(accepts("sslmode=require sslrootcert=other.crt", "other.crt"));
    assert!(accepts("sslmode=verify-full sslrootcert=other.crt", "server.crt"));
    let defaults = |root: &str, client: &str| {
        let copies = format!(
            "cp {root} .postgresql/root.crt; for it in crt key; do cp {client}.$it .postgresql/postgresql.$it; done"
        );
        shell(directory, &format!("set -e; mkdir -p .postgresql; {copies}"));
    };
    defaults("other.key", "other");
    assert!(accepts("sslmode=verify-full", "server.crt"), "the default files are for another server");

    restart_with("hostssl all all all cert");
    compare("sslmode=require", false);
    for key in ["client.key", "old.key", "client.pk8", &format!("locked.key sslpassword={PASSWORD}")] {
        compare(&format!("sslmode=require sslcert=client.crt sslkey={key}"), true);
    }
    defaults("server.crt", "client");
    assert!(accepts("sslmode=verify-full", "other.crt"));

    restart_with("hostnossl all all all scram-sha-256");
    compare("sslmode=prefer", true);
    assert!(!accepts("sslmode=prefer sslcert=other.crt sslkey=other.crt", "other.crt"), "TLS itself has failed");
    compare("sslmode=require", false);
}

#[test]
fn the_cli_accepts_and_refuses_what_mysql_does() {
    let folder = project::manifest("");
    let directory = folder.path();
    shell(directory, CERTIFICATES);
    let path = directory.display();
    let server = MySql::start(&[format!("--ssl-cert={path}/server.crt"), format!("--ssl-key={path}/server.key")]);
    server.query(&format!(
        "CREATE TABLE shop.t (id int PRIMARY KEY); CREATE USER cdc IDENTIFIED BY '{PASSWORD}', \
         old IDENTIFIED WITH sha256_password BY '{PASSWORD}', other IDENTIFIED BY 'another' REQUIRE SSL; \
         GRANT SELECT ON shop.* TO cdc, old"
    ));
    // The first login of a user needs the password, and later ones use the server's cache.
    for (user, host, mode, roots, expected) in [
        ("cdc", "localhost", "preferred", "other.crt", true),
        ("cdc", "localhost", "disabled", "other.crt", false),
        ("cdc", "localhost", "required", "other.crt", true),
        ("old", "localhost", "required", "other.crt", true),
        ("other", "localhost", "required", "other.crt", false),
        ("cdc", "localhost", "verify_ca", "other.crt", false),
        ("cdc", "127.0.0.1", "verify_ca", "bundle.crt", true),
        ("cdc", "127.0.0.1", "verify_identity", "server.crt", false),
        ("cdc", "localhost", "verify_identity", "server.crt", true),
    ] {
        let port = server.port;
        let config = format!(
            "database.hostname: {host}, database.port: {port}, database.user: {user}, database.ssl.mode: {mode}"
        );
        let own = connects(directory, "mysql", &config, roots);
        let arguments =
            format!("--protocol=tcp -h{host} -P{port} -u{user} -p{PASSWORD} --ssl-mode={mode} --ssl-ca={roots}");
        let theirs = mysql::program("mysql").args(arguments.split(' ')).current_dir(directory).output().unwrap();
        assert_eq!((theirs.status.success(), own), (expected, expected), "{config}");
    }
}
