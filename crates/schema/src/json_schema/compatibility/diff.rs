//! Compares each kind of schema, and reports differences in Confluent's order.

mod annotation;
mod dispatch;
mod array;
mod bound;
mod combined;
mod conditional;
mod dependency;
mod enumeration;
mod items;
mod logical;
mod negation;
mod number;
mod object;
mod pattern_properties;
mod property;
mod required;
mod additional;
mod string;

pub(super) use dispatch::compare;
