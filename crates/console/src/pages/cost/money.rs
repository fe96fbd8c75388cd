//! Writes amounts and quantities as `topology cost` does.

use topology::cost::Amount;

use crate::units;

/// Whole dollars, as a range or a lower bound if the price is not exact.
pub(super) fn dollars(amount: Amount) -> String {
    let least = whole(amount.least);
    match amount.most {
        Some(most) if most <= 0.0 => units::UNKNOWN.to_owned(),
        Some(most) if most < 0.5 => "under $1".to_owned(),
        Some(most) if whole(most) == least => format!("${least}"),
        Some(most) => format!("${least} to {}", whole(most)),
        None if amount.least <= 0.0 => "no price".to_owned(),
        None => format!("from ${least}"),
    }
}

/// A unit price, with all its digits.
pub(super) fn unit_price(price: Amount) -> String {
    match price.most {
        Some(_) if price.is_exact() => format!("${}", price.least),
        Some(most) => format!("${} to {most}", price.least),
        None => format!("from ${}", price.least),
    }
}

/// Formats a signed difference. `None` means that a line item that differs has no price.
pub(super) fn difference(dollars: Option<f64>) -> String {
    match dollars {
        None => "no price".to_owned(),
        Some(less) if less <= -0.5 => format!("−${}", whole(-less)),
        Some(more) if more >= 0.5 => format!("+${}", whole(more)),
        Some(_) => units::UNKNOWN.to_owned(),
    }
}

/// Formats a quantity so that a small positive value never appears as zero.
pub(super) fn quantity(value: f64) -> String {
    match value {
        f64::MIN_POSITIVE..0.0001 => "under 0.0001".to_owned(),
        0.0001..0.01 => format!("{value:.4}"),
        _ => units::number(value),
    }
}

fn whole(dollars: f64) -> String {
    units::count(format_args!("{dollars:.0}"))
}
