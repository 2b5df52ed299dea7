"""codes.py PRINCIPAL PASSWORD turns on two-factor login, and prints the recovery codes."""

import base64
import hmac
import os
import sys

import acquired

tls = {"ca": "ca/ca.crt", "server_name": "node.%s.acquired.internal" % os.environ["CLUSTER"]}
login = acquired.Client(**tls).call("identity/login-password", principal=sys.argv[1], password=sys.argv[2], lifetime_seconds=3600)
user = acquired.Client(token=login["token"], **tls)
codes = user.call("identity/new-codes")
# The cluster's clock is not this machine's when a recording is replayed.
now = int(login["expires_unix"]) - 3600
digest = hmac.digest(base64.b32decode(codes["secret"]), (now // 30).to_bytes(8, "big"), "sha1")
at = digest[-1] & 15
code = "%06d" % ((int.from_bytes(digest[at:at + 4], "big") & 0x7FFFFFFF) % 10**6)
print("\n".join(user.call("identity/set-codes", id=codes["id"], code=code)["recovery_codes"]))
