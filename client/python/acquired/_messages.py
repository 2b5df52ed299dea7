"""Conversion between the message classes and JSON, for the generated calls."""

from __future__ import annotations

import base64
import dataclasses
import decimal
import functools
import json
import os
import typing
from typing import Any, BinaryIO, Callable, Iterator, Mapping, TypeVar

from ._transport import Fault, Transport

T = TypeVar("T")
_Decoder = Callable[[Any], Any]

# An idle stream sends a line every 5 seconds, or every 15 on a busy node.
STREAM_SILENCE = 45
# The fewest seconds that a node gets to start a stream. A watch without events has its first message after 5.
_STREAM_PATIENCE = 7

# The amount that the API writes as "unlimited".
_UNLIMITED = decimal.Decimal("Infinity")


def encode(value: object) -> Any:
    """Returns a message or value as the API's JSON has it."""
    if isinstance(value, float):
        raise TypeError("%r is a float, which is not exact: use an int, a str or a decimal.Decimal" % value)
    if isinstance(value, decimal.Decimal):
        return "unlimited" if value == _UNLIMITED else format(value, "f")
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, int) and not isinstance(value, bool):
        return str(value)  # valid for a number of any size, and for an amount
    if isinstance(value, (list, tuple)):
        return [encode(item) for item in value]
    if isinstance(value, Mapping):
        return {name: encode(item) for name, item in value.items() if item is not None}
    if dataclasses.is_dataclass(value):
        return {f.name.rstrip("_"): encode(getattr(value, f.name)) for f in dataclasses.fields(value) if not _is_unset(value, f)}
    return value


def encode_within_json(value: object) -> Any:
    """Encodes the messages, bytes, amounts and paths within a value, and leaves what is JSON already."""
    if isinstance(value, (list, tuple)):
        return [encode_within_json(item) for item in value]
    if isinstance(value, Mapping):
        return {name: encode_within_json(item) for name, item in value.items()}
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    return value if isinstance(value, (int, float)) else encode(value)


def _is_unset(message: object, field: dataclasses.Field[object]) -> bool:
    value = getattr(message, field.name)
    return value is None or value == field.default or value in ([], {})


def decode(kind: Any, value: Any) -> Any:
    """Returns JSON as a value of the type. Fields that a newer cluster adds are left out."""
    return _decoder(kind)(value)


@functools.lru_cache(maxsize=None)
def _decoder(kind: Any) -> _Decoder:
    """Inspects a type only once, because that takes far longer than decoding a value."""
    origin, arguments = typing.get_origin(kind), typing.get_args(kind)
    if origin is typing.Union:
        present = _decoder(arguments[0])
        absent = (None, "") if arguments[0] is decimal.Decimal else (None,)
        return lambda value: None if value in absent else present(value)
    if origin is list:
        element = _decoder(arguments[0])
        return lambda value: [element(item) for item in value]
    if origin is dict:
        entry = _decoder(arguments[1])
        return lambda value: {name: entry(item) for name, item in value.items()}
    if dataclasses.is_dataclass(kind):
        return functools.partial(_decode_message, kind)
    if kind is bytes:
        return base64.b64decode
    if kind is decimal.Decimal:
        return lambda value: _UNLIMITED if value == "unlimited" else decimal.Decimal(value)
    if kind is int:
        return int
    return lambda value: value


def _decode_message(kind: Any, value: dict[str, Any]) -> Any:
    return kind(**{name: decoder(value[key]) for name, key, decoder in _field_decoders(kind) if key in value})


@functools.lru_cache(maxsize=None)
def _field_decoders(message: Any) -> list[tuple[str, str, _Decoder]]:
    """Returns each field's name in Python, its name in JSON, and its decoder."""
    return [(name, name.rstrip("_"), _decoder(kind)) for name, kind in typing.get_type_hints(message).items()]


class Service:
    """The base of the generated services."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def _call(self, response: type[T], call: str, request: Mapping[str, object], timeout: float | None, key: str = "") -> T:
        result: T = decode(response, self._transport.call(call, encode_request(request), timeout, key))
        return result

    def _pages(self, item: type[T], field: str, call: str, request: Mapping[str, object], timeout: float | None) -> Iterator[T]:
        for page in self._transport.pages(call, encode_request(request), timeout):
            yield from (decode(item, one) for one in page.get(field, ()))

    def _open(self, call: str, request: Mapping[str, object], timeout: float | None) -> typing.ContextManager[typing.IO[bytes]]:
        body, headers = json.dumps(encode_request(request)).encode(), {"Content-Type": "application/json"}
        timeout = timeout or max(self._transport.timeout, STREAM_SILENCE)
        return self._transport.open("POST", "/v1/" + call, body, headers, timeout, patience=_STREAM_PATIENCE)

    def _stream(self, response: type[T], call: str, request: Mapping[str, object], timeout: float | None) -> Iterator[T]:
        with self._open(call, request, timeout) as lines:
            yield from (decode(response, message) for message in stream_messages(lines, call))

    def _chunks(self, size: int, call: str, request: Mapping[str, object], timeout: float | None) -> Iterator[bytes]:
        with self._open(call, request, timeout) as body:
            yield from iter(lambda: body.read(size), b"")

    def _send(self, response: type[T], call: str, data: BinaryIO, timeout: float | None) -> T:
        start = data.tell()
        headers = {"Content-Type": "application/octet-stream", "Content-Length": str(data.seek(0, os.SEEK_END) - start)}
        data.seek(start)
        with self._transport.open("POST", "/v1/" + call, data, headers, timeout) as answer:
            result: T = decode(response, json.load(answer))
        return result


def stream_messages(lines: typing.Iterable[bytes], call: str) -> Iterator[dict[str, Any]]:
    """Yields the messages of a stream, and raises the fault that ends it."""
    for line in lines:
        if not line.endswith(b"\n") or not line.strip():
            continue
        message = json.loads(line)
        if message == {"end": True}:
            return
        if list(message) == ["fault"]:
            raise Fault(message["fault"]["kind"], message["fault"]["message"], message["fault"]["details"])
        yield message
    raise Fault("unavailable", "the stream of %s was interrupted" % call)


def encode_request(request: Mapping[str, object]) -> dict[str, Any]:
    """Leaves out what is None or an empty list. A cluster of an earlier release refuses fields that it does not know."""
    return {name: encode(value) for name, value in request.items() if value is not None and value != () and value != []}
