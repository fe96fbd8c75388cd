//! A process of `topology up` that is not a service, such as a broker or the registry.

use axum::response::Html;
use launch::status::ProcessStatus;
use maud::html;

use super::service::{Log, log_card};
use super::services;
use crate::ui::{self, Page, Section, View};

pub(crate) fn process(view: &View, process: &ProcessStatus, log: &Log) -> Html<String> {
    let content = html! { (ui::card("Process", services::processes(view, [process]))) (log_card(view, log)) };
    Page::new(view, Section::Services, &process.record.name).badge(services::phase(process)).live().render(content)
}
