"""Tests examples/mirror.py against a development node. The script changes-mirror.txtar runs it."""

from __future__ import annotations

import contextlib
import sqlite3
import subprocess
import sys
import time
import unittest
from pathlib import Path

import acquired
from acquired import types

MIRROR = Path(__file__).parent.parent / "examples" / "mirror.py"
DATABASE = "mirror.db"
RESOURCE = "/resource/object-storage"


class MirrorTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = acquired.Client()
        self.addCleanup(self.cluster.close)

    def start(self) -> subprocess.Popen[bytes]:
        mirror = subprocess.Popen([sys.executable, "-B", str(MIRROR), DATABASE])
        self.addCleanup(mirror.wait)
        self.addCleanup(mirror.kill)
        return mirror

    def work(self, name: str) -> None:
        """Pays, counts two records and voids one, and submits two jobs and cancels one."""
        self.cluster.transfer("/account/bank", "/account/physics", "1.00", id=name)
        records = [
            types.UsageRecord(
                id=f"{name}-{n}", project="/project/physics", resource=RESOURCE, plan="basic", instance="bucket",
                end_unix_nanos=time.time_ns(), measures=[types.UsageMeasure(name="light_api_calls", quantity="1000")],
            )
            for n in range(2)
        ]
        self.cluster.usage.submit(records=records)
        self.cluster.usage.void(resource=RESOURCE, ids=[records[0].id], reason="a mistake")
        spec = types.JobSpec(queue="/queue/free", payload=b"x")
        jobs = self.cluster.job.submit(jobs=[spec, spec]).jobs
        self.cluster.job.cancel(ids=[jobs[0].id])

    def listed(self) -> set[tuple[str, str]]:
        entries = {(f"{e.index}.{e.counter}", str(e.amount)) for e in self.cluster.ledger.iter_journal()}
        records = {(r.key, r.project) for r in self.cluster.usage.iter_records(resource=RESOURCE)}
        return entries | records | {(j.id, j.state) for j in self.cluster.job.iter_list(queue="/queue/free")}

    def copied(self) -> set[tuple[str, str]]:
        query = "SELECT key, amount FROM journal UNION SELECT key, project FROM usage UNION SELECT key, state FROM job"
        with contextlib.closing(sqlite3.connect(DATABASE)) as db:
            try:
                return set(db.execute(query))
            except sqlite3.OperationalError:  # the tables do not exist yet
                return set()

    def await_copy(self, mirror: subprocess.Popen[bytes]) -> None:
        deadline = time.monotonic() + 120
        while self.copied() != self.listed() and mirror.poll() is None and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(self.copied(), self.listed())

    def test_the_copy_survives_kills_and_a_refused_cursor(self) -> None:
        self.work("before")
        for turn in range(3):
            mirror = self.start()
            self.await_copy(mirror)
            self.work(f"running-{turn}")
            mirror.kill()  # while it may be applying those changes
            mirror.wait()
            self.work(f"killed-{turn}")

        with contextlib.closing(sqlite3.connect(DATABASE)) as db, db:
            db.execute("UPDATE position SET cursor = '0'")
        self.await_copy(self.start())
        self.assertGreaterEqual(len(self.copied()), 7 * 4)


if __name__ == "__main__":
    unittest.main()
