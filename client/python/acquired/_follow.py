"""Following a read: its answer now, and again whenever it changes. Also following the feed of changes."""

from __future__ import annotations

import json
import time
from typing import Callable, Generator, Iterator, Mapping, NoReturn, TypeVar

from . import types
from ._messages import STREAM_SILENCE, Service, decode, encode_request, stream_messages
from ._reads import READS
from ._transport import READ_PATIENCE, Fault, Transport, is_worth_waiting, retry_delay

T = TypeVar("T")

# The seconds before a stream that has broken is opened again.
_RECONNECT_PAUSE = 0.2
_NOT_A_READ = "follow requires a read with one response, such as cluster.ledger.balance: pass it without calling it"


class _Following:
    """Takes the place of a service in one of its generated methods, which then returns a generator of answers."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def _call(
        self, response: type[T], call: str, request: Mapping[str, object], timeout: float | None, key: str = ""
    ) -> Generator[T, None, None]:
        if call not in READS:
            raise TypeError("%s is a write, which cannot be followed" % call)
        return _answers(self._transport, response, call, json.dumps(encode_request(request)).encode(), timeout)

    def __getattr__(self, name: str) -> NoReturn:
        raise TypeError(_NOT_A_READ)  # the method reads a stream, or all pages


def follow(read: Callable[..., T], *args: object, **request: object) -> Generator[T, None, None]:
    """Implements Client.follow. It uses the credential of the client that read belongs to."""
    service = getattr(read, "__self__", None)
    if not isinstance(service, Service):
        raise TypeError(_NOT_A_READ)
    method = getattr(type(service), read.__name__)
    answers: Generator[T, None, None] = method(_Following(service._transport), *args, **request)
    return answers


def _never_going_back(transport: Transport) -> Transport:
    if transport.read == "any":  # at that level, the next node could go back in time
        transport = transport.with_authorization(transport.authorization)
        transport.read = "seen"
    return transport


def _answers(transport: Transport, response: type[T], call: str, body: bytes, timeout: float | None) -> Generator[T, None, None]:
    transport = _never_going_back(transport)
    last = None
    while True:
        try:
            for answer in _one_stream(transport, call, body, timeout):
                if answer != last:  # a new stream starts with the current answer, which may be the last one
                    last = answer
                    yield decode(response, answer)
        except Fault as fault:
            if last is None or not is_worth_waiting(fault):
                raise
            time.sleep(retry_delay(fault))
        time.sleep(_RECONNECT_PAUSE)


def _one_stream(transport: Transport, call: str, body: bytes, timeout: float | None) -> Iterator[Mapping[str, object]]:
    headers = {"Content-Type": "application/json"}
    with transport.open("POST", "/v1/%s/follow" % call, body, headers, timeout, silence=STREAM_SILENCE, patience=READ_PATIENCE) as lines:
        for message in stream_messages(lines, call):
            transport.observe(int(message["index"]))  # so that the next node does not go back in time
            yield message["response"]


def follow_changes(
    transport: Transport, request: Mapping[str, object], timeout: float | None
) -> Generator[types.FeedChangesResponse, None, None]:
    """Implements Client.follow_changes."""
    transport = _never_going_back(transport)
    request, has_page = dict(request), False
    headers = {"Content-Type": "application/json"}
    while True:
        body = json.dumps(encode_request(request)).encode()
        try:
            with transport.open("POST", "/v1/feed/follow", body, headers, timeout, silence=STREAM_SILENCE, patience=READ_PATIENCE) as lines:
                for message in stream_messages(lines, "feed/follow"):
                    page = decode(types.FeedChangesResponse, message)
                    request["cursor"], has_page = page.cursor, True
                    if page.changes:
                        transport.observe(page.changes[-1].index)  # a read that the change prompts must include it
                    yield page
        except Fault as fault:
            if not has_page or not is_worth_waiting(fault):
                raise
            time.sleep(retry_delay(fault))
        time.sleep(_RECONNECT_PAUSE)
