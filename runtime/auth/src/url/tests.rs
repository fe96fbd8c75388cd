//! Tests of logins in URLs.

use super::Url;

#[test]
fn a_login_is_separated_from_the_address() {
    for (text, address, login) in [
        ("https://ada:pw@host:8081/a", "https://host:8081/a", Some(("ada", "pw"))),
        ("https://ada:p%40w%2F@host", "https://host", Some(("ada", "p@w/"))),
        ("https://ada:p@w:x@[::1]", "https://[::1]", Some(("ada", "p@w:x"))),
        ("https://ada:50%41%@host", "https://host", Some(("ada", "50%41%"))),
        ("https://ada:a/b+c@host/a", "https://host/a", Some(("ada", "a/b+c"))),
        ("https://token@host", "https://host", Some(("token", ""))),
        ("ada:pw@host:3128", "host:3128", Some(("ada", "pw"))),
        ("https://host:1/a@b", "https://host:1/a@b", None),
        ("https://[::1]/a@b", "https://[::1]/a@b", None),
        ("https://ada:p?w@host/a?key=b", "https://host/a", Some(("ada", "p?w"))),
        ("/login?token=a&next=https://host", "/login", None),
        ("", "", None),
    ] {
        let url = Url::from(text);
        assert_eq!(format!("{url} {url:?}"), format!("{address} {address:?}"));
        assert_eq!(url.reveal_login(), login.map(|(user, password)| (user.to_owned(), password.to_owned())));
    }
}

#[test]
fn the_query_is_kept_for_requests() {
    assert_eq!(Url::from("https://ada:pw@host/a?key=b@c").reveal_query(), "?key=b@c");
}
