// Topics and rights with Kafka's own client, each with a request of its own and ten of them at a time: what a tool does that
// knows one resource at a time. `servers`; on standard input a line for each, `topic name partitions replicas key=value...` or
// `right principal type name pattern operation`. It prints how many seconds that took, without the start of Java.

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
    static final int AT_ONCE = 10;

    public static void main(String[] words) throws Exception {
        List<String[]> lines = new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t")).toList();
        ExecutorService threads = Executors.newFixedThreadPool(AT_ONCE);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", words[0]))) {
            long began = System.nanoTime();
            List<Callable<Void>> requests = new ArrayList<>();
            for (String[] line : lines) {
                requests.add(line[0].equals("topic") ? () -> topic(admin, line) : () -> right(admin, line));
            }
            for (Future<Void> request : threads.invokeAll(requests)) {
                request.get();
            }
            System.out.println((System.nanoTime() - began) / 1e9);
        } finally {
            threads.shutdown();
        }
    }

    static Void topic(Admin admin, String[] line) throws Exception {
        Map<String, String> settings = new HashMap<>();
        for (int place = 4; place < line.length; place++) {
            String[] setting = line[place].split("=", 2);
            settings.put(setting[0], setting[1]);
        }
        NewTopic topic = new NewTopic(line[1], Integer.parseInt(line[2]), Short.parseShort(line[3])).configs(settings);
        return admin.createTopics(List.of(topic)).all().get();
    }

    static Void right(Admin admin, String[] line) throws Exception {
        PatternType pattern = PatternType.fromString(line[4].toUpperCase());
        ResourcePattern resource = new ResourcePattern(ResourceType.fromString(line[2]), line[3], pattern);
        AclOperation operation = AclOperation.fromString(line[5]);
        AccessControlEntry entry = new AccessControlEntry(line[1], "*", operation, AclPermissionType.ALLOW);
        return admin.createAcls(List.of(new AclBinding(resource, entry))).all().get();
    }
}
