//! Tests of the expiry of token responses.

use std::fs;

use super::*;

/// `{"alg":"none"}` and `{"exp":86400}`.
const EXPIRED: &str = "eyJhbGciOiJub25lIn0.eyJleHAiOjg2NDAwfQ.";

fn response(token: &str) -> String {
    format!(r#"{{"access_token": "{token}", "expires_in": 3600}}"#)
}

#[test]
fn the_lifetime_of_a_token_in_a_file_counts_from_its_modification() {
    let path = std::env::temp_dir().join(format!("token-lifetime-{}", std::process::id()));
    let written = |age: u64| {
        fs::write(&path, response("opaque")).unwrap();
        let file = File::options().write(true).open(&path).unwrap();
        file.set_modified(SystemTime::now() - Duration::from_mins(age)).unwrap();
        read_settled(path.to_str().unwrap())
    };
    let left = written(50).unwrap().expires().unwrap().duration_since(SystemTime::now()).unwrap();
    assert!(left <= Duration::from_mins(10), "{left:?}");
    assert!(written(61).unwrap_err().contains("expired"));
    fs::remove_file(path).unwrap();
}

#[test]
fn only_a_new_response_overrides_the_claim_exp() {
    let cached = Program { name: "echo".to_owned(), arguments: vec![response(EXPIRED)], directory: None };
    assert!(Source::Command(cached).fetch().unwrap_err().contains("expired at 1970-01-02"));
    assert!(Token::parse(&response(EXPIRED), Issued::Now).is_ok());
}
