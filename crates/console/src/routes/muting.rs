//! Mutes and unmutes abandoned groups. That changes nothing in the cluster, so a read-only console allows it too.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Form;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::post;
use serde::Deserialize;

use super::{Console, Routes, Shared, actions};
use crate::attention::{self, Reason};
use crate::muted::is_outside_log;
use crate::poller::{PolledState, run_detached};
use crate::ui;

pub(super) fn router() -> Routes {
    Routes::new().route("/actions/mute", post(mute)).route("/actions/unmute", post(unmute))
}

#[derive(Deserialize)]
struct MuteForm {
    #[serde(default)]
    token: String,
    group: Option<String>,
    /// Selects every abandoned group that is a problem but loses no records, or every muted group, instead of `group`.
    all: Option<String>,
    /// If present, the response leads to the group's page instead of the overview.
    stay: Option<String>,
}

async fn mute(State(console): Shared, headers: HeaderMap, Form(form): Form<MuteForm>) -> Response {
    change(console, &headers, &form, |polled| {
        let sample = Arc::clone(&polled.sample);
        let problems = attention::problems(polled);
        let selected: BTreeSet<&str> = match &form.group {
            Some(name) => [name.as_str()].into(),
            None => {
                problems.iter().filter(|reason| !is_outside_log(reason.verdict)).filter_map(Reason::group).collect()
            }
        };
        let groups = sample.groups.iter().flatten();
        let groups: Vec<_> =
            groups.filter(|status| selected.contains(status.group.as_str()) && polled.is_abandoned(status)).collect();
        if groups.is_empty() && form.group.is_some() {
            return Err(
                "Nothing was muted: only an existing group that has no members and belongs to no service of the \
                        manifest can be muted. Reload the page to see its current state.\n",
            );
        }
        for status in groups {
            let verdict = polled.verdict(&status.group);
            polled.muted.mute(status, verdict);
        }
        Ok(())
    })
    .await
}

async fn unmute(State(console): Shared, headers: HeaderMap, Form(form): Form<MuteForm>) -> Response {
    change(console, &headers, &form, |polled| {
        let selected = polled.muted.names().filter(|name| form.group.as_deref().is_none_or(|group| group == *name));
        for name in selected.map(str::to_owned).collect::<Vec<_>>() {
            polled.muted.unmute(&name);
        }
        Ok(())
    })
    .await
}

async fn change(
    console: Arc<Console>,
    headers: &HeaderMap,
    form: &MuteForm,
    edit: impl FnOnce(&mut PolledState) -> Result<(), &'static str>,
) -> Response {
    if let Some(refusal) = actions::refusal(&console, headers, &form.token) {
        return refusal;
    }
    if form.group.is_some() == form.all.is_some() {
        return (StatusCode::BAD_REQUEST, "Nothing was done: the form needs either `group` or `all`.\n")
            .into_response();
    }
    if let Err(why) = edit(&mut console.poller.polled()) {
        return (StatusCode::CONFLICT, why).into_response();
    }
    run_detached(move || console.poller.sync_muted_groups()).await;
    let group = form.group.as_ref().filter(|_| form.stay.is_some());
    Redirect::to(&group.map_or_else(|| "/".to_owned(), |group| ui::path("/groups", group))).into_response()
}
