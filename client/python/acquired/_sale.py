"""Sales of a paid service."""

from __future__ import annotations

import contextlib
import decimal
import uuid
from typing import Iterable, Mapping, Union

from . import types
from ._messages import encode
from ._sale_cleanup import charges, clean_up, is_refusal, log, releases
from ._transport import Fault, is_outage
from .services import UsageService

Measures = Mapping[str, Union[int, str, decimal.Decimal]]

# No plan allows more decimal places in a quantity.
_MAX_PLACES = 9


class Sale:
    """A reservation from Client.sale. Leaving its with block closes it.

    id         names the sale, its receipt and its usage record
    user       the path of the user
    project    the path of the project that pays
    repeated   an earlier request with the same id made the reservation, and may still be running. Only the first
               finish succeeds, so refuse a repeated sale if your work has any effect before that
    """

    def __init__(self, usage: UsageService, response: types.ReserveResponse, ordered: Iterable[str] = ()) -> None:
        sale = response.sale
        assert sale is not None
        if sale.state != "reserved":
            raise _already_ended(sale)
        self.id = sale.id
        self.user = sale.user
        self.project = sale.project
        self.repeated = response.repeated
        self._usage = usage
        # The names of the order's measures, which the cluster has accepted.
        self._ordered = sorted(ordered)
        # The key of a finish that was or may have been applied. Reusing it tells our retries from a duplicate's finish.
        self._finish_key = ""
        # What close will charge.
        self._uncharged: dict[str, decimal.Decimal] = {}
        # Whether release has discarded the count, and whether the cluster has confirmed a finish or a release.
        self._is_free = False
        self._has_ended = False
        self._close_fault: Fault | None = None

    def __enter__(self) -> Sale:
        return self

    def __exit__(self, exception_type: object, *_: object) -> None:
        try:
            self.close()
        except Fault as fault:  # close has logged it
            if fault.kind == "invalid" and exception_type is None:
                raise

    def add(self, used: Measures) -> None:
        """Counts work that has been done, such as a part of a streamed answer, for close to charge.

        It does not call the cluster, and does nothing after finish, release or close.

        It raises ValueError for a measure that is negative, is not a number or is not named in at_most, and TypeError
        for a float. The other measures still count.
        """
        if self._finish_key or self._is_free or self._close_fault:
            return
        errors = []
        for name, quantity in used.items():
            try:
                self._count(name, quantity)
            except (TypeError, ValueError) as error:
                errors.append(error)
        if errors:
            raise errors[0]

    def _count(self, name: str, quantity: object) -> None:
        """Rejects a measure for which the cluster might refuse the whole charge."""
        if name not in self._ordered:
            raise ValueError("cannot add measure %r: at_most lists only %s" % (name, ", ".join(self._ordered)))
        with contextlib.suppress(decimal.DecimalException):  # it is not a number
            number = decimal.Decimal(encode(quantity))
            total = self._uncharged.get(name, 0) + number
            if number >= 0 and total < 2**63:
                self._uncharged[name] = total
                return
        rule = "it must be a non-negative number, and the total must be below 2^63"
        raise ValueError("cannot add %r to measure %s: %s" % (quantity, name, rule))

    def close(self) -> None:
        """Charges for what add has counted, and releases the rest. It charges nothing after a successful finish or a release.

        After an "unavailable" Fault it keeps trying in the background for 10 minutes. It logs a final failure.
        Further calls have the first one's result.

        A total with more decimal places than the plan allows is rounded down and charged. It then raises an "invalid" Fault.
        """
        if self._close_fault:
            raise self._close_fault
        try:
            self._end(None)
        except Fault as fault:
            self._close_fault = fault
            subject = "%s with the usage %s" % (self.id, {name: str(quantity) for name, quantity in self._uncharged.items()})
            if is_outage(fault):
                clean_up(charges if self._uncharged else releases, subject, self._end)
            elif fault.kind == "invalid" and self._finish_key:
                log.error("closed %s, rounded down: %s", subject, fault)
            else:
                log.error("cannot close %s: %s", subject, fault)
            raise

    def _end(self, timeout: float | None) -> None:
        if self._has_ended:
            return
        if not self._uncharged:
            self._release(timeout)  # this does not undo or prevent a finish whose outcome is unknown
            return
        try:
            self._finish(self._uncharged, timeout)
        except Fault as fault:
            if fault.kind == "invalid" and self._drop_decimal_place():
                self._finish_key = ""
                self._end(timeout)
            elif is_refusal(fault):
                with contextlib.suppress(Fault):  # the reservation also expires
                    self._release(timeout)
            raise

    def _drop_decimal_place(self) -> bool:
        """Rounds the totals down, and reports whether that changed any. Only the cluster knows what the plan allows."""
        for places in range(_MAX_PLACES, -1, -1):
            step = decimal.Decimal(10) ** -places
            rounded = {name: total.quantize(step, decimal.ROUND_DOWN) for name, total in self._uncharged.items()}
            if rounded != self._uncharged:
                self._uncharged = rounded
                return True
        return False

    def finish(self, used: Measures) -> types.Sale:
        """Charges for what the work used, and releases the rest. Give the user the result only if this succeeds.

        used is the total: it replaces what add has counted.

        It raises a "conflict" Fault if another request has finished the sale. After an "unavailable" one, you
        can call it again with the same measures.
        """
        if not used:
            raise ValueError("finishing a sale requires at least one measure: use release to charge nothing")
        return self._finish(used, None)

    def _finish(self, used: Measures, timeout: float | None) -> types.Sale:
        measures = sorted_measures(used)
        is_first = not self._finish_key
        if is_first:
            self._finish_key = uuid.uuid4().hex
        try:
            response = self._usage.finish(id=self.id, measures=measures, timeout=timeout, idempotency_key=self._finish_key)
        except BaseException as error:
            if is_first and is_refusal(error):
                self._finish_key = ""
            elif is_first and self._uncharged:  # close must repeat this very request
                self._uncharged = {measure.name: decimal.Decimal(measure.quantity) for measure in measures}
            raise
        self._has_ended = True
        assert response.sale is not None
        if response.repeated:
            raise _already_ended(response.sale)
        return response.sale

    def release(self) -> None:
        """Cancels the reservation without a charge, and discards what add has counted.

        It does nothing after finish, unless that was refused. It also does nothing for a repeated sale, whose
        reservation the earlier request may still need.
        """
        if self._finish_key:
            return
        self._uncharged = {}
        self._is_free = True
        self._release(None)

    def _release(self, timeout: float | None) -> None:
        if not self.repeated:
            self._usage.finish(id=self.id, timeout=timeout)
        self._has_ended = True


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
    if reason == "archived" or fault.kind == "denied" and reason in ("read_only", "resource", "membership", "action", "levels"):
        return 403, str(fault)
    if fault.kind == "conflict" and fault.details.get("id"):
        return 409, str(fault)
    problem = "the cluster refuses this service's own credential" if fault.kind == "unauthenticated" else "cannot serve a request"
    log.error("%s: %s", problem, fault)
    return 503, "the service is unavailable: try again later"
