"""Passes records to handlers, and applies `on_error` to those that fail.

The code that waits is written as coroutines, so that a partition in a backoff blocks no other. A `Scheduler` says what
waiting means: the workers and the test harness have one each.
"""

import inspect
import time
from asyncio import CancelledError
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from dataclasses import replace
from operator import length_hint
from typing import Any, NamedTuple, Protocol

from .errors import Halted, RefusedError, RegistryError, Reject, SendError, ServiceError, describe
from .failure import CircuitBreaker, DeadlineExceeded, display_key, failure_headers, kind_of, restore
from .id_header import display_id
from .logs import log
from .message import Message, Record, offset_of, timestamp_of
from .metrics import BUCKETS, TopicMetrics
from .output import BaseOutput, inheritable
from .partition import Partition, Segment
from .process import Process, backoff
from .sender import Outgoing, Sender, Target
from .service import ConsumerService
from .topic import Binding, UnknownSchema
from .unknown_types import TypeFilter

Handle = Callable[..., Any]

_BREAKER_IS_OPEN = (
    "all records fail: the circuit breaker is open, and the service tries one record at intervals until one succeeds. "
    "`last_error` has the cause"
)
_BROADCAST_HELP = (
    "fix the cause and restart. A broadcast consumer has no offsets to move; to skip all such records, set "
    "`on_error: { then: skip }`"
)


class Handlers(NamedTuple):
    """The user's object, its method for each topic that the service reads, and the class of their output."""

    owner: object
    methods: Sequence[Handle]
    output: type[BaseOutput] | None = None


class Scheduler(Protocol):
    async def sleep(self, seconds: float) -> None:
        """Lets other records be processed."""

    async def call(self, segment: Segment, handle: Handle, arguments: tuple[Any, ...]) -> None:
        """Calls a handler within its deadline, and `segment.begin` just before."""


class Route(NamedTuple):
    binding: Binding[Any, Any]
    handle: Handle


class Processor:
    """The handlers and the error policy of a consumer. One thread uses it."""

    def __init__(self, process: Process, service: ConsumerService, handlers: Handlers, scheduler: Scheduler) -> None:
        self._process, self._service, self._scheduler = process, service, scheduler
        config = process.config
        self.inputs = [topic.bind(config) for topic in service.reads]
        self.outputs = [topic.bind(config) for topic in service.writes]
        self.routes = {it.name: Route(it, handle) for it, handle in zip(self.inputs, handlers.methods, strict=True)}
        bound = {it.topic: it for it in self.inputs}
        self._filters = {bound[it].name: TypeFilter(bound[it], header) for it, header in service.type_filters}
        self.delays = {config.topic_prefix(name) + name: delay for name, delay in service.retry_topics}
        self.dead_letters = service.dead_letters and config.topic_prefix(service.dead_letters) + service.dead_letters
        self.sender: Sender | None = None
        self.breaker = CircuitBreaker(max(1.0, service.backoff[1])) if self.delays or self.dead_letters else None
        self._output_class, self._targets = handlers.output, {it.topic: Target(it) for it in self.outputs}
        self._inheritable = inheritable(service.inherited_headers)
        self._fetches: dict[tuple[object, int], Future[bool]] = {}
        process.metrics.topics.update({topic: TopicMetrics() for topic in (*self.routes, *self.delays)})

    def limits(self) -> dict[str, int]:
        """The `max.message.bytes` of all topics that the service writes. A failure topic has room for its headers."""
        largest = max(1_048_588, *(topic.max_message_bytes for topic in self._service.reads)) + (64 << 10)
        failure_topics = dict.fromkeys(filter(None, (*self.delays, self.dead_letters)), largest)
        return {it.name: it.topic.max_message_bytes for it in self.outputs} | failure_topics

    def open(self, partition: Partition, first: Record) -> Segment:
        segment = Segment(self._process, self.sender, partition, first)
        partition.segments.append(segment)
        partition.record_time = timestamp_of(first)
        return segment

    def check(self, partition: Partition) -> None:
        is_ending = partition.is_halted or self._process.stopping.is_set()
        if is_ending and (not partition.owes_batch() or self._process.error is not None):
            raise Halted

    def run(
        self, partition: Partition, segment: Segment, records: Iterator[Record], until: float
    ) -> BaseException | None:
        """Handles the records of a source topic one at a time until the time `until`, or until one fails.

        `segment.current` is then the last record, and the result is its failure. Nearly all records take only this
        loop, so it repeats the steps of `_attempt` with as few calls as possible.
        """
        (binding, handle), metrics = self.routes[partition.topic], self._process.metrics.topics[partition.topic]
        decode, topic = binding._decode, binding.topic.name
        type_filter, ignored = self._filters.get(partition.topic), 0
        context, new, clock, fast = self._process.context, object.__new__, time.monotonic, BUCKETS[0]
        output = self._output_class(self._targets, self._inheritable) if self._output_class else None
        available, slow_count, slow_seconds, failure = length_hint(records), 0, 0.0, None
        began = segment.since = since = clock()
        self.check(partition)
        try:
            for record in records:
                segment.current = record
                if type_filter is not None and type_filter.ignores(record):
                    ignored += 1
                    continue
                message = new(Message)
                message.key, message.value = decode(record)
                message.topic = topic
                message._record = record
                result = handle(message, context) if output is None else handle(message, context, output)
                if result is not None:
                    check_result(result)
                if output is not None and output._staged:
                    output._write(segment, record)
                now = clock()
                if now - since > fast:
                    metrics.observe(now - since)
                    slow_count, slow_seconds = slow_count + 1, slow_seconds + now - since
                    if now > until:
                        since = now
                        break
                segment.since = since = now
        except (Exception, CancelledError) as error:
            failure = error
            if not isinstance(error, UnknownSchema):
                metrics.observe(clock() - since)
        if output is not None:
            output._is_closed = True
        succeeded = available - length_hint(records) - (failure is not None)
        if succeeded > slow_count:
            metrics.observe(since - began - slow_seconds, succeeded - slow_count)
        metrics.consumed += succeeded
        metrics.ignored += ignored
        if succeeded > ignored:
            self._succeeded(partition)
        return failure

    async def process(self, partition: Partition, segment: Segment, records: Sequence[Record]) -> None:
        """Completes one record, or a batch. If a batch fails, its records are processed one at a time."""
        if len(records) > 1:
            failure = await self._attempt(partition, segment, records, 1)
            if failure is None:
                self._process.metrics.topics[partition.topic].consumed += len(records)
                return
            self._stop_unless_at_fault(partition, records[0], failure)
            log.info("a batch of %d records failed; retrying them one at a time: %s", len(records), describe(failure))
        for record in records:
            segment.current = record
            delay = self.delays.get(partition.topic, 0)
            # Clock skew must not extend the wait beyond the delay.
            if (wait := min((timestamp_of(record) or 0) / 1000 + delay - time.time(), delay)) > 0:
                await self._sleep(partition, segment, wait)
            await self.recover(partition, segment, await self._attempt(partition, segment, [record], 1))

    async def recover(self, partition: Partition, segment: Segment, failure: BaseException | None) -> None:
        """Retries `segment.current` until it succeeds or `on_error` applies. `failure` is from its first attempt."""
        record, metrics = segment.current, self._process.metrics.topics[partition.topic]
        if isinstance(failure, UnknownSchema):
            failure = await self._attempt(partition, segment, [record], 1)
        tries, pauses, is_last = 1, backoff(*self._service.backoff), False
        while failure is not None:
            metrics.failed += 1
            self._stop_unless_at_fault(partition, record, failure)
            if not is_last and kind_of(failure) == "failed" and tries <= self._service.retries:
                pause = next(pauses)
                metrics.retried += 1
                self._report(record, f"try {tries} failed, next in {pause:g}s", failure, with_traceback=tries == 1)
                await self._sleep(partition, segment, pause)
            elif not is_last and self.breaker is not None and self._trips(self.breaker, partition, record, failure):
                while self.breaker.is_open and not (is_last := self.breaker.admits()):
                    await self._sleep(partition, segment, 0.1)
            else:
                self._apply_on_error(partition, segment, tries, failure)
                break
            tries += 1
            failure = await self._attempt(partition, segment, [record], tries)
        metrics.consumed += 1

    async def _attempt(
        self, partition: Partition, segment: Segment, records: Sequence[Record], tries: int
    ) -> BaseException | None:
        """Decodes records, calls their handler and sends its output. Returns the failure."""
        output = self._output_class(self._targets, self._inheritable) if self._output_class else None
        context = self._process.context if tries == 1 else replace(self._process.context, attempt=tries)
        failure: BaseException | None = None
        segment.since = None
        try:
            route, messages = await self._decode(partition, segment, records)
            self.check(partition)
            # An ignored record must not close the circuit breaker, because no handler has succeeded.
            if messages:
                arguments = (messages if self._service.batch else messages[0], context, output)
                await self._scheduler.call(segment, route.handle, arguments if output is not None else arguments[:2])
                if output is not None:
                    output._write(segment, None if self._service.batch else messages[0]._record)
                self._succeeded(partition)
            self._process.metrics.topics[partition.topic].ignored += len(records) - len(messages)
        except (Exception, DeadlineExceeded) as error:
            failure = error
        if output is not None:
            output._is_closed = True
        seconds = 0 if segment.since is None else time.monotonic() - segment.since
        self._process.metrics.topics[partition.topic].observe(seconds, len(records))
        return failure

    async def _decode(
        self, partition: Partition, segment: Segment, records: Sequence[Record]
    ) -> tuple[Route, list[Message[Any, Any]]]:
        route = self.routes.get(partition.topic)
        if route is None:
            origin = restore(records[0])
            if origin is None:
                raise Reject(
                    "it lacks valid `topology-*` failure headers; only services and `topology dlq replay` may write "
                    "to a retry topic"
                )
            if origin.topic not in self.routes:
                raise Reject(f"it is from topic `{origin.topic}`, which this service does not read")
            route, records = self.routes[origin.topic], [origin.record]
        binding, messages = route.binding, list[Message[Any, Any]]()
        decode, topic = binding._decode, binding.topic.name
        type_filter, ignored = self._filters.get(binding.name), 0
        while True:
            try:
                for record in records[len(messages) + ignored :]:
                    if type_filter is not None and type_filter.ignores(record):
                        ignored += 1
                        continue
                    message = object.__new__(Message)
                    message.key, message.value = decode(record)
                    message.topic = topic
                    message._record = record
                    messages.append(message)
                return route, messages
            except UnknownSchema as error:
                unknown = error
            await self._fetch(partition, segment, unknown)

    async def _fetch(self, partition: Partition, segment: Segment, unknown: UnknownSchema) -> None:
        """Waits for a writer's schema, which another thread requests. A registry outage never fails a record."""
        key, pauses = (unknown.codec, unknown.schema_id), backoff()

        def fetch(future: Future[bool]) -> None:
            try:
                future.set_result(unknown.codec.fetch(unknown.schema_id, partition.arrived))
            except RegistryError as error:
                future.set_exception(error)

        while True:
            future = self._fetches.get(key)
            if future is None:
                future = self._fetches[key] = Future()
                self._process.spawn("registry", lambda: fetch(self._fetches[key]))
            while not future.done():
                await self._sleep(partition, segment, 0.005)
            if self._fetches.get(key) is future:
                del self._fetches[key]
            if future.exception() is not None:
                schema_id = display_id(unknown.schema_id)
                reason = f"waiting for the registry to return schema id {schema_id}: {future.exception()}"
                partition.stall = self._process.status.last_error = reason
                await self._sleep(partition, segment, next(pauses))
            elif future.result():
                partition.stall = None
                return
            else:
                await self._sleep(partition, segment, 0.25)

    async def _sleep(self, partition: Partition, segment: Segment, seconds: float) -> None:
        segment.since = None
        partition.is_batch_waiting = False
        self.check(partition)
        await self._scheduler.sleep(seconds)
        self.check(partition)

    def _succeeded(self, partition: Partition) -> None:
        if partition.stall is _BREAKER_IS_OPEN:
            partition.stall = None
        if self.breaker is not None and self.breaker.failures:
            if self.breaker.is_open:
                log.info("records succeed again: the circuit breaker is closed")
            self.breaker.close()

    def _trips(self, breaker: CircuitBreaker, partition: Partition, record: Record, failure: BaseException) -> bool:
        """Counts a record that has used up its retries, and returns whether the breaker holds it back.

        Only a retryable failure suggests an outage. The records of a retry topic have all failed before.
        """
        if kind_of(failure) != "failed" or partition.topic in self.delays:
            return False
        breaker.failures += 1
        if breaker.is_open:
            self._report(record, "held back by the circuit breaker", failure)
            partition.stall = _BREAKER_IS_OPEN
        return breaker.is_open

    def _apply_on_error(self, partition: Partition, segment: Segment, tries: int, failure: BaseException) -> None:
        record, metrics, topics = segment.current, self._process.metrics.topics[partition.topic], [*self.delays]
        later = topics[topics.index(partition.topic) + 1 :] if partition.topic in topics else topics
        retry_topic = next((it for it in later if self.delays[it] and kind_of(failure) == "failed"), None)
        if destination := retry_topic or self.dead_letters:
            try:
                self._route(segment, destination, record.value(), (tries, failure, kind_of(failure)))
                what = f"{'sent to a retry topic' if retry_topic else 'dead-lettered'} after attempt {tries}"
            except RefusedError as refusal:
                # A value may fit its source topic only because it compresses well.
                if not self.dead_letters:
                    raise self._stop(partition, record, refusal) from None
                self._route(segment, self.dead_letters, None, (tries, failure, "oversized"))
                what, retry_topic = f"dead-lettered without its value ({refusal})", None
            metrics.postponed += retry_topic is not None
            metrics.dead += retry_topic is None
        elif self._service.then == "skip":
            what = "skipped"
            metrics.skipped += 1
        else:
            raise self._stop(partition, record, failure)
        self._report(record, what, failure, with_traceback=tries == 1)

    def _route(self, segment: Segment, topic: str, value: bytes | None, why: tuple[int, BaseException, str]) -> None:
        """The record gets the current time, from which retention and the retry delay are measured."""
        tries, failure, kind = why
        headers = failure_headers(segment.current, tries, failure, self._service.name, kind)
        outgoing: Outgoing = (topic, segment.current.key(), value, -1, None, headers)
        assert self.sender is not None
        self.sender.check_size(outgoing)
        segment.send(outgoing, 0, None)

    def _stop_unless_at_fault(self, partition: Partition, record: Record, failure: BaseException) -> None:
        """A failure of the cluster, the registry or the machine is no reason to skip or dead-letter a record."""
        if isinstance(failure, ServiceError):
            raise failure
        if isinstance(failure, SendError | RegistryError | MemoryError) and not isinstance(failure, RefusedError):
            raise self._stop(partition, record, failure)

    def _stop(self, partition: Partition, record: Record, failure: BaseException) -> ServiceError:
        key, topic, offset = record.key(), partition.topic, offset_of(record)
        with_key = "" if key is None else f" with key {display_key(key)}"
        help_ = (
            "fix the cause and restart: the record was not committed and will be redelivered. To skip it, run "
            f"`topology offsets skip {self._service.name} {topic}:{partition.number}:{offset}`; to dead-letter all "
            "such records, set `on_error: { then: dead_letter }`"
        )
        if self._service.is_broadcast:
            help_ = _BROADCAST_HELP
        what = f"record at {topic}[{partition.number}] offset {offset}{with_key}: {describe(failure)}"
        error = ServiceError(f"{what}\n  help: {help_}")
        error.__cause__ = failure if kind_of(failure) == "failed" else None
        return error

    def _report(self, record: Record, what: str, failure: BaseException, *, with_traceback: bool = False) -> None:
        text = f"{record.topic()}[{record.partition()}] offset {record.offset()}: {what}: {describe(failure)}"
        log.warning("%s", text, exc_info=failure if with_traceback and kind_of(failure) == "failed" else None)
        self._process.status.last_error = text


def check_result(result: object) -> None:
    """The body of a coroutine or generator has not run, so its record must not count as processed."""
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        if inspect.iscoroutine(result):
            result.close()
        raise ServiceError(
            f"the handler returned a {type(result).__name__}, which nothing runs\n"
            "  help: define it with `def` and without `yield`. For `async def`, set the consumer's `concurrency`"
        )
