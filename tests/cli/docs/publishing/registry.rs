//! A package registry on the loopback interface, with the protocols of Cargo, Python and Maven.
//!
//! Like a real one, it refuses to replace a published file.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::Mutex;
use std::time::UNIX_EPOCH;

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use topology_tests::mock_server::{MockServer, Request};

/// The files that the registry serves, by path.
#[derive(Default)]
struct Store(BTreeMap<String, Vec<u8>>);

/// Starts an empty registry, and returns its URL. The URL is unique, because clients cache packages by it.
pub(super) fn start() -> String {
    let prefix = format!("/{}", UNIX_EPOCH.elapsed().expect("the clock is set").as_micros());
    let base = prefix.clone();
    let store = Mutex::new(Store::default());
    let server = MockServer::start_raw(move |mut stream| {
        let request = Request::read(stream)?;
        let url = format!("http://{}{base}", stream.local_addr()?);
        let route = request.route().replacen(&base, "", 1);
        let (status, body) = store.lock().expect("no request has panicked").respond(&url, &route, &request.body);
        let headers = format!("Content-Type: text/html\r\nContent-Length: {}\r\nConnection: close", body.len());
        stream.write_all(format!("HTTP/1.1 {status}\r\n{headers}\r\n\r\n").as_bytes())?;
        if route.starts_with("HEAD") { Ok(()) } else { stream.write_all(&body) }
    });
    server.url + &prefix
}

impl Store {
    fn respond(&mut self, url: &str, route: &str, body: &[u8]) -> (&'static str, Vec<u8>) {
        let stored = match route.split_once(' ').expect("a route has a method") {
            ("PUT", "/api/v1/crates/new") => self.add_crate(body),
            ("POST", "/python/") => self.add_wheel(body),
            ("PUT", path) => self.add(path, body),
            (_, "/cargo/config.json") => {
                return ("200 OK", json!({ "dl": format!("{url}/crates"), "api": url }).to_string().into_bytes());
            }
            (_, path) => {
                return self.0.get(path).map_or(("404 Not Found", Vec::new()), |file| ("200 OK", file.clone()));
            }
        };
        (if stored.is_some() { "200 OK" } else { "400 Bad Request" }, b"{}".to_vec())
    }

    fn add(&mut self, path: &str, bytes: &[u8]) -> Option<()> {
        if self.0.contains_key(path) && !path.contains("maven-metadata") {
            return None;
        }
        self.0.insert(path.to_owned(), bytes.to_vec());
        Some(())
    }

    fn append(&mut self, path: String, line: &str) {
        self.0.entry(path).or_default().extend(format!("{line}\n").bytes());
    }

    /// The body has the metadata and then the archive, each after its length.
    fn add_crate(&mut self, body: &[u8]) -> Option<()> {
        let (length, rest) = body.split_first_chunk::<4>()?;
        let (metadata, rest) = rest.split_at(usize::try_from(u32::from_le_bytes(*length)).ok()?);
        let archive = &rest[4..];
        let mut entry: Value = serde_json::from_slice(metadata).ok()?;
        entry["cksum"] = json!(hex::encode(Sha256::digest(archive)));
        for dependency in entry["deps"].as_array_mut()? {
            dependency["req"] = dependency["version_req"].take();
            if dependency["explicit_name_in_toml"].is_string() {
                dependency["package"] = dependency["name"].take();
                dependency["name"] = dependency["explicit_name_in_toml"].take();
            }
        }
        let name = entry["name"].as_str()?;
        self.add(&format!("/crates/{name}/{}/download", entry["vers"].as_str()?), archive)?;
        self.append(format!("/cargo/{}/{}/{name}", &name[..2], &name[2..4]), &entry.to_string());
        Some(())
    }

    /// The body is a multipart form with one file.
    fn add_wheel(&mut self, body: &[u8]) -> Option<()> {
        let (boundary, _) = split(body, b"\r\n")?;
        let (file, rest) = split(split(body, b"filename=\"")?.1, b"\"")?;
        let wheel = split(split(rest, b"\r\n\r\n")?.1, boundary)?.0.strip_suffix(b"\r\n")?;
        let file = std::str::from_utf8(file).ok()?;
        let page = format!("/python/simple/{}/", file.split_once('-')?.0.replace('_', "-"));
        self.add(&format!("{page}{file}"), wheel)?;
        self.append(page, &format!("<a href=\"{file}#sha256={}\">{file}</a>", hex::encode(Sha256::digest(wheel))));
        Some(())
    }
}

fn split<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let start = bytes.windows(separator.len()).position(|window| window == separator)?;
    Some((&bytes[..start], &bytes[start + separator.len()..]))
}
