//! Separates the login and the query of a URL from its address, as soon as the URL is read.

use std::fmt;
use std::ops::Deref;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::percent_decode_str;

/// A URL that is printed without `USER:PASSWORD@` and without its query, which may contain a key.
#[derive(Clone, PartialEq, Eq)]
pub struct Url {
    address: String,
    query: String,
    login: Option<(String, String)>,
}

impl Url {
    fn new(text: &str, login: Option<(String, String)>) -> Self {
        let (address, query) = text.split_at(text.find(['?', '#']).unwrap_or(text.len()));
        Self { address: address.to_owned(), query: query.to_owned(), login }
    }

    /// The URL without its login and its query.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The query and the fragment, including the leading `?` or `#`. Empty if the URL has neither.
    pub fn reveal_query(&self) -> &str {
        &self.query
    }

    /// The user name and the password, percent-decoded.
    pub fn reveal_login(&self) -> Option<(String, String)> {
        self.login.clone()
    }

    /// The value of the header `Authorization` for the login.
    pub fn reveal_authorization(&self) -> Option<String> {
        self.login
            .as_ref()
            .map(|(user, password)| format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
    }
}

/// Accepts any string, so that an error about a malformed URL does not repeat its password either.
impl From<&str> for Url {
    fn from(text: &str) -> Self {
        let (scheme, rest) = text.split_at(text.find("://").map_or(0, |end| end + "://".len()));
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        let host = authority.rsplit('@').next().unwrap_or_default();
        let has_port = |(_, port): (&str, &str)| port.bytes().all(|byte| byte.is_ascii_digit()) || port.ends_with(']');
        // An invalid port suggests an unencoded `/` in the password, so search beyond the authority for the `@`.
        let searched = if host.rsplit_once(':').is_none_or(has_port) { authority } else { rest };
        let Some(end) = searched.rfind('@') else { return Self::new(text, None) };
        let (user, password) = rest[..end].split_once(':').unwrap_or((&rest[..end], ""));
        Self::new(&format!("{scheme}{}", &rest[end + 1..]), Some((decoded(user), decoded(password))))
    }
}

/// Accepts every reference that coerces to `&str`, such as `&String`, `&&str` and `&Cow<str>`.
impl<T: DerefToStr> From<&T> for Url {
    fn from(text: &T) -> Self {
        Self::from(T::deref_to_str(text))
    }
}

impl<T: DerefToStr + ?Sized> From<&mut T> for Url {
    fn from(text: &mut T) -> Self {
        Self::from(T::deref_to_str(text))
    }
}

/// A type that dereferences to `str` in any number of steps. The compiler does not coerce an `impl Into<Url>` argument.
pub trait DerefToStr {
    /// The string after the last step.
    fn deref_to_str(&self) -> &str;
}

impl DerefToStr for str {
    fn deref_to_str(&self) -> &str {
        self
    }
}

impl<T: Deref<Target: DerefToStr>> DerefToStr for T {
    fn deref_to_str(&self) -> &str {
        T::Target::deref_to_str(&**self)
    }
}

/// Percent-decodes a string, or returns it unchanged if any of its escapes is invalid.
fn decoded(text: &str) -> String {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    match percent_decode_str(text).decode_utf8() {
        Ok(decoded) if text.split('%').skip(1).all(is_escape) => decoded.into_owned(),
        _ => text.to_owned(),
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.address)
    }
}

impl fmt::Debug for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.address, f)
    }
}

#[cfg(test)]
mod tests;
