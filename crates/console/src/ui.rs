//! The building blocks of every page. They escape all text, and need neither JavaScript nor inline styles.
//!
//! * `view`: the requested URL, which holds the whole state of a page.
//! * `page`: the frame around the content: sidebar, title, search, tabs and time range.
//! * `blocks`: cards, tiles, badges, notices and empty states; `links`: links to topics, groups and services.
//! * `table`: tables that sort, filter and page on the server.
//! * [`chart`]: time-series charts; [`json`]: a highlighted JSON tree; [`units`]: numbers and times for reading.

mod view;
mod page;
mod blocks;
mod links;
mod table;
pub(crate) mod chart;
pub(crate) mod json;

pub(crate) use blocks::{Tile, Tone, badge, card, card_with, empty, notice, staleness, tiles, unavailable};
pub(crate) use links::{
    action_link, connector_link, encode, group_link, link_path, name, path, route_path, service_link, topic_link,
    topic_links, user_links,
};
pub(crate) use page::{Page, Section, login, not_found};
pub(crate) use table::Table;
pub(crate) use view::{Alerts, Site, View};

pub(crate) use crate::units;
