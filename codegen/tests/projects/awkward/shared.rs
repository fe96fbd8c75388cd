//! The functions of two processors.

pub fn parity(number: i64) -> &'static str {
    if number % 2 == 0 { "keyless-even" } else { "keyless-odd" }
}

pub fn double(number: i64) -> i64 {
    number * 2
}
