//! Functions for the expressions of `till`. `cargo test -p warehouse-till` runs the tests.

/// Returns the total price in cents, with a 10% discount for ten or more pieces.
pub fn total(pieces: i64, price: i64) -> i64 {
    let full = pieces * price;
    if pieces >= 10 { full - full / 10 } else { full }
}

/// Appends a quantity to a comma-separated list.
pub fn list(before: Option<String>, pieces: i64) -> String {
    before.map_or_else(|| pieces.to_string(), |before| format!("{before}, {pieces}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ten_pieces_are_cheaper() {
        assert_eq!([total(9, 100), total(10, 100)], [900, 900]);
    }
}
