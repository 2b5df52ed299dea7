"""sales.py ID sells with the Python client, as the service /resource/llm."""

import os
import sys

import acquired

tls = {"ca": "ca/ca.crt", "server_name": "node.%s.acquired.internal" % os.environ["CLUSTER"]}
with open("llm.key") as file:
    service = acquired.Client(access_key=tuple(file.read().strip().split(":", 1)), **tls)
with open("buyer.key") as file:
    buyer = "Bearer " + file.read().strip()

for tokens in 100, 1000000:
    try:
        with service.sale("/resource/llm", id="%s-%d" % (sys.argv[1], tokens), authorization=buyer, at_most={"tokens": tokens}) as sale:
            sale.finish({"tokens": 7})
            print("sold")
    except acquired.Fault as fault:
        print("refused with", acquired.refusal(fault)[0])
