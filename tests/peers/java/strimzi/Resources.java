// Deserializes the Strimzi resources of a JSON list into the classes of Strimzi's operators, and prints the kind of
// each.
//
// Those classes retain unknown fields and drop unknown enum values. This program reports both as errors.

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import io.strimzi.api.kafka.model.common.UnknownPropertyPreserving;
import java.io.File;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;

public class Resources {
    static final Map<String, String> SPECIFICATIONS = Map.of(
        "Kafka", "kafka.KafkaSpec",
        "KafkaConnect", "connect.KafkaConnectSpec",
        "KafkaConnector", "connector.KafkaConnectorSpec",
        "KafkaNodePool", "nodepool.KafkaNodePoolSpec",
        "KafkaTopic", "topic.KafkaTopicSpec",
        "KafkaUser", "user.KafkaUserSpec");

    public static void main(String[] arguments) throws Exception {
        // Serialize fields with default values too.
        var mapper = new ObjectMapper().setAnnotationIntrospector(new JacksonAnnotationIntrospector() {
            @Override
            public JsonInclude.Value findPropertyInclusion(Annotated annotated) {
                return JsonInclude.Value.empty();
            }
        });
        for (JsonNode resource : mapper.readTree(new File(arguments[0]))) {
            if (!resource.get("apiVersion").asText().startsWith("kafka.strimzi.io/")) continue;
            var kind = resource.get("kind").asText();
            var type = Class.forName("io.strimzi.api.kafka.model." + SPECIFICATIONS.get(kind));
            Object specification = mapper.treeToValue(resource.get("spec"), type);
            assertKnown(specification, kind);
            assertPreserved(resource.get("spec"), mapper.valueToTree(specification), kind);
            System.out.println(kind);
        }
    }

    static void assertKnown(Object value, String path) throws Exception {
        if (value instanceof List<?> list) for (Object item : list) assertKnown(item, path);
        if (!(value instanceof UnknownPropertyPreserving part)) return;
        // Some classes return null instead of an empty map.
        Map<String, Object> unknown = part.getAdditionalProperties();
        if (unknown != null && !unknown.isEmpty()) throw new Error(path + " has no " + unknown);
        for (Method getter : part.getClass().getMethods()) {
            if (!getter.getName().startsWith("get") || getter.getParameterCount() > 0) continue;
            var property = getter.getAnnotation(JsonProperty.class);
            Object inner = getter.invoke(part);
            if (inner == null && property != null && property.required()) throw new Error(path + " lacks " + getter.getName());
            assertKnown(inner, path + "." + getter.getName());
        }
    }

    static void assertPreserved(JsonNode written, JsonNode read, String path) {
        if (written.isValueNode() && !written.asText().equals(read.asText()) && !(read.isNumber() && read.asDouble() == written.asDouble())) {
            throw new Error(path + " cannot be " + written);
        }
        written.fieldNames().forEachRemaining(name -> assertPreserved(written.get(name), read.path(name), path + "." + name));
        for (int index = 0; written.isArray() && index < written.size(); index++) assertPreserved(written.get(index), read.path(index), path);
    }
}
