#!/bin/sh
# grants.sh: after setup.sh, a priced resource and three grants of 1000.00 USD with their cost codes.
set -e
{
	acquired resource create /resource/object-storage
	acquired resource create /resource/vm
	acquired price put docs/examples/plans.yaml
	for grant in a b c; do
		acquired account create /account/grant-$grant --asset USD
		acquired ledger transfer /account/bank /account/grant-$grant 1000.00
		acquired acl annotate /account/grant-$grant cost-code=4711-$grant
	done
} >/dev/null
echo "Created /account/grant-a, /account/grant-b and /account/grant-c"
