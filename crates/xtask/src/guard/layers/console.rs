//! The layers of `console`.

use super::Layered;

pub(super) const CRATE: Layered = Layered {
    source: "crates/console/src",
    layers: &[
        &[
            "acls",
            "action",
            "assets",
            "clock",
            "consumption",
            "cost",
            "lineage",
            "offset_history",
            "prometheus",
            "series",
            "units",
            "zone",
        ],
        &["freshness", "metric_totals", "system", "throughput"],
        &["history"],
        &["events", "muted"],
        &["history_line", "scrape"],
        &["poller"],
        &["confirmations", "diagram_cache", "group_lag", "record_counts", "scans", "subject_names", "tail", "ui"],
        &["attention", "csv", "external_url", "live", "search_query"],
        &["access", "document", "mount", "pages"],
        &["metrics"],
        &["routes"],
        &["server"],
        &["facade"],
    ],
    restrictions: &[],
};
