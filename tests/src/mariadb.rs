//! A private MariaDB server for one test, with its data and its Unix socket in a temporary directory.

use std::process::{Child, Command, Stdio};

use rustix::process::getuid;
use tempfile::TempDir;

use crate::{poll, ports};

/// A MariaDB server with a row-based binary log, which is stopped on drop.
#[derive(Debug)]
pub struct MariaDb {
    directory: TempDir,
    port: u16,
    server: Child,
}

impl MariaDb {
    /// Starts a server with the database `shop`, and the user `cdc`, who has this password and all privileges.
    pub fn start(password: &str) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory can be created");
        let path = directory.path().display().to_string();
        let [port] = ports::free();
        let command = |program: &str| {
            let mut command = Command::new(program);
            command.args(["--no-defaults", &format!("--datadir={path}/data"), "--innodb-log-file-size=8M"]);
            // A server that starts deletes the temporary tables in this directory, also those of other servers.
            command.arg(format!("--tmpdir={path}"));
            command.args(getuid().is_root().then_some("--user=root")).stdin(Stdio::null());
            command
        };
        let mut install = command("mariadb-install-db");
        install.args(["--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve"]);
        let output = install.output().expect("`mariadb-install-db` is on the PATH");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let mut serve = command("mariadbd");
        serve.args([&format!("--socket={path}/socket"), &format!("--port={port}"), "--bind-address=127.0.0.1"]);
        serve.args(["--log-bin=binlog", "--binlog-format=ROW", "--server-id=1", "--skip-name-resolve"]);
        serve.args(["--character-set-server=utf8mb4", "--innodb-flush-log-at-trx-commit=0"]);
        let server = serve.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("`mariadbd` is on the PATH");
        let mariadb = Self { directory, port, server };
        poll::until("the server is ready", 60, || mariadb.run("CREATE DATABASE shop"));
        mariadb.query(&format!("CREATE USER cdc IDENTIFIED BY '{password}'; GRANT ALL ON *.* TO cdc"));
        mariadb
    }

    /// Its TCP port on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The variables with which a manifest finds the server.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        vec![("MYSQL_HOST", "127.0.0.1".to_owned()), ("MYSQL_PORT", self.port.to_string())]
    }

    /// Runs statements as `root` in `shop`, and returns a line for each row, with `|` between the columns.
    #[track_caller]
    pub fn query(&self, statements: &str) -> String {
        self.run(&format!("USE shop; {statements}")).unwrap_or_else(|error| panic!("{statements}: {error}"))
    }

    fn run(&self, statements: &str) -> Result<String, String> {
        let mut client = Command::new("mariadb");
        client.args(["--no-defaults", "--default-character-set=utf8mb4", "--protocol=socket", "-hlocalhost"]);
        client.args(["-uroot", "-BN", "-e", statements, "-S"]).arg(self.directory.path().join("socket"));
        let output = client.output().expect("`mariadb` is on the PATH");
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(String::from_utf8_lossy(&output.stdout).replace('\t', "|"))
    }
}

impl Drop for MariaDb {
    fn drop(&mut self) {
        drop(self.server.kill().and_then(|()| self.server.wait()));
    }
}
