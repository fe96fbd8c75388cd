//! The ACL routes, which read the cluster's ACLs on every request.

use axum::extract::State;
use axum::response::{Html, Response};
use axum::routing::get;
use serde::Serialize;

use super::{Routes, Shared, json_result};
use crate::acls::decision::{self, PrincipalAccess};
use crate::acls::{AclEntry, ClusterAcls, is_managed};
use crate::internal::system::System;
use crate::pages;
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new().route("/acls", get(acls)).route("/api/acls", get(acls_document))
}

#[derive(Serialize)]
struct AclDocument<'a> {
    /// `listed`, `no_authorizer` or `unreadable`. Unless it is `listed`, the other fields describe only the manifest.
    cluster: &'static str,
    cluster_problem: Option<&'a str>,
    may_allow_everyone: Option<bool>,
    /// Whether the manifest has an `access` section. Without one, a `missing` ACL is not a difference to apply.
    is_managed: bool,
    /// The console's principal, if it evidently bypasses ACLs.
    super_user: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bindings: Option<&'a [AclEntry<'a>]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    principals: Option<Vec<PrincipalAccess<'a>>>,
}

async fn acls(State(console): Shared, view: View) -> Html<String> {
    console.query(move |system| pages::acls::acls(&view, system.topology().as_deref(), &system.acls())).await
}

async fn acls_document(State(console): Shared, view: View) -> Response {
    let report = console.query(<dyn System>::acls).await;
    let topology = console.poller.system.topology();
    let entries = report.entries(topology.as_deref());
    let (cluster, cluster_problem, may_allow_everyone) = match &report.cluster {
        ClusterAcls::Listed { may_allow_everyone, .. } => ("listed", None, Some(*may_allow_everyone)),
        ClusterAcls::NoAuthorizer => ("no_authorizer", None, None),
        ClusterAcls::Unreadable(why) => ("unreadable", Some(why.as_str()), None),
    };
    let principals = pages::acls::requested(&view).map(|(resource, name)| decision::access(&entries, resource, name));
    let bindings = principals.is_none().then_some(entries.as_slice());
    json_result(
        "acls",
        Ok(AclDocument {
            cluster,
            cluster_problem,
            may_allow_everyone,
            is_managed: is_managed(topology.as_deref()),
            super_user: report.super_user(),
            bindings,
            principals,
        }),
    )
}
