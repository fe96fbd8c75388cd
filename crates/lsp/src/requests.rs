//! Handles the requests about a position in a document.

use std::collections::BTreeMap;

use lsp_server::ErrorCode;
use serde_json::{Value, json};
use topology::diagnostic::Fix;
use topology::internal::editor::{CompletionKind, RenameError};
use topology::source::{FileId, Location};

use crate::protocol::Query;
use crate::workspace::{Analysis, Locator, Workspace};
use crate::{diagnostics, uri};

/// The error response to a request.
pub(crate) struct RequestError {
    pub(crate) code: i32,
    pub(crate) message: String,
}

/// A request about a file of a project.
struct Request<'r> {
    workspace: &'r Workspace,
    analysis: &'r Analysis,
    locator: Locator<'r>,
    file: FileId,
    query: Query,
}

type RequestResult = Result<Value, RequestError>;

pub(crate) fn handle(workspace: &mut Workspace, method: &str, params: Value) -> RequestResult {
    let handler: fn(&Request<'_>) -> RequestResult = match method {
        "textDocument/completion" => completion,
        "textDocument/hover" => hover,
        "textDocument/definition" => definition,
        "textDocument/references" => references,
        "textDocument/codeAction" => quick_fixes,
        "textDocument/prepareRename" => prepare_rename,
        "textDocument/rename" => {
            // A rename edits files that are not open, so it must see their current text.
            workspace.invalidate_all();
            rename
        }
        _ => return Err(RequestError::new(ErrorCode::MethodNotFound, format!("method `{method}` is not supported"))),
    };
    let query: Query = serde_json::from_value(params)
        .map_err(|error| RequestError::new(ErrorCode::InvalidParams, error.to_string()))?;
    let Some((analysis, file)) = uri::to_path(&query.text_document.uri).and_then(|path| workspace.project_of(&path))
    else {
        return Ok(Value::Null);
    };
    handler(&Request { workspace, analysis: &analysis, locator: workspace.locator(&analysis), file, query })
}

fn completion(request: &Request<'_>) -> RequestResult {
    let Request { analysis, file, .. } = *request;
    let files = request.workspace.files(&analysis.root);
    let Some(completions) = analysis.project.complete(file, request.offset()?, &files) else { return Ok(json!([])) };
    let range = request.locator.bytes(file, completions.range);
    let items = completions.items.into_iter().map(|item| {
        let kind = match item.kind {
            CompletionKind::Function => 3,
            CompletionKind::Field => 5,
            CompletionKind::Variable => 6,
            CompletionKind::Key => 10,
            CompletionKind::Name => 18,
            CompletionKind::Value => 20,
        };
        let edit = json!({ "range": range, "newText": item.text });
        json!({ "label": item.label, "kind": kind, "documentation": markdown(&item.doc), "textEdit": edit })
    });
    Ok(items.collect())
}

fn hover(request: &Request<'_>) -> RequestResult {
    let text = request.analysis.project.hover(request.file, request.offset()?);
    Ok(text.map_or(Value::Null, |text| json!({ "contents": markdown(&text) })))
}

fn definition(request: &Request<'_>) -> RequestResult {
    Ok(request.locations(request.analysis.project.definitions(request.file, request.offset()?)))
}

fn references(request: &Request<'_>) -> RequestResult {
    let (project, offset) = (&request.analysis.project, request.offset()?);
    let has_declaration = request.query.context.as_ref().is_some_and(|context| context.include_declaration);
    let mut locations = if has_declaration { project.definitions(request.file, offset) } else { Vec::new() };
    locations.extend(project.references(request.file, offset));
    Ok(request.locations(locations))
}

/// The fixes of the findings on the lines of the range.
fn quick_fixes(request: &Request<'_>) -> RequestResult {
    let wanted = request.query.range.ok_or_else(|| missing("range"))?;
    let is_wanted = |location: Location| {
        let range = request.locator.range(location);
        location.file == request.file && range.start.line <= wanted.end.line && wanted.start.line <= range.end.line
    };
    let actions = request.analysis.findings.iter().filter_map(|finding| {
        let fix = finding.fix.as_ref().filter(|fix| is_wanted(fix.location))?;
        let old = request.analysis.project.loaded.sources.slice(fix.location);
        Some(json!({
            "title": format!("Replace `{old}` with `{}`", fix.replacement),
            "kind": "quickfix",
            "diagnostics": [diagnostics::convert(finding, &request.locator)],
            "edit": request.edit(std::slice::from_ref(fix)),
        }))
    });
    Ok(actions.collect())
}

fn prepare_rename(request: &Request<'_>) -> RequestResult {
    let (location, name) = request.analysis.project.prepare_rename(request.file, request.offset()?)?;
    Ok(json!({ "range": request.locator.range(location), "placeholder": name }))
}

fn rename(request: &Request<'_>) -> RequestResult {
    let new = request.query.new_name.as_deref().ok_or_else(|| missing("newName"))?;
    let files = request.workspace.files(&request.analysis.root);
    Ok(request.edit(&request.analysis.project.rename((request.file, request.offset()?), new, &files)?))
}

impl Request<'_> {
    fn offset(&self) -> Result<usize, RequestError> {
        Ok(self.locator.offset(self.file, self.query.position.ok_or_else(|| missing("position"))?))
    }

    fn locations(&self, locations: Vec<Location>) -> Value {
        locations.into_iter().map(|location| self.locator.location(location)).collect()
    }

    fn edit(&self, fixes: &[Fix]) -> Value {
        let mut changes = BTreeMap::<String, Vec<Value>>::new();
        for fix in fixes {
            let edit = json!({ "range": self.locator.range(fix.location), "newText": fix.replacement });
            changes.entry(self.locator.uri(fix.location.file)).or_default().push(edit);
        }
        json!({ "changes": changes })
    }
}

impl RequestError {
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code: code as i32, message: message.into() }
    }
}

impl From<RenameError> for RequestError {
    fn from(error: RenameError) -> Self {
        Self::new(ErrorCode::RequestFailed, error.to_string())
    }
}

fn missing(parameter: &str) -> RequestError {
    RequestError::new(ErrorCode::InvalidParams, format!("missing field `{parameter}`"))
}

fn markdown(text: &str) -> Value {
    json!({ "kind": "markdown", "value": text })
}
