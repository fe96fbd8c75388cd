//! Converts topic configs to manifest keys.

use crate::yaml::Yaml;

const UNITS: [(i64, &str); 5] = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s"), (1, "ms")];
const SIZES: [(i64, &str); 3] = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];

/// The longest duration that is written with units. A longer one effectively means forever, and is more readable as
/// Kafka's plain number.
const MAX_FORMATTED_MS: i64 = 3_660 * 86_400_000;

/// The value of a topic config as a manifest has it, such as `7d`.
pub fn setting_text(key: &str, value: &str) -> String {
    match written(key, value).1 {
        Yaml::Text(text) => text,
        _ => value.to_owned(),
    }
}

/// The manifest key and value of a setting, and whether the key is outside `config`.
pub(super) fn written(key: &str, value: &str) -> (String, Yaml, bool) {
    let text = match (key, value) {
        ("retention.ms", "-1") => return ("retention".to_owned(), Yaml::text("forever"), true),
        ("retention.ms", _) => return ("retention".to_owned(), Yaml::text(duration(value)), true),
        ("cleanup.policy", _) if !value.is_empty() => {
            let policies: Vec<Yaml> = value.split(',').map(|policy| Yaml::text(policy.trim())).collect();
            let value = if let [policy] = &policies[..] { policy.clone() } else { Yaml::List(policies) };
            return ("cleanup".to_owned(), value, true);
        }
        _ => match key.rsplit('.').next() {
            Some("ms") if value.parse().is_ok_and(|number| (1..=MAX_FORMATTED_MS).contains(&number)) => duration(value),
            Some("bytes") => size(value),
            _ => value.to_owned(),
        },
    };
    (key.to_owned(), Yaml::Text(text), false)
}

fn duration(milliseconds: &str) -> String {
    match milliseconds.parse::<i64>() {
        Ok(mut left) if left > 0 => {
            let mut text = String::new();
            for (size, unit) in &UNITS {
                if left >= *size {
                    text += &format!("{}{unit}", left / size);
                    left %= size;
                }
            }
            text
        }
        _ => format!("{milliseconds}ms"),
    }
}

/// Formats a size in the largest unit that divides it exactly. If no unit does, returns the text unchanged.
pub(super) fn size(bytes: &str) -> String {
    let number = bytes.parse::<i64>().ok().filter(|number| *number > 0);
    let fits = number.and_then(|number| SIZES.iter().find(|(size, _)| number % size == 0).map(|unit| (number, unit)));
    fits.map_or_else(|| bytes.to_owned(), |(number, (size, unit))| format!("{}{unit}", number / size))
}
