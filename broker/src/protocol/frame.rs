//! Reads and writes the frames of the Kafka protocol: a four-byte length, a header and a body.

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestHeader, RequestKind, ResponseHeader, ResponseKind};
use kafka_protocol::protocol::{Decodable, Encodable};

use super::shape::{self, ShapeError};
use super::supported_apis::is_supported;
use super::version_shims;

/// An error in reading a request. As in Kafka, it closes the connection.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("a request of {declared} bytes exceeds the limit of {limit} (socket.request.max.bytes)")]
    TooLong { declared: i64, limit: usize },
    #[error("unknown API key {0}")]
    UnknownApi(i16),
    #[error("version {version} of API {key} is not supported")]
    UnsupportedVersion { key: i16, version: i16 },
    #[error("the request does not match its schema")]
    Shape(#[from] ShapeError),
    #[error("the request is malformed: {0}")]
    Malformed(String),
}

#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) api: ApiKey,
    pub(crate) version: i16,
    pub(crate) correlation: i32,
    pub(crate) client_id: String,
    /// `None` for an unsupported version of `ApiVersions`, which gets an error response instead of a closed connection.
    pub(crate) body: Option<RequestKind>,
}

/// Removes the first frame from `buffer`, and returns it without its length prefix. Returns `None` if the frame is
/// incomplete.
///
/// # Errors
///
/// Fails if the length is negative or exceeds `limit`.
pub(crate) fn take(buffer: &mut BytesMut, limit: usize) -> Result<Option<Bytes>, FrameError> {
    let Some(length) = length(buffer, limit)? else { return Ok(None) };
    if buffer.len() < 4 + length {
        return Ok(None);
    }
    buffer.advance(4);
    Ok(Some(buffer.split_to(length).freeze()))
}

/// Returns the declared length of the first frame in `buffer`, or `None` if the length prefix is incomplete.
///
/// # Errors
///
/// Fails if the length is negative or exceeds `limit`.
pub(crate) fn length(buffer: &[u8], limit: usize) -> Result<Option<usize>, FrameError> {
    let Some(length) = buffer.first_chunk::<4>() else { return Ok(None) };
    let declared = i32::from_be_bytes(*length);
    let length = usize::try_from(declared).ok().filter(|length| *length <= limit);
    length.map(Some).ok_or(FrameError::TooLong { declared: i64::from(declared), limit })
}

/// Decodes the header and the body of a request.
///
/// # Errors
///
/// Fails if the API or its version is not supported, or the request is malformed.
pub(crate) fn read(mut frame: Bytes) -> Result<Request, FrameError> {
    let Some(&[k0, k1, v0, v1]) = frame.first_chunk::<4>() else {
        return Err(FrameError::Malformed("it is shorter than a request header".to_owned()));
    };
    let (key, version) = (i16::from_be_bytes([k0, k1]), i16::from_be_bytes([v0, v1]));
    let api = ApiKey::try_from(key).map_err(|()| FrameError::UnknownApi(key))?;
    let supported = is_supported(key, version);
    if !supported && api != ApiKey::ApiVersions {
        return Err(FrameError::UnsupportedVersion { key, version });
    }
    let malformed = |error: anyhow::Error| FrameError::Malformed(format!("{error:#}"));
    let codec_version = version_shims::request_version(key, version);
    let header_version = if supported { api.request_header_version(codec_version) } else { 1 };
    shape::check_header(&frame, header_version)?;
    let header = RequestHeader::decode(&mut frame, header_version).map_err(malformed)?;
    let body = if supported {
        shape::check(key, version, &frame)?;
        let mut body = version_shims::request(key, version, frame)?;
        let mut body = RequestKind::decode(api, &mut body, codec_version).map_err(malformed)?;
        version_shims::restore_topic_ids(&mut body);
        Some(body)
    } else {
        None
    };
    let client_id = header.client_id.map_or_default(|id| id.to_string());
    Ok(Request { api, version, correlation: header.correlation_id, client_id, body })
}

/// Appends a complete response frame to `out`.
///
/// # Errors
///
/// Fails if the response cannot be encoded in this version, which is a bug in its handler.
pub(crate) fn write(
    out: &mut BytesMut,
    api: ApiKey,
    version: i16,
    correlation: i32,
    body: &ResponseKind,
) -> anyhow::Result<()> {
    let (key, codec_version) = (api as i16, version_shims::response_version(api as i16, version));
    let at = out.len();
    out.extend_from_slice(&[0; 4]);
    let header = ResponseHeader::default().with_correlation_id(correlation);
    header.encode(out, api.response_header_version(codec_version))?;
    let body_at = out.len();
    body.encode(out, codec_version)?;
    if let Some(body) = version_shims::response(key, version, &out[body_at..])? {
        out.truncate(body_at);
        out.extend_from_slice(&body);
    }
    let length = i32::try_from(out.len() - at - 4)?;
    out[at..at + 4].copy_from_slice(&length.to_be_bytes());
    Ok(())
}

#[cfg(test)]
mod tests;
