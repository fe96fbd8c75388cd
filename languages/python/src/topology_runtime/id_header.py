"""Reads the record headers in which Confluent's serializers can name a schema, instead of in a prefix of the payload.

The header is converted to the prefix, so that everything else sees one wire format. A header usually has a GUID, which
gets an id that is valid in this process only. Such an id has its highest bit set, unlike those of a registry.
"""

from uuid import UUID

from .schema import FRAME_LENGTH

NAMES = {"key": "__key_schema_id", "value": "__value_schema_id"}

_LOCAL = 1 << 31
_GUID_END = 17
_guids: dict[int, bytes] = {}


def prefix_of(header: bytes) -> bytes | None:
    """The prefix that a header stands for; `None` if it is malformed."""
    if len(header) >= FRAME_LENGTH and header[0] == 0:
        return header
    if len(header) < _GUID_END or header[0] != 1:
        return None
    guid = header[1:_GUID_END]
    schema_id = int.from_bytes(guid[:4]) | _LOCAL
    while _guids.setdefault(schema_id, guid) != guid:
        schema_id = (schema_id + 1) % _LOCAL | _LOCAL
    return schema_id.to_bytes(FRAME_LENGTH) + header[_GUID_END:]


def guid_of(schema_id: int) -> UUID | None:
    """The GUID for which an id stands."""
    return UUID(bytes=_guids[schema_id]) if schema_id in _guids else None


def display_id(schema_id: int) -> str:
    """A schema id as the record has it: a number or a GUID."""
    return str(guid_of(schema_id) or schema_id)
