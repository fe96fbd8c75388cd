//! The data flow as it is now, as a picture and as a table.

use maud::{Markup, PreEscaped, html};

use super::{Place, Renewal, page, unknown};
use crate::watch::Seen;

/// Why there is no picture without a manifest.
pub(crate) const NOTHING: &str = "only a manifest says who writes and reads what";

pub(crate) fn graph(place: &Place, seen: &Seen, picture: Option<&str>) -> Markup {
    let content = match picture {
        None => unknown(NOTHING),
        Some(picture) => html! {
            @for why in [seen.comparison.as_ref().err(), seen.now.groups.as_ref().err()].into_iter().flatten() {
                (unknown(why))
            }
            p {
                "Arrows to a topic say how much is written to it, arrows from it how much is handled and waits, both in the last "
                "minute. A dashed outline is declared and absent, a dotted one is not in the manifest."
            }
            (PreEscaped(picture))
        },
    };
    page(place, "/graph", "Graph", Renewal::Live, &content)
}
