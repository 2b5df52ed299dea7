#!/bin/sh
# abacus-setup.sh: the plans of Cloud Foundry Abacus, a funded organization and a provider, on a
# development node whose data is in ./centre.
set -e
{
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/cloud --asset USD
	acquired role create /role/provider
	for resource in object-storage linux-container service; do
		acquired resource create $resource
		acquired permission grant /resource/$resource --op Meter --to /role/provider
		acquired permission grant /resource/$resource --op Read --to /role/provider --to /role/admin
	done
	acquired price put docs/examples/abacus.yaml
	acquired identity create /workload/provider --role /role/provider
	acquired identity create /user/ada --role /role/member
	acquired project create acme --manager /user/ada
	acquired allocation grant acme 1000 --from /account/bank --start -1d --end +365d
	acquired identity certificate /workload/provider --files centre --context-file provider.yaml
	acquired identity certificate /user/ada --files centre --context-file ada.yaml
} >/dev/null
echo "Created /project/acme, provider.yaml and ada.yaml"
