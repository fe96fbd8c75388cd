//! A part of a long list, with a search and ways to the other parts: people read a few rows, and browsers become slow with many.

use std::ops::Range;

use maud::{Markup, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

/// So many rows are in a part.
const ROWS: usize = 100;

/// Which part of a list somebody wants to see.
#[derive(Clone, Debug, Default)]
pub(crate) struct Part {
    /// What names have to contain.
    pub(crate) search: String,
    /// The number of the part, from 1; of those that there are, the nearest is meant.
    pub(crate) number: usize,
}

impl Part {
    /// Whether somebody searches for this name; in capitals or not is the same.
    pub(super) fn has(&self, name: &str) -> bool {
        self.search.is_empty() || name.to_lowercase().contains(&self.search.to_lowercase())
    }

    /// The rows that it has, of so many.
    pub(super) fn rows(&self, count: usize) -> Range<usize> {
        let first = (self.number(count) - 1) * ROWS;
        first..count.min(first + ROWS)
    }

    fn number(&self, count: usize) -> usize {
        self.number.clamp(1, count.div_ceil(ROWS).max(1))
    }

    /// The form that searches.
    pub(super) fn form(&self) -> Markup {
        html! {
            form role="search" {
                label { "Name contains " input name="search" value=(self.search) autocomplete="off"; }
                " " button { "Search" }
            }
        }
    }

    /// How many rows there are, and the ways to those that are not shown.
    pub(super) fn ways(&self, count: usize, noun: &str) -> Markup {
        let (rows, number) = (self.rows(count), self.number(count));
        let other =
            |number: usize| format!("?search={}&part={number}", utf8_percent_encode(&self.search, NON_ALPHANUMERIC));
        html! {
            p {
                (count) " " (noun) @if count != 1 { "s" }
                @if rows.len() < count { "; showing " (rows.start + 1) " to " (rows.end) }
                @if number > 1 { " " a rel="prev" href=(other(number - 1)) { "Previous" } }
                @if rows.end < count { " " a rel="next" href=(other(number + 1)) { "Next" } }
            }
        }
    }
}
