"""Calls the method of the client that each line of the input names, and prints its result and CPU time."""

from __future__ import annotations

import json
import operator
import os
import sys
import time

import acquired
from acquired._messages import encode_within_json


def call(cluster: acquired.Client, method: str, arguments: dict[str, object], preconditions: list[str] | None) -> dict[str, object]:
    for precondition in preconditions or []:
        index, path = precondition.split()
        cluster = cluster.if_unchanged(int(index), path)
    function = operator.attrgetter(method)(cluster)
    before = time.process_time_ns()
    try:
        result = function(**arguments)
    except acquired.Fault as fault:
        return {"fault": str(fault), "nanoseconds": time.process_time_ns() - before}
    used = time.process_time_ns() - before
    return {"result": encode_within_json(result), "nanoseconds": used}


def main() -> None:
    with acquired.Client(access_key=os.environ["ACQUIRED_ACCESS_KEY"]) as cluster:
        for line in sys.stdin:
            print(json.dumps(call(cluster, **json.loads(line))), flush=True)


main()
