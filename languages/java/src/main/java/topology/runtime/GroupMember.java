// Polls the consumer, answers rebalances and commits. `PollLoop` keeps that going however long a handler takes.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.LogTruncationException;
import org.apache.kafka.clients.consumer.NoOffsetForPartitionException;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InconsistentGroupProtocolException;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import topology.runtime.PartitionTask.Prefetch;

final class GroupMember implements ConsumerRebalanceListener {
    private static final Logger LOG = LoggerFactory.getLogger(GroupMember.class);
    private static final Duration POLL = Duration.ofMillis(100);
    /** A paused partition is resumed only between two polls. */
    private static final Duration POLL_WHILE_PAUSED = Duration.ofMillis(5);

    /** A poll with this many records shows a backlog. */
    private static final int BACKLOG_RECORDS = 1000;
    /** The longest that slow handlers delay the next poll of a backlog. */
    private static final Duration MAX_PACING = Duration.ofMillis(5);
    /** The processors that the polling thread leaves to handlers. */
    private static final int HANDLER_CPUS = Runtime.getRuntime().availableProcessors() - 1;

    /** Asking for the position of every partition after each poll would cost as much as a small poll. */
    private static final long MARKER_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final Duration JOIN_BACKOFF = Duration.ofSeconds(2);
    private static final long COMMIT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Pipeline pipeline;
    private final Context context;
    private final Consumer<byte[], byte[]> consumer;
    private final ClusterWatch.View cluster;
    private final String group;
    private final boolean stopsAtGap;
    /** With the group protocol `consumer`, the cluster assigns the partitions, and a rejoin changes nothing. */
    private final boolean rejoins;

    /** Set if the service joins no group. */
    private final @Nullable Broadcast broadcast;

    private final Positions positions;
    private final Commits commits;
    private final Refetcher refetcher;
    private final Progress progress;
    private final FetchWait fetchWait;
    private final OwnerWatch owners;
    private final UnreadableBatches unreadable;
    private final Backpressure backpressure = new Backpressure();
    private final ExecutorService inOrder = Executors.newCachedThreadPool(Threads.named("partition"));
    private final @Nullable ThreadPoolExecutor byKey;
    private final PollLoop loop;
    private final PartitionTask.Resources resources;
    private final Map<TopicPartition, PartitionTask> tasks = new HashMap<>();
    /** The assigned partitions that are paused until their offsets are known. */
    private final Set<TopicPartition> unpositioned = new HashSet<>();

    private final Readiness.Stall joining;
    private final Readiness.Stall refused;
    private long tickAt = System.nanoTime();
    private long markersAt = System.nanoTime();
    private long refusedAt;
    /** The last segment of the previous poll of a backlog. */
    private @Nullable Segment paced;

    GroupMember(
            Pipeline pipeline,
            Consumer<byte[], byte[]> consumer,
            @Nullable Producer<byte[], byte[]> producer,
            ClusterWatch.View cluster,
            Connection connection) {
        this.pipeline = pipeline;
        this.consumer = consumer;
        this.cluster = cluster;
        context = pipeline.context;
        group = connection.namespace.prefix() + pipeline.service.group;
        stopsAtGap = connection.stopsAtGap;
        broadcast = pipeline.service.isBroadcast ? new Broadcast(pipeline, cluster) : null;
        positions = new Positions(consumer, cluster);
        commits = new Commits(consumer, positions, context);
        refetcher = new Refetcher(consumer, connection.clients);
        progress = new Progress(pipeline, cluster, connection.stuckAfter);
        fetchWait = new FetchWait(consumer, connection.clients);
        owners = new OwnerWatch(cluster, group, pipeline.inputs.keySet(), context.readiness.stall());
        unreadable = new UnreadableBatches(context);
        rejoins = !connection.clients.usesConsumerProtocol();
        int threads = pipeline.service.concurrency;
        byKey = threads == 0
                ? null
                : new ThreadPoolExecutor(
                        threads, threads, 1, TimeUnit.MINUTES, new LinkedBlockingQueue<>(), Threads.named("handler"));
        loop = new PollLoop(context, inOrder);
        resources = new PartitionTask.Resources(pipeline, producer, loop, inOrder, byKey);
        joining = context.readiness.stall();
        refused = context.readiness.stall();
    }

    /** Consumes until the service stops, commits, and closes the consumer. */
    void run() {
        try {
            while (!tolerate(broadcast == null ? this::subscribe : () -> beginBroadcast(broadcast))) {
                context.waiter().pause(POLL);
            }
            context.markStarted();
            loop.run(() -> tolerate(this::step));
        } finally {
            int unacknowledged = release(Set.copyOf(tasks.keySet()));
            if (unacknowledged > 0) {
                context.fail(
                        new ServiceException(unacknowledged + " records were not acknowledged in time; their input "
                                + "records are processed again after a restart"));
            }
            closeConsumer();
            Stream.of(inOrder, byKey).filter(Objects::nonNull).forEach(ExecutorService::shutdown);
        }
    }

    private void subscribe() {
        joining.expect("joining the consumer group");
        if (pipeline.service.startsAtLatest) {
            positions.commitEnds(pipeline.inputs.values().stream()
                    .filter(it -> it.route() != null)
                    .map(Pipeline.Input::name)
                    .toList());
        }
        consumer.subscribe(pipeline.inputs.keySet(), this);
    }

    private void beginBroadcast(Broadcast all) {
        all.begin(positions);
        assign(all);
    }

    /** Follows the partitions of the topics of a broadcast consumer. */
    private void assign(Broadcast all) {
        Set<TopicPartition> partitions = all.partitions(tasks.keySet());
        if (partitions.equals(tasks.keySet())) {
            return;
        }
        remove(tasks.keySet().stream().filter(it -> !partitions.contains(it)).toList())
                .forEach(task -> task.queues.cancel());
        consumer.assign(partitions);
        partitions.removeAll(tasks.keySet());
        partitions.forEach(it -> begin(it, cluster.topicIds.get(it.topic()), all.takeStart(it), 0));
        shareMemory();
        onPartitionsAssigned(partitions);
    }

    /** A static member stays in its group. The replacement of this overload needs kafka-clients 4.1. */
    @SuppressWarnings("deprecation")
    private void closeConsumer() {
        consumer.close(Duration.ofSeconds(1));
    }

    /** Runs requests, and returns false after an error that the cluster or its operator can end. */
    private boolean tolerate(Runnable requests) {
        try {
            requests.run();
            return true;
        } catch (InterruptException e) {
            // The interrupt was meant for a handler that has run on this thread.
            Thread.interrupted();
            return false;
        } catch (InconsistentGroupProtocolException e) {
            joining.report("cannot join group `" + group + "`: its members do not offer the assignment strategy `"
                    + pipeline.service.assignor + "`; set the `assignor` of a consumer to theirs, or stop all of those "
                    + "members, and this service continues at their committed offsets");
            context.sleep(JOIN_BACKOFF);
            return false;
        } catch (RetriableException | AuthenticationException | AuthorizationException e) {
            context.readiness.lastError = Failure.describe(e);
            refused.report("waiting for the cluster: " + Failure.describe(e));
            refusedAt = System.nanoTime();
            context.sleep(Duration.ofMillis(500));
            return false;
        } catch (KafkaException e) {
            throw new ServiceException("the Kafka client reported a fatal error: " + Failure.describe(e));
        }
    }

    private void step() {
        position();
        long now = System.nanoTime();
        boolean isAnyPaused = false;
        boolean isAnyStale = false;
        tasks.values().forEach(PartitionTask::settle);
        if (broadcast != null) {
            broadcast.report(tasks);
        }
        unreadable.retain(tasks, now);
        backpressure.update(tasks.values(), cluster.ends, now);
        for (PartitionTask task : List.copyOf(tasks.values())) {
            if (task.prefetch == Prefetch.DROPPED) {
                refetcher.outdate(task);
            }
            if (task.hasFailed() && !context.isStopping()) {
                trace(task);
            } else if (task.isPaused && unreadable.delays(task, now)) {
                continue;
            } else if (backpressure.pauses(task) != task.isPaused) {
                setPaused(task, !task.isPaused);
                fetchWait.shorten(now);
            }
            isAnyPaused |= task.isPaused;
            isAnyStale |= task.prefetch.isStale();
        }
        if (now - tickAt >= COMMIT_INTERVAL_NANOS) {
            tickAt = now;
            tick();
        }
        try {
            Duration timeout = isAnyPaused ? POLL_WHILE_PAUSED : POLL;
            dispatch(consumer.poll(isAnyStale ? refetcher.pollTimeout(tasks.values()) : timeout));
            if (isAnyStale) {
                // The poll has freed their records.
                tasks.values().stream().filter(task -> task.prefetch.isStale()).forEach(this::discard);
            }
        } catch (NoOffsetForPartitionException e) {
            LOG.debug("the next step sets the first offsets of {}", e.partitions());
        } catch (OffsetOutOfRangeException e) {
            reposition(e);
        } catch (KafkaException e) {
            setAside(UnreadableBatches.blame(e, tasks.values()).orElseThrow(() -> e), e);
        } catch (LinkageError e) {
            if (!UnreadableBatches.isMissingCodec(e)) {
                throw e;
            }
            // The poll has lost the records of other partitions, so all of them seek back.
            unreadable.addAny(tasks.values(), e);
            tasks.values().forEach(this::discard);
        }
    }

    /** Makes the client drop the fetch with a batch that cannot be read. */
    private void setAside(PartitionTask task, KafkaException error) {
        if (task.prefetch == Prefetch.UNREADABLE) {
            // The position that was to outdate the fetch has failed too.
            discard(task);
        } else {
            unreadable.add(task, Objects.requireNonNullElse(error.getCause(), error));
            refetcher.outdateUnreadable(task);
        }
    }

    private void dispatch(ConsumerRecords<byte[], byte[]> polled) {
        Segment last = null;
        for (TopicPartition partition : polled.partitions()) {
            List<ConsumerRecord<byte[], byte[]>> records = polled.records(partition);
            PartitionTask task = tasks.get(partition);
            // A partition without a task is read again from the offset that `position` sets.
            if (task != null && task.prefetch != Prefetch.UNREADABLE && !records.isEmpty()) {
                last = admit(task, records);
            }
        }
        if (System.nanoTime() - markersAt >= MARKER_INTERVAL_NANOS || context.isStopping()) {
            markersAt = System.nanoTime();
            tasks.values().forEach(this::skipMarkers);
        }
        if (polled.count() >= BACKLOG_RECORDS) {
            pace(last);
        }
    }

    /** Queues the records that the task has room for. It calls no client, whose error would lose the poll. */
    private @Nullable Segment admit(PartitionTask task, List<ConsumerRecord<byte[], byte[]>> records) {
        if (task.prefetch == Prefetch.STALE && !records.get(0).leaderEpoch().equals(task.droppedEpoch)) {
            // The log may have been truncated. The client checks that when the partition resumes.
            task.prefetch = Prefetch.DROPPED;
            return null;
        }
        int count = backpressure.admitted(task, records);
        if (count == records.size()) {
            task.prefetch = Prefetch.VALID;
            return task.add(records, records.get(count - 1).offset() + 1);
        }
        long firstDropped = records.get(count).offset();
        task.prefetch = Prefetch.DROPPED;
        task.droppedEpoch = records.get(count).leaderEpoch();
        return count == 0 ? null : task.add(List.copyOf(records.subList(0, count)), firstDropped);
    }

    private void discard(PartitionTask task) {
        setPaused(task, true);
        refetcher.discard(task);
    }

    /** Advances over transaction markers and aborted records, which would otherwise remain as lag. */
    private void skipMarkers(PartitionTask task) {
        try {
            long position = consumer.position(task.partition, Duration.ZERO);
            if (position > task.end() && task.prefetch == Prefetch.VALID) {
                task.add(List.of(), position);
            }
        } catch (TimeoutException e) {
            LOG.trace("the new leader of {} has not validated the position yet", task.partition);
        }
    }

    /**
     * Stays one poll ahead of the handlers while they can use all processors. Further records would only wait, be
     * copied by the garbage collector, and start threads that take the processors from the producer's.
     */
    private void pace(@Nullable Segment latest) {
        if (paced != null
                && tasks.values().stream().filter(task -> task.queues.hasWork()).count() >= HANDLER_CPUS) {
            paced.awaitHandled(MAX_PACING);
        }
        paced = latest;
    }

    private void position() {
        if (unpositioned.isEmpty()) {
            return;
        }
        Map<TopicPartition, Long> offsets = positions.committed(unpositioned);
        Map<TopicPartition, Long> beginnings = positions.beginnings(
                unpositioned.stream().filter(it -> !offsets.containsKey(it)).toList());
        offsets.putAll(beginnings);
        offsets.forEach((partition, offset) -> begin(partition, cluster.topicIds.get(partition.topic()), offset, 0));
        // Tools such as KEDA take a missing offset for 0, and expired records for lag. So a later start is committed.
        beginnings.keySet().forEach(partition -> tasks.get(partition).committed = 0);
        unpositioned.removeAll(offsets.keySet());
        shareMemory();
        joining.close();
    }

    private void shareMemory() {
        tasks.values().forEach(task -> task.shareMemoryAmong(tasks.size()));
    }

    private PartitionTask begin(TopicPartition partition, @Nullable Uuid topicId, long offset, long traceBefore) {
        PartitionTask task = new PartitionTask(resources, partition, topicId, offset, traceBefore);
        PartitionTask old = tasks.put(partition, task);
        if (old != null) {
            old.queues.cancel();
            task.committed = -1;
        }
        consumer.seek(partition, offset);
        setPaused(task, false);
        return task;
    }

    private void setPaused(PartitionTask task, boolean isPaused) {
        if (isPaused) {
            task.isPaused = true;
            consumer.pause(List.of(task.partition));
            return;
        }
        if (task.prefetch == Prefetch.DISCARDED) {
            refetcher.seekToDropped(task);
            task.prefetch = Prefetch.VALID;
        }
        consumer.resume(List.of(task.partition));
        task.isPaused = false;
    }

    /** Reads the records whose output may have failed again, once the task has come to rest. */
    private void trace(PartitionTask task) {
        task.queues.halt();
        setPaused(task, true);
        if (task.queues.isIdle() && task.unacknowledged() == 0) {
            LOG.warn("an output was not written, so {} is processed again from offset {}", task.partition, task.next);
            begin(task.partition, task.topicId, task.next, task.end());
        }
    }

    /** Continues after a position that the partition does not have. */
    private void reposition(OffsetOutOfRangeException error) {
        Map<TopicPartition, Long> wanted = new HashMap<>(error.offsetOutOfRangePartitions());
        wanted.keySet().retainAll(tasks.keySet());
        positions.beginnings(wanted.keySet()).forEach((partition, first) -> {
            PartitionTask task = tasks.get(partition);
            if (wanted.get(partition) < first) {
                skipGap(task, wanted.get(partition), first);
                return;
            }
            OffsetAndMetadata common = error instanceof LogTruncationException truncated
                    ? truncated.divergentOffsets().get(partition)
                    : null;
            long offset = common == null ? first : Math.min(common.offset(), task.next);
            warn("offset " + wanted.get(partition) + " is beyond the end of " + partition + "; continuing at "
                    + offset);
            begin(partition, task.topicId, offset, 0);
        });
    }

    private void skipGap(PartitionTask task, long from, long to) {
        TopicPartition partition = task.partition;
        String what = "offsets " + from + " to " + (to - 1) + " of " + partition.topic() + "[" + partition.partition()
                + "] were deleted before they were read, by retention or by a request";
        task.input.metrics().lost.add(to - from);
        if (stopsAtGap) {
            String reset = "run `topology offsets reset " + context.service() + " --topic " + partition.topic()
                    + " --partition " + partition.partition() + " --to earliest`";
            throw new ServiceException(what + "\n  help: the results would lack these records, and TOPOLOGY_ON_GAP is "
                    + "`stop`. To continue without them, " + (broadcast == null ? reset : "restart the service"));
        }
        warn(what + "; the results lack these records. Raise the topic's `retention`, or set TOPOLOGY_ON_GAP=stop");
        consumer.seek(partition, to);
        task.prefetch = Prefetch.VALID;
        task.add(List.of(), to);
    }

    private void warn(String what) {
        LOG.warn(what);
        context.readiness.lastError = what;
    }

    private void tick() {
        for (PartitionTask task : List.copyOf(tasks.values())) {
            Uuid id = cluster.topicIds.get(task.partition.topic());
            if (task.topicId == null) {
                // An upgrade of the cluster gives ids to existing topics.
                task.topicId = id;
            } else if (!task.topicId.equals(id)) {
                warn("the topic of " + task.partition + " was deleted and recreated, and is read from its beginning");
                begin(task.partition, id, 0, 0);
            }
        }
        if (broadcast != null) {
            assign(broadcast);
        } else {
            commits.commitAsync(tasks.values(), tickAt);
            if (owners.update(tasks.keySet(), tickAt) && rejoins) {
                consumer.enforceRebalance("a partition has no owner");
            }
        }
        shareMemory();
        progress.update(tasks.values());
        fetchWait.update(tickAt);
        if (System.nanoTime() - refusedAt > 3 * COMMIT_INTERVAL_NANOS) {
            refused.close();
        }
    }

    /** Lets the tasks finish their current records, commits, and returns the number of unacknowledged outputs. */
    private int release(Collection<TopicPartition> partitions) {
        List<PartitionTask> released = remove(partitions);
        released.forEach(task -> task.queues.halt());
        if (!Threads.await(() -> released.stream().allMatch(task -> task.queues.isIdle()), Context.WORK_TIMEOUT)) {
            LOG.warn("a handler did not return within 10 s, and is interrupted; its record is not committed");
        }
        int waiting = released.stream().mapToInt(PartitionTask::unacknowledged).sum();
        released.forEach(task -> task.queues.cancel());
        if (waiting > 0) {
            Threads.await(() -> released.stream().allMatch(task -> task.unacknowledged() == 0), Context.FLUSH_TIMEOUT);
        }
        released.forEach(PartitionTask::settle);
        if (broadcast == null) {
            commits.commitSync(released);
        }
        return released.stream().mapToInt(PartitionTask::unacknowledged).sum();
    }

    private List<PartitionTask> remove(Collection<TopicPartition> partitions) {
        unpositioned.removeAll(partitions);
        return partitions.stream().map(tasks::remove).filter(Objects::nonNull).toList();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        context.metrics.rebalances.increment();
        owners.rebalanced(System.nanoTime());
        partitions.stream().filter(partition -> !tasks.containsKey(partition)).forEach(unpositioned::add);
        consumer.pause(unpositioned);
        if (unpositioned.isEmpty()) {
            joining.close();
        }
        String owned = consumer.assignment().stream()
                .map(partition -> partition.topic() + "[" + partition.partition() + "]")
                .sorted()
                .collect(Collectors.joining(" "));
        LOG.info("owns {}", owned.isEmpty() ? "no partition" : owned);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        context.metrics.rebalances.increment();
        release(partitions);
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        context.metrics.rebalances.increment();
        remove(partitions).forEach(task -> task.queues.cancel());
        joining.expect("joining the consumer group");
    }
}
