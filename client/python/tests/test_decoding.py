"""The conversion of responses from JSON."""

from __future__ import annotations

import decimal
import sys
import unittest

from acquired import _messages, types


def calls_to_decode(lines: int) -> int:
    """Returns how many Python functions run to decode a statement."""
    statement = {"lines": [{"index": "7", "transfer": "rent", "debit": "1.50", "credit": "", "balance": "3"}] * lines}
    events: list[str] = []
    sys.setprofile(lambda frame, event, argument: events.append(event))
    try:
        _messages.decode(types.StatementResponse, statement)
    finally:
        sys.setprofile(None)
    return events.count("call")


class DecodingTest(unittest.TestCase):
    def test_values_get_their_types(self) -> None:
        account = _messages.decode(types.AccountResponse, {
            "version": "7", "spent_today": "1.50", "balance": {"available": "unlimited", "debits_pending": ""},
            "metadata": [{"key": "room", "value": "12"}], "from_a_newer_cluster": 1,
        })
        self.assertEqual(account, types.AccountResponse(
            version=7, spent_today=decimal.Decimal("1.50"), balance=types.BalanceResponse(available=decimal.Decimal("Infinity")),
            metadata=[types.Metadatum(key="room", value="12")],
        ))

    def test_a_field_takes_about_two_calls(self) -> None:
        calls_to_decode(1)  # inspects the types
        self.assertLessEqual(calls_to_decode(2) - calls_to_decode(1), 10)


if __name__ == "__main__":
    unittest.main()
