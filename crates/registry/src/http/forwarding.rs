//! Converts a client's request for forwarding to the leader, and the leader's response for the client.

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::{Request, Response, StatusCode};

use super::reply::HttpResponse;
use crate::forward::{self, ForwardedRequest};

/// Copies a request whose body has already been read.
pub(super) fn forwarded_request<B>(request: &Request<B>, body: &Bytes) -> ForwardedRequest {
    ForwardedRequest {
        method: request.method().clone(),
        path: request.uri().path_and_query().map_or("/", |path| path.as_str()).to_owned(),
        headers: request.headers().clone(),
        body: body.to_vec(),
    }
}

pub(super) fn client_response(from_leader: forward::LeaderResponse) -> HttpResponse {
    let mut response = Response::new(Full::new(Bytes::from(from_leader.body)));
    *response.status_mut() = StatusCode::from_u16(from_leader.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    *response.headers_mut() = from_leader.headers;
    response
}
