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
use super::shared::{ResponseAction, Shared, panic_message};
use crate::api::admin::versions;
use crate::api::machine::dispatch::Request;
use crate::api::machine::{Connection, RequestId};
use crate::api::quota::throttle_time;
use crate::protocol::frame::{self, FrameError};
use crate::storage::config::ClusterConfig;

/// The size of one read, which is also the limit for reading ahead while a request is parked.
const READ_SIZE: usize = 64 * 1024;
/// An empty buffer with more capacity than this is released.
const MAX_IDLE_BUFFER: usize = 4 * READ_SIZE;

/// The limits of a connection, from the broker configs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// `socket.request.max.bytes`.
    pub(crate) frame: usize,
    /// `connections.max.idle.ms`; `None` for no limit.
    pub(crate) idle: Option<Duration>,
}

impl Limits {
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
pub(crate) enum ConnectionError {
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
) -> Result<(), ConnectionError> {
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
enum NextStep {
    Continue,
    Close,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Server<S> {
    async fn run(mut self) -> Result<(), ConnectionError> {
        loop {
            loop {
                let limit = self.frame_limit();
                let Some(frame) = frame::take(&mut self.input, limit)? else { break };
                let next = self.handle_frame(frame).await?;
                // Responses to pipelined requests are flushed together, up to a limit.
                if next == NextStep::Close || self.output.len() > READ_SIZE {
                    self.flush().await?;
                }
                if next == NextStep::Close {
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
    async fn fill(&mut self) -> Result<usize, ConnectionError> {
        let missing = match frame::length(&self.input, self.frame_limit())? {
            Some(length) => (4 + length).saturating_sub(self.input.len()).min(self.input.len().max(READ_SIZE)),
            None => READ_SIZE,
        };
        if self.input.is_empty() && self.input.capacity() > MAX_IDLE_BUFFER {
            self.input = BytesMut::new();
        }
        self.input.reserve(missing);
        with_idle_timeout(self.limits.idle, self.stream.read_buf(&mut self.input)).await
    }

    async fn flush(&mut self) -> Result<(), ConnectionError> {
        while !self.output.is_empty() {
            if with_idle_timeout(self.limits.idle, self.stream.write_buf(&mut self.output)).await? == 0 {
                return Err(io::Error::from(io::ErrorKind::WriteZero).into());
            }
        }
        with_idle_timeout(self.limits.idle, self.stream.flush()).await?;
        if self.output.capacity() > MAX_IDLE_BUFFER {
            self.output = BytesMut::new();
        }
        Ok(())
    }

    /// Returns the maximum request size, which is lower until the client has authenticated.
    fn frame_limit(&self) -> usize {
        self.connection.sasl.frame_limit().map_or(self.limits.frame, |limit| limit.min(self.limits.frame))
    }

    async fn handle_frame(&mut self, frame: Bytes) -> Result<NextStep, ConnectionError> {
        if self.connection.sasl.takes_raw_tokens() {
            return self.handle_raw_token(&frame).await;
        }
        let request = catch_panic(|| frame::read(frame))??;
        let (api, version, correlation) = (request.api, request.version, request.correlation);
        let Some(body) = request.body else {
            let response = ResponseKind::from(versions::unsupported());
            frame::write(&mut self.output, ApiKey::ApiVersions, 0, correlation, &response)?;
            return Ok(NextStep::Continue);
        };
        let request = Request { id: RequestId(self.shared.next_id()), version, client_id: request.client_id, body };
        let admission = self.shared.admit(&self.connection, api, &request).await;
        let drop_response = matches!(admission, Admission::HandleAndDropResponse);
        let action = match admission {
            Admission::Handle | Admission::HandleAndDropResponse => self.shared.handle(&mut self.connection, request),
            Admission::Respond(response) => ResponseAction::Now(response),
            Admission::Close => ResponseAction::Close,
        };
        let response = match action {
            ResponseAction::Now(response) => response,
            ResponseAction::Later(receiver) => match self.wait(receiver).await? {
                Some(response) => response,
                None => return Ok(NextStep::Close),
            },
            ResponseAction::NoResponse => {
                self.mute(u64::try_from(self.connection.mute_ms).ok().map(Duration::from_millis)).await?;
                return Ok(NextStep::Continue);
            }
            ResponseAction::Close => return Ok(NextStep::Close),
            ResponseAction::ReplyThenClose(response, after) => {
                self.flush().await?;
                tokio::time::sleep(after).await;
                catch_panic(|| frame::write(&mut self.output, api, version, correlation, &response))??;
                return Ok(NextStep::Close);
            }
        };
        if drop_response {
            return Ok(NextStep::Close);
        }
        self.shared.wait_while_frozen(self.connection.broker).await;
        frame::write(&mut self.output, api, version, correlation, &response)?;
        self.mute(throttle_time(&response)).await?;
        Ok(NextStep::Continue)
    }

    /// Mutes the connection of a throttled client, after sending the response that has the throttle time (KIP-219).
    async fn mute(&mut self, time: Option<Duration>) -> Result<(), ConnectionError> {
        if let Some(time) = time.filter(|time| !time.is_zero()) {
            self.flush().await?;
            tokio::time::sleep(time).await;
        }
        Ok(())
    }

    /// Handles a SASL token without a request header, as clients send it after `SaslHandshake` v0.
    async fn handle_raw_token(&mut self, token: &[u8]) -> Result<NextStep, ConnectionError> {
        self.shared.wait_while_frozen(self.connection.broker).await;
        match self.shared.raw_token(&mut self.connection, token) {
            Ok(action) => {
                self.output.put_i32(i32::try_from(action.len()).map_err(anyhow::Error::from)?);
                self.output.extend_from_slice(&action);
                Ok(NextStep::Continue)
            }
            Err(after) => {
                tokio::time::sleep(after).await;
                Ok(NextStep::Close)
            }
        }
    }

    /// Waits for the response to a parked request. Returns `None` if the client disconnects or the request is dropped.
    /// To detect a disconnect, pipelined requests are read ahead up to a limit.
    async fn wait(
        &mut self,
        mut receiver: oneshot::Receiver<Box<ResponseKind>>,
    ) -> Result<Option<Box<ResponseKind>>, ConnectionError> {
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
fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T, ConnectionError> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| ConnectionError::Panicked(panic_message(&*panic).to_owned()))
}

/// Runs a socket operation, and fails if it exceeds the connection's idle timeout.
async fn with_idle_timeout<T>(
    limit: Option<Duration>,
    work: impl Future<Output = io::Result<T>>,
) -> Result<T, ConnectionError> {
    match limit {
        Some(limit) => Ok(tokio::time::timeout(limit, work).await.map_err(|_| ConnectionError::Idle)??),
        None => Ok(work.await?),
    }
}

#[cfg(test)]
mod tests;
