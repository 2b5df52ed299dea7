"""The loop of Client.apply: plan, transact, and plan again."""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import types
from ._transport import Fault

if TYPE_CHECKING:
    from . import Client

# How many plans in a row may fail to have fewer differences than all before them.
_MAX_IDLE_ROUNDS = 3


def apply(cluster: Client, file: str, prune: bool, name: str) -> list[types.ConfigDifference]:
    changes: list[types.ConfigDifference] = []
    fewest: int | None = None
    idle_rounds = max_steps = 0
    while True:
        plan = cluster.config.plan(file=file, prune=prune, name=name, max_steps=max_steps)
        if not plan.difference_count:
            return changes
        idle_rounds += 1
        if fewest is None or plan.difference_count < fewest:
            fewest, idle_rounds = plan.difference_count, 0
        if idle_rounds == _MAX_IDLE_ROUNDS:
            raise _no_progress(plan.differences[0])
        guarded = cluster.if_unchanged(plan.index, "*")
        for transaction in plan.transactions:
            try:
                guarded.batch.transact(steps=transaction.steps)
            except Fault as refusal:
                if refusal.kind == "exhausted" and refusal.details.get("limit") == "work" and len(transaction.steps) > 1:
                    max_steps, idle_rounds = len(transaction.steps) // 2, 0
                    break
                if refusal.is_outdated:
                    break
                if "step" not in refusal.details:
                    raise
                line = transaction.lines[int(refusal.details["step"])]
                message = "%s:%d: %s" % (name or "file", line, refusal)
                raise Fault(refusal.kind, message, {**refusal.details, "line": str(line)}, refusal.status) from None
            changes += transaction.differences


def _no_progress(first: types.ConfigDifference) -> Fault:
    message = "%s %s still differs after %d attempts: somebody else may keep changing it" % (first.path, first.key, _MAX_IDLE_ROUNDS)
    return Fault("conflict", message, {"reason": "no-progress", "path": first.path, "line": str(first.line)})
