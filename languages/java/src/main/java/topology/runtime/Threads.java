// Creates the threads of a service. They are daemons, so that a handler that hangs cannot prevent the exit.

package topology.runtime;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;

final class Threads {
    private Threads() {}

    static ThreadFactory named(String name) {
        AtomicInteger count = new AtomicInteger();
        ClassLoader loader = applicationLoader();
        return work -> configure(new Thread(work), name + "-" + count.getAndIncrement(), loader);
    }

    static ForkJoinPool.ForkJoinWorkerThreadFactory namedWorkers(String name) {
        AtomicInteger count = new AtomicInteger();
        ClassLoader loader = applicationLoader();
        return pool -> configure(new ForkJoinWorkerThread(pool) {}, name + "-" + count.getAndIncrement(), loader);
    }

    private static <T extends Thread> T configure(T thread, String name, ClassLoader loader) {
        thread.setName("topology-" + name);
        thread.setDaemon(true);
        thread.setContextClassLoader(loader);
        return thread;
    }

    /**
     * The context class loader of this thread, unless that is a parent of the library's. The common pool has the
     * system's loader, which cannot see the classes in a Spring Boot JAR or a WAR.
     */
    private static ClassLoader applicationLoader() {
        ClassLoader current = Thread.currentThread().getContextClassLoader();
        ClassLoader own = Threads.class.getClassLoader();
        Stream<ClassLoader> parents = Stream.iterate(own, Objects::nonNull, ClassLoader::getParent);
        return current == null || parents.anyMatch(current::equals) ? own : current;
    }

    static Thread start(String name, Runnable work) {
        Thread thread = named(name).newThread(work);
        thread.start();
        return thread;
    }

    /** Waits for a latch, and returns whether it is open. An interrupt ends the wait, and stays set. */
    static boolean await(CountDownLatch latch, Duration time) {
        try {
            return latch.await(TimeUnit.NANOSECONDS.convert(time), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return latch.getCount() == 0;
        }
    }

    /** Waits for a latch, and returns whether it is open. An interrupt only stays set. */
    static boolean awaitUninterruptibly(CountDownLatch latch, Duration time) {
        return repeat(() -> latch.getCount() == 0, time, left -> await(latch, left));
    }

    /** Waits until a condition holds or the time has passed, and returns whether it holds. An interrupt stays set. */
    static boolean await(BooleanSupplier condition, Duration time) {
        return repeat(condition, time, left -> LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2)));
    }

    private static boolean repeat(BooleanSupplier condition, Duration time, Consumer<Duration> pause) {
        long start = System.nanoTime();
        boolean wasInterrupted = false;
        try {
            while (!condition.getAsBoolean()) {
                Duration left = time.minusNanos(System.nanoTime() - start);
                if (left.isNegative()) {
                    return false;
                }
                wasInterrupted |= Thread.interrupted();
                pause.accept(left);
            }
            return true;
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
