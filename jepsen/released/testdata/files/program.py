"""program.py N is written against the Python client of this release. N differs from run to run."""

import os
import sys

import acquired

n = int(sys.argv[1])
tls = {"ca": "ca/ca.crt", "server_name": "node.%s.acquired.internal" % os.environ["CLUSTER"]}
with open("rosa.key") as file:
    rosa = acquired.Client(access_key=tuple(file.read().strip().split(":", 1)), **tls)

before = rosa.balance("/account/sun")
for _ in range(2):
    print(rosa.transfer("/account/sun", "/account/cloud", "2.50", id="python-%d" % n))
print("moved", before - rosa.balance("/account/sun"))
try:
    rosa.transfer("/account/sun", "/account/cloud", 9999)
except acquired.Fault as refusal:
    print(refusal.kind, refusal.status, refusal.details["path"])
print("members", *(m["principal"] for m in rosa.pages("project/members", "members", project="/project/sun", limit=1)))

job = rosa.submit("/queue/short", "true", project="/project/sun", time_limit_seconds=600)
rosa.call("job/cancel", ids=[job])
print(rosa.wait(job, 0.1)["outcome"])
rosa.close()

# Stored passwords and recovery codes still log people in.
stranger = acquired.Client(**tls)
with open("recovery-codes") as file:
    code = file.read().split()[n]
for principal, extra in ("/user/rosa", {}), ("/user/tomas", {"code": code}):
    token = stranger.call("identity/login-password", principal=principal, password="correct horse battery staple", **extra)["token"]
    print(acquired.Client(token=token, **tls).call("identity/whoami")["principal"])
