//! Tables that sort, filter and page on the server, through the query parameters `sort`, `search` and `part`.
//!
//! Only the rows of one page are rendered, so a list of 10,000 topics costs little more than one of 100.

use std::cmp::Ordering;

use maud::{Html as Markup, html};

use super::{View, units};

const ROWS_PER_PAGE: usize = 100;

type Cell<'a, R> = Box<dyn Fn(&R) -> Markup + 'a>;
type Order<'a, R> = Box<dyn Fn(&R, &R) -> Ordering + 'a>;
type Matcher<'a, R> = Box<dyn Fn(&R, &str) -> bool + 'a>;

/// A table of rows of the type `R`. The first column is the row header. Rows keep their order until the user sorts.
pub(crate) struct Table<'a, R> {
    label: String,
    noun: &'a str,
    prefix: &'a str,
    columns: Vec<Column<'a, R>>,
    matcher: Option<Matcher<'a, R>>,
    controls: Markup,
}

struct Column<'a, R> {
    title: &'a str,
    is_numeric: bool,
    cell: Cell<'a, R>,
    order: Option<Order<'a, R>>,
}

impl<R> Column<'_, R> {
    /// The column's name in the `sort` query parameter.
    fn slug(&self) -> String {
        self.title.to_lowercase().replace(' ', "-")
    }
}

impl<'a, R> Table<'a, R> {
    /// `label` names the table for screen readers and must be unique on its page. `noun` names one row.
    pub(crate) fn new(label: impl Into<String>, noun: &'a str) -> Self {
        Self { label: label.into(), noun, prefix: "", columns: Vec::new(), matcher: None, controls: html! {} }
    }

    /// Prefixes the query parameters, for a second table on the same page.
    pub(crate) fn prefix(self, prefix: &'a str) -> Self {
        Self { prefix, ..self }
    }

    /// Adds a left-aligned column.
    pub(crate) fn text(mut self, title: &'a str, cell: impl Fn(&R) -> Markup + 'a) -> Self {
        self.columns.push(Column { title, is_numeric: false, cell: Box::new(cell), order: None });
        self
    }

    /// Adds a right-aligned column.
    pub(crate) fn number(mut self, title: &'a str, cell: impl Fn(&R) -> Markup + 'a) -> Self {
        self.columns.push(Column { title, is_numeric: true, cell: Box::new(cell), order: None });
        self
    }

    /// Adds a sortable right-aligned column, which shows a dash for an unknown value.
    pub(crate) fn value<V: PartialOrd>(
        self,
        title: &'a str,
        value: impl Fn(&R) -> Option<V> + Copy + 'a,
        format: impl Fn(V) -> String + 'a,
    ) -> Self {
        let cell =
            move |row: &R| html! { @if let Some(value) = value(row) { (format(value)) } @else { (units::UNKNOWN) } };
        self.number(title, cell).sorted_by(value)
    }

    /// Makes the last column sortable. A key must not be NaN.
    pub(crate) fn sorted_by<K: PartialOrd>(mut self, key: impl Fn(&R) -> K + 'a) -> Self {
        let order = move |one: &R, other: &R| key(one).partial_cmp(&key(other)).unwrap_or(Ordering::Equal);
        self.columns.last_mut().expect("a column is added before its order").order = Some(Box::new(order));
        self
    }

    /// Adds a filter field that selects the rows whose `text` contains the input, ignoring case.
    pub(crate) fn searchable<T: AsRef<str>>(self, text: impl Fn(&R) -> T + 'a) -> Self {
        let matcher = move |row: &R, search: &str| text(row).as_ref().to_lowercase().contains(search);
        Self { matcher: Some(Box::new(matcher)), ..self }
    }

    /// Adds links beside the filter field.
    pub(crate) fn controls(self, controls: Markup) -> Self {
        Self { controls, ..self }
    }

    pub(crate) fn render(self, view: &View, rows: impl IntoIterator<Item = R>) -> Markup {
        let search = view.get(&self.parameter("search")).trim().to_lowercase();
        let matches = |row: &R| search.is_empty() || self.matcher.as_ref().is_none_or(|matcher| matcher(row, &search));
        let mut rows: Vec<R> = rows.into_iter().filter(matches).collect();
        self.sort(view, &mut rows);
        let pages = rows.len().div_ceil(ROWS_PER_PAGE).max(1);
        let page = view.get(&self.parameter("part")).parse().unwrap_or(1).clamp(1, pages);
        let first = (page - 1) * ROWS_PER_PAGE;
        let shown = &rows[first..rows.len().min(first + ROWS_PER_PAGE)];
        let link = |page: usize| view.with(&[(&self.parameter("part"), &page.to_string())]);
        html! {
            @if self.matcher.is_some() { (self.filter(view, rows.len())) }
            @if rows.is_empty() {
                p .empty { "No " (self.noun) "s" @if !search.is_empty() { " match the filter" } "." }
            } @else {
                div .scroll tabindex="0" role="region" aria-label=(self.label) {
                    table {
                        thead { tr { @for column in &self.columns { (self.header(view, column)) } } }
                        tbody { @for row in shown { (self.row(row)) } }
                    }
                }
            }
            @if pages > 1 {
                p .pager {
                    span { (units::count(first + 1)) " to " (units::count(first + shown.len())) " of " (units::count(rows.len())) }
                    @if page > 1 { a .button .small rel="prev" href=(link(page - 1)) { "Previous" } }
                    @if page < pages { a .button .small rel="next" href=(link(page + 1)) { "Next" } }
                }
            }
        }
    }

    fn parameter(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    fn sort(&self, view: &View, rows: &mut [R]) {
        let sort = view.get(&self.parameter("sort"));
        let column = self.columns.iter().find(|column| column.slug() == sort.trim_start_matches('-'));
        if let Some(order) = column.and_then(|column| column.order.as_ref()) {
            rows.sort_by(|one, other| if sort.starts_with('-') { order(other, one) } else { order(one, other) });
        }
    }

    fn filter(&self, view: &View, count: usize) -> Markup {
        let (search, label) = (self.parameter("search"), format!("Filter {}s", self.noun));
        html! {
            form .toolbar data-instant {
                input type="search" name=(search) value=(view.get(&search)) placeholder=(label) aria-label=(label) autocomplete="off";
                button .without-script { "Filter" }
                span .muted { (units::plural(count, self.noun)) }
                span .toolbar-end { (self.controls) }
                (view.hidden_inputs(&[&search, &self.parameter("part")]))
            }
        }
    }

    fn header(&self, view: &View, column: &Column<'a, R>) -> Markup {
        let (parameter, ascending) = (self.parameter("sort"), column.slug());
        let descending = format!("-{ascending}");
        let (direction, next) = match view.get(&parameter) {
            sort if sort == ascending => (Some("ascending"), &descending),
            sort if sort == descending => (Some("descending"), &ascending),
            _ => (None, if column.is_numeric { &descending } else { &ascending }),
        };
        html! {
            th scope="col" .number[column.is_numeric] aria-sort=[direction.filter(|_| column.order.is_some())] {
                @if column.order.is_some() {
                    a href=(view.with(&[(&parameter, next), (&self.parameter("part"), "")])) data-in-place { (column.title) }
                } @else {
                    (column.title)
                }
            }
        }
    }

    fn row(&self, row: &R) -> Markup {
        html! {
            tr {
                @for (index, column) in self.columns.iter().enumerate() {
                    @let cell = (column.cell)(row);
                    @if index == 0 { th scope="row" { (cell) } }
                    @else if column.is_numeric { td .number { (cell) } }
                    @else { td { (cell) } }
                }
            }
        }
    }
}
