//! One append-only log for the values of all `count_distinct` functions of an accumulator.
//!
//! An entry is a hash, with a bit for each function that has newly counted it. Functions that see the same value, such as the
//! filtered counts of one column, thus share an entry. The latest entries are part of the accumulator, and each full chunk of them is
//! an element that is never rewritten. Every entry counts a new value, so the changelog grows only with the number of values.
//!
//! Lookups use an index that the element store caches. It has all values of the log, so a store on disk moves a long log into the
//! hash tables of its functions, which are read bucket by bucket.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::{CountDistinct, null};
use crate::streams::operator::aggregate::collection::{Accumulator, Owner, encoded, read_element};
use crate::streams::state::elements::{ElementStore, HashIndex};

/// Starts format 2 of a [`CountDistinct`]. Format 1 starts with the length of an array, or with the marker of a spilled collection.
pub(super) const MARKER: i64 = i64::MIN + 2;
/// The most hashes that the functions of an accumulator store inline, all together.
const MAX_INLINE: usize = 64;
const CHUNK_ENTRIES: usize = 32;
/// The length of a bounded log, for each of its functions. Scanning that many chunks costs about as much as rewriting one bucket.
const MAX_CHUNKS: i64 = 8;
/// Up to this many chunks are read one by one. On disk, a scan costs more, because it seeks in every file.
const MAX_LOOKUPS: i64 = 6;
const MAX_FUNCTIONS: usize = u16::BITS as usize;

/// Whether the accumulators of a store log their distinct values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogPolicy {
    /// No log is started. An existing one is bounded.
    #[default]
    Never,
    Bounded,
    Unbounded,
}

/// The part of a function in the log of its accumulator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Member {
    /// The position of its bit. It is stored, because an edit can reorder the functions.
    bit: u8,
    /// The number of its values in the log.
    pub(super) len: u64,
    /// The log, if this is the one function that holds it.
    pub(super) log: Option<Box<Log>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Log {
    pub(super) origin: i64,
    chunks: i64,
    tail: Vec<Entry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Entry {
    hash: u64,
    bits: u16,
}

/// Maintains the logs of one store.
#[derive(Debug, Default)]
pub(crate) struct DistinctLogs {
    pub(crate) policy: LogPolicy,
    /// Whether no further log is started, because earlier releases cannot read one. Existing logs follow the policy.
    pub(crate) starts_none: bool,
    /// A reusable buffer for the hashes that a record has added.
    pending: Vec<Entry>,
}

impl DistinctLogs {
    /// Moves the inline hashes of an accumulator to its log. `origin` applies if the log starts now.
    pub(crate) fn settle(
        &mut self,
        value: &mut impl Accumulator,
        (key, origin): (&[u8], i64),
        elements: &mut ElementStore,
    ) {
        if !self.ensure_log(value, origin) {
            return;
        }
        let (mut holder, mut functions, null) = (None, 0, null());
        self.pending.clear();
        each_set(value, |CountDistinct { hashes, member, .. }, position| {
            let Some(member) = member else { return };
            let added = hashes.extract_if(.., |hash| *hash != null);
            self.pending.extend(added.map(|hash| Entry { hash, bits: 1 << member.bit }));
            // With many keys, allocating again is cheaper than the CPU cache miss on a retained buffer.
            hashes.shrink_to_fit();
            holder = member.log.take().map(|log| (position, log)).or(holder.take());
            functions += 1;
        });
        let (position, mut log) = holder.expect("one function holds the log");
        let prefix = Owner { key, position, fingerprint: 0 }.prefix(log.origin);
        let added = log.append(&mut self.pending, &prefix, elements);
        if self.policy != LogPolicy::Unbounded && log.chunks > MAX_CHUNKS * functions {
            return log.dissolve(value, &prefix, elements);
        }
        let mut log = Some(log);
        each_set(value, |set, own| {
            if let Some(member) = &mut set.member {
                member.len += added[usize::from(member.bit)];
                member.log = log.take_if(|_| own == position);
            }
        });
    }

    /// Starts a log if the accumulator has outgrown its inline sets, and has no hash table. Returns whether it has a log.
    fn ensure_log(&self, value: &mut impl Accumulator, origin: i64) -> bool {
        let (mut has_log, mut has_table, mut functions, mut inline) = (false, false, 0, 0);
        each_set(value, |set, _| {
            has_log |= set.member.is_some();
            has_table |= set.table.is_some();
            functions += 1;
            inline += set.hashes.len();
        });
        let may_start = self.policy != LogPolicy::Never && !self.starts_none;
        if has_log || has_table || !may_start || functions > MAX_FUNCTIONS || inline <= MAX_INLINE {
            return has_log;
        }
        let (mut log, mut bits) = (Some(Box::new(Log { origin, chunks: 0, tail: Vec::new() })), 0..);
        each_set(value, |set, _| set.member = bits.next().map(|bit| Member { bit, len: 0, log: log.take() }));
        true
    }
}

/// A migration can drop any function of a log, whose bit then stays unused. A function that it adds gets no bit, and
/// spills into a hash table.
impl CountDistinct {
    pub(crate) fn shares_log(&self) -> bool {
        self.member.is_some()
    }

    pub(crate) fn holds_log(&self) -> bool {
        self.log().is_some()
    }

    /// The element names that the chunks of its log have under `owner`.
    pub(crate) fn log_chunks(&self, owner: Owner<'_>) -> Vec<Vec<u8>> {
        let Some(log) = self.log() else { return Vec::new() };
        let prefix = owner.prefix(log.origin);
        (0..log.chunks).map(|number| chunk_name(&prefix, number)).collect()
    }

    /// Takes the log that it shares with `holder`.
    pub(crate) fn take_over_log(&mut self, holder: Self) {
        if let Some((own, other)) = self.member.as_mut().zip(holder.member) {
            own.log = other.log;
        }
    }

    fn log(&self) -> Option<&Log> {
        self.member.as_ref()?.log.as_deref()
    }
}

/// Visits the `count_distinct` functions of an accumulator, each with its position among the collections.
fn each_set(value: &mut impl Accumulator, mut visit: impl FnMut(&mut CountDistinct, i32)) {
    let mut position = 0;
    value.collections(&mut |collection| {
        if let Some(set) = collection.as_distinct() {
            visit(set, position);
        }
        position += 1;
    });
}

impl Log {
    /// Appends the hashes that are new to their functions. Returns how many each bit has gained.
    fn append(&mut self, pending: &mut [Entry], prefix: &[u8], elements: &mut ElementStore) -> [u64; MAX_FUNCTIONS] {
        let mut added = [0; MAX_FUNCTIONS];
        if pending.is_empty() {
            return added;
        }
        let mut index = self.index(prefix, elements);
        pending.sort_unstable_by_key(|entry| entry.hash);
        for equal in pending.chunk_by(|one, other| one.hash == other.hash) {
            let hash = equal[0].hash;
            let in_tail = self.tail.iter_mut().find(|entry| entry.hash == hash);
            let known = index.get(hash) | in_tail.as_ref().map_or(0, |entry| entry.bits);
            let mut bits = 0;
            for entry in equal {
                added[entry.bits.trailing_zeros() as usize] += u64::from(entry.bits & (known | bits) == 0);
                bits |= entry.bits & !known;
            }
            match in_tail {
                Some(entry) => entry.bits |= bits,
                None if bits != 0 => self.tail.push(Entry { hash, bits }),
                None => {}
            }
            if self.tail.len() >= CHUNK_ENTRIES {
                elements.set(chunk_name(prefix, self.chunks), Some(encoded(&self.tail)), false);
                self.tail.drain(..).for_each(|entry| index.add(entry.hash, entry.bits));
                self.chunks += 1;
            }
        }
        if self.chunks > 0 {
            elements.cache_index(index);
        }
        added
    }

    /// Takes the index of the chunks from the cache, or builds it.
    fn index(&self, prefix: &[u8], elements: &mut ElementStore) -> HashIndex {
        elements.take_index(prefix).unwrap_or_else(|| {
            let mut index = HashIndex::new(prefix, usize::try_from(self.chunks).unwrap_or_default() * CHUNK_ENTRIES);
            let mut add = |chunk: &[u8]| {
                read_element::<Vec<Entry>>(chunk).into_iter().for_each(|entry| index.add(entry.hash, entry.bits));
            };
            if self.chunks > MAX_LOOKUPS {
                elements.each_value(prefix, add);
            } else {
                let chunks = (0..self.chunks).filter_map(|number| elements.get(&chunk_name(prefix, number)));
                chunks.for_each(|chunk| add(&chunk));
            }
            index
        })
    }

    /// Deletes the log, and returns its hashes to their functions. At least one of those is then large enough to spill.
    fn dissolve(&self, value: &mut impl Accumulator, prefix: &[u8], elements: &mut ElementStore) {
        let chunks = elements.take(prefix);
        let chunks = chunks.iter().flat_map(|(_, chunk)| read_element::<Vec<Entry>>(chunk));
        let entries: Vec<Entry> = chunks.chain(self.tail.iter().copied()).collect();
        each_set(value, |set, _| {
            let bits = set.member.take().map_or(0, |member| 1 << member.bit);
            set.hashes.extend(entries.iter().filter(|entry| entry.bits & bits != 0).map(|entry| entry.hash));
            set.hashes.sort_unstable();
        });
    }
}

fn chunk_name(prefix: &[u8], number: i64) -> Vec<u8> {
    [prefix, &number.to_be_bytes()].concat()
}

impl Encode for Entry {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        (self.hash, i32::from(self.bits.cast_signed())).encode(out);
    }
}

impl Decode for Entry {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (hash, bits) = <(u64, i32)>::decode(cursor)?;
        let [low, high, ..] = bits.to_le_bytes();
        Ok(Self { hash, bits: u16::from_le_bytes([low, high]) })
    }
}

impl Encode for Log {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.origin, self.chunks).encode(out);
        self.tail.encode(out);
    }
}

impl Decode for Log {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let ((origin, chunks), tail) = Decode::decode(cursor)?;
        Ok(Self { origin, chunks, tail })
    }
}

impl Encode for Member {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.bit, self.len.cast_signed()).encode(out);
        self.log.encode(out);
    }
}

impl Decode for Member {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let offset = cursor.offset();
        let ((bit, len), log) = <((u8, i64), _)>::decode(cursor)?;
        if usize::from(bit) >= MAX_FUNCTIONS {
            return Err(DecodeError::UnknownBranch { offset, name: "the bit of a distinct count", index: bit.into() });
        }
        Ok(Self { bit, len: len.cast_unsigned(), log })
    }
}
