//! Requests JSON, pages and metrics from a console, and extracts their figures.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde_json::{Map, Value};

use super::records::TIMEOUT;

/// A running console.
pub(super) struct Site {
    pub(super) address: String,
    /// The directory of its manifest, if it has one.
    pub(super) project: Option<PathBuf>,
}

/// The markup of a page's main part.
pub(super) struct Page(String);

/// The samples of `/metrics` by name, each with its labels.
pub(super) struct Metrics(BTreeMap<String, Vec<(String, Value)>>);

impl Site {
    /// Null if the response is not JSON.
    pub(super) fn json(&self, path: &str, query: &[(&str, String)]) -> Value {
        serde_json::from_str(&self.get(path, query)).unwrap_or_default()
    }

    pub(super) fn page(&self, path: &str, query: &[(&str, String)]) -> Page {
        Page(between(&self.get(path, query), "<main", "</main>").next().unwrap_or_default().to_owned())
    }

    pub(super) fn metrics(&self) -> Metrics {
        let mut samples = BTreeMap::<_, Vec<_>>::new();
        let text = self.get("/metrics", &[]);
        for (series, value) in
            text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '))
        {
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            let value = value.trim_end_matches(".0").parse().unwrap_or_default();
            samples.entry(name.to_owned()).or_default().push((labels.to_owned(), value));
        }
        Metrics(samples)
    }

    fn get(&self, path: &str, query: &[(&str, String)]) -> String {
        let config = ureq::Agent::config_builder().http_status_as_error(false).timeout_global(Some(TIMEOUT));
        let request = config.build().new_agent().get(format!("{}{path}", self.address));
        let response = request.query_pairs(query.iter().map(|(name, value)| (name, value))).call();
        response.expect("the console responds").body_mut().read_to_string().expect("valid UTF-8")
    }
}

impl Metrics {
    /// The value of each metric in `names` that has a sample with these labels, and null for the others.
    pub(super) fn select(&self, names: &Value, labels: &[(&str, &str)]) -> Value {
        let names = names.as_object().into_iter().flat_map(Map::keys);
        names.map(|name| (name.clone(), self.get(name, labels))).collect::<Map<_, _>>().into()
    }

    pub(super) fn get(&self, name: &str, labels: &[(&str, &str)]) -> Value {
        let has_labels = |text: &str| labels.iter().all(|(name, value)| text.contains(&format!("{name}=\"{value}\"")));
        let sample = self.0.get(name).into_iter().flatten().find(|(labels, _)| has_labels(labels));
        sample.map_or_default(|(_, value)| value.clone())
    }
}

impl Page {
    pub(super) fn text(&self) -> String {
        text(&self.0)
    }

    pub(super) fn links_to(&self, href: &str) -> bool {
        self.0.contains(&format!("href=\"{}\"", href.replace('&', "&amp;")))
    }

    /// The first status beside the title.
    pub(super) fn badge(&self) -> String {
        between(&self.0, "<span class=\"badge", "</span>").next().map_or_default(text)
    }

    /// The headline figures by label, without their details.
    pub(super) fn tiles(&self) -> Value {
        let tiles = between(&self.0, "<div class=\"tile ", "</div>").filter_map(|tile| {
            let value = between(tile, "<dd", "</dd>").next()?.split("<small").next()?;
            Some((text(between(tile, "<dt", "</dt>").next()?), text(value).into()))
        });
        tiles.collect::<Map<_, _>>().into()
    }

    /// The rows of all tables, each with its cells by column title.
    pub(super) fn rows(&self) -> Vec<Value> {
        let cells = |row: &str| -> Vec<String> {
            let row = row.replace("</th>", "</td>").replace("<th", "<td");
            between(&row, "<td", "</td>").map(text).collect()
        };
        let tables = between(&self.0, "<table", "</table>").flat_map(|table| {
            let mut rows = between(table, "<tr", "</tr>").map(cells);
            let titles = rows.next().unwrap_or_default();
            rows.map(move |row| {
                titles.iter().cloned().zip(row.into_iter().map(Value::from)).collect::<Map<_, _>>().into()
            })
        });
        tables.collect()
    }

    /// The first row that has these cells, or null.
    pub(super) fn row(&self, cells: &[(&str, &str)]) -> Value {
        self.rows().into_iter().find(|row| cells.iter().all(|(title, text)| row[title] == *text)).unwrap_or_default()
    }
}

/// The milliseconds of a text such as `3 d 2 h` or `5m 10s`, and the size of the unit after its first.
pub(super) fn duration(shown: &Value) -> (Option<i64>, i64) {
    const UNITS: [(&str, i64); 5] = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];
    let text = shown.as_str().unwrap_or_default().trim_start_matches("at most ").replace("min", "m").replace(' ', "");
    let numbers = text.split(char::is_alphabetic).filter_map(|number| number.parse::<i64>().ok());
    let names = text.split(char::is_numeric).filter(|name| !name.is_empty());
    let units: Option<Vec<usize>> = names.map(|name| UNITS.iter().position(|(unit, _)| *unit == name)).collect();
    let Some(units) = units.filter(|units| !units.is_empty()) else { return (None, 0) };
    let total = numbers.zip(&units).map(|(number, &unit)| number * UNITS[unit].1).sum();
    (Some(total), UNITS.get(units[0] + 1).map_or(0, |(_, size)| *size))
}

/// The contents of the elements that open with `start`.
fn between<'a>(markup: &'a str, start: &'a str, end: &'a str) -> impl Iterator<Item = &'a str> {
    markup.split(start).skip(1).filter_map(move |rest| Some(rest.split_once('>')?.1.split_once(end)?.0))
}

/// The text of some markup, with single spaces and without commas.
fn text(markup: &str) -> String {
    let parts = markup.split('<').enumerate().map(|(index, part)| match part.split_once('>') {
        Some((_, text)) if index > 0 => text,
        _ => part,
    });
    parts.collect::<String>().replace(',', "").split_whitespace().collect::<Vec<_>>().join(" ")
}
