//! Reads request bodies with a size limit and a timeout, or discards them.

use std::time::Duration;

use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::Request;
use hyper::body::{Body, Bytes};
use hyper::header::EXPECT;
use tokio::time::timeout;

use super::error::HttpError;
use super::settings::HttpSettings;

/// The maximum time spent on discarding a body.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(10);

/// Reads a request body. A body whose declared length exceeds the limit is rejected unread, and no more than the limit
/// is ever buffered.
pub(crate) async fn read<B>(request: &mut Request<B>, settings: &HttpSettings) -> Result<Bytes, HttpError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let limit = settings.max_body;
    let body = request.body_mut();
    if body.size_hint().lower() > u64::try_from(limit).unwrap_or(u64::MAX) {
        return Err(HttpError::BodyTooLarge { limit });
    }
    match timeout(settings.body_timeout, Limited::new(body, limit).collect()).await {
        Ok(Ok(collected)) => Ok(collected.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(HttpError::BodyTooLarge { limit }),
        Ok(Err(_)) => Err(HttpError::IncompleteBody),
        Err(_) => Err(HttpError::BodyTimeout(settings.body_timeout)),
    }
}

/// Discards the rest of a body, so that a client that sends the whole body before reading receives the response.
///
/// Does nothing for `Expect: 100-continue`, because reading would ask the client to send the body.
pub(crate) async fn discard<B>(request: &mut Request<B>)
where
    B: Body<Data = Bytes> + Unpin,
{
    if request.headers().contains_key(EXPECT) {
        return;
    }
    let body = request.body_mut();
    let drain = async { while let Some(Ok(_)) = body.frame().await {} };
    // The response is sent even after a timeout. If part of the body is still unread, hyper then closes the connection.
    drop(timeout(DISCARD_TIMEOUT, drain).await);
}
