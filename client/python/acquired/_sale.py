"""Sales of a paid service."""

from __future__ import annotations

import contextlib
import decimal
import logging
import uuid
from typing import Mapping, Union

from . import types
from ._messages import encode
from ._transport import Fault
from .services import UsageService

Measures = Mapping[str, Union[int, str, decimal.Decimal]]


class Sale:
    """A reservation from Client.sale. Leaving its with block releases it, unless it was finished.

    id         names the sale, its receipt and its usage record
    user       the path of the user
    project    the path of the project that pays
    repeated   an earlier request with the same id made the reservation, and may still be running. Only the first
               finish succeeds, so refuse a repeated sale if your work has any effect before that
    """

    def __init__(self, usage: UsageService, response: types.ReserveResponse) -> None:
        sale = response.sale
        assert sale is not None
        if sale.state != "reserved":
            raise _already_ended(sale)
        self.id = sale.id
        self.user = sale.user
        self.project = sale.project
        self.repeated = response.repeated
        self._usage = usage
        # The key of a finish that was or may have been applied. Reusing it tells our retries from a duplicate's finish.
        self._finish_key = ""

    def __enter__(self) -> Sale:
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(Fault):  # the reservation also expires
            self.release()

    def finish(self, used: Measures) -> types.Sale:
        """Charges for what the work used, and releases the rest. Give the user the result only if this succeeds.

        It raises a "conflict" Fault if another request has finished the sale. After an "unavailable" one, you
        can call it again with the same measures.
        """
        if not used:
            raise ValueError("finishing a sale requires at least one measure: use release to charge nothing")
        measures = sorted_measures(used)
        is_first = not self._finish_key
        if is_first:
            self._finish_key = uuid.uuid4().hex
        try:
            response = self._usage.finish(id=self.id, measures=measures, idempotency_key=self._finish_key)
        except Fault as fault:
            if is_first and fault.kind not in ("unavailable", "internal"):
                self._finish_key = ""
            raise
        assert response.sale is not None
        if response.repeated:
            raise _already_ended(response.sale)
        return response.sale

    def release(self) -> None:
        """Cancels the reservation without a charge.

        It does nothing after finish, unless that was refused. It also does nothing for a repeated sale, whose
        reservation the earlier request may still need.
        """
        if not self.repeated and not self._finish_key:
            self._usage.finish(id=self.id)


def sorted_measures(measures: Measures) -> list[types.SaleMeasure]:
    return [types.SaleMeasure(name=name, quantity=encode(measures[name])) for name in sorted(measures)]


def _already_ended(sale: types.Sale) -> Fault:
    message = "the idempotency key belongs to %s, which is already %s: use a new key" % (sale.id, sale.state)
    return Fault("conflict", message, {"id": sale.id, "state": sale.state}, 409)


def refusal(fault: Fault) -> tuple[int, str]:
    """Returns the HTTP status and the text with which a service answers its user after a Fault of a sale.

    The service's own problems, such as an outage or a missing permission, are a 503. Their cause is logged,
    and the user does not see it.
    """
    reason = fault.details.get("reason")
    if fault.kind == "invalid" and fault.details.get("field") in ("id", "project"):
        return 400, str(fault)
    if fault.kind == "denied" and reason == "credential":
        return 401, str(fault)
    if fault.kind == "insufficient":
        return 402, str(fault)
    if reason == "archived" or fault.kind == "denied" and reason in ("read_only", "membership", "action", "levels"):
        return 403, str(fault)
    if fault.kind == "conflict" and fault.details.get("id"):
        return 409, str(fault)
    problem = "the cluster refuses this service's own credential" if fault.kind == "unauthenticated" else "cannot serve a request"
    logging.getLogger("acquired").error("%s: %s", problem, fault)
    return 503, "the service is unavailable: try again later"
