//! Logs in with the settings of a connector, and runs queries whose results are text.

use std::collections::BTreeMap;
use std::str::FromStr;

use sqlx::mysql::{MySqlConnectOptions, MySqlConnection, MySqlSslMode};
use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{AssertSqlSafe, Column as _, ColumnIndex, ConnectOptions as _, Connection as _, Decode};

use crate::source::{Dialect, Source};

/// The settings that select a database and a user.
pub(crate) const LOGIN_KEYS: [&str; 11] = [
    "database.hostname",
    "database.port",
    "database.dbname",
    "database.user",
    "database.password",
    "database.sslmode",
    "database.ssl.mode",
    "database.sslrootcert",
    "database.sslcert",
    "database.sslkey",
    "database.sslpassword",
];

/// The name by which PostgreSQL lists the sessions.
pub(crate) const APPLICATION: &str = "topology";

/// Why a catalog could not be read. It quotes no password.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// A key of the configuration cannot be used.
    #[error("`{0}` is not set, or has a value that the CLI does not support")]
    Setting(String),
    /// The network or TLS has failed.
    #[error("cannot connect to `database.hostname`: {0}")]
    Connection(String),
    /// The server has not responded within this many seconds.
    #[error("the database has not responded within {0} s")]
    Timeout(u64),
    /// The server does not accept the user.
    #[error("the database refuses `database.user` with `database.password` from this machine")]
    Login,
    /// The server has returned another error.
    #[error("the database reports: {0}")]
    Server(String),
}

/// A connection to a database.
pub(crate) enum Session {
    Postgres(PgConnection),
    MySql(MySqlConnection),
}

/// A row of a result, by the names of its columns. Null is the empty string.
#[derive(Debug, Default)]
pub(crate) struct Row(pub(crate) BTreeMap<String, String>);

impl Session {
    pub(crate) async fn open(source: &Source) -> Result<Self, Error> {
        #[cfg(feature = "tls")]
        let session = match source.dialect {
            Dialect::PostgreSql => {
                Self::Postgres(Box::pin(crate::tls::postgres(source, postgres_options(source)?)).await?)
            }
            Dialect::MySql | Dialect::MariaDb => {
                Self::MySql(Box::pin(crate::tls::mysql(source, mysql_options(source)?)).await?)
            }
        };
        #[cfg(not(feature = "tls"))]
        let session = match source.dialect {
            Dialect::PostgreSql => Self::Postgres(postgres_options(source)?.connect().await?),
            Dialect::MySql | Dialect::MariaDb => Self::MySql(mysql_options(source)?.connect().await?),
        };
        Ok(session)
    }

    /// Runs a statement. Names from a manifest must pass through [`hex`].
    pub(crate) async fn rows(&mut self, statement: &str) -> Result<Vec<Row>, Error> {
        let query = sqlx::raw_sql(AssertSqlSafe(statement.to_owned()));
        match self {
            Self::Postgres(connection) => query.fetch_all(connection).await?.iter().map(Row::of).collect(),
            Self::MySql(connection) => query.fetch_all(connection).await?.iter().map(Row::of).collect(),
        }
    }

    /// Ends the session, so that the server logs no aborted connection.
    pub(crate) async fn close(self) {
        drop(match self {
            Self::Postgres(connection) => connection.close().await,
            Self::MySql(connection) => connection.close().await,
        });
    }
}

impl Row {
    fn of<R: sqlx::Row>(row: &R) -> Result<Self, Error>
    where
        usize: ColumnIndex<R>,
        Vec<u8>: for<'r> Decode<'r, R::Database>,
        String: for<'r> Decode<'r, R::Database>,
    {
        let mut values = BTreeMap::new();
        for column in row.columns() {
            // The definition of a table can have a binary default value.
            let value = row.try_get_unchecked::<Option<String>, usize>(column.ordinal()).or_else(|_| {
                let bytes = row.try_get_unchecked::<Vec<u8>, usize>(column.ordinal());
                bytes.map(|bytes| Some(String::from_utf8_lossy(&bytes).into_owned()))
            })?;
            values.insert(column.name().to_owned(), value.unwrap_or_default());
        }
        Ok(Self(values))
    }

    pub(crate) fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    pub(crate) fn is(&self, name: &str) -> bool {
        matches!(self.text(name), "t" | "1")
    }

    pub(crate) fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.text(name).parse().ok()
    }
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        match error {
            sqlx::Error::Database(error) if error.code().is_some_and(|state| state.starts_with("28")) => Self::Login,
            sqlx::Error::Database(error) => Self::Server(error.message().to_owned()),
            sqlx::Error::Io(error) => Self::Connection(error.to_string()),
            sqlx::Error::Tls(error) => Self::Connection(error.to_string()),
            other if other.to_string().contains("RSA") => Self::Connection("this user's login needs TLS".to_owned()),
            // The text of another error can quote the login.
            _ => Self::Connection("the server's protocol or authentication method is not supported".to_owned()),
        }
    }
}

/// A name in a form that needs no escaping, whatever the settings of the server are.
pub(crate) fn hex(bytes: impl AsRef<[u8]>) -> String {
    bytes.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

fn parsed<T: FromStr>(source: &Source, key: &str, default: Option<&str>) -> Result<T, Error> {
    source.setting(key).or(default).and_then(|text| text.parse().ok()).ok_or_else(|| Error::Setting(key.to_owned()))
}

fn postgres_options(source: &Source) -> Result<PgConnectOptions, Error> {
    let required = |key| parsed::<String>(source, key, None);
    let mut options = PgConnectOptions::new_without_pgpass()
        .host(&required("database.hostname")?)
        .port(parsed(source, "database.port", Some("5432"))?)
        .database(&required("database.dbname")?)
        .username(&required("database.user")?)
        .password(source.setting("database.password").unwrap_or_default())
        .ssl_mode(parsed(source, "database.sslmode", Some("prefer"))?)
        .application_name(APPLICATION)
        .extra_float_digits(None);
    if let Some(file) = source.setting("database.sslrootcert") {
        options = options.ssl_root_cert(file);
    }
    if let Some((certificate, key)) = source.setting("database.sslcert").zip(source.setting("database.sslkey")) {
        options = options.ssl_client_cert(certificate).ssl_client_key(key);
    }
    Ok(options.disable_statement_logging())
}

fn mysql_options(source: &Source) -> Result<MySqlConnectOptions, Error> {
    let required = |key| parsed::<String>(source, key, None);
    // The two classes have different words for the same modes.
    let tls = match source.mode("database.ssl.mode", "preferred").as_str() {
        "disabled" | "disable" => MySqlSslMode::Disabled,
        "preferred" => MySqlSslMode::Preferred,
        "required" | "trust" => MySqlSslMode::Required,
        "verify_ca" | "verify-ca" => MySqlSslMode::VerifyCa,
        "verify_identity" | "verify-full" => MySqlSslMode::VerifyIdentity,
        _ => return Err(Error::Setting("database.ssl.mode".to_owned())),
    };
    let mut options = MySqlConnectOptions::new()
        .host(&required("database.hostname")?)
        .port(parsed(source, "database.port", Some("3306"))?)
        .username(&required("database.user")?)
        .ssl_mode(tls);
    if let Some(password) = source.setting("database.password") {
        options = options.password(password);
    }
    Ok(options.disable_statement_logging())
}
