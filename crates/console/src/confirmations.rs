//! Runs each confirmed write once, however often its form is submitted.
//!
//! Every preview puts a random id into its form. A double click or a reload repeats that id, and gets the response of
//! the first submission.

use std::collections::VecDeque;
use std::sync::Mutex;

use axum::http::StatusCode;
use axum::response::Html;
use launch::proc::identity::RunId;
use tokio::sync::watch;

use crate::poller::lock;

/// Only this many recent submissions retain their response. Repeating an older submission returns 409 Conflict.
const MAX_RESPONSES: usize = 16;
const MAX_IDS: usize = 10_000;

/// A longer id is ignored, so its submission is not deduplicated.
const MAX_ID_BYTES: usize = 64;

type Response = (StatusCode, Html<String>);

/// The submitted forms, newest first.
#[derive(Debug, Default)]
pub(crate) struct Confirmations(Mutex<VecDeque<Submission>>);

#[derive(Debug)]
struct Submission {
    id: String,
    response: Option<watch::Receiver<Option<Response>>>,
}

/// The id for the form of a new preview.
pub(crate) fn new_id() -> String {
    RunId::new().expect("the console has already generated its token").as_str().to_owned()
}

impl Confirmations {
    /// Runs `write` unless `id` was submitted before. A request without an id, such as from a script, always runs.
    pub(crate) async fn once(&self, id: &str, write: impl Future<Output = Response> + Send + 'static) -> Response {
        if id.is_empty() || id.len() > MAX_ID_BYTES {
            return write.await;
        }
        if let Some(mut response) = self.find_or_start(id, write)
            && let Ok(response) = response.wait_for(Option::is_some).await
            && let Some(response) = response.clone()
        {
            return response;
        }
        (StatusCode::CONFLICT, Html("This form has already been submitted. Nothing more was done.".to_owned()))
    }

    fn find_or_start(
        &self,
        id: &str,
        write: impl Future<Output = Response> + Send + 'static,
    ) -> Option<watch::Receiver<Option<Response>>> {
        let mut submissions = lock(&self.0);
        if let Some(known) = submissions.iter().find(|known| known.id == id) {
            return known.response.clone();
        }
        let (sender, receiver) = watch::channel(None);
        // A second click aborts the first request, so the write runs in its own task.
        tokio::spawn(async move { sender.send_replace(Some(write.await)) });
        submissions.push_front(Submission { id: id.to_owned(), response: Some(receiver.clone()) });
        submissions.truncate(MAX_IDS);
        if let Some(old) = submissions.get_mut(MAX_RESPONSES) {
            old.response = None;
        }
        Some(receiver)
    }
}
