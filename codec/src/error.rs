//! Errors from decoding Avro, and from constructing values of generated types.

use std::fmt;

/// Why Avro decoding failed. Offsets count bytes from the start of the input.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DecodeError {
    /// The input ends inside a value.
    EndOfInput {
        /// Where the missing bytes would start.
        offset: usize,
        /// The number of missing bytes.
        needed: usize,
    },
    /// A varint is longer than 64 bits.
    VarintTooLong {
        /// Where the number starts.
        offset: usize,
    },
    /// A number is outside the 32 bits of an `int`.
    IntOutOfRange {
        /// Where the number starts.
        offset: usize,
        /// The number.
        value: i64,
    },
    /// A length or a block size is negative.
    NegativeLength {
        /// Where the length starts.
        offset: usize,
        /// The length.
        length: i64,
    },
    /// A length exceeds the remaining input.
    LengthBeyondInput {
        /// Where the length starts.
        offset: usize,
        /// The length in bytes, or the item count of a block.
        length: u64,
        /// The number of remaining bytes.
        remaining: usize,
    },
    /// The collections have more zero-length items than the limit that protects against denial of service.
    TooManyItems {
        /// Where the collection's block starts.
        offset: usize,
    },
    /// A string is not UTF-8.
    NotUtf8 {
        /// The position of the first invalid byte.
        offset: usize,
    },
    /// A boolean is neither 0 nor 1.
    NotBoolean {
        /// The position of the byte.
        offset: usize,
        /// The value of the byte.
        byte: u8,
    },
    /// An enum has no symbol at this index.
    UnknownSymbol {
        /// Where the index starts.
        offset: usize,
        /// The name of the enum.
        name: &'static str,
        /// The index.
        index: i64,
    },
    /// A union has no branch at this index.
    UnknownBranch {
        /// Where the index starts.
        offset: usize,
        /// The name of the union.
        name: &'static str,
        /// The index.
        index: i64,
    },
    /// Records are nested deeper than the cursor allows.
    TooDeep {
        /// The start of the record that exceeds the limit.
        offset: usize,
        /// The maximum depth.
        limit: u32,
    },
    /// A string is not a UUID.
    NotUuid {
        /// Where the string's length starts.
        offset: usize,
    },
    /// A decimal does not fit into 128 bits.
    DecimalTooLarge {
        /// Where the decimal's bytes start.
        offset: usize,
        /// The number of bytes.
        length: usize,
    },
    /// Bytes remain after the value.
    TrailingBytes {
        /// Where the value ends.
        offset: usize,
        /// How many bytes follow.
        count: usize,
    },
}

impl DecodeError {
    /// The byte offset of the error in the input.
    pub fn offset(&self) -> usize {
        match *self {
            Self::EndOfInput { offset, .. }
            | Self::VarintTooLong { offset }
            | Self::IntOutOfRange { offset, .. }
            | Self::NegativeLength { offset, .. }
            | Self::LengthBeyondInput { offset, .. }
            | Self::TooManyItems { offset }
            | Self::NotUtf8 { offset }
            | Self::NotBoolean { offset, .. }
            | Self::UnknownSymbol { offset, .. }
            | Self::UnknownBranch { offset, .. }
            | Self::TooDeep { offset, .. }
            | Self::NotUuid { offset }
            | Self::DecimalTooLarge { offset, .. }
            | Self::TrailingBytes { offset, .. } => offset,
        }
    }
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::EndOfInput { needed, .. } => write!(f, "unexpected end of input: {needed} more bytes are needed"),
            Self::VarintTooLong { .. } => f.write_str("a varint is longer than 64 bits"),
            Self::IntOutOfRange { value, .. } => write!(f, "{value} does not fit into a 32-bit int"),
            Self::NegativeLength { length, .. } => write!(f, "the length {length} is negative"),
            Self::LengthBeyondInput { length, remaining, .. } => {
                write!(f, "the length {length} is more than the {remaining} bytes that follow")
            }
            Self::TooManyItems { .. } => f.write_str("a collection has too many zero-length items"),
            Self::NotUtf8 { .. } => f.write_str("a string is not UTF-8"),
            Self::NotBoolean { byte, .. } => write!(f, "a boolean is {byte:#04x}, neither 0 nor 1"),
            Self::UnknownSymbol { name, index, .. } => write!(f, "the enum `{name}` has no symbol {index}"),
            Self::UnknownBranch { name, index, .. } => write!(f, "the union `{name}` has no branch {index}"),
            Self::TooDeep { limit, .. } => write!(f, "records are nested more than {limit} deep"),
            Self::NotUuid { .. } => f.write_str("a string is not a UUID"),
            Self::DecimalTooLarge { length, .. } => write!(f, "a decimal of {length} bytes does not fit into 128 bits"),
            Self::TrailingBytes { count, .. } => write!(f, "{count} trailing bytes follow the value"),
        }?;
        write!(f, ", at byte {}", self.offset())
    }
}

impl std::error::Error for DecodeError {}

/// A string is not a symbol of an enum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParseSymbolError {
    name: &'static str,
}

impl ParseSymbolError {
    /// Creates the error for the enum with this name.
    pub const fn new(name: &'static str) -> Self {
        Self { name }
    }
}

impl fmt::Display for ParseSymbolError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the enum `{}` has no such symbol", self.name)
    }
}

impl std::error::Error for ParseSymbolError {}

/// A decimal does not fit into its `fixed` type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecimalTooLongError {
    size: usize,
}

impl DecimalTooLongError {
    /// Creates the error for a `fixed` of `size` bytes.
    pub const fn new(size: usize) -> Self {
        Self { size }
    }
}

impl fmt::Display for DecimalTooLongError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the decimal does not fit into {} bytes", self.size)
    }
}

impl std::error::Error for DecimalTooLongError {}
