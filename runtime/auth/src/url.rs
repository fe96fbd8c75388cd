//! Separates the login and the query of a URL from its address, as soon as the URL is read.

mod login;

use std::fmt;
use std::ops::Deref;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use self::login::decoded;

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
        let is_number = |port: &str| port.bytes().all(|byte| byte.is_ascii_digit());
        let Some(login) = login::find(rest, is_number) else { return Self::new(text, None) };
        let (user, password) = login::split(login);
        Self::new(&format!("{scheme}{}", &rest[login.len() + 1..]), Some((decoded(user), decoded(password))))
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
