import com.sun.management.GarbageCollectionNotificationInfo;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import javax.management.JMException;
import javax.management.Notification;
import javax.management.NotificationEmitter;
import javax.management.ObjectName;
import javax.management.openmbean.CompositeData;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;

/** Runs the jobs on stdin. A job consists of lines `SET key=value`, statements that create tables, and one `INSERT`. Prints `running`
 * when it has started, and then `done` with the most megabytes of heap that were in use after a garbage collection. */
public class Sql {
    private static final AtomicLong peakHeap = new AtomicLong();

    public static void main(String[] arguments) {
        for (var collector : ManagementFactory.getGarbageCollectorMXBeans()) {
            ((NotificationEmitter) collector).addNotificationListener((notification, unused) -> collected(notification), null, null);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        List<String> lines = new ArrayList<>();
        try {
            for (String line; (line = input.readLine()) != null; ) {
                if (line.startsWith("INSERT")) {
                    run(lines, line);
                    lines.clear();
                } else {
                    lines.add(line);
                }
            }
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private static void run(List<String> lines, String insert) throws Exception {
        releaseMemory();
        Configuration config = new Configuration();
        config.setString("parallelism.default", Integer.toString(Runtime.getRuntime().availableProcessors()));
        lines.stream().filter(line -> line.startsWith("SET ")).map(line -> line.substring(4).split("=", 2))
            .forEach(option -> config.setString(option[0], option[1]));
        TableEnvironment flink = TableEnvironment.create(EnvironmentSettings.newInstance().inStreamingMode().withConfiguration(config).build());
        lines.stream().filter(line -> !line.startsWith("SET ")).forEach(flink::executeSql);
        JobClient job = flink.executeSql(insert).getJobClient().orElseThrow();
        while (Set.of(JobStatus.INITIALIZING, JobStatus.CREATED).contains(job.getJobStatus().get())) {
            Thread.sleep(5);
        }
        System.out.println("running");
        await(job);
        System.out.println("done " + (peakHeap.get() >> 20));
    }

    /** Waits until the job has finished, or cancels it when the JVM has been idle for three seconds. With the changelog state backend, a
     * job can hang after it has committed all results, in a checkpoint that began while its tasks were closing. */
    private static void await(JobClient job) throws Exception {
        var result = job.getJobExecutionResult();
        for (int idleSeconds = 0; idleSeconds < 3; ) {
            long before = cpuMillis();
            try {
                result.get(1, TimeUnit.SECONDS);
                return;
            } catch (TimeoutException running) {
                idleSeconds = cpuMillis() - before < 50 ? idleSeconds + 1 : 0;
            }
        }
        System.err.println("Flink's job is idle, and is cancelled; its results are compared as usual");
        job.cancel();
        result.exceptionally(cancelled -> null).get(1, TimeUnit.MINUTES);
    }

    private static long cpuMillis() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }

    /** Frees the memory of earlier jobs, so that the next job neither collects it nor is charged for it. */
    private static void releaseMemory() throws JMException {
        System.gc();
        peakHeap.set(ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
        ObjectName commands = new ObjectName("com.sun.management:type=DiagnosticCommand");
        ManagementFactory.getPlatformMBeanServer().invoke(commands, "systemTrimNativeHeap", null, null);
    }

    private static void collected(Notification notification) {
        var collection = GarbageCollectionNotificationInfo.from((CompositeData) notification.getUserData());
        if (!collection.getGcCause().equals("System.gc()")) {
            var pools = ManagementFactory.getMemoryPoolMXBeans().stream().filter(pool -> pool.getType() == MemoryType.HEAP);
            long used = pools.mapToLong(pool -> collection.getGcInfo().getMemoryUsageAfterGc().get(pool.getName()).getUsed()).sum();
            peakHeap.accumulateAndGet(used, Math::max);
        }
    }
}
