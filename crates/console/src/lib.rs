//! The web console: it shows a running system and, if allowed, performs actions on it.
//!
//! | subject | modules |
//! |---|---|
//! | interface | [`system`], the data source; [`action`]; [`access`], authentication and TLS; `external_url`, the address behind a proxy; `facade`, the released API |
//! | polling | `poller`, in the background; `freshness` dates and schedules its polls, with `clock`; `subject_names` caches the subjects; `tail` and `scans` read records, for the request from `search_query` and `zone` |
//! | history | `group_lag` and `record_counts` look up the latest figures; `offset_history` and `history` retain a group's lag; `series`, `events` and `throughput` feed the charts; `history_line` is the saved form |
//! | analysis | `attention` lists problems, except those of `muted` groups; `live` and `diagram_cache` draw the data flow; `scrape` and `metric_totals` read the metrics of services, through `prometheus`; `acls`; `cost`; `lineage` and `consumption` follow a key |
//! | output | `pages`, built from `ui` and `units`; `document`, the JSON; `metrics`, for Prometheus; `csv`; `assets` |
//! | HTTP | `routes` and `server`; `mount` adds the path prefix and the time range to links; `confirmations` runs a confirmed write once |
//!
//! History, analysis and output do no I/O.

pub mod action;
pub mod access;
mod external_url;
mod clock;
mod poller;
mod freshness;
mod subject_names;
mod confirmations;
mod tail;
mod scans;
mod zone;
mod search_query;
mod offset_history;
mod history;
mod group_lag;
mod record_counts;
mod series;
mod events;
mod throughput;
mod history_line;
mod attention;
mod muted;
mod live;
mod diagram_cache;
mod prometheus;
mod scrape;
mod metric_totals;
mod acls;
mod cost;
mod lineage;
mod consumption;
mod pages;
mod ui;
mod units;
mod document;
mod metrics;
mod csv;
mod assets;
mod routes;
mod mount;
mod server;
mod facade;

/// For the crates of this workspace. It may change in any release.
///
/// The facade has a public module with the name of this one, whose file is beside those of all other modules.
#[doc(hidden)]
#[path = ""]
pub mod internal {
    pub mod system;

    pub use crate::server::serve_at;
}

pub use access::Access;
pub use acls::{AclReport, ClusterAcls};
pub use action::{Action, Actor, ConnectorAction};
pub use external_url::ExternalUrl;
pub use facade::*;
pub use monitoring::{Apply, SchemaField, SchemaFields, connectors, messages, omission, search};
