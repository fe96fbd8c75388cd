//! Tests of the choice of a proxy. They open no connection.

use super::Route;

fn choose(url: &str, variables: &[(&str, &str)]) -> (Route, Vec<String>) {
    Route::choose(url, |name| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned()))
}

fn route(url: &str, variables: &[(&str, &str)]) -> Route {
    let (route, warnings) = choose(url, variables);
    assert!(warnings.is_empty(), "{warnings:?}");
    route
}

#[test]
fn the_scheme_selects_the_variable() {
    let all = ["https_proxy", "HTTPS_PROXY", "http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"];
    let chosen = |url, from: usize| {
        let variables: Vec<_> =
            all.iter().enumerate().map(|(at, name)| (*name, if at < from { "" } else { "p:1" })).collect();
        route(url, &variables).proxy.map(|(_, variable)| variable)
    };
    assert_eq!([0, 1, 2, 5].map(|from| chosen("https://a.test", from)), [0, 1, 4, 5].map(|at| Some(all[at])));
    assert_eq!([0, 3, 6].map(|from| chosen("http://a.test", from)), [Some("http_proxy"), Some("all_proxy"), None]);
}

#[test]
fn the_upper_case_variable_applies_except_to_loopback_and_under_cgi() {
    let proxy = ("HTTP_PROXY", "p:1");
    assert!(!route("http://a.test", &[proxy]).is_direct());
    assert!(route("http://127.0.0.1", &[proxy]).is_direct());
    assert!(route("http://a.test", &[proxy, ("REQUEST_METHOD", "GET")]).is_direct());
}

#[test]
fn loopback_and_listed_hosts_are_reached_directly() {
    for (host, list, is_direct) in [
        ("127.8.0.1:8081", "", true),
        ("127.1:8081", "", true),
        ("2130706433", "", true),
        ("0x7F.0.0.01", "", true),
        ("0177.1", "", true),
        ("127.0.0.256", "", false),
        ("127.0.0.0.1", "", false),
        ("192.0.513", "192.0.2.1", true),
        ("LOCALHOST.", "", true),
        ("registry.localhost", "", true),
        ("[::1]:1", "", true),
        ("[::ffff:127.0.0.1]", "", true),
        ("localhost.test", "", false),
        ("a.test", "*", true),
        ("a.test", ",, .", false),
        ("a.corp.test:1", "other, Corp.Test.", true),
        ("corp.test", "other .corp.test", true),
        ("a.corp.test", "*.corp.test", true),
        ("notcorp.test", "corp.test", false),
        ("192.0.2.130", "192.0.2.128/25", true),
        ("192.0.2.127", "192.0.2.128/25,2.127,::/0,192.0.2.127/33", false),
        ("192.0.2.1", "192.0.2.1", true),
        ("[2001:db8::1]", "2001:db8::/32", true),
        ("[2001:db8::1]", "::/0", true),
    ] {
        let route = route(&format!("https://{host}/a"), &[("HTTPS_PROXY", "p:1"), ("NO_PROXY", list)]);
        assert_eq!(route.is_direct(), is_direct, "{host} with {list}");
    }
}

#[test]
fn messages_name_the_proxy_and_its_variable_but_not_its_login() {
    let usable = route("https://a.test", &[("HTTPS_PROXY", "http://ada:hunter2@p:1")]);
    assert_eq!(usable.explain("refused"), "refused (through the proxy p:1, from HTTPS_PROXY)");
    assert!(!format!("{usable:?}").contains("hunter2"));
}

#[test]
fn an_unusable_variable_is_ignored_with_a_warning() {
    for proxy in [
        "socks5://ada:hunter2@p:1",
        "http://ada:hunter2 @p:1",
        "http://ada:hunter2/x@p:1",
        "http://ada:hunter2@p:x",
        "http://[::1]:65536",
    ] {
        let (direct, warnings) = choose("https://a.test", &[("HTTPS_PROXY", proxy)]);
        assert!(direct.is_direct() && warnings.len() == 1 && warnings[0].contains("directly"), "{warnings:?}");
        for message in [&warnings[0], &direct.explain("refused")] {
            assert!(message.contains("HTTPS_PROXY is ignored") && !message.contains("hunter2"), "{message}");
        }
        let (next, warnings) = choose("https://a.test", &[("HTTPS_PROXY", proxy), ("ALL_PROXY", "q:1")]);
        assert!(!next.is_direct() && warnings[0].contains("through ALL_PROXY"), "{warnings:?}");
        assert!(route("https://localhost", &[("HTTPS_PROXY", proxy)]).is_direct());
    }
}

#[test]
fn a_failed_direct_connection_names_the_variable_to_set() {
    let explained = |url, variable| route(url, &[(variable, "p:1"), ("NO_PROXY", "b.test")]).explain("refused");
    for (url, ignored, needed) in [
        ("https://a.test", "HTTP_PROXY", "https_proxy"),
        ("http://a.test", "HTTPS_PROXY", "http_proxy"),
        ("https://a.test", "http_proxy", "https_proxy"),
    ] {
        let expected =
            format!("refused (without a proxy: {ignored} does not apply to this URL; set {needed} to use one)");
        assert_eq!(explained(url, ignored), expected);
    }
    assert_eq!(["http://b.test", "http://localhost"].map(|url| explained(url, "HTTP_PROXY")), ["refused"; 2]);
}
