"""Submits a sweep, waits for it, downloads the results and prints the cost."""

import acquired
from acquired.types import JobSpec

with acquired.Client() as cluster:
    cluster.drive.op(steps=[acquired.types.FileStep(mkdir="/drive/demo/sweep/squares")])
    spec = JobSpec(
        queue="/queue/short", payer="/account/physics", array="1-20%5", time_limit_seconds=60,
        script=b"echo $((ACQUIRED_TASK * ACQUIRED_TASK)) >out/square", output="/drive/demo/sweep/squares",
    )
    sweep = cluster.finished(cluster.job.submit(jobs=[spec]).jobs[0].id, pause=0.5)
    files = cluster.download(spec.output, "squares")
    total = sum(int(file.read_text()) for file in files if file.name == "square")
    print(f"{sweep.outcome}: the squares add up to {total}, for {sweep.cost} {sweep.asset}")
