//! Reads the output of a child process to its end, even if a daemon that the child has started keeps the pipe open.
//!
//! Everything that the child wrote is in the pipe when it exits. So the output ends after a number of bytes, not after
//! a time, and a reader on a busy machine loses nothing.

use std::os::fd::AsFd;
use std::pin::Pin;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, Take};
use tokio::sync::watch;

/// How long other processes, such as a `tee` in a wrapper script, may still write after the child has exited.
const GRACE: Duration = Duration::from_millis(500);

/// The stdout or stderr of a child process.
pub(crate) struct Pipe<R> {
    reader: Take<R>,
    /// Completes when the grace period has ended. `None` from then on.
    cutoff: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    buffer: Vec<u8>,
}

impl<R: AsyncRead + AsFd + Unpin> Pipe<R> {
    /// The caller drops the sender of `running` when the child has exited.
    pub(crate) fn new(reader: R, mut running: watch::Receiver<()>) -> Self {
        let cutoff = async move {
            running.changed().await.ok();
            tokio::time::sleep(GRACE).await;
        };
        Self { reader: reader.take(u64::MAX), cutoff: Some(Box::pin(cutoff)), buffer: vec![0; 16 << 10] }
    }

    /// The next bytes, which are empty at the end of the output.
    pub(crate) async fn read(&mut self) -> &[u8] {
        if let Some(cutoff) = &mut self.cutoff {
            tokio::select! {
                biased;
                () = cutoff => {}
                count = self.reader.read(&mut self.buffer) => return &self.buffer[..count.unwrap_or(0)],
            }
            self.cutoff = None;
            self.reader.set_limit(rustix::io::ioctl_fionread(self.reader.get_ref()).unwrap_or(0));
        }
        let count = self.reader.read(&mut self.buffer).await.unwrap_or(0);
        &self.buffer[..count]
    }
}
