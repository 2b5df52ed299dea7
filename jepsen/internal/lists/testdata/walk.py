"""Reads [call, field, request] from each line, and prints how many items the client's two iterators yield."""

import json
import keyword
import signal
import sys
import traceback
from typing import Iterator

import operator_client


def count(items: Iterator[object]) -> int:
    """Returns -1 after an error. An endless list of empty pages never yields, so only an alarm can stop it."""
    signal.alarm(120)
    try:
        return sum(1 for _ in items)
    except Exception:
        traceback.print_exc()
        return -1
    finally:
        signal.alarm(0)


with operator_client.connect() as cluster:
    for line in sys.stdin:
        call, field, request = json.loads(line)
        service, method = call.replace("-", "_").split("/")
        typed = getattr(getattr(cluster, service), "iter_" + method)
        arguments = {name + "_" if keyword.iskeyword(name) else name: value for name, value in request.items()}
        counts = {"Python iter": count(typed(**arguments)), "Python pages": count(cluster.pages(call, field, **request))}
        print(json.dumps(counts), flush=True)
