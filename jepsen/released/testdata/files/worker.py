"""worker.py takes a job and leaves it running. With the argument complete, it finishes that job."""

import json
import os
import sys

import acquired

tls = {"ca": "ca/ca.crt", "server_name": "node.%s.acquired.internal" % os.environ["CLUSTER"]}
with open("rosa.key") as file:
    rosa = acquired.Client(access_key=tuple(file.read().strip().split(":", 1)), **tls)

if sys.argv[1:] == ["complete"]:
    with open("taken.json") as file:
        job = json.load(file)
    rosa.call("job/complete", id=job["id"], token=job["token"])
else:
    size = {"core_thousandths": 1000, "memory_mib": 8192}
    worker = rosa.call("job/join", queues=["/queue/long"], size=size, lease_seconds=7 * 86400, host="rack1")["worker"]
    job, = rosa.call("job/take", worker=worker, free=size)["jobs"]
    with open("taken.json", "w") as file:
        json.dump(job, file)
