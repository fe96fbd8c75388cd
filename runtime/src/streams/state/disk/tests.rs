//! Tests of the on-disk store against an in-memory map.

use std::collections::BTreeMap;

use super::*;

/// A deterministic pseudo-random number generator.
struct Dice(u64);

impl Dice {
    fn below(&mut self, sides: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 20) % sides
    }
}

fn disk(test: &str) -> Disk {
    let path = std::env::temp_dir().join(format!("disk-{test}"));
    Disk { max_file_size: 4000, ..Disk::new(path) }
}

#[test]
fn behaves_like_a_map() {
    for seed in 1..20 {
        let (mut disk, mut map, mut dice) = (disk(&seed.to_string()), BTreeMap::new(), Dice(seed));
        for time in 0..3000 {
            let key = dice.below(60).to_string().into_bytes();
            match dice.below(10) {
                0 => {
                    disk.remove(&key);
                    map.remove(&key);
                }
                1 => disk.settle(),
                2 => {
                    let found = disk.get(&key).map(|record| (record.value.to_vec(), record.time));
                    assert_eq!(found.as_ref(), map.get(&key), "seed {seed}, {time}");
                }
                // Some values are longer than the first read, and one is longer than a file.
                _ => {
                    let value =
                        vec![b'v'; usize::try_from(dice.below(600)).unwrap() * (1 + 9 * usize::from(time == 77))];
                    disk.put(StateEntry { key: &key, value: &value, time });
                    map.insert(key, (value, time));
                }
            }
        }
        let mut all = BTreeMap::new();
        let read = disk.each(|record| drop(all.insert(record.key.to_vec(), (record.value.to_vec(), record.time))));
        read.expect("they can be read");
        assert_eq!((disk.len(), all), (map.len(), map), "seed {seed}");
        assert!(disk.take_fault().is_none());
        disk.settle();
        assert!(disk.files.len() < 30, "what is outdated goes: {} files", disk.files.len());
    }
}

#[test]
fn a_standby_replica_is_compacted() {
    let mut disk = disk("copy");
    for time in 0..5000 {
        disk.restore(StateEntry { key: &(time % 10).to_string().into_bytes(), value: &[b'v'; 100], time });
    }
    assert!(disk.files.len() <= 3, "{} files", disk.files.len());
    assert_eq!(disk.get(b"9").map(|record| record.time), Some(4999));
}

#[cfg(target_os = "linux")]
#[test]
fn reports_a_full_disk_and_loses_nothing() {
    let mut disk = disk("full");
    disk.put(StateEntry { key: b"a", value: b"1", time: 1 });
    // Every write to this device fails.
    let full = File::options().read(true).write(true).open("/dev/full").expect("Linux has it");
    disk.files.get_mut(&0).expect("it is the first one").file = full;
    for time in 0..100 {
        disk.put(StateEntry { key: &time.to_string().into_bytes(), value: &[b'v'; 100], time });
        disk.settle();
    }
    assert!(disk.take_fault().is_some());
    assert_eq!(disk.get(b"a").map(|record| record.value.to_vec()), Some(b"1".to_vec()));
}

#[test]
fn reports_an_unwritable_directory() {
    let path = Path::new("/proc/none/disk").to_owned();
    let mut disk = Disk::new(path);
    disk.put(StateEntry { key: b"a", value: b"1", time: 1 });
    assert!(disk.take_fault().is_some() && disk.take_fault().is_none());
    assert_eq!(disk.get(b"a"), None);
}
