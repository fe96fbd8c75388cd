//! The data flow as it is now, as a picture and as a table.

use maud::{Markup, PreEscaped, html};

use super::{Place, Renewal, page, unknown};
use crate::watch::Seen;

/// Why there is no picture without a manifest.
pub(crate) const NOTHING: &str = "the graph needs a manifest";

pub(crate) fn graph(place: &Place, seen: &Seen, picture: Option<&str>) -> Markup {
    let content = match picture {
        None => unknown(NOTHING),
        Some(picture) => html! {
            @for why in [seen.comparison.as_ref().err(), seen.now.groups.as_ref().err()].into_iter().flatten() {
                (unknown(why))
            }
            p {
                "Arrows into a topic show its produce rate; arrows out of it show the consume rate and the lag. \
                 Rates cover the last "
                "minute. A dashed outline means declared but missing; a dotted outline means not in the manifest."
            }
            (PreEscaped(picture))
        },
    };
    page(place, "/graph", "Graph", Renewal::Live, &content)
}
