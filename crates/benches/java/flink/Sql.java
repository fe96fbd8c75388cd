import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Set;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;

/** Runs each line of stdin as a statement of Flink SQL, and prints `running` and `done` for its job. The arguments are a directory for
 * checkpoints, and the state backend. */
public class Sql {
    public static void main(String[] arguments) throws Exception {
        Configuration config = new Configuration();
        config.setString("parallelism.default", Integer.toString(Runtime.getRuntime().availableProcessors()));
        config.setString("rest.bind-address", "127.0.0.1");
        config.setString("state.backend.type", arguments[1]);
        config.setString("execution.checkpointing.mode", "EXACTLY_ONCE");
        config.setString("execution.checkpointing.interval", "180 s");
        config.setString("execution.checkpointing.dir", "file://" + arguments[0]);
        config.setString("restart-strategy.type", "none");
        config.setString("table.local-time-zone", "UTC");
        // With the default of 128 MB, a join on RocksDB runs for over a quarter of an hour.
        config.setString("taskmanager.memory.managed.size", "1 gb");
        // The usual tuning for throughput.
        config.setString("pipeline.object-reuse", "true");
        config.setString("table.exec.mini-batch.enabled", "true");
        config.setString("table.exec.mini-batch.allow-latency", "2 s");
        config.setString("table.exec.mini-batch.size", "50000");
        TableEnvironment flink = TableEnvironment.create(EnvironmentSettings.newInstance().inStreamingMode().withConfiguration(config).build());
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String statement; (statement = input.readLine()) != null; ) {
            try {
                TableResult result = flink.executeSql(statement);
                JobClient job = result.getJobClient().orElse(null);
                while (job != null && Set.of(JobStatus.INITIALIZING, JobStatus.CREATED).contains(job.getJobStatus().get())) {
                    Thread.sleep(5);
                }
                System.out.println("running");
                result.await();
                System.out.println("done");
            } catch (Exception error) {
                error.printStackTrace();
                System.exit(1);
            }
        }
        System.exit(0);
    }
}
