//! Measures the time from a change in an editor to the diagnostics of `topology lsp`.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::Stdio;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use topology_bench::cli;
use topology_bench::process::Process;

const KEYSTROKES: usize = 21;
const TIMEOUT: Duration = Duration::from_mins(1);

/// The median time from a `didChange` of `edited`, a YAML file of the project, to its `publishDiagnostics`.
pub(super) fn run(manifest: &Path, edited: &Path) -> io::Result<Duration> {
    let edited = edited.canonicalize()?;
    let mut command = cli::command();
    command.arg("lsp").arg("--manifest").arg(manifest.canonicalize()?);
    let mut server = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()));
    let (Some(mut input), Some(output)) = (server.stdin.take(), server.stdout.take()) else {
        return Err(io::Error::other("its stdin or stdout is not piped"));
    };
    let (sender, messages) = mpsc::channel();
    thread::spawn(move || {
        let mut output = BufReader::new(output);
        while receive(&mut output).is_some_and(|message| sender.send(message).is_ok()) {}
    });
    let uri = format!("file://{}", edited.to_string_lossy().replace('%', "%25"));
    let text = std::fs::read_to_string(&edited)?;
    input.write_all(&frame(json!({ "id": 1, "method": "initialize", "params": { "capabilities": {} } })))?;
    // Open the file with an error in it, to prove that it is checked: a file outside the project gets no diagnostics.
    let document = json!({ "uri": uri, "version": 0, "text": format!("{text}\nunknown: 1\n") });
    input.write_all(&frame(json!({ "method": "textDocument/didOpen", "params": { "textDocument": document } })))?;
    if diagnostics(&messages, 0)?[0].is_null() {
        return Err(io::Error::other(format!("`{}` is not part of the project", edited.display())));
    }
    let mut times = Vec::new();
    for version in 1..=KEYSTROKES {
        let changes = json!([{ "text": format!("{text}\n# {}", "x".repeat(version)) }]);
        let params = json!({ "textDocument": { "uri": uri, "version": version }, "contentChanges": changes });
        let message = frame(json!({ "method": "textDocument/didChange", "params": params }));
        let start = Instant::now();
        input.write_all(&message)?;
        diagnostics(&messages, version)?;
        times.push(start.elapsed());
    }
    times.sort_unstable();
    Ok(times[KEYSTROKES / 2])
}

/// Waits for the diagnostics of a version of the only open document.
fn diagnostics(messages: &Receiver<Value>, version: usize) -> io::Result<Value> {
    loop {
        let mut message = messages.recv_timeout(TIMEOUT).map_err(io::Error::other)?;
        if message["params"]["version"] == version {
            return Ok(message["params"]["diagnostics"].take());
        }
    }
}

fn frame(mut message: Value) -> Vec<u8> {
    message["jsonrpc"] = "2.0".into();
    let body = message.to_string();
    format!("Content-Length: {}\r\n\r\n{body}", body.len()).into_bytes()
}

fn receive(output: &mut BufReader<impl Read>) -> Option<Value> {
    let mut header = String::new();
    output.read_line(&mut header).ok()?;
    output.read_line(&mut header).ok()?;
    let mut body = vec![0; header.strip_prefix("Content-Length:")?.trim().parse().ok()?];
    output.read_exact(&mut body).ok()?;
    serde_json::from_slice(&body).ok()
}
