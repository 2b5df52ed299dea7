"""billing.py uses the calls that format 4 added to the Python client."""

import os

import acquired

tls = {"ca": "ca/ca.crt", "server_name": "node.%s.acquired.internal" % os.environ["CLUSTER"]}
with open("rosa.key") as file:
    rosa = acquired.Client(access_key=tuple(file.read().strip().split(":", 1)), **tls)

for credit in rosa.usage.credit(project="/project/nova", resource="/resource/lab", amount="0.50", reason="a power cut").credits:
    print("credited", credit.account, credit.amount, credit.asset)
rosa.usage.set_member_cap(project="/project/course", member="/user/una", amount="45.00")
for cap in rosa.usage.iter_member_caps(project="/project/course", member="/user/una"):
    print("cap", cap.member, cap.cap, cap.used)
for job in rosa.usage.iter_slurm_jobs(project="/project/course", all=True):
    print("job", job.id, job.state, job.cost)
