//! The style sheets and scripts, embedded in the binary.
//!
//! Pages request them with a content hash in the URL, so a browser loads each only once per release.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::LazyLock;

use axum::Router;
use axum::extract::RawQuery;
use axum::http::header;
use axum::routing::get;
use maud::{Html as Markup, html};

const STYLE: &str = concat!(
    include_str!("assets/console.css"),
    include_str!("assets/components.css"),
    include_str!("assets/manifest.css"),
    include_str!("assets/messages.css"),
    include_str!("assets/record.css"),
    include_str!("assets/services.css"),
    include_str!("assets/overview.css"),
    include_str!("assets/graph.css"),
    include_str!("assets/schemas.css"),
);

const SCRIPT: &str = concat!(
    include_str!("assets/refresh.js"),
    include_str!("assets/search.js"),
    include_str!("assets/tables.js"),
    include_str!("assets/chart.js"),
    include_str!("assets/messages.js"),
);

/// The path, the media type and the content of each asset.
const ASSETS: [(&str, &str, &str); 6] = [
    ("/console.css", "text/css", STYLE),
    ("/graph.css", "text/css", topology::internal::graph::STYLE),
    ("/theme.js", "text/javascript", include_str!("assets/theme.js")),
    ("/uplot.js", "text/javascript", include_str!("assets/uplot/uPlot.iife.min.js")),
    ("/console.js", "text/javascript", SCRIPT),
    ("/graph.js", "text/javascript", topology::internal::graph::SCRIPT),
];

static VERSION: LazyLock<String> = LazyLock::new(|| {
    let mut hasher = DefaultHasher::new();
    ASSETS.hash(&mut hasher);
    format!("v={:016x}", hasher.finish())
});

/// The elements that load the assets. All scripts are deferred except `theme.js`, which runs before rendering so that a
/// page never flashes in the wrong theme.
pub(crate) fn tags() -> Markup {
    html! {
        @for (path, media_type, _) in ASSETS {
            @let url = format!("{path}?{}", *VERSION);
            @if media_type == "text/css" { link rel="stylesheet" href=(url); }
            @else { script src=(url) defer[path != "/theme.js"] {} }
        }
    }
}

pub(crate) fn paths() -> impl Iterator<Item = &'static str> {
    ASSETS.into_iter().map(|(path, ..)| path)
}

pub(crate) fn router() -> Router {
    ASSETS.into_iter().fold(Router::new(), |router, (path, media_type, content)| {
        let handler = move |RawQuery(query): RawQuery| async move {
            let caching = if query.as_ref() == Some(&*VERSION) { "max-age=31536000, immutable" } else { "no-store" };
            (
                [
                    (header::CONTENT_TYPE, format!("{media_type}; charset=utf-8")),
                    (header::CACHE_CONTROL, caching.to_owned()),
                ],
                content,
            )
        };
        router.route(path, get(handler))
    })
}
