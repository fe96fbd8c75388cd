//! Serves one client connection. As in Kafka, requests are handled one at a time, in order.
//!
//! The memory for each client is bounded. The input buffer grows with the bytes received, never with a declared length,
//! and no more requests are read while a response is blocked in the socket.

use std::future::Future;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, ResponseKind};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::oneshot;

use super::faults::Admission;
use super::shared::{Answer, Shared, panicked};
use crate::api::admin::versions;
use crate::api::machine::dispatch::Request;
use crate::api::machine::{Connection, Ticket};
use crate::api::quota::throttle_time;
use crate::protocol::frame::{self, FrameError};
use crate::storage::config::ClusterConfig;

/// The size of one read, which is also the limit for reading ahead while a request is parked.
const READ_SIZE: usize = 64 * 1024;
/// An empty buffer with more capacity than this is released.
const KEPT_BUFFER: usize = 4 * READ_SIZE;

/// The limits of a connection, from the broker configs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// `socket.request.max.bytes`.
    pub(crate) frame: usize,
    /// `connections.max.idle.ms`; `None` for no limit.
    pub(crate) idle: Option<Duration>,
}

impl Limits {
    /// Reads the limits from the broker configs.
    pub(crate) fn of(config: ClusterConfig<'_>) -> Self {
        let frame = config.broker_i64("socket.request.max.bytes");
        let idle = config.broker_i64("connections.max.idle.ms");
        Self {
            frame: usize::try_from(frame).unwrap_or(usize::MAX),
            idle: u64::try_from(idle).ok().map(Duration::from_millis),
        }
    }
}

/// The reason why a connection was closed abnormally.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Ended {
    #[error("socket error")]
    Io(#[from] io::Error),
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("cannot encode a response")]
    Encode(#[from] anyhow::Error),
    #[error("the connection was idle for longer than connections.max.idle.ms")]
    Idle,
    #[error("the codec panicked: {0}")]
    Panicked(String),
}

/// Serves a connection until either side closes it.
pub(crate) async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    shared: Arc<Shared>,
    connection: Connection,
    stream: S,
) -> Result<(), Ended> {
    let limits = shared.limits();
    let (input, output) = (BytesMut::new(), BytesMut::new());
    Server { shared, connection, stream, limits, input, output }.run().await
}

struct Server<S> {
    shared: Arc<Shared>,
    connection: Connection,
    stream: S,
    limits: Limits,
    input: BytesMut,
    output: BytesMut,
}

/// What to do with a connection after a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Then {
    GoOn,
    Close,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Server<S> {
    async fn run(mut self) -> Result<(), Ended> {
        loop {
            loop {
                let limit = self.frame_limit();
                let Some(frame) = frame::take(&mut self.input, limit)? else { break };
                let then = self.answer(frame).await?;
                // Responses to pipelined requests are flushed together, up to a limit.
                if then == Then::Close || self.output.len() > READ_SIZE {
                    self.flush().await?;
                }
                if then == Then::Close {
                    return Ok(());
                }
            }
            self.flush().await?;
            if self.fill().await? == 0 {
                return Ok(());
            }
        }
    }

    /// Reads more input. The buffer at most doubles for each read, so a declared length alone cannot reserve memory.
    async fn fill(&mut self) -> Result<usize, Ended> {
        let missing = match frame::length(&self.input, self.frame_limit())? {
            Some(length) => (4 + length).saturating_sub(self.input.len()).min(self.input.len().max(READ_SIZE)),
            None => READ_SIZE,
        };
        if self.input.is_empty() && self.input.capacity() > KEPT_BUFFER {
            self.input = BytesMut::new();
        }
        self.input.reserve(missing);
        within(self.limits.idle, self.stream.read_buf(&mut self.input)).await
    }

    async fn flush(&mut self) -> Result<(), Ended> {
        while !self.output.is_empty() {
            if within(self.limits.idle, self.stream.write_buf(&mut self.output)).await? == 0 {
                return Err(io::Error::from(io::ErrorKind::WriteZero).into());
            }
        }
        within(self.limits.idle, self.stream.flush()).await?;
        if self.output.capacity() > KEPT_BUFFER {
            self.output = BytesMut::new();
        }
        Ok(())
    }

    /// Returns the maximum request size, which is lower until the client has authenticated.
    fn frame_limit(&self) -> usize {
        self.connection.sasl.frame_limit().map_or(self.limits.frame, |limit| limit.min(self.limits.frame))
    }

    /// Handles one frame.
    async fn answer(&mut self, frame: Bytes) -> Result<Then, Ended> {
        if self.connection.sasl.takes_raw_tokens() {
            return self.answer_token(&frame).await;
        }
        let request = caught(|| frame::read(frame))??;
        let (api, version, correlation) = (request.api, request.version, request.correlation);
        let Some(body) = request.body else {
            let response = ResponseKind::from(versions::unsupported());
            frame::write(&mut self.output, ApiKey::ApiVersions, 0, correlation, &response)?;
            return Ok(Then::GoOn);
        };
        let request = Request { ticket: Ticket(self.shared.next_id()), version, client_id: request.client_id, body };
        let admission = self.shared.admit(&self.connection, api, &request).await;
        let is_mute = matches!(admission, Admission::HandleMutely);
        let answer = match admission {
            Admission::Handle | Admission::HandleMutely => self.shared.handle(&mut self.connection, request),
            Admission::Answer(response) => Answer::Now(response),
            Admission::Close => Answer::Close,
        };
        let response = match answer {
            Answer::Now(response) => response,
            Answer::Later(receiver) => match self.wait(receiver).await? {
                Some(response) => response,
                None => return Ok(Then::Close),
            },
            Answer::Silent => {
                self.pause(u64::try_from(self.connection.muted).ok().map(Duration::from_millis)).await?;
                return Ok(Then::GoOn);
            }
            Answer::Close => return Ok(Then::Close),
            Answer::Last(response, after) => {
                self.flush().await?;
                tokio::time::sleep(after).await;
                caught(|| frame::write(&mut self.output, api, version, correlation, &response))??;
                return Ok(Then::Close);
            }
        };
        if is_mute {
            return Ok(Then::Close);
        }
        self.shared.thawed(self.connection.broker).await;
        frame::write(&mut self.output, api, version, correlation, &response)?;
        self.pause(throttle_time(&response)).await?;
        Ok(Then::GoOn)
    }

    /// Mutes the connection of a throttled client, after sending the response that has the throttle time (KIP-219).
    async fn pause(&mut self, time: Option<Duration>) -> Result<(), Ended> {
        if let Some(time) = time.filter(|time| !time.is_zero()) {
            self.flush().await?;
            tokio::time::sleep(time).await;
        }
        Ok(())
    }

    /// Handles a SASL token without a request header, as clients send it after `SaslHandshake` v0.
    async fn answer_token(&mut self, token: &[u8]) -> Result<Then, Ended> {
        self.shared.thawed(self.connection.broker).await;
        match self.shared.raw_token(&mut self.connection, token) {
            Ok(answer) => {
                self.output.put_i32(i32::try_from(answer.len()).map_err(anyhow::Error::from)?);
                self.output.extend_from_slice(&answer);
                Ok(Then::GoOn)
            }
            Err(after) => {
                tokio::time::sleep(after).await;
                Ok(Then::Close)
            }
        }
    }

    /// Waits for the response to a parked request. Returns `None` if the client disconnects or the request is dropped.
    /// To detect a disconnect, pipelined requests are read ahead up to a limit.
    async fn wait(
        &mut self,
        mut receiver: oneshot::Receiver<Box<ResponseKind>>,
    ) -> Result<Option<Box<ResponseKind>>, Ended> {
        self.flush().await?;
        while self.input.len() < READ_SIZE {
            self.input.reserve(READ_SIZE - self.input.len());
            tokio::select! {
                biased;
                response = &mut receiver => return Ok(response.ok()),
                read = self.stream.read_buf(&mut self.input) => if read? == 0 { return Ok(None) },
            }
        }
        Ok(receiver.await.ok())
    }
}

/// Turns a panic in the codec into an error, which closes the connection as any malformed frame does.
fn caught<T>(work: impl FnOnce() -> T) -> Result<T, Ended> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| Ended::Panicked(panicked(&*panic).to_owned()))
}

/// Runs a socket operation, and fails if it exceeds the connection's idle timeout.
async fn within<T>(limit: Option<Duration>, work: impl Future<Output = io::Result<T>>) -> Result<T, Ended> {
    match limit {
        Some(limit) => Ok(tokio::time::timeout(limit, work).await.map_err(|_| Ended::Idle)??),
        None => Ok(work.await?),
    }
}

#[cfg(test)]
mod tests;
