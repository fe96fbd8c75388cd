//! Finds and decodes the login in a URL.
//!
//! The manifest's resolver compiles this file too, because neither crate can depend on the other. It must not import
//! anything from its crate.

/// The text before the `@` in `rest`, which is a URL after its `://`. `is_number` decides whether a port is valid.
pub(crate) fn find(rest: &str, is_number: fn(&str) -> bool) -> Option<&str> {
    let authority = rest.split(['/', '?', '#']).next()?;
    let is_port = |(_, port): (&str, &str)| is_number(port) || port.ends_with(']');
    // Generated passwords often contain a `/` that users do not encode, which ends the authority early. If the text
    // after its `:` is not a port, look for the `@` in the whole rest of the URL.
    let searched = if authority.rsplit('@').next()?.rsplit_once(':').is_none_or(is_port) { authority } else { rest };
    Some(&rest[..searched.rfind('@')?])
}

/// The user name and the password of a login. A missing password is empty.
pub(crate) fn split(login: &str) -> (&str, &str) {
    login.split_once(':').unwrap_or((login, ""))
}

/// Percent-decodes a string, or returns it unchanged if any of its escapes is invalid.
pub(crate) fn decoded(text: &str) -> String {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    match percent_encoding::percent_decode_str(text).decode_utf8() {
        Ok(decoded) if text.split('%').skip(1).all(is_escape) => decoded.into_owned(),
        _ => text.to_owned(),
    }
}
