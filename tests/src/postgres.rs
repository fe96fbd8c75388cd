//! A private PostgreSQL server for one test, with its data and its Unix socket in a temporary directory.

use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, getuid, kill_process};
use tempfile::TempDir;

use crate::{poll, ports};

/// The users to run the server as if the test runs as root, because PostgreSQL refuses to run as root.
const USERS: [&str; 2] = ["postgres", "nobody"];

/// The port that names the Unix socket of a server without a TCP port.
const DEFAULT_PORT: u16 = 5432;

/// A PostgreSQL server, which is stopped on drop.
#[derive(Debug)]
pub struct Postgres {
    folder: TempDir,
    user: Option<(u32, u32)>,
    /// Its TCP port, if it has one.
    port: Option<u16>,
    server: Option<Child>,
    pgbouncer: Option<Child>,
}

impl Postgres {
    /// Starts a server that listens only on its Unix socket.
    pub fn start() -> Self {
        Self::create(None)
    }

    /// Starts a server with logical replication that also listens on TCP, where it requires this password.
    pub fn for_replication(password: &str) -> Self {
        let [port] = ports::free();
        let postgres = Self::create(Some(port));
        postgres.query(&format!("ALTER USER bank PASSWORD '{password}'"));
        postgres
    }

    fn create(port: Option<u16>) -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        let user = getuid().is_root().then(unprivileged);
        if let Some((user, group)) = user {
            chown(folder.path(), Some(user), Some(group)).expect("root can change the owner");
        }
        let mut postgres = Self { folder, user, port, server: None, pgbouncer: None };
        let mut initdb = postgres.command("initdb");
        initdb.args(["--username", "bank", "--auth-local", "trust", "--auth-host", "scram-sha-256"]);
        initdb.args(["--no-sync", "--encoding", "UTF8", "--pgdata"]);
        let output = initdb.arg(postgres.data()).output().expect("PostgreSQL's `initdb` is in the path");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        if port.is_some() {
            // Unlike an argument of the server, this setting can be changed with `ALTER SYSTEM`.
            let settings = postgres.folder.path().join("data/postgresql.auto.conf");
            std::fs::write(settings, "wal_level = logical\n").expect("the file is writable");
        }
        postgres.serve();
        postgres
    }

    /// Starts the server, or restarts it after [`stop`](Self::stop).
    pub fn serve(&mut self) {
        let mut command = self.command("postgres");
        command.arg("-k").arg(self.folder.path()).args(["-c", "listen_addresses=", "-D"]).arg(self.data());
        if let Some(port) = self.port {
            command.args(["-p", &port.to_string(), "-c", "listen_addresses=127.0.0.1"]);
        }
        self.server = Some(command.spawn().expect("PostgreSQL's `postgres` is in the path"));
        // The last line of this file is the server's status.
        let state = self.folder.path().join("data/postmaster.pid");
        poll::until("the server is ready", 60, || {
            let state = std::fs::read_to_string(&state).map_err(|error| error.to_string())?;
            if state.lines().last().is_some_and(|line| line.trim() == "ready") { Ok(()) } else { Err(state) }
        });
    }

    /// Stops the server with a fast shutdown, which aborts open transactions.
    pub fn stop(&mut self) {
        if let Some(mut server) = self.server.take() {
            kill_process(Pid::from_child(&server), Signal::INT).expect("the process is running");
            server.wait().expect("the process exits");
        }
    }

    /// Starts `pgbouncer` with its default settings in front of the server, and returns its URL.
    pub fn start_pgbouncer(&mut self) -> String {
        let folder = self.folder.path().display().to_string();
        let settings = format!(
            "[databases]\npostgres = host={folder} user=bank\n[pgbouncer]\nunix_socket_dir = {folder}\nauth_type = any\n"
        );
        std::fs::write(self.folder.path().join("pgbouncer.ini"), settings).expect("the directory is writable");
        self.pgbouncer =
            Some(self.command("pgbouncer").arg("pgbouncer.ini").spawn().expect("`pgbouncer` is on the PATH"));
        format!("postgres://bank@localhost:6432/postgres?host={folder}")
    }

    /// The URL of a server of [`start`](Self::start).
    pub fn url(&self) -> String {
        format!("postgres://bank@localhost/postgres?host={}", self.folder.path().display())
    }

    /// The variables with which a client finds a server of [`for_replication`](Self::for_replication).
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        let port = self.port.expect("the server listens on TCP").to_string();
        let variables = [("PGHOST", "127.0.0.1"), ("PGPORT", &port), ("PGDATABASE", "postgres"), ("PGUSER", "bank")];
        variables.map(|(name, value)| (name, value.to_owned())).into()
    }

    /// Runs statements with `psql`, and returns a line for each row, with `|` between the columns.
    #[track_caller]
    pub fn query(&self, statements: &str) -> String {
        let mut psql = Command::new("psql");
        psql.args(["-XAtq", "-U", "bank", "-d", "postgres", "-c", statements, "-h"]).arg(self.folder.path());
        psql.env("PGPORT", self.port.unwrap_or(DEFAULT_PORT).to_string()).env("PGCLIENTENCODING", "UTF8");
        let output = psql.output().expect("PostgreSQL's `psql` is in the path");
        assert!(output.status.success(), "{statements}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn data(&self) -> impl AsRef<Path> + AsRef<std::ffi::OsStr> {
        self.folder.path().join("data")
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.folder.path()).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        if let Some((user, group)) = self.user {
            command.uid(user).gid(group);
        }
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        if let Some(mut pgbouncer) = self.pgbouncer.take() {
            drop(pgbouncer.kill().and_then(|()| pgbouncer.wait()));
        }
        self.stop();
    }
}

/// The user id and the group id of an unprivileged user.
fn unprivileged() -> (u32, u32) {
    let users = std::fs::read_to_string("/etc/passwd").expect("the system has users");
    let ids = |name: &str| {
        let fields: Vec<&str> =
            users.lines().map(|line| line.split(':').collect()).find(|line: &Vec<&str>| line[0] == name)?;
        Some((fields.get(2)?.parse().ok()?, fields.get(3)?.parse().ok()?))
    };
    USERS.iter().find_map(|name| ids(name)).expect("there is a user without privileges")
}
