"""Tests against the node of docs/connect/paid-service.md, as its service. $KEY is the user's. The script paid-service.txtar runs them."""

from __future__ import annotations

import contextlib
import http.client
import os
import threading
import unittest
from decimal import Decimal
from typing import Any, Generator, Iterator
from unittest import mock

import acquired


class SaleTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = acquired.Client(timeout=120)
        self.addCleanup(self.cluster.close)

    def sale(self, **changes: Any) -> acquired.Sale:
        order: dict[str, Any] = {"authorization": "Bearer " + os.environ["KEY"], "at_most": {"tokens": 100}, "id": self.id(), **changes}
        return self.cluster.sale("/resource/llm", **order)

    @contextlib.contextmanager
    def refused(self, status: int, text: str = ".") -> Iterator[None]:
        with self.assertRaises(acquired.Fault) as raised:
            yield
        got_status, got_text = acquired.refusal(raised.exception)
        self.assertEqual(got_status, status, raised.exception)
        self.assertRegex(got_text, text)

    def test_a_user_without_view_is_forbidden(self) -> None:
        fault = acquired.Fault("denied", "no View", {"reason": "resource"}, 403)
        self.assertEqual(acquired.refusal(fault)[0], 403)

    def test_finish_can_be_retried(self) -> None:
        with self.sale() as sale:
            paid = sale.finish({"tokens": 7})
            self.assertEqual(sale.finish({"tokens": 7}), paid)
        self.assertEqual((sale.user, sale.project, paid.paid), ("/user/bo", "/project/lab", Decimal("0.07")))
        with self.refused(409, "already finished"):
            self.sale()

    def test_exception_releases(self) -> None:
        with self.assertRaises(KeyError), self.sale():
            raise KeyError
        with self.refused(409, "already released"):
            self.sale()

    def test_refused_finish_releases(self) -> None:
        with self.sale() as sale:
            self.assertRaises(ValueError, sale.finish, {})
            self.assertRaises(TypeError, sale.finish, {"tokens": 0.5})
            self.assertRaises(acquired.Fault, sale.finish, {"tokens": -1})
        with self.refused(409, "already released"):
            self.sale()

    def test_duplicates_get_one_answer(self) -> None:
        with self.sale() as first:
            with self.sale() as abandoned:
                self.assertTrue(abandoned.repeated)
            with self.sale() as duplicate:
                self.assertEqual(duplicate.finish({"tokens": 7}).paid, Decimal("0.07"))
            with self.refused(409, "already finished"):
                first.finish({"tokens": 7})

    def stored(self, sale: acquired.Sale) -> tuple[str, list[str]]:
        self.assert_nothing_reserved()
        ended = self.cluster.usage.finish(id=sale.id).sale
        assert ended is not None
        return ended.state, [str(measure.quantity) for measure in ended.measures]

    def wait_for_cleanups(self) -> None:
        for thread in threading.enumerate():
            if thread.name == "acquired-sale":
                thread.join()

    def assert_nothing_reserved(self) -> None:
        self.wait_for_cleanups()
        self.assertEqual(list(self.cluster.usage.iter_sales(resource="/resource/llm")), [])

    def test_closed_generator_charges_what_it_yielded(self) -> None:
        def stream() -> Generator[acquired.Sale, None, None]:
            with self.sale() as sale:
                while True:
                    sale.add({"tokens": 2})
                    yield sale

        answer = stream()
        next(answer)
        sale = next(answer)
        answer.close()
        self.assertEqual(self.stored(sale), ("finished", ["4"]))

    def test_finish_and_release_replace_what_was_added(self) -> None:
        with self.sale(id=None) as finished, self.sale(id=None) as released:
            finished.add({"tokens": 1})
            finished.finish({"tokens": 7})
            released.add({"tokens": 1})
            released.release()
            released.add({"tokens": 1})
        self.assertEqual(self.stored(finished), ("finished", ["7"]))
        self.assertEqual(self.stored(released), ("released", []))

    def test_invalid_measure_raises_and_the_rest_is_charged(self) -> None:
        quantities: list[Any] = [-9, "many", "NaN", "Infinity", 10**40, 0.5, None]
        for invalid in [{"bytes": 3}] + [{"tokens": quantity} for quantity in quantities]:
            with self.assertRaises((ValueError, TypeError)), self.sale(id=None) as sale:
                sale.add({"tokens": 5})
                sale.add(invalid)
            self.assertEqual(self.stored(sale), ("finished", ["5"]), invalid)
        with self.assertRaisesRegex(ValueError, "bytes"), self.sale() as sale:
            sale.add({"bytes": 3, "tokens": 5})
        self.assertEqual(self.stored(sale), ("finished", ["5"]))

    def test_excess_decimal_places_raise_and_the_rest_is_charged(self) -> None:
        with self.assertLogs("acquired"), self.assertRaisesRegex(acquired.Fault, "decimal"), self.sale() as sale:
            sale.add({"tokens": 5})
            sale.add({"tokens": Decimal(2) / 3})
        self.assertEqual(self.stored(sale), ("finished", ["5"]))

    @contextlib.contextmanager
    def losing_answers(self, error: type[BaseException]) -> Iterator[None]:
        """Raises an error in this thread whenever the node has answered it."""
        getresponse = http.client.HTTPConnection.getresponse

        def lose(connection: http.client.HTTPConnection) -> http.client.HTTPResponse:
            response = getresponse(connection)
            if threading.current_thread() is threading.main_thread():
                raise error
            return response

        with mock.patch.object(http.client.HTTPConnection, "getresponse", lose):
            yield

    def test_interrupted_reserve_is_released(self) -> None:
        with self.losing_answers(KeyboardInterrupt), self.assertRaises(KeyboardInterrupt):
            self.sale()
        self.assert_nothing_reserved()
        with self.sale() as retry:
            self.assertFalse(retry.repeated)

    def test_unanswered_reserve_is_released(self) -> None:
        with acquired.Client(timeout=1) as hurried, self.losing_answers(ConnectionResetError), self.assertRaises(acquired.Fault):
            hurried.sale("/resource/llm", authorization="Bearer " + os.environ["KEY"], at_most={"tokens": 100})
        self.assert_nothing_reserved()

    def test_cleanup_spares_a_running_retry(self) -> None:
        retries: list[acquired.Sale] = []
        authorization = "Bearer " + os.environ["KEY"]
        getresponse = http.client.HTTPConnection.getresponse

        def retry_and_interrupt(connection: http.client.HTTPConnection) -> None:
            getresponse(connection)
            patch.stop()
            with acquired.Client() as replica:
                retries.append(replica.sale("/resource/llm", authorization=authorization, at_most={"tokens": 100}, id=self.id()))
            raise KeyboardInterrupt

        patch = mock.patch.object(http.client.HTTPConnection, "getresponse", retry_and_interrupt)
        patch.start()
        self.assertRaises(KeyboardInterrupt, self.sale)
        self.wait_for_cleanups()
        self.assertEqual([sale.id for sale in self.cluster.usage.iter_sales(resource="/resource/llm")], [retries[0].id])
        self.cluster.usage.finish(id=retries[0].id)

    def test_unsent_finish_releases(self) -> None:
        with self.sale() as sale, mock.patch.object(http.client.HTTPConnection, "send", side_effect=KeyboardInterrupt):
            self.assertRaises(KeyboardInterrupt, sale.finish, {"tokens": 7})
        self.assertEqual(self.stored(sale), ("released", []))

    def test_refusals(self) -> None:
        with self.refused(400):
            self.sale(id="x" * 256)
        with self.refused(401):
            self.sale(authorization=None)
        with self.refused(402):
            self.sale(at_most={"tokens": 10**6})
        with self.refused(403):
            self.sale(action="vm/Start")

    def test_empty_credential_does_not_call_as_the_service(self) -> None:
        empty: list[dict[str, Any]] = [{"token": None}, {"token": ""}, {"access_key": None}, {"access_key": ""}, {"access_key": ()}]
        for credential in empty:
            with acquired.Client(**credential) as cluster, self.assertRaises(acquired.Fault) as raised:
                cluster.identity.whoami()
            self.assertEqual(raised.exception.kind, "unauthenticated", credential)
        with acquired.Client(token=None, access_key=os.environ["ACQUIRED_ACCESS_KEY"]) as cluster:
            self.assertEqual(cluster.identity.whoami().principal, "/workload/llm")

    def test_own_login_is_not_the_users_fault(self) -> None:
        with acquired.Client(token="wrong") as self.cluster, self.assertLogs("acquired"):
            with self.refused(503, "^the service is unavailable: try again later$"):
                self.sale()


if __name__ == "__main__":
    unittest.main()
