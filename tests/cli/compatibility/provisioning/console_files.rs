//! Records and checks the files of the console: its lag history and its muted groups.

use std::fs;
use std::path::Path;
use std::time::SystemTime;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::{Value, json};
use topology_tests::console::Console;
use topology_tests::poll;

use super::site::Site;
use crate::folder::write;

const HISTORY: &str = ".topology/one/lag";
/// An abandoned group that has read one of the three orders.
const GROUP: &str = "old-report";

pub(super) fn record(site: &Site) {
    let consumer: BaseConsumer =
        site.cluster.client_config().set("group.id", GROUP).create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("orders", 0, Offset::Offset(1)).expect("a valid offset");
    consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    let console = site.console();
    let page = page_with(&console, "/", "/actions/mute");
    let token = page.split("name=\"token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
    let request = ureq::post(format!("{}/actions/mute", console.address)).header("Origin", &console.address);
    request.send_form([("group", GROUP), ("token", token.expect("the form has a token"))]).expect("the group is muted");
    poll::until("the history is saved", 240, || saved_line(&site.folder).ok_or_else(|| "it has no line".to_owned()));
}

pub(super) fn check(site: &Site) {
    // The console ignores lines that are older than a day.
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_secs();
    let mut line = saved_line(&site.folder).expect("the archive has a history");
    line["at"] = json!((now - 3600) * 1000);
    fs::remove_dir_all(site.folder.join(HISTORY)).expect("the directory is writable");
    write(&site.folder, &format!("{HISTORY}/{}.jsonl", now / 86_400), &format!("{line}\n"));

    let console = site.console();
    let group: Value = page_with(&console, &format!("/api/groups/{GROUP}"), "at_ms").parse().expect("valid JSON");
    assert_eq!(group["group"]["history"]["day"][0], json!({ "at_ms": line["at"], "committed": 1, "end": 3, "lag": 2 }));
    page_with(&console, "/", ">1 muted group<");
}

/// The first line of the history that has the group.
fn saved_line(folder: &Path) -> Option<Value> {
    let files = fs::read_dir(folder.join(HISTORY)).ok()?.flatten();
    let history: String = files.filter_map(|file| fs::read_to_string(file.path()).ok()).collect();
    history.lines().find(|line| line.contains(GROUP))?.parse().ok()
}

#[track_caller]
fn page_with(console: &Console, path: &str, text: &str) -> String {
    poll::until(&format!("{path} contains {text}"), 60, || {
        let mut response = ureq::get(format!("{}{path}", console.address)).call().map_err(|error| error.to_string())?;
        let page = response.body_mut().read_to_string().expect("valid UTF-8");
        if page.contains(text) { Ok(page) } else { Err(page) }
    })
}
