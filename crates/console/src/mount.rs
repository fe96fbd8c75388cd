//! Translates between the URLs that the routes and pages use, and those that a browser uses.
//!
//! Routes and pages are written as if the console were at `/`. This layer removes the path prefix from a request that
//! has it, so a proxy may strip it or not. In a response, it adds the prefix to `Location` and to every URL attribute,
//! and carries the time range along in links and forms. No page can therefore forget either.
//!
//! It relies on one property of our HTML: `<`, `>` and `"` are escaped in all text and attribute values. Record data
//! can thus never look like a tag or an attribute, and is never changed.

use std::sync::Arc;

use axum::body::{self, Body};
use axum::extract::{Request, State};
use axum::http::{HeaderValue, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::external_url::ExternalUrl;
use crate::series::Range;
use crate::ui;

/// The attributes that hold a URL, besides `data-*-url`.
const URL_ATTRIBUTES: [&str; 5] = ["href", "src", "action", "formaction", "data-poll"];

pub(crate) async fn translate(State(external): State<Arc<ExternalUrl>>, mut request: Request, next: Next) -> Response {
    let links = Links { prefix: external.prefix(), range: requested_range(request.uri()) };
    if let Some(uri) = route_uri(request.uri(), links.prefix) {
        *request.uri_mut() = uri;
    }
    let response = next.run(request).await;
    if links.prefix.is_empty() && links.range.is_none() { response } else { links.response(response).await }
}

fn route_uri(uri: &Uri, prefix: &str) -> Option<Uri> {
    let path = match uri.path().strip_prefix(prefix) {
        Some("") => "/",
        Some(rest) if rest.starts_with('/') => rest,
        _ => uri.path(),
    };
    let query = uri.query().map_or_default(|query| format!("?{query}"));
    (ui::route_path(path) + &query).parse().ok()
}

/// The time range of a request, unless it is the default.
fn requested_range(uri: &Uri) -> Option<&'static str> {
    let name = uri.query()?.split('&').find_map(|pair| pair.strip_prefix("range="))?;
    Range::ALL.into_iter().filter(|range| *range != Range::default()).map(Range::name).find(|known| *known == name)
}

/// What is added to the URLs of one response.
struct Links<'a> {
    prefix: &'a str,
    range: Option<&'static str>,
}

impl Links<'_> {
    async fn response(&self, response: Response) -> Response {
        let (mut parts, body) = response.into_parts();
        let text = |name| parts.headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
        let is_html = text(header::CONTENT_TYPE).is_some_and(|media_type| media_type.starts_with("text/html"));
        let location = text(header::LOCATION).filter(|url| is_own(url)).map(|url| format!("{}{url}", self.prefix));
        if let Some(location) = location.and_then(|url| HeaderValue::try_from(url).ok()) {
            parts.headers.insert(header::LOCATION, location);
        }
        if !is_html {
            return Response::from_parts(parts, body);
        }
        let Ok(page) = body::to_bytes(body, usize::MAX).await else {
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        };
        parts.headers.remove(header::CONTENT_LENGTH);
        Response::from_parts(parts, Body::from(self.page(&String::from_utf8_lossy(&page))))
    }

    fn page(&self, html: &str) -> String {
        let mut out = String::with_capacity(html.len() + html.len() / 8);
        let mut rest = html;
        while let Some((text, after)) = rest.split_once('<')
            && let Some((tag, after)) = after.split_once('>')
        {
            out.extend([text, "<"]);
            self.tag(&mut out, tag);
            out.push('>');
            if let Some(range) = self.range.filter(|_| drops_range(tag, after)) {
                out.extend(["<input type=\"hidden\" name=\"range\" value=\"", range, "\">"]);
            }
            rest = after;
        }
        out + rest
    }

    /// Writes a tag, which is given without its angle brackets.
    fn tag(&self, out: &mut String, tag: &str) {
        let mut rest = tag;
        while let Some((before, after)) = rest.split_once("=\"")
            && let Some((value, after)) = after.split_once('"')
        {
            let name = before.rsplit(' ').next().unwrap_or_default();
            let is_url = URL_ATTRIBUTES.contains(&name) || (name.starts_with("data-") && name.ends_with("-url"));
            out.extend([before, "=\""]);
            if is_url && is_own(value) {
                out.push_str(self.prefix);
                push_url(out, value, self.range.filter(|_| name == "href" && tag.starts_with("a ")));
            } else {
                out.push_str(value);
            }
            out.push('"');
            rest = after;
        }
        out.push_str(rest);
    }
}

/// Whether a URL is a path of the console. A browser reads `//name` and `/\name` as host names.
pub(crate) fn is_own(url: &str) -> bool {
    url.strip_prefix('/').is_some_and(|rest| !rest.starts_with(['/', '\\']))
}

/// Writes an HTML-escaped URL, with `range` unless it has one.
fn push_url(out: &mut String, url: &str, range: Option<&str>) {
    let (target, fragment) = url.split_at(url.find('#').unwrap_or(url.len()));
    out.push_str(target);
    if let Some(range) = range.filter(|_| !target.contains("?range=") && !target.contains("&amp;range=")) {
        out.extend([if target.contains('?') { "&amp;" } else { "?" }, "range=", range]);
    }
    out.push_str(fragment);
}

/// Whether a tag opens a form that navigates, and that has no field for the time range in the HTML after it.
fn drops_range(tag: &str, after: &str) -> bool {
    tag.split(' ').next() == Some("form")
        && !tag.contains(" method=\"post\"")
        && after.split_once("</form>").is_some_and(|(fields, _)| !fields.contains(" name=\"range\""))
}

#[cfg(test)]
mod tests {
    use maud::html;

    use super::*;

    #[test]
    fn only_url_attributes_get_the_prefix() {
        let data = "<a href=\"/x\"> href=\"/x\" href=";
        let page = |root: &str| {
            let url = format!("{root}/topics");
            html! {
                a title=(data) href=(url) data-next-url=(url) { (data) } input value="/topics";
                a href="#top" {} a href="https://example.com/" {} form method="post" action=(url) {}
            }
        };
        assert_eq!(Links { prefix: "/kafka", range: None }.page(&page("").into_string()), page("/kafka").into_string());
    }

    #[test]
    fn links_and_forms_carry_the_time_range_once() {
        let links = Links { prefix: "", range: Some("1h") };
        let page = html! { a href="/a#b" {} a href="/a?b=c" {} a href="/a?b=c&range=6h" {} form {} script src="/a" {} };
        let expected = html! {
            a href="/a?range=1h#b" {} a href="/a?b=c&range=1h" {} a href="/a?b=c&range=6h" {}
            form { input type="hidden" name="range" value="1h"; } script src="/a" {}
        };
        assert_eq!(links.page(&page.clone().into_string()), expected.clone().into_string());
        assert_eq!(links.page(&expected.clone().into_string()), expected.clone().into_string());
    }
}
