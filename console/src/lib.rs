//! The console: pages in a browser that show a running system, and let people act on it where the caller can.
//!
//! In reading order:
//! * [`system`]: what the console asks, and who answers.
//! * [`action`]: what can be done to it.
//! * `course`: moments one after the other, in little room; `moment`: one of them as a line for later runs; pure.
//! * `backlog`: since when the records of a partition have waited; pure.
//! * `history`: how far groups were, and whether they keep up; pure.
//! * `watch`: asks again and again, for as long as the console is served.
//! * `tail`: live tails; `scans`: searches in the background; `lineage`: the topics that a key reaches; `csv`: downloads.
//! * `layouts`: which broker has what, asked only when a page needs it.
//! * `span`: spans of time in words; pure.
//! * `acls`: the ACLs of the cluster and the manifest, and what they allow; `cost`: estimates for other traffic or retention; both pure.
//! * `figures`: the counters of a process for the JSON API; `scrape`: the metrics of service instances; both pure.
//! * `attention`: what somebody should look at; pure.
//! * `live`: the data flow with rates, lag, and what differs from the manifest; pure. `picture`: the last one that was drawn.
//! * `pages`: what was seen as HTML, `document` as JSON, and `metrics` for Prometheus; all pure.
//! * [`access`]: who may look, and how they connect.
//! * `server`: which request gets what.

pub mod system;
pub mod action;
mod course;
mod moment;
mod backlog;
mod history;
mod watch;
mod tail;
mod scans;
mod lineage;
mod csv;
mod layouts;
mod span;
mod figures;
mod acls;
mod cost;
mod scrape;
mod attention;
mod live;
mod picture;
mod pages;
mod document;
mod metrics;
pub mod access;
mod series;
mod events;
mod throughput;
mod ui;
mod assets;
mod routes;
mod server;

pub use access::Access;
pub use acls::{AclReport, ClusterAcls};
pub use action::{Action, Actor};
pub use monitoring::Apply;
pub use monitoring::messages;
pub use monitoring::{SchemaField, SchemaFields};
pub use server::serve;
pub use system::{
    Coming, Comparison, Letters, Now, Question, Records, Subject, System, Told, Version, Versions, Wanted,
};
