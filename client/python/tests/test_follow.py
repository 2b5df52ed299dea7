"""Tests against a new cluster of three nodes, at $ACQUIRED_URL. The script api-follow.txtar runs them."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import unittest
from decimal import Decimal
from typing import Generator, Iterator

import acquired
from acquired import types


def command(*words: str) -> None:
    subprocess.run(["acquired", *words], check=True, stdout=subprocess.DEVNULL)


class FollowTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = acquired.Client(ca=os.environ["CA"], server_name=os.environ["SERVER_NAME"], timeout=120)
        self.addCleanup(self.cluster.close)
        self.account = "/account/" + self._testMethodName
        command("account", "create", self.account, "--asset", "USD")
        command("permission", "grant", self.account, "--op", "View,Read", "--to", "/user/rosa")

    def follow_balance(self) -> Generator[types.BalanceResponse, None, None]:
        balances = self.cluster.follow(self.cluster.ledger.balance, path=self.account)
        self.addCleanup(balances.close)
        self.assertEqual(next(balances).balance, 0)
        return balances

    def pay(self, amount: str) -> None:
        command("ledger", "transfer", "/account/bank", self.account, amount, "--timeout", "120s")

    def test_each_change_arrives_typed(self) -> None:
        balances = self.follow_balance()
        for total in ("1.25", "2.50"):
            self.pay("1.25")
            self.assertEqual(next(balances).balance, Decimal(total))

    def test_loss_of_access_ends_it(self) -> None:
        balances = self.follow_balance()
        command("permission", "revoke", self.account, "--op", "View,Read", "--to", "/user/rosa")
        self.pay("1.00")
        with self.assertRaises(acquired.Fault) as raised:
            next(balances)
        self.assertIn(raised.exception.kind, ("denied", "not_found"))

    def test_only_reads_with_one_response_are_accepted(self) -> None:
        cluster = self.cluster
        with self.assertRaisesRegex(TypeError, "ledger/open-account is a write"):
            cluster.follow(cluster.ledger.open_account, path="/account/new")
        with self.assertRaisesRegex(TypeError, "requires a read with one response"):
            cluster.follow(cluster.ledger.iter_accounts)
        with self.assertRaisesRegex(TypeError, "requires a read with one response"):
            cluster.follow(cluster.acl.watch)
        with self.assertRaisesRegex(TypeError, "requires a read with one response"):
            cluster.follow(cluster.balance, self.account)
        with self.assertRaisesRegex(TypeError, "pth"):
            cluster.follow(cluster.ledger.balance, pth=self.account)  # type: ignore[call-arg]

    def test_the_first_answer_has_a_timeout(self) -> None:
        with socket.socket() as refusing:
            refusing.bind(("127.0.0.1", 0))
            nobody = acquired.Client("http://127.0.0.1:%d" % refusing.getsockname()[1])
            with self.assertRaises(acquired.Fault) as raised:
                next(nobody.follow(nobody.ledger.balance, path=self.account, timeout=0.2))
        self.assertEqual(raised.exception.kind, "unavailable")

    def test_the_feed_is_paged_and_followed(self) -> None:
        start = self.cluster.feed.changes().cursor
        self.pay("1.25")
        earlier = self.cluster.feed.iter_changes(cursor=start, under=self.account, limit=1)
        self.assertEqual([change.action for change in earlier], ["added"])
        amounts = self.follow_amounts(start)
        self.assertEqual(next(amounts), Decimal("1.25"))
        self.pay("2.00")
        self.assertEqual(next(amounts), 2)
        with self.assertRaises(acquired.Fault) as raised:
            next(self.cluster.follow_changes(cursor="0"))
        self.assertEqual((raised.exception.kind, raised.exception.details["reason"]), ("conflict", "upgraded"))

    def follow_amounts(self, cursor: str) -> Iterator[Decimal | None]:
        pages = self.cluster.follow_changes(cursor=cursor, kinds=["journal"], under=self.account)
        self.addCleanup(pages.close)
        return (change.journal.amount for page in pages for change in page.changes if change.journal)

    def behind_a_hung_node(self) -> acquired.Client:
        """Returns a client whose first node accepts connections, and never answers."""
        hung = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(hung.close)
        urls = "https://127.0.0.1:%d,%s" % (hung.getsockname()[1], os.environ["ACQUIRED_URL"])
        cluster = acquired.Client(urls, ca=os.environ["CA"], server_name=os.environ["SERVER_NAME"])
        self.addCleanup(cluster.close)
        return cluster

    def test_follow_leaves_a_hung_node(self) -> None:
        cluster = self.behind_a_hung_node()
        balances = cluster.follow(cluster.ledger.balance, path=self.account, timeout=9)
        self.addCleanup(balances.close)
        self.assertEqual(next(balances).balance, 0)

    def test_watch_leaves_a_hung_node(self) -> None:
        self.assertGreater(next(self.behind_a_hung_node().acl.watch(timeout=21)).index, 0)

    def test_z_it_resumes_on_another_node_without_a_repeat(self) -> None:
        """Runs last, because the first node stays down."""
        balances = self.follow_balance()
        amounts = self.follow_amounts(self.cluster.feed.changes().cursor)
        self.pay("1.00")
        self.assertEqual((next(balances).balance, next(amounts)), (1, 1))
        with open("node1.pid") as pid:
            os.kill(int(pid.read()), signal.SIGKILL)
        # The payment waits for a new leader, so the follower usually reconnects to an unchanged balance.
        with subprocess.Popen(["acquired", "ledger", "transfer", "/account/bank", self.account, "3.00", "--timeout", "120s"]):
            self.assertEqual((next(balances).balance, next(amounts)), (4, 3))


if __name__ == "__main__":
    unittest.main()
