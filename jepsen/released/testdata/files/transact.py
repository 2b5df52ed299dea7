"""transact.py ID previews a transaction, commits it, and sends one that is refused."""

import os
import sys
from decimal import Decimal

import acquired
from acquired import types


def payment(name: str, amount: int) -> types.TransferRequest:
    transfer = types.Transfer(id=f"{name}-{sys.argv[1]}", debit="/account/sun", credit="/account/cloud", amount=Decimal(amount))
    return types.TransferRequest(transfers=[transfer])


with open("rosa.key") as file:
    key_id, secret = file.read().strip().split(":", 1)
rosa = acquired.Client(access_key=(key_id, secret), ca="ca/ca.crt", server_name=f"node.{os.environ['CLUSTER']}.acquired.internal")

for dry_run in True, False:
    rosa.transact(payment("deposit", 1), payment("fee", 2), dry_run=dry_run)
    print("balance", rosa.call("ledger/balance", path="/account/sun")["balance"])
try:
    rosa.transact(payment("small", 1), payment("large", 1000000))
except acquired.Fault as fault:
    print("refused at step", fault.details["step"])
