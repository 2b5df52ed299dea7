"""Keeps the journal, usage records and jobs of your accounts, projects and queues in a SQLite database.

Usage: mirror.py FILE. You can kill it at any time: it goes on where it was.
"""

from __future__ import annotations

import sqlite3
import sys

import acquired
from acquired import types

SCHEMA = """
CREATE TABLE IF NOT EXISTS journal (key TEXT PRIMARY KEY, kind, debit, credit, amount TEXT, asset, description);
CREATE TABLE IF NOT EXISTS usage (key TEXT PRIMARY KEY, project, resource, end_unix_nanos, quantities);
CREATE TABLE IF NOT EXISTS job (key TEXT PRIMARY KEY, queue, name, state, outcome);
CREATE TABLE IF NOT EXISTS position (cursor);
"""
KINDS = ("journal", "usage", "job")  # each has the table of its name


def put_entry(db: sqlite3.Connection, e: types.JournalEntry) -> None:
    row = (f"{e.index}.{e.counter}", e.kind, e.debit, e.credit, str(e.amount), e.asset, e.description)
    db.execute("REPLACE INTO journal VALUES (?, ?, ?, ?, ?, ?, ?)", row)


def put_record(db: sqlite3.Connection, r: types.CountedUsage) -> None:
    quantities = " ".join(f"{q.name}={q.quantity}" for q in r.quantities)
    db.execute("REPLACE INTO usage VALUES (?, ?, ?, ?, ?)", (r.key, r.project, r.resource, r.end_unix_nanos, quantities))


def put_job(db: sqlite3.Connection, j: types.JobDescription) -> None:
    db.execute("REPLACE INTO job VALUES (?, ?, ?, ?, ?)", (j.id, j.queue, j.name, j.state, j.outcome))


def start(db: sqlite3.Connection, cluster: acquired.Client) -> None:
    """Fills the tables from the lists. The cursor is taken first, so that no change falls in between."""
    cursor = cluster.feed.changes(kinds=KINDS).cursor
    for table in KINDS:
        db.execute(f"DELETE FROM {table}")
    for account in cluster.ledger.iter_accounts():
        for entry in cluster.ledger.iter_journal(under=account.path):
            put_entry(db, entry)
    for project in cluster.project.iter_projects():
        if cluster.acl.check(operation="Read", path=project.path).allowed:
            for record in cluster.usage.iter_records(project=project.path, limit=1000):
                put_record(db, record)
    for queue in cluster.job.iter_queues():
        for job in cluster.job.iter_list(queue=queue.path, limit=1000):
            put_job(db, job)
            for task in cluster.job.iter_list(array=job.id, limit=1000) if job.tasks else ():
                put_job(db, task)
    db.execute("INSERT INTO position VALUES (?)", (cursor,))


def apply(db: sqlite3.Connection, change: types.FeedChange) -> None:
    if change.journal:
        put_entry(db, change.journal)
    elif change.usage and not change.usage.voided_unix_nanos:
        put_record(db, change.usage)
    elif change.job:
        put_job(db, change.job)
    elif change.kind in KINDS:
        db.execute(f"DELETE FROM {change.kind} WHERE key = ?", (change.key,))


def follow(db: sqlite3.Connection, cluster: acquired.Client) -> None:
    """Commits each page together with its cursor."""
    if not db.execute("SELECT cursor FROM position").fetchone():
        with db:
            start(db, cluster)
    (cursor,) = db.execute("SELECT cursor FROM position").fetchone()
    for page in cluster.follow_changes(cursor=cursor, kinds=KINDS):
        with db:
            for change in page.changes:
                apply(db, change)
            db.execute("UPDATE position SET cursor = ?", (page.cursor,))


def main() -> None:
    db = sqlite3.connect(sys.argv[1])
    db.execute("PRAGMA journal_mode = WAL")  # lets others read meanwhile
    db.executescript(SCHEMA)
    with acquired.Client() as cluster:
        while True:
            try:
                follow(db, cluster)
            except acquired.Fault as fault:
                if fault.kind != "conflict":
                    raise
                print("starting again:", fault, file=sys.stderr)  # the cursor is too old, or a backup was restored
                with db:
                    db.execute("DELETE FROM position")


if __name__ == "__main__":
    main()
