//! Compares views with the owned values that are decoded from the same bytes.

use std::collections::BTreeMap;

use crate::{Cursor, DecodeError, encode};

type Read<'a, T> = fn(&mut Cursor<'a>) -> Result<T, DecodeError>;

/// The result of `read`, with the cursor's offset afterwards.
fn outcome<'a, T>(bytes: &'a [u8], read: impl FnOnce(&mut Cursor<'a>) -> Result<T, DecodeError>) -> Outcome<T> {
    let mut cursor = Cursor::new(bytes);
    read(&mut cursor).map(|value| (value, cursor.offset()))
}

type Outcome<T> = Result<(T, usize), DecodeError>;

#[test]
fn a_list_iterates_over_all_blocks() {
    // "a" and "bc" in a block of five bytes, then "d".
    let blocks = [0x03, 0x0a, 0x02, b'a', 0x04, b'b', b'c', 0x02, 0x02, b'd', 0x00];
    let one_block = [0x06, 0x02, b'a', 0x04, b'b', b'c', 0x02, b'd', 0x00];
    let list = Cursor::new(&blocks).list(Cursor::view_str).unwrap();
    assert_eq!((list.len(), list.is_empty(), list.iter().len()), (3, false, 3));
    assert_eq!(list.iter().collect::<Vec<_>>(), ["a", "bc", "d"]);
    assert_eq!(list.into_iter().last(), Some("d"), "a list can be iterated again");
    assert_eq!(list, Cursor::new(&one_block).list(Cursor::view_str).unwrap());
    assert_eq!(format!("{list:?}"), r#"["a", "bc", "d"]"#);
    assert_eq!(list.decode(Cursor::string), ["a", "bc", "d"]);
}

#[test]
fn the_last_entry_of_a_repeated_key_wins() {
    let bytes = [0x06, 0x02, b'a', 0x02, 0x02, b'b', 0x04, 0x02, b'a', 0x06, 0x00];
    let entries = Cursor::new(&bytes).entries(Cursor::long).unwrap();
    assert_eq!(entries.iter().collect::<Vec<_>>(), [("a", 1), ("b", 2), ("a", 3)]);
    assert_eq!((entries.len(), entries.get("a"), entries.get("c")), (3, Some(3), None));
    let owned = BTreeMap::from([("a".to_owned(), 3), ("b".to_owned(), 2)]);
    assert_eq!(entries.decode(Cursor::long), owned);
    let mut sorted = Vec::new();
    encode::map(&owned, &mut sorted, |value, out| encode::long(*value, out));
    assert_eq!(entries, Cursor::new(&sorted).entries(Cursor::long).unwrap());
    assert_eq!(format!("{entries:?}"), r#"{"a": 1, "b": 2, "a": 3}"#);
}

#[test]
fn a_recursive_view_decodes_to_its_validated_depth() {
    #[derive(Clone, Copy, Debug)]
    struct Node<'a>(Option<super::Later<'a, Node<'a>>>);
    fn node<'a>(cursor: &mut Cursor<'a>) -> Result<Node<'a>, DecodeError> {
        cursor.nested_view::<u8, _>(|cursor| cursor.option("node", |cursor| cursor.later(node)).map(Node))
    }
    let of_depth = |depth: usize| [vec![0x02; depth - 1], vec![0x00]].concat();
    let depth = |mut node: Node<'_>| {
        let mut depth = 1;
        while let Some(next) = node.0 {
            (node, depth) = (next.get(), depth + 1);
        }
        depth
    };
    assert_eq!(depth(node(&mut Cursor::new(&of_depth(128))).unwrap()), 128);
    assert!(matches!(node(&mut Cursor::new(&of_depth(129))), Err(DecodeError::TooDeep { limit: 128, .. })));
    assert_eq!(depth(node(&mut Cursor::with_depth_limit(&of_depth(200), 200)).unwrap()), 200);
}

#[test]
fn views_and_owned_values_reject_the_same_input() {
    let mut rng = Rng(fastrand::Rng::with_seed(11));
    for _ in 0..20_000 {
        let bytes = rng.bytes();
        let texts = outcome(&bytes, |cursor| cursor.list(Cursor::view_str));
        let texts = texts.map(|(texts, offset)| (texts.iter().map(str::to_owned).collect(), offset));
        assert_eq!(texts, outcome(&bytes, |cursor| cursor.array(Cursor::string)), "{bytes:?}");

        let lists: Read<'_, _> = |cursor| cursor.list(Cursor::null);
        let lists = outcome(&bytes, |cursor| cursor.entries(lists));
        let lists = lists.map(|(lists, offset)| (lists.decode(|cursor| cursor.array(Cursor::null)), offset));
        let owned = outcome(&bytes, |cursor| cursor.map(|cursor| cursor.array(Cursor::null)));
        assert_eq!(lists, owned, "{bytes:?}");
    }
}

#[test]
fn batched_strings_equal_single_reads() {
    let mut rng = Rng(fastrand::Rng::with_seed(11));
    for _ in 0..20_000 {
        let bytes = rng.bytes();
        let single = outcome(&bytes, |cursor| Ok([cursor.str()?, cursor.str()?, cursor.str()?]));
        assert_eq!(outcome(&bytes, Cursor::strs), single, "{bytes:?}");
        let owned = outcome(&bytes, |cursor| Ok([cursor.string()?, cursor.string()?, cursor.string()?]));
        assert_eq!(owned, single.map(|(texts, offset)| (texts.map(str::to_owned), offset)), "{bytes:?}");
    }
}

/// Generates bytes, biased towards small lengths and valid UTF-8.
struct Rng(fastrand::Rng);

impl Rng {
    fn byte(&mut self) -> u8 {
        self.0.u8(..)
    }

    fn bytes(&mut self) -> Vec<u8> {
        const COMMON: [&[u8]; 8] = [&[0], &[2], &[4], &[6], b"a", "é".as_bytes(), "中".as_bytes(), &[0x28]];
        let mut bytes = Vec::new();
        while bytes.len() < 40 {
            match usize::from(self.byte()) {
                common @ 0..240 => bytes.extend_from_slice(COMMON[common % COMMON.len()]),
                _ => bytes.push(self.byte()),
            }
        }
        bytes
    }
}
