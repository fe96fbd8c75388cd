//! User functions whose names collide with those of fields, variables and generated functions.

#![allow(dead_code, reason = "a flow calls only some of them")]

pub fn name<T: std::fmt::Debug>(value: T) -> String {
    format!("{value:?}")
}

pub fn key<T: std::fmt::Debug>(value: T) -> Option<String> {
    Some(name(value))
}

pub fn stage_state<T: std::fmt::Debug>(value: T) -> bool {
    name(value).len() > 9
}
