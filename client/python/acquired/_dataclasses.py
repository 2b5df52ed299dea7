"""A dataclass decorator that does its work when a class is first used.

dataclasses compiles several methods for each class, and a program uses few of the API's 900 messages.
"""

from __future__ import annotations

import dataclasses
import typing
from dataclasses import field

__all__ = ["dataclass", "field"]


@dataclasses.dataclass
class _Probe:
    """Shows which attributes this version of Python generates."""


_GENERATED = vars(_Probe).keys() & {
    "__init__", "__repr__", "__eq__", "__replace__", "__match_args__", "__dataclass_params__", "__dataclass_fields__",
}
_NOT_COPIED = _GENERATED | {"__dict__", "__weakref__", "__hash__"}


class _Deferred:
    """Stands for one generated attribute, and replaces all of them when it is read."""

    def __init__(self, message: type, name: str) -> None:
        self._message = message
        self._name = name

    def __get__(self, instance: object, owner: type) -> object:
        _generate(self._message)
        value = vars(self._message)[self._name]
        return value.__get__(instance, owner) if callable(value) else value


def _generate(message: type) -> None:
    """Takes the attributes from a twin class, so that another thread never finds the message without a method."""
    declared = {name: value for name, value in vars(message).copy().items() if name not in _NOT_COPIED}
    declared["__annotations__"] = getattr(message, "__annotations__", {})
    twin: type = dataclasses.dataclass(type(message.__name__, (), declared))
    for name in _GENERATED:
        setattr(message, name, vars(twin)[name])


def _defer(message: type) -> type:
    for name in _GENERATED:
        setattr(message, name, _Deferred(message, name))
    setattr(message, "__hash__", None)
    return message


if typing.TYPE_CHECKING:
    from dataclasses import dataclass
else:
    dataclass = _defer
