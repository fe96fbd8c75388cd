//! Parses integers as other programs print them: `2.0`, or `2.592e+09` from Helm.

/// Parses a decimal number. Returns `None` unless it is exactly an integer.
pub(super) fn whole(text: &str) -> Option<i64> {
    let text = text.trim();
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let digits: i128 = format!("{integer}{fraction}").parse().ok()?;
    let shift = exponent.parse::<i32>().ok()?.checked_sub(fraction.len().try_into().ok()?)?;
    let scale = 10_i128.checked_pow(shift.unsigned_abs())?;
    let number = if shift >= 0 { digits.checked_mul(scale)? } else { (digits % scale == 0).then(|| digits / scale)? };
    number.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::whole;

    #[test]
    fn parses_only_exact_integers() {
        let exact = ["2.0", "2.592e+09", "-1.0", "1E3", "1500e-2", "9223372036854775807"].map(whole);
        assert_eq!(exact, [2, 2_592_000_000, -1, 1000, 15, i64::MAX].map(Some));
        assert_eq!(["2.5", "1e-1", "1e99", "9.223372036854776e+18", "", ".", "e3", "1.-0", "7d"].map(whole), [None; 9]);
    }
}
