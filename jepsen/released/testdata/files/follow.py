"""follow.py ID follows a balance, and sees a transfer change it."""

import os
import sys
from decimal import Decimal

import acquired
from acquired import types

with open("rosa.key") as file:
    key_id, secret = file.read().strip().split(":", 1)
rosa = acquired.Client(access_key=(key_id, secret), ca="ca/ca.crt", server_name=f"node.{os.environ['CLUSTER']}.acquired.internal")

balances = rosa.follow(rosa.ledger.balance, path="/account/sun")
before = next(balances).balance
transfer = types.Transfer(id=f"followed-{sys.argv[1]}", debit="/account/sun", credit="/account/cloud", amount=Decimal(1))
rosa.ledger.transfer(transfers=[transfer])
after = next(answer.balance for answer in balances if answer.balance != before)
print("the balance fell by", before - after)
