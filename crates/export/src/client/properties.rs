//! Renders client settings as librdkafka or Java properties.

use topology::internal::ir::{Assignor, Side, SubjectNameStrategy};

use super::{
    ClientSettings, Property, Role, compression, consumer, largest_record, librdkafka_producer, owned,
    transactional_id_prefix,
};

impl ClientSettings<'_> {
    /// Renders librdkafka properties. Other settings, such as the registry's, become comments.
    pub fn librdkafka(&self) -> String {
        let mut notes = self.notes();
        let (cluster, registry) = (self.librdkafka_login(), self.registry_login());
        let secrets = cluster.secrets.iter().chain(&registry.secrets);
        notes.extend(secrets.map(|(name, variable)| format!("Set {name} from the environment variable {variable}.")));
        notes.extend(self.registry_url.map(|url| {
            format!("The schema registry is at {url}. Set auto.register.schemas to false on every serializer.")
        }));
        notes.extend(
            registry.properties.iter().map(|(name, value)| format!("Set {name}={value} on the registry client.")),
        );
        notes.extend([cluster.notes, registry.notes, self.librdkafka_partitioner_notes()].concat());
        let mut properties = [self.connection(), cluster.properties].concat();
        if self.has(Role::Consumer) {
            properties.extend(consumer(self.service, Assignor::as_str));
        }
        if self.has(Role::Producer) {
            properties.extend(librdkafka_producer(self.topology, self.service));
        }
        // The format has no escapes: a value is the rest of its line.
        render(&notes, &properties, one_line)
    }

    /// Renders properties for the Java clients and Confluent's serializers.
    pub fn java(&self) -> String {
        let login = self.java_login();
        let mut notes = [self.notes(), login.notes].concat();
        let mut properties = [self.connection(), login.properties].concat();
        if self.has(Role::Consumer) {
            properties.extend(consumer(self.service, Assignor::java_class));
        }
        if self.has(Role::Producer) {
            // The default partitioner hashes keys with murmur2.
            let producer = [("partitioner.ignore.keys", "false"), ("enable.idempotence", "true"), ("acks", "all")];
            properties.extend(owned(&producer));
            properties.extend(compression(self.topology, self.service));
            notes.extend(self.crc32_outputs().into_iter().map(|topic| {
                format!(
                    "Set the partition of each record of {topic} to the CRC32 of its key modulo the partition count."
                )
            }));
            properties.extend(
                largest_record(self.topology, self.service).map(|bytes| ("max.request.size", bytes.to_string())),
            );
        }
        if let Some(url) = self.registry_url {
            properties.extend(owned(&[("schema.registry.url", url), ("auto.register.schemas", "false")]));
            for (side, name) in [(Side::Key, "key.subject.name.strategy"), (Side::Value, "value.subject.name.strategy")]
            {
                match self.strategies(side)[..] {
                    [] => {}
                    [only] => properties.push((name, strategy_class(only))),
                    _ => notes.push(format!("The output topics differ in {name}; set it on each serializer.")),
                }
            }
        }
        render(&notes, &properties, java_escaped)
    }

    /// Instructions for the application that cannot be expressed as properties.
    fn notes(&self) -> Vec<String> {
        let mut notes = vec![format!("Service {} in environment {}.", self.service.name, self.environment.name)];
        if self.has(Role::Consumer) {
            notes.push("Commit offsets after the records are processed and their output is acknowledged.".to_owned());
        }
        if let Some(prefix) = transactional_id_prefix(self.service) {
            notes.push(format!("Give each instance its own transactional.id that starts with {prefix}"));
        }
        for topic in self.topics() {
            for side in [Side::Key, Side::Value].into_iter().filter(|side| topic.is_unframed(*side)) {
                if side == Side::Value && topic.has_double_values {
                    notes.push(format!("A value of {} is a double: 8 bytes, big endian.", topic.name));
                    continue;
                }
                let is_message = side == Side::Value && self.topology.plain_message(topic).is_some();
                let format = if is_message { "Protobuf" } else { "JSON" };
                notes.push(format!("A {} of {} is plain {format}, without a schema id.", side.as_str(), topic.name));
            }
            let schemas = self.topology.schemas_of(topic.value.value);
            for schema in schemas.iter().copied().map(Some).chain(schemas.is_empty().then_some(None)) {
                let kind = schema
                    .filter(|_| schemas.len() > 1)
                    .map_or_default(|id| format!(" with schema {}", self.topology[id].name));
                for (name, text) in self.topology.constant_headers(topic, schema) {
                    notes.push(format!("A value of {}{kind} has the header {name}: {text}", topic.name));
                }
            }
            for side in [Side::Key, Side::Value] {
                let subjects = self.subjects(topic, side).into_iter();
                notes.extend(subjects.map(|name| format!("A {} of {} has subject {name}.", side.as_str(), topic.name)));
            }
        }
        notes
    }
}

fn strategy_class(strategy: SubjectNameStrategy) -> String {
    format!("io.confluent.kafka.serializers.subject.{}", crate::internal::asyncapi::strategy(strategy))
}

fn render(notes: &[String], properties: &[Property], escaped: fn(&str) -> String) -> String {
    let notes = notes.iter().map(|note| format!("# {}\n", one_line(note)));
    notes.chain(properties.iter().map(|(name, value)| format!("{name}={}\n", escaped(value)))).collect()
}

fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

/// Escapes a value for `java.util.Properties`, which reads ISO 8859-1.
pub(crate) fn java_escaped(value: &str) -> String {
    let unit = |(position, unit): (usize, u16)| match u8::try_from(unit) {
        Ok(b'\\') => r"\\".to_owned(),
        Ok(byte) if byte.is_ascii_graphic() || byte == b' ' && position > 0 => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    value.encode_utf16().enumerate().map(unit).collect()
}
