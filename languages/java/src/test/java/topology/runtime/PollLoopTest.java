// Tests that a handler on the polling thread cannot hold up the consumer.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class PollLoopTest {
    @Test
    void anotherThreadPollsAndRunsTheRemainingWorkWhileAHandlerBlocks() {
        Context context = new Context("shop", "billing", "0");
        List<Thread> pollers = new CopyOnWriteArrayList<>();
        CompletableFuture<Void> release = new CompletableFuture<>();
        CompletableFuture<Thread> remaining = new CompletableFuture<>();
        PollLoop loop = new PollLoop(context, work -> Threads.start("test", work));
        Runnable step = () -> {
            pollers.add(Thread.currentThread());
            if (pollers.size() == 1) {
                loop.runAfterStep(release::join);
                loop.runAfterStep(() -> remaining.complete(Thread.currentThread()));
            } else {
                context.sleep(Duration.ofMinutes(1));
            }
        };
        Thread watcher = Threads.start("watcher", () -> loop.run(step));
        GroupMemberTest.await(() -> pollers.size() == 2 && remaining.isDone());
        release.complete(null);
        GroupMemberTest.await(() -> !pollers.get(0).isAlive());
        context.stop();
        GroupMemberTest.await(() -> !watcher.isAlive());
        assertEquals(2, pollers.size());
    }

    @Test
    void onlyAHandlerThatHasBeenFastForManyRecordsRunsOnThePollingThread() {
        HandlerCost cost = new HandlerCost();
        cost.add(100, 0);
        assertFalse(cost.isLow());
        cost.add(1_000_000, Duration.ofMillis(100).toNanos());
        assertTrue(cost.isLow());
        cost.add(1, Duration.ofMillis(50).toNanos());
        assertFalse(cost.isLow());
    }
}
