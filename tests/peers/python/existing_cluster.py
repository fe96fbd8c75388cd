"""Fills a cluster and a registry through Confluent's serializers: `existing_cluster.py fill SERVERS REGISTRY SEED`.

The topics cover every format, subject name strategy and kind of root. Their names are printed, one on each line.

Each record has the header `number`. If a producer of the topic's current schema would write its value with other bytes,
the header `current-value` has those.
"""

import json
import random
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
    record_subject_name_strategy,
    topic_record_subject_name_strategy,
    topic_subject_name_strategy,
)
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext, StringSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from grpc_tools import protoc

RECORDS = 12
"""The number of records of each topic."""

Settings = dict[str, Any]
BY_TOPIC: Settings = {"subject.name.strategy": topic_subject_name_strategy}
BY_RECORD: Settings = {"subject.name.strategy": record_subject_name_strategy}
BY_TOPIC_AND_RECORD: Settings = {"subject.name.strategy": topic_record_subject_name_strategy}
IN_CONTEXT: Settings = {"subject.name.strategy": lambda context, _: f":.east:{context.topic}-value"}
IN_HEADER: Settings = {**BY_TOPIC, "schema.id.serializer": header_schema_id_serializer}

Serializer = Callable[[Any, SerializationContext], bytes | None]


@dataclass(frozen=True)
class Writer:
    """The keys or values of one application. `current` is the serializer of a newer one."""

    serializer: Serializer
    make: Callable[[], Any]
    current: Serializer | None = None


Topics = dict[str, tuple[Writer, list[Writer]]]
"""The writer of each topic's keys, and the writers of its values, which take turns."""


def word() -> str:
    return "".join(random.choices("abcxyz 019é€", k=random.randint(1, 12)))


def number() -> int:
    return random.choice([-1, 1]) * random.randint(1, 2 ** random.randint(4, 62))


TEXT = Writer(StringSerializer(), word)


def record(name: str, **fields: Any) -> dict[str, Any]:
    """An Avro record. Its optional fields default to null."""
    declared = [{"name": field, "type": of} for field, of in fields.items()]
    for field in declared:
        if isinstance(field["type"], list):
            field["default"] = None
    return {"type": "record", "name": name, "namespace": "example", "fields": declared}


def closed_object(title: str, **properties: Any) -> dict[str, Any]:
    return {"title": title, "type": "object", "properties": properties, "additionalProperties": False}


@cache
def compile_protobuf(**bodies: str) -> Callable[[str], Any]:
    """Compiles `wire/NAME.proto` for each argument into a pool of their own. Returns a lookup of message classes."""
    pool = descriptor_pool.DescriptorPool()
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "wire").mkdir()
        for name, body in bodies.items():
            Path(folder, f"wire/{name}.proto").write_text(f'syntax = "proto3"; package wire; {body}')
        standard = Path(protoc.__file__).parent / "_proto"
        options = [f"-I{folder}", f"-I{standard}", "--include_imports", f"--descriptor_set_out={folder}/set"]
        assert protoc.main(["protoc", *options, *(f"wire/{name}.proto" for name in bodies)]) == 0
        for file in descriptor_pb2.FileDescriptorSet.FromString(Path(folder, "set").read_bytes()).file:
            # The descriptors in generated Python modules have no derived JSON names.
            messages = [*file.message_type]
            for message in messages:
                messages += message.nested_type
                for field in message.field:
                    field.ClearField("json_name")
            pool.Add(file)
    return lambda name: message_factory.GetMessageClass(pool.FindMessageTypeByName(f"wire.{name}"))


class Registry:
    def __init__(self, url: str) -> None:
        self.client = SchemaRegistryClient({"url": url})

    def register(self, subject: str, name: str, schema: Any, *references: SchemaReference) -> SchemaReference:
        """Adds a version to a subject, and returns a reference to it by `name`."""
        registered = Schema(json.dumps(schema), "JSON" if name.endswith(".json") else "AVRO", list(references))
        self.client.register_schema(subject, registered)
        return SchemaReference(name, subject, self.client.lookup_schema(subject, registered).version)

    def avro(
        self, schema: Any, make: Callable[[], Any], *references: SchemaReference, conf: Settings = BY_TOPIC
    ) -> Writer:
        text = json.dumps(schema)
        declared = Schema(text, "AVRO", list(references)) if references else text
        return Writer(AvroSerializer(self.client, declared, conf=conf), make)

    def json(
        self, schema: Any, make: Callable[[], Any], *references: SchemaReference, conf: Settings = BY_TOPIC
    ) -> Writer:
        return Writer(
            JSONSerializer(Schema(json.dumps(schema), "JSON", list(references)), self.client, conf=conf), make
        )

    def protobuf(self, message: Any, make: Callable[[], dict[str, Any]], conf: Settings = BY_TOPIC) -> Writer:
        return Writer(ProtobufSerializer(message, self.client, conf), lambda: message(**make()))


def avro_roots(registry: Registry) -> Topics:
    avro = registry.avro
    arrived = registry.register("example.Arrived", "example.Arrived", record("Arrived", room="long"))
    departed = registry.register("departures", "example.Departed", record("Departed", reason="string"))
    stays = [
        avro([arrived.name, departed.name], make, arrived, departed)
        for make in (lambda: {"room": number()}, lambda: {"reason": word()})
    ]
    floor = {"type": "enum", "name": "example.Floor", "symbols": ["LOW", "MIDDLE", "TOP"]}
    digest = {"type": "fixed", "name": "example.Digest", "size": 4}
    note = ["null", record("Note", text="string")]
    return {
        "stays": (avro("string", word), stays),
        "notes": (avro("long", number), [avro(note, lambda: {"text": word()}), avro(note, lambda: None)]),
        "floors": (
            avro(floor, lambda: random.choice(floor["symbols"])),
            [avro({"type": "array", "items": record("Room", beds="long")}, lambda: [{"beds": number()}])],
        ),
        "digests": (
            avro(digest, lambda: random.randbytes(4)),
            [avro({"type": "map", "values": "long"}, lambda: {word(): number()})],
        ),
        "scans": (avro("bytes", lambda: random.randbytes(9)), [avro("double", random.random)]),
    }


def avro_versions(registry: Registry) -> Topics:
    avro = registry.avro
    optional = ["null", "string"]
    currency = {"type": "enum", "name": "Currency", "symbols": ["EUR", "USD"]}
    first = registry.register("money", "example.Money", record("Money", cents="long", currency=currency))
    second = registry.register(
        "money", "example.Money", record("Money", cents="long", currency=currency, memo=optional)
    )
    # Both versions have the same text, and differ only in their reference.
    line = record("Line", price="example.Money")
    old_line = registry.register("example.Line", "example.Line", line, first)
    new_line = registry.register("example.Line", "example.Line", line, second)

    def priced(**more: str) -> dict[str, Any]:
        return {"line": {"price": {"cents": number(), "currency": random.choice(currency["symbols"]), **more}}}

    # The producers of these keys have not moved to the latest version.
    key = record("GuestKey", id="long")
    registry.register("guests-key", "example.GuestKey", key)
    registry.register("guests-key", "example.GuestKey", {**key, "doc": "Identifies a guest."})
    registry.register("visitors-key", "example.GuestKey", key)
    registry.register("visitors-key", "example.GuestKey", record("GuestKey", id="long", hotel=optional))

    def guest_key() -> Writer:
        return avro(key, lambda: {"id": number()})

    def old_guest() -> Writer:
        return avro(record("Guest", alias="string"), lambda: {"alias": word()})

    guest = avro(record("Guest", alias="string", mail=optional), lambda: {"alias": word(), "mail": word()})
    row = record("Row", source=record("Source", table="string"))
    event = record("Event", source=record("Source", position="long"))
    return {
        "credits": (TEXT, [avro(record("Credit", line="example.Line"), priced, old_line)]),
        "bills": (TEXT, [avro(record("Bill", line="example.Line"), lambda: priced(memo=word()), new_line)]),
        "guests": (guest_key(), [replace(old_guest(), current=guest.serializer), guest]),
        "visitors": (guest_key(), [old_guest()]),
        "rows": (TEXT, [avro(row, lambda: {"source": {"table": word()}})]),
        "positions": (TEXT, [avro(event, lambda: {"source": {"position": number()}})]),
    }


def protobuf_versions(registry: Registry) -> Topics:
    protobuf = registry.protobuf
    unit = "enum Unit { GRAM = 0; OUNCE = 1; }"
    old = compile_protobuf(
        weight=f"{unit} message Weight {{ int64 amount = 1; Unit unit = 2; }}",
        letter='import "wire/weight.proto"; message Stamp { string code = 1; } '
        "message Letter { Weight weight = 1; Stamp stamp = 2; message Id { int64 id = 1; } }",
    )
    new = compile_protobuf(
        weight=f"{unit} message Weight {{ int64 amount = 1; Unit unit = 2; string scale = 3; }}",
        speed="enum Speed { SLOW = 0; FAST = 1; }",
        parcel='import "google/protobuf/timestamp.proto"; import "wire/speed.proto"; import "wire/weight.proto"; '
        "message Stamp { int64 serial = 1; message Id { string id = 1; } } "
        "message Parcel { Weight weight = 1; Stamp stamp = 2; Speed speed = 3; google.protobuf.Timestamp at = 4; }",
    )

    def letter() -> dict[str, Any]:
        return {"weight": {"amount": number(), "unit": 1}, "stamp": {"code": word()}}

    def parcel() -> dict[str, Any]:
        weight = {"amount": number(), "scale": word()}
        return {"weight": weight, "stamp": {"serial": number()}, "speed": 1, "at": {"seconds": 1_700_000_000}}

    parcels = [protobuf(new("Parcel"), parcel), protobuf(new("Stamp"), lambda: {"serial": number()})]
    return {
        "letters": (protobuf(old("Letter.Id"), lambda: {"id": number()}), [protobuf(old("Letter"), letter)]),
        "parcels": (protobuf(new("Stamp.Id"), lambda: {"id": word()}), parcels),
    }


def json_versions(registry: Registry) -> Topics:
    text = {"type": "string"}
    first = registry.register("place", "place.json", closed_object("Place", city=text))
    second = registry.register("place", "place.json", closed_object("Place", city=text, street=text))
    place = {"$ref": "place.json"}
    trip = registry.json(closed_object("Trip", to=place), lambda: {"to": {"city": word()}}, first)
    ride = registry.json(closed_object("Ride", to=place), lambda: {"to": {"city": word(), "street": word()}}, second)
    key = registry.json(
        closed_object("RideKey", zone=text, id={"type": "integer"}), lambda: {"zone": word(), "id": number()}
    )
    tags = registry.json({"type": "array", "items": text}, lambda: [word(), word()])
    return {
        "trips": (registry.json(text, word), [trip]),
        "rides": (key, [ride]),
        "tags": (registry.json({"type": "integer"}, number), [tags]),
    }


def strategies(registry: Registry) -> Topics:
    """For each format, a topic for each way in which a record names its schema."""

    def make() -> dict[str, str]:
        return {"id": word()}

    def writer(kind: str, name: str, conf: Settings) -> Writer:
        if kind == "avro":
            return registry.avro(record(name, id="string"), make, conf=conf)
        if kind == "json":
            return registry.json(closed_object(name, id={"type": "string"}), make, conf=conf)
        file = {name.lower(): f"message Before{name} {{}} message {name} {{ string id = 1; }}"}
        return registry.protobuf(compile_protobuf(**file)(name), make, conf)

    topics: Topics = {}
    for kind in ("avro", "protobuf", "json"):
        for name, conf in (("record", BY_RECORD), ("topic-record", BY_TOPIC_AND_RECORD)):
            values = [writer(kind, "Opened", conf), writer(kind, "Closed", conf)]
            topics[f"{kind}-{name}"] = (writer(kind, "Door", conf), values)
        prefixed = writer(kind, "Signal", BY_TOPIC).serializer
        topics[f"{kind}-header"] = (TEXT, [replace(writer(kind, "Signal", IN_HEADER), current=prefixed)])
        topics[f"{kind}-context"] = (TEXT, [writer(kind, "Linked", IN_CONTEXT)])
    return topics


def fill(servers: str, registry: Registry) -> None:
    families = [avro_roots, avro_versions, protobuf_versions, json_versions, strategies]
    # The order decides the schema ids.
    random.shuffle(families)
    topics = {name: writers for family in families for name, writers in family(registry).items()}
    admin = AdminClient({"bootstrap.servers": servers})
    for created in admin.create_topics([NewTopic(name, random.randint(2, 5)) for name in topics]).values():
        created.result()
    producer = Producer(
        {
            "bootstrap.servers": servers,
            # This is the partitioner of Java's producer.
            "partitioner": "murmur2_random",
            "enable.idempotence": True,
            # With more, librdkafka can lose the first batch of a new partition on Apache Kafka, and report no error.
            "max.in.flight.requests.per.connection": 1,
        }
    )
    reports: list[tuple[Any, ...]] = []
    for name, (keys, values) in topics.items():
        for index in range(RECORDS):
            writer = values[index % len(values)]
            content = writer.make()
            headers: list[tuple[str, Any]] = [("number", str(index))]
            key = keys.serializer(keys.make(), SerializationContext(name, MessageField.KEY, headers))
            context = SerializationContext(name, MessageField.VALUE, headers)
            value = writer.serializer(content, context)
            if writer.current:
                headers.append(("current-value", writer.current(content, context)))
            producer.produce(name, value, key, headers=headers, on_delivery=lambda *report: reports.append(report))
        print(name)
    assert producer.flush(120) == 0
    for error, message in reports:
        assert error is None and message.offset() is not None, f"{message.topic()} lacks a record: {error}"


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["fill", servers, url, seed]:
            random.seed(int(seed))
            fill(servers, Registry(url))
        case _:
            sys.exit(__doc__)
