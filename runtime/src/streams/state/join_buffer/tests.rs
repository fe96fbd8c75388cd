//! A join buffer equals a sorted map, in memory and on disk, across rollbacks and restores.

use std::collections::BTreeMap;

use super::*;
use crate::streams::state::disk::tests::{TempDirectory, rng};

/// Whether each row is matched, and its value, by time, key and sequence number.
type Model = BTreeMap<(i64, Vec<u8>, u32), (bool, Vec<u8>)>;

fn new(disk: Option<&Disk>, name: i64) -> JoinBuffer {
    let mut buffer = JoinBuffer::new(0);
    disk.into_iter().for_each(|disk| {
        buffer.attach(StateFingerprint(1), disk.section(&name.to_be_bytes())).expect("the tree is new");
    });
    buffer
}

/// Applies a random operation to both.
fn step(buffer: &mut JoinBuffer, model: &mut Model, now: i64, rng: &mut impl FnMut(i64) -> i64) {
    let (key, time) = (vec![7; [0, 1, 1, 1, 40][rng(5) as usize]], now - rng(2) * rng(24));
    match rng(8) {
        0 => {
            let (times, mut found, mut expected) = (time - rng(4)..=time, Vec::new(), Vec::new());
            buffer.match_all(&key, times.clone(), &mut |position, value| found.push((position, value.to_vec())));
            for ((at, _, number), row) in model.iter_mut().filter(|((at, of, _), _)| *of == key && times.contains(at)) {
                row.0 = true;
                expected.push(((*at, *number), row.1.clone()));
            }
            assert_eq!(found, expected);
        }
        1 => {
            while let Some((key, time, row)) = buffer.next_due(now - 20) {
                let ((at, of, _), expected) = model.pop_first().expect("the model has the row");
                assert_eq!((time, key), (at, &of[..]));
                assert_eq!((row.is_matched, row.value.to_vec()), expected);
            }
            assert!(model.keys().all(|(time, ..)| *time >= now - 20));
        }
        _ => {
            let number = model.keys().filter(|(at, of, _)| *at == time && *of == key).count() as u32;
            let (is_matched, value) = (rng(4) > 0, vec![rng(256) as u8; [0, 1, 5, 60][rng(4) as usize]]);
            if is_matched && rng(4) > 0 {
                buffer.push_short_lived(&key, time, &mut value.clone());
            } else {
                buffer.push(&key, time, is_matched, &value);
            }
            model.insert((time, key, number), (is_matched, value));
        }
    }
}

#[test]
fn a_buffer_equals_a_sorted_map() {
    for (seed, budget) in [None, Some(1), Some(1 << 20)].into_iter().enumerate() {
        let (folder, mut rng) = (TempDirectory::new("join-buffer", budget.unwrap_or_default()), rng(seed as u64));
        let disk = budget.map(|_| folder.disk());
        let (mut buffer, mut replica) = (new(disk.as_ref(), -1), new(disk.as_ref(), 0));
        let (mut model, mut log, mut now) = (Model::new(), Model::new(), -30);
        for _ in 0..3000 {
            now += i64::from(rng(12) == 0) * rng(8);
            let before = model.clone();
            (0..=rng(3)).for_each(|_| step(&mut buffer, &mut model, now, &mut rng));
            if rng(6) == 0 {
                buffer.rollback();
                model = before;
            }
            if rng(10) == 0 {
                buffer.limit = rng(6) as usize;
                buffer.expire(now - 20);
                assert!(buffer.limit == 0 || buffer.first_time().is_none_or(|time| time >= now - 20));
                buffer.limit = UNLIMITED;
                buffer.expire(now - 20);
                model.retain(|(time, ..), _| *time >= now - 20);
            }
            buffer.commit();
            let unmatched = model.iter().find(|(_, (is_matched, _))| !is_matched).map(|((time, ..), _)| *time);
            let expected = (model.len(), model.keys().next().map(|(time, ..)| *time), unmatched);
            assert_eq!((buffer.len(), buffer.first_time(), buffer.first_unmatched_time()), expected);
            if rng(10) > 0 {
                continue;
            }
            buffer.changes(&mut |key, position, row| {
                let (id, row) = ((position.0, key.to_vec(), position.1), row.map(|row| (row.is_matched, row.value)));
                replica.restore(key, position, row);
                match row.map(|(is_matched, value)| (is_matched, value.to_vec())) {
                    Some(row) => assert_ne!(log.insert(id, row.clone()), Some(row), "a row is logged twice"),
                    None => assert!(log.remove(&id).is_some(), "a tombstone deletes nothing"),
                }
            });
            assert_eq!(log, model);
            if rng(5) == 0 {
                std::mem::swap(&mut buffer, &mut replica);
            }
        }
    }
}
