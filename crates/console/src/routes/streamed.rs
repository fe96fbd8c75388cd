//! Sends a response while it is being written, because for a large cluster it has megabytes.

use std::io::{self, BufWriter, Write};
use std::thread;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use tokio::sync::mpsc;

use super::CHUNK_BYTES;

/// The maximum number of chunks that are buffered for a slow client.
const MAX_PENDING_CHUNKS: usize = 4;

/// Passes chunks to the connection, and fails once that is closed.
pub(super) struct ChunkSender(mpsc::Sender<io::Result<Vec<u8>>>);

impl Write for ChunkSender {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.blocking_send(Ok(bytes.to_vec())).map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Runs `write` on its own thread. If it fails, the response is aborted, so that a part cannot pass for the whole.
pub(super) fn response(
    content_type: &'static str,
    write: impl FnOnce(&mut BufWriter<ChunkSender>) -> io::Result<()> + Send + 'static,
) -> Response {
    let (sender, mut chunks) = mpsc::channel(MAX_PENDING_CHUNKS);
    thread::spawn(move || {
        let mut body = BufWriter::with_capacity(CHUNK_BYTES, ChunkSender(sender));
        if let Err(error) = write(&mut body).and_then(|()| body.flush()) {
            drop(body.into_parts().0.0.blocking_send(Err(error)));
        }
    });
    let body = Body::from_stream(stream::poll_fn(move |context| chunks.poll_recv(context)));
    ([(header::CONTENT_TYPE, content_type)], body).into_response()
}
