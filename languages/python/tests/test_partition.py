"""Tests the batches and the position of a partition, in orders of events that a cluster cannot be made to produce."""

import time

from topology_runtime.batch import Chunk
from topology_runtime.message import new_record, offset_of
from topology_runtime.partition import Partition


def take(partition: Partition, offsets: range, age: float = 0, size: int = 0) -> list[int]:
    if records := [new_record(("t", 0, it), None, b"", 1, []) for it in offsets]:
        partition.chunks.append(Chunk(records, size, time.monotonic() - age))
    return [offset_of(it) for it in partition.take_batches(3, 600, is_stopping=False)]


def test_the_rest_of_a_full_batch_waits_from_its_own_arrival() -> None:
    partition = Partition("t", 0)
    assert take(partition, range(2), age=300) == []
    assert take(partition, range(2, 7)) == [0, 1, 2, 3, 4, 5]
    assert take(partition, range(0)) == []
    assert (partition.batch_due() or 0) > time.monotonic() + 400
    partition.is_halted = True
    assert partition.owes_batch()
    assert take(partition, range(0)) == [6]


def test_old_or_large_records_do_not_wait() -> None:
    assert take(Partition("t", 0), range(1), age=601) == [0]
    assert take(Partition("t", 0), range(1), size=16 << 20) == [0]


def test_markers_are_passed_only_after_the_records_before_them() -> None:
    partition = Partition("t", 0)
    partition.expected = 5
    partition.skip_to(6)
    partition.skip_to(9)
    assert not partition.advance()
    partition.position = 4
    assert not partition.advance()
    partition.position = 5
    assert (partition.advance(), partition.position) == (True, 9)
