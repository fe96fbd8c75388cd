// Creates topics and ACLs with Kafka's admin client, with one request per resource and ten requests in flight. This models a tool
// that manages one resource at a time.
//
// The argument is the bootstrap servers. Each line of stdin has tab-separated fields: `topic name partitions replicas key=value...`
// or `acl principal type name pattern operation`. Prints the elapsed seconds, excluding the JVM's startup.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

public class OneByOne {
    static final int MAX_IN_FLIGHT = 10;

    public static void main(String[] args) throws Exception {
        List<String[]> lines = new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t")).toList();
        ExecutorService threads = Executors.newFixedThreadPool(MAX_IN_FLIGHT);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            long started = System.nanoTime();
            List<Callable<Void>> requests = new ArrayList<>();
            for (String[] line : lines) {
                requests.add(line[0].equals("topic") ? () -> createTopic(admin, line) : () -> createAcl(admin, line));
            }
            for (Future<Void> request : threads.invokeAll(requests)) {
                request.get();
            }
            System.out.println((System.nanoTime() - started) / 1e9);
        } finally {
            threads.shutdown();
        }
    }

    static Void createTopic(Admin admin, String[] line) throws Exception {
        Map<String, String> settings = new HashMap<>();
        for (int index = 4; index < line.length; index++) {
            String[] setting = line[index].split("=", 2);
            settings.put(setting[0], setting[1]);
        }
        NewTopic topic = new NewTopic(line[1], Integer.parseInt(line[2]), Short.parseShort(line[3])).configs(settings);
        return admin.createTopics(List.of(topic)).all().get();
    }

    static Void createAcl(Admin admin, String[] line) throws Exception {
        PatternType pattern = PatternType.fromString(line[4].toUpperCase());
        ResourcePattern resource = new ResourcePattern(ResourceType.fromString(line[2]), line[3], pattern);
        AclOperation operation = AclOperation.fromString(line[5]);
        AccessControlEntry entry = new AccessControlEntry(line[1], "*", operation, AclPermissionType.ALLOW);
        return admin.createAcls(List.of(new AclBinding(resource, entry))).all().get();
    }
}
