#!/bin/sh
# people.sh NAME...: people, each with an account that only its owner can read and spend from.
set -e
acquired ledger balance /account/bank >/dev/null
for name; do
	{
		acquired user add "$name" --role member
		acquired account create "/account/$name" --asset USD --for "$name"
		acquired ledger transfer /account/bank "/account/$name" 100.00 --id "welcome-$name"
	} >/dev/null
	echo "$name has 100.00 USD"
done
