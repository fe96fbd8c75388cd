//! Content negotiation: checks the media type of a request, and selects the media type of its response.

use hyper::HeaderMap;
use hyper::header::{ACCEPT, CONTENT_ENCODING, CONTENT_TYPE, HeaderValue, ORIGIN};

use super::error::HttpError;

/// The supported media types of responses, in order of preference.
const RESPONSE_TYPES: [&str; 3] =
    ["application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"];

/// The media type of a response, as an index into [`RESPONSE_TYPES`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MediaType(usize);

impl MediaType {
    /// Selects the supported type with the highest quality in the `Accept` header. Ties go to the earlier type.
    pub(crate) fn accepted(headers: &HeaderMap) -> Result<Self, HttpError> {
        let mut values = headers.get_all(ACCEPT).iter().peekable();
        if values.peek().is_none() {
            return Ok(Self::default());
        }
        let text: Vec<&str> = values.filter_map(|value| value.to_str().ok()).collect();
        let best = (0..RESPONSE_TYPES.len()).map(|index| (quality(&text, RESPONSE_TYPES[index]), index));
        // `max_by_key` returns the last of equal elements, hence the reversal.
        let (quality, index) = best.rev().max_by_key(|(quality, _)| *quality).unwrap_or_default();
        if quality == 0 { Err(HttpError::NotAcceptable) } else { Ok(Self(index)) }
    }

    /// A number that identifies the media type, for the `ETag`.
    pub(crate) fn number(self) -> u8 {
        u8::try_from(self.0).unwrap_or(u8::MAX)
    }

    /// The value of the `Content-Type` header.
    pub(crate) fn header(self) -> HeaderValue {
        HeaderValue::from_static(RESPONSE_TYPES[self.0])
    }
}

/// Rejects a body whose `Content-Type` is neither JSON nor `application/octet-stream`, or that has a content encoding.
///
/// As in Jersey, a body without a type is accepted as bytes, unless the request has an `Origin` header. This prevents
/// cross-site request forgery: without a CORS preflight, a browser can send only an unsupported type or no type.
pub(crate) fn check_body(headers: &HeaderMap) -> Result<(), HttpError> {
    if let Some(encoding) = headers.get(CONTENT_ENCODING).filter(|encoding| *encoding != "identity") {
        return Err(HttpError::UnsupportedEncoding(lossy(encoding)));
    }
    let Some(value) = headers.get(CONTENT_TYPE) else {
        let from_browser = headers.contains_key(ORIGIN);
        return if from_browser { Err(HttpError::UnsupportedMediaType("(none)".to_owned())) } else { Ok(()) };
    };
    let text = lossy(value);
    let name = text.split(';').next().unwrap_or_default().trim();
    let read = RESPONSE_TYPES.iter().chain(&["application/octet-stream"]).any(|known| known.eq_ignore_ascii_case(name));
    if read { Ok(()) } else { Err(HttpError::UnsupportedMediaType(text)) }
}

fn lossy(value: &HeaderValue) -> String {
    String::from_utf8_lossy(value.as_bytes()).into_owned()
}

/// The quality of a media type in thousandths, from the most specific matching range in the `Accept` header.
fn quality(accept: &[&str], media_type: &str) -> u32 {
    let ranges = accept.iter().flat_map(|value| value.split(','));
    let matching = ranges.filter_map(|range| {
        let mut parts = range.split(';').map(str::trim);
        let specificity = specificity(parts.next()?, media_type)?;
        let quality = parts.find_map(|part| part.strip_prefix("q=").or_else(|| part.strip_prefix("Q=")));
        Some((specificity, quality.map_or(1000, thousandths)))
    });
    matching.max().map_or(0, |(_, quality)| quality)
}

fn specificity(range: &str, media_type: &str) -> Option<u8> {
    if range.eq_ignore_ascii_case(media_type) {
        return Some(2);
    }
    match range {
        "application/*" => Some(1),
        // Java's built-in HTTP client also sends a single `*`.
        "*/*" | "*" => Some(0),
        _ => None,
    }
}

fn thousandths(text: &str) -> u32 {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    // Java's built-in HTTP client omits the leading zero, as in `.2`.
    if !whole.is_empty() && whole != "0" {
        return if whole == "1" { 1000 } else { 0 };
    }
    let digits = fraction.bytes().take(3).filter(u8::is_ascii_digit);
    digits.zip([100, 10, 1]).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepted(text: &str) -> Option<&'static str> {
        let headers = HeaderMap::from_iter([(ACCEPT, text.parse().unwrap())]);
        MediaType::accepted(&headers).ok().map(|media_type| RESPONSE_TYPES[media_type.0])
    }

    #[test]
    fn negotiation_selects_the_type_with_the_highest_quality() {
        let [v1, unversioned, plain] = RESPONSE_TYPES;
        assert_eq!(accepted("*/*"), Some(v1));
        assert_eq!(accepted("application/json"), Some(plain));
        assert_eq!(accepted("application/vnd.schemaregistry+json, application/json; q=0.5"), Some(unversioned));
        assert_eq!(accepted(&format!("{v1}, {unversioned};q=0.9, {plain}")), Some(v1));
        assert_eq!(accepted("text/html, application/*;q=0.3"), Some(v1));
        assert_eq!(accepted("text/html, image/gif, *; q=.2, */*; q=.2"), Some(v1));
        assert_eq!(accepted("application/json;q=0, */*;q=0.1"), Some(v1));
        assert_eq!(accepted("text/html"), None);
        assert_eq!(MediaType::accepted(&HeaderMap::new()).unwrap(), MediaType(0));
    }

    #[test]
    fn only_json_and_octet_stream_bodies_are_accepted() {
        let check = |text: &str| check_body(&HeaderMap::from_iter([(CONTENT_TYPE, text.parse().unwrap())])).is_ok();
        assert!(check("application/vnd.schemaregistry.v1+json") && check("Application/JSON; charset=utf-8"));
        assert!(check("application/octet-stream"));
        assert!(!check("text/plain") && !check("application/xml") && !check("application/x-www-form-urlencoded"));
    }

    #[test]
    fn an_untyped_body_is_accepted_except_from_a_browser() {
        assert!(check_body(&HeaderMap::new()).is_ok());
        let from_browser = HeaderMap::from_iter([(ORIGIN, HeaderValue::from_static("http://example.org"))]);
        assert!(check_body(&from_browser).is_err());
    }
}
