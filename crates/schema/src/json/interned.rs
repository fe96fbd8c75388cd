//! Interns the keywords that are common in Avro and JSON Schema, so that they need no reference count.

/// Generates a lookup that matches on the length first, and then compares with each keyword as a constant.
macro_rules! keywords {
    ($($length:literal: $($word:literal)*;)*) => {
        /// The static copy of `text`, if it is a common keyword.
        pub(super) fn intern(text: &[u8]) -> Option<&'static str> {
            match text.len() {
                $($length => {
                    $(if text == $word.as_bytes() {
                        return Some($word);
                    })*
                    None
                })*
                _ => None,
            }
        }

        #[cfg(test)]
        const KEYWORDS: &[(usize, &[&str])] = &[$(($length, &[$($word),*])),*];
    };
}

keywords! {
    3: "doc" "map" "int" "$id";
    4: "type" "name" "null" "long" "size" "enum" "date" "uuid" "$ref";
    5: "items" "array" "order" "bytes" "float" "scale" "error" "fixed" "title" "oneOf" "anyOf" "allOf" "$defs" "const";
    6: "string" "fields" "double" "record" "values" "format" "object" "number";
    7: "default" "boolean" "symbols" "aliases" "decimal" "pattern" "minimum" "maximum" "integer" "$schema";
    8: "duration" "required";
    9: "namespace" "precision" "minLength" "maxLength";
    10: "properties";
    11: "logicalType" "time-millis" "time-micros" "description" "definitions";
    16: "timestamp-millis" "timestamp-micros";
    20: "additionalProperties";
}

#[cfg(test)]
mod tests {
    use super::{KEYWORDS, intern};

    #[test]
    fn every_keyword_is_listed_under_its_length() {
        for (length, keywords) in KEYWORDS {
            for word in *keywords {
                assert_eq!(word.len(), *length, "{word}");
                assert_eq!(intern(word.as_bytes()), Some(*word));
            }
        }
        assert_eq!(intern(b"nil"), None);
    }
}
