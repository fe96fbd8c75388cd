//! The life cycle of a session, its notifications, and the publication of diagnostics.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::path::PathBuf;

use lsp_server::{ErrorCode, Message, Notification, Request, Response};
use serde_json::{Value, json};

use crate::lines::{Encoding, Lines};
use crate::protocol::{ContentChange, DocumentEvent};
use crate::requests::{self, RequestError};
use crate::workspace::{Document, Workspace};
use crate::{Ending, Host, diagnostics, uri};

const WATCHED_FILES: &str = "workspace/didChangeWatchedFiles";

pub(crate) struct Server {
    workspace: Workspace,
    phase: Phase,
    can_watch: bool,
    /// Whether anything has changed since diagnostics were published.
    is_stale: bool,
    /// The documents that were edited since then. Their diagnostics are published even if they are the same.
    edited: BTreeSet<PathBuf>,
    published: BTreeMap<PathBuf, Vec<Value>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Starting,
    Running,
    ShutDown,
}

impl Server {
    pub(crate) fn new(host: Host) -> Self {
        Self {
            workspace: Workspace::new(host),
            phase: Phase::Starting,
            can_watch: false,
            is_stale: false,
            edited: BTreeSet::new(),
            published: BTreeMap::new(),
        }
    }

    pub(crate) fn ending(&self) -> Ending {
        if self.phase == Phase::ShutDown { Ending::Shutdown } else { Ending::Abrupt }
    }

    /// Handles a message, and returns the one to send in reply.
    pub(crate) fn handle(&mut self, message: Message) -> Option<Message> {
        match message {
            Message::Request(Request { id, method, params }) => {
                Some(Message::Response(match self.handle_request(&method, params) {
                    Ok(result) => Response::new_ok(id, result),
                    Err(RequestError { code, message }) => Response::new_err(id, code, message),
                }))
            }
            Message::Notification(notification) if self.phase == Phase::Running => {
                self.handle_notification(notification)
            }
            Message::Notification(_) | Message::Response(_) => None,
        }
    }

    /// The notifications that bring the editor's diagnostics up to date.
    pub(crate) fn publish(&mut self) -> Vec<Message> {
        if !mem::take(&mut self.is_stale) || self.phase != Phase::Running {
            return Vec::new();
        }
        let before = mem::replace(&mut self.published, diagnostics::of_workspace(&mut self.workspace));
        let changed =
            before.keys().chain(self.published.keys()).filter(|path| before.get(*path) != self.published.get(*path));
        let mut paths = mem::take(&mut self.edited);
        paths.extend(changed.cloned());
        let notification = |path: &PathBuf| {
            let diagnostics = self.published.get(path).map_or(&[][..], Vec::as_slice);
            let mut params = json!({ "uri": self.workspace.uri(path), "diagnostics": diagnostics });
            if let Some(version) = self.workspace.documents.get(path).and_then(|document| document.version) {
                params["version"] = version.into();
            }
            Notification { method: "textDocument/publishDiagnostics".to_owned(), params }.into()
        };
        paths.iter().map(notification).collect()
    }

    fn handle_request(&mut self, method: &str, params: Value) -> Result<Value, RequestError> {
        match (self.phase, method) {
            (Phase::Starting, "initialize") => Ok(self.initialize(&params["capabilities"])),
            (Phase::Starting, _) => Err(RequestError::new(ErrorCode::ServerNotInitialized, "send `initialize` first")),
            (Phase::ShutDown, _) => Err(RequestError::new(ErrorCode::InvalidRequest, "the server has shut down")),
            (Phase::Running, "shutdown") => {
                self.phase = Phase::ShutDown;
                Ok(Value::Null)
            }
            (Phase::Running, _) => requests::handle(&mut self.workspace, method, params),
        }
    }

    fn initialize(&mut self, client: &Value) -> Value {
        let has_utf8 =
            client["general"]["positionEncodings"].as_array().is_some_and(|all| all.contains(&json!("utf-8")));
        self.workspace.encoding = if has_utf8 { Encoding::Utf8 } else { Encoding::Utf16 };
        self.can_watch = client["workspace"]["didChangeWatchedFiles"]["dynamicRegistration"] == true;
        self.phase = Phase::Running;
        json!({
            "serverInfo": { "name": "topology", "version": env!("CARGO_PKG_VERSION") },
            "capabilities": {
                "positionEncoding": if has_utf8 { "utf-8" } else { "utf-16" },
                "textDocumentSync": { "openClose": true, "change": 1, "save": true },
                "completionProvider": { "triggerCharacters": ["."] },
                "hoverProvider": true,
                "definitionProvider": true,
                "referencesProvider": true,
                "codeActionProvider": { "codeActionKinds": ["quickfix"] },
                "renameProvider": { "prepareProvider": true },
            },
        })
    }

    /// An unknown or malformed notification is ignored, because notifications have no response.
    fn handle_notification(&mut self, Notification { method, params }: Notification) -> Option<Message> {
        match method.as_str() {
            "initialized" => return self.can_watch.then(watch_files),
            "textDocument/didSave" | WATCHED_FILES => self.workspace.invalidate_all(),
            _ => self.synchronize(&method, serde_json::from_value(params).ok()?)?,
        }
        self.is_stale = true;
        None
    }

    fn synchronize(&mut self, method: &str, event: DocumentEvent) -> Option<()> {
        let DocumentEvent { text_document: named, content_changes } = event;
        let (path, workspace) = (uri::to_path(&named.uri)?, &mut self.workspace);
        match method {
            "textDocument/didOpen" => {
                let document = Document { uri: named.uri, version: named.version, text: named.text? };
                workspace.documents.insert(path.clone(), document);
                workspace.invalidate_all();
            }
            "textDocument/didChange" => {
                let document = workspace.documents.get_mut(&path)?;
                document.version = named.version;
                for change in content_changes {
                    apply(&mut document.text, change, workspace.encoding);
                }
                workspace.invalidate(&path);
            }
            "textDocument/didClose" => {
                workspace.documents.remove(&path);
                workspace.invalidate_all();
            }
            _ => return None,
        }
        self.edited.insert(path);
        Some(())
    }
}

fn apply(text: &mut String, change: ContentChange, encoding: Encoding) {
    let Some(range) = change.range else { return *text = change.text };
    let lines = Lines::new(text, encoding);
    let (start, end) = (lines.offset(range.start), lines.offset(range.end));
    text.replace_range(start..end.max(start), &change.text);
}

/// Asks the editor to report changes on disk, such as those of a checkout.
fn watch_files() -> Message {
    let watchers = json!([{ "globPattern": "**/*.{yaml,yml,avsc,avdl,proto,json,sql}" }]);
    let registration = json!({ "id": "files", "method": WATCHED_FILES, "registerOptions": { "watchers": watchers } });
    Request::new(1.into(), "client/registerCapability".to_owned(), json!({ "registrations": [registration] })).into()
}
