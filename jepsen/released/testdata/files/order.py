"""order.py ID pays for an order twice, and sends its payment once more beside a step that has no id."""

import os
import sys
from decimal import Decimal

import acquired
from acquired import types

with open("rosa.key") as file:
    key_id, secret = file.read().strip().split(":", 1)
rosa = acquired.Client(access_key=(key_id, secret), ca="ca/ca.crt", server_name=f"node.{os.environ['CLUSTER']}.acquired.internal")

transfer = types.Transfer(id=f"paid-order-{sys.argv[1]}", debit="/account/sun", credit="/account/cloud", amount=Decimal(1))
payment = types.TransferRequest(transfers=[transfer])
for _ in range(2):
    print("repeated", rosa.transact(payment).repeated)
try:
    rosa.transact(payment, types.GrantPermissionRequest(path="/project/sun", operations=["Read"], to=["/user/vera"]))
except acquired.Fault as fault:
    print("refused as", fault.kind, "after step", fault.details["repeated_step"])
