//! A private MySQL 8 server for one test, from the directory that `TOPOLOGY_TEST_MYSQL` names.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use rustix::process::getuid;
use tempfile::TempDir;
use topology_tests::{poll, ports};

/// A server with the database `shop`, which is stopped on drop.
pub(super) struct MySql {
    directory: TempDir,
    pub(super) port: u16,
    server: Child,
}

impl MySql {
    pub(super) fn start(options: &[String]) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory can be created");
        let path = directory.path().display().to_string();
        let [port] = ports::free();
        let command = || {
            let mut command = program("mysqld");
            command.args([format!("--datadir={path}/data"), format!("--tmpdir={path}")]);
            command.args(["--performance-schema=OFF", "--innodb-flush-log-at-trx-commit=0", "--sync-binlog=0"]);
            command.args(getuid().is_root().then_some("--user=root"));
            command
        };
        let output = command().arg("--initialize-insecure").output().expect("`mysqld` is installed");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let mut serve = command();
        serve.args([&format!("--socket={path}/socket"), &format!("--port={port}"), "--bind-address=127.0.0.1"]);
        serve.arg("--mysqlx=OFF").args(options).stdout(Stdio::null()).stderr(Stdio::null());
        let mysql = Self { directory, port, server: serve.spawn().expect("`mysqld` is installed") };
        poll::until("the server is ready", 120, || mysql.run("CREATE DATABASE shop"));
        mysql
    }

    /// Runs statements as `root`, and returns a line for each row, with `|` between the columns.
    #[track_caller]
    pub(super) fn query(&self, statements: &str) -> String {
        self.run(statements).unwrap_or_else(|error| panic!("{statements}: {error}"))
    }

    pub(super) fn run(&self, statements: &str) -> Result<String, String> {
        let output = self.client(statements).output().expect("`mysql` is installed");
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(String::from_utf8_lossy(&output.stdout).replace('\t', "|"))
    }

    pub(super) fn client(&self, statements: &str) -> Command {
        let mut client = program("mysql");
        client.args(["--protocol=socket", "-hlocalhost", "-uroot", "-BN", "-e", statements, "-S"]);
        client.arg(self.directory.path().join("socket"));
        client
    }
}

impl Drop for MySql {
    fn drop(&mut self) {
        drop(self.server.kill().and_then(|()| self.server.wait()));
    }
}

pub(super) fn program(name: &str) -> Command {
    let home = PathBuf::from(std::env::var_os("TOPOLOGY_TEST_MYSQL").expect("the option `needs=mysql` installs MySQL"));
    let mut command = Command::new(home.join("bin").join(name));
    command.arg("--no-defaults").stdin(Stdio::null());
    command
}
