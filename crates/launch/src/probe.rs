//! Readiness probes. A probe sends a request to the process; it never relies on log output or on a port being open.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// A readiness probe.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "type")]
pub enum Probe {
    /// Ready as soon as the process has started.
    None,
    /// Ready once the process has run for a second. For programs without a readiness endpoint.
    ///
    /// A process whose specification has `TOPOLOGY_HTTP_LISTEN` may open one there. `/ready` then decides while it
    /// listens, and otherwise it is ready after ten seconds.
    Alive,
    /// Ready when a GET request returns a 2xx status.
    Http {
        /// The URL: `http://`, host, port and path.
        url: String,
    },
    /// Ready when a ZooKeeper node reports its mode (leader, follower or standalone) in response to `srvr`.
    #[serde(rename = "zookeeper")]
    ZooKeeper {
        /// Host and port.
        address: String,
    },
    /// Ready when the caller's check succeeds.
    Custom(CustomProbe),
}

/// A check that this crate cannot implement itself, such as a Kafka metadata request.
#[derive(Clone, Serialize, Deserialize)]
pub struct CustomProbe {
    /// Identifies the check on the control socket. The supervisor rebuilds the check from this label.
    pub label: String,
    /// The check.
    #[serde(skip, default = "unbound")]
    pub check: Check,
}

/// An asynchronous readiness check. The error explains why the process is not ready.
pub type Check = Arc<dyn Fn() -> Pin<Box<dyn Future<Output = Result<(), String>> + Send>> + Send + Sync>;

impl fmt::Debug for CustomProbe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CustomProbe").field("label", &self.label).finish_non_exhaustive()
    }
}

fn unbound() -> Check {
    Arc::new(|| Box::pin(async { Err("its readiness check is not known to the supervisor".to_owned()) }))
}

const TIMEOUT: Duration = Duration::from_secs(5);

/// How long a process with [`Probe::Alive`] must run.
const MIN_UPTIME: Duration = Duration::from_secs(1);

/// How long a process that may have a readiness endpoint gets to open it.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of response bytes that a probe reads. The JSON of a processor lists all its watermarks, and
/// cannot be parsed if it is truncated.
const MAX_RESPONSE_BYTES: u64 = 1_000_000;
/// How much of any other response is shown.
const MAX_REASON_CHARS: usize = 200;

impl Probe {
    /// Creates a probe from the caller's check. See [`CustomProbe::label`].
    pub fn custom<F, Fut>(label: impl Into<String>, check: F) -> Self
    where
        F: Fn() -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<(), String>> + Send + 'static,
    {
        Self::Custom(CustomProbe { label: label.into(), check: Arc::new(move || Box::pin(check())) })
    }

    pub(crate) async fn run(&self) -> Result<(), String> {
        let request = async {
            match self {
                Self::None => Ok(()),
                Self::Alive => {
                    tokio::time::sleep(MIN_UPTIME).await;
                    Ok(())
                }
                Self::Http { url } => http(url).await,
                Self::ZooKeeper { address } => zookeeper(address).await,
                Self::Custom(custom) => (custom.check)().await,
            }
        };
        match tokio::time::timeout(TIMEOUT, request).await {
            Ok(response) => response,
            Err(_) => Err(format!("no response within {} s", TIMEOUT.as_secs())),
        }
    }
}

/// Probes `/ready` of a process that does not have to listen at `address`.
pub(crate) async fn if_listening(address: &str, uptime: Duration) -> Result<(), String> {
    let probe = Probe::Http { url: format!("http://{address}/ready") };
    let Err(reason) = probe.run().await else { return Ok(()) };
    if uptime < LISTEN_TIMEOUT {
        return Err(reason);
    }
    match tokio::time::timeout(TIMEOUT, TcpStream::connect(address)).await {
        Ok(Err(_)) => Ok(()),
        _ => Err(reason),
    }
}

/// Sends a minimal GET request, without connection reuse or redirects, which is enough for local services.
async fn http(url: &str) -> Result<(), String> {
    let (host, path) =
        split_url(url).ok_or_else(|| format!("`{url}` is not a URL such as `http://127.0.0.1:80/ready`"))?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
    let response = exchange(host, request.as_bytes()).await?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or((&response, ""));
    let status: u16 =
        head.split(' ').nth(1).and_then(|status| status.parse().ok()).ok_or("the response is not HTTP")?;
    if (200..300).contains(&status) {
        return Ok(());
    }
    if let Some(reasons) = reasons(body) {
        return Err(reasons);
    }
    let reason: String = body.lines().next().unwrap_or_default().chars().take(MAX_REASON_CHARS).collect();
    Err(if reason.is_empty() { format!("status {status}") } else { format!("status {status}: {reason}") })
}

/// Extracts the `reasons` from the JSON response of a service that is not ready.
fn reasons(body: &str) -> Option<String> {
    // The server of an application may send the document as a chunk, between two lines with lengths.
    let document = body.get(body.find('{')?..=body.rfind('}')?)?;
    let response: serde_json::Value = serde_json::from_str(document).ok()?;
    let reasons: Vec<&str> = response["reasons"].as_array()?.iter().filter_map(serde_json::Value::as_str).collect();
    (!reasons.is_empty())
        .then(|| reasons.iter().flat_map(|reason| reason.lines()).map(str::trim).collect::<Vec<_>>().join("; "))
}

fn split_url(url: &str) -> Option<(&str, &str)> {
    let rest = url.strip_prefix("http://")?;
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let is_valid = host.contains(':') && !url.contains(char::is_whitespace);
    is_valid.then_some((host, if path.is_empty() { "/" } else { path }))
}

async fn zookeeper(address: &str) -> Result<(), String> {
    let response = exchange(address, b"srvr").await?;
    if response.lines().any(|line| line.starts_with("Mode:")) {
        Ok(())
    } else {
        Err(response.lines().next().unwrap_or("empty response").to_owned())
    }
}

/// Sends a request, and reads the response until the peer closes the connection.
async fn exchange(address: &str, request: &[u8]) -> Result<String, String> {
    let exchange = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(request).await?;
        let mut response = Vec::new();
        stream.take(MAX_RESPONSE_BYTES).read_to_end(&mut response).await?;
        Ok::<_, std::io::Error>(String::from_utf8_lossy(&response).into_owned())
    };
    exchange.await.map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Runs an HTTP probe against a server that sends `response`.
    async fn run(response: &str) -> Result<(), String> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/ready", listener.local_addr().unwrap());
        let serve = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = [0; 200];
            let length = stream.read(&mut request).await.unwrap();
            assert!(request[..length].starts_with(b"GET /ready HTTP/1.1\r\n"));
            stream.write_all(response.as_bytes()).await.unwrap();
        };
        let probe = Probe::Http { url };
        tokio::join!(probe.run(), serve).0
    }

    #[tokio::test]
    async fn only_2xx_is_ready_and_other_responses_give_the_reason() {
        assert_eq!(run("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok").await, Ok(()));
        let unready = "HTTP/1.1 503 Service Unavailable\r\n\r\nno partition is assigned yet\n";
        assert_eq!(run(unready).await, Err("status 503: no partition is assigned yet".to_owned()));
        let json = "HTTP/1.1 503 Service Unavailable\r\n\r\n{\"ready\": false, \"reasons\": [\"one\", \"two\"]}";
        assert_eq!(run(json).await, Err("one; two".to_owned()));
        let chunked = "HTTP/1.1 503 \r\n\r\n1a\r\n{\"reasons\":[\"one\\n  two\"]}\r\n0\r\n\r\n";
        assert_eq!(run(chunked).await, Err("one; two".to_owned()));
        assert_eq!(run("nonsense").await, Err("the response is not HTTP".to_owned()));
    }

    #[tokio::test]
    async fn a_long_response_gives_a_short_reason() {
        let (head, long) = ("HTTP/1.1 503 Service Unavailable\r\n\r\n", "x".repeat(50_000));
        let json = format!(r#"{head}{{"reasons": ["restoring"], "watermarks": ["{long}"]}}"#);
        assert_eq!(run(&json).await, Err("restoring".to_owned()));
        assert_eq!(run(&format!("{head}{long}")).await, Err(format!("status 503: {}", &long[..MAX_REASON_CHARS])));
    }

    #[tokio::test]
    async fn a_process_that_need_not_listen_is_ready_after_the_timeout() {
        let unused = tokio::net::TcpSocket::new_v4().unwrap();
        unused.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = unused.local_addr().unwrap().to_string();
        drop(unused);
        assert!(if_listening(&address, Duration::ZERO).await.is_err());
        assert_eq!(if_listening(&address, LISTEN_TIMEOUT).await, Ok(()));
    }

    #[tokio::test]
    async fn invalid_urls_are_reported() {
        for url in ["https://127.0.0.1:1/", "127.0.0.1:1", "http://127.0.0.1", "http://a:1/ b"] {
            assert!(Probe::Http { url: url.to_owned() }.run().await.unwrap_err().contains("is not a URL"));
        }
    }
}
