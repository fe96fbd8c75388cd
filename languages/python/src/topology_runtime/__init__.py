"""The run-time code of Python services, on `confluent-kafka`.

In reading order:

* `version`: the generated packages that this runtime accepts.
* `errors`, `values`, `message`: what handlers raise, and the types that they receive.
* `schema`, `avro`, `json_schema`, `model_schema`, `protobuf_files`, `protobuf`: the encoding of values.
* `variables`, `http`, `tokens`, `registry`, `logs`, `config`: the `TOPOLOGY_*` variables, logins and client properties.
* `topic`: the binding of a topic, which also works with a bare client.
* `service`, `metrics`, `status`, `listener`, `host`, `probes`: the state of services, and its HTTP routes.
* `forks`, `signals`, `process`, `running`: a service as a process, or inside an application.
* `tuning`, `partitioner`, `renewal`, `write_watch`, `cluster`, `sender`: writing records.
* `losses`, `delivery`, `first_batch`, `session`, `lifetime`, `channel`, `async_producer`, `producer`: producers.
* `partition`, `failure`, `output`, `processor`, `workers`, `progress`, `group`, `consumer`: consumers.
* `offsets`, `gaps`, `backpressure`, `fetch_watch`, `owner_watch`: parts of the group member.
* `batch`, `deadline`, `handler_context`, `loop_sender`: parts of the workers.
* `testing`: services without a cluster.
"""

from . import probes
from .config import Config
from .delivery import Delivery
from .errors import ConfigError, DecodeError, EncodeError, RegistryError, Reject, SendError, ServiceError
from .message import Context, Headers, Message
from .running import RunningService
from .testing import DeadLetter, Harness, Outcome, Written
from .topic import Binding, Topic
from .values import (
    ABSENT,
    Absent,
    Duration,
    Float32,
    Int32,
    JsonValue,
    LocalTimestampNanos,
    Secret,
    TimeMillis,
    TimestampNanos,
)

__all__ = [
    "ABSENT",
    "Absent",
    "Binding",
    "Config",
    "ConfigError",
    "Context",
    "DeadLetter",
    "DecodeError",
    "Delivery",
    "Duration",
    "EncodeError",
    "Float32",
    "Harness",
    "Headers",
    "Int32",
    "JsonValue",
    "LocalTimestampNanos",
    "Message",
    "Outcome",
    "RegistryError",
    "Reject",
    "RunningService",
    "Secret",
    "SendError",
    "ServiceError",
    "TimeMillis",
    "TimestampNanos",
    "Topic",
    "Written",
    "probes",
]
