#!/bin/sh
# jobs.sh: a queue whose jobs cost 0.01 USD and 0.05 USD for an hour of a core, and an account that can pay.
set -e
{
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/centre --asset USD
	acquired account create /account/physics --asset USD
	acquired ledger transfer /account/bank /account/physics 100.00 --id welcome-physics
	acquired resource create /resource/cluster
	acquired price put "$(dirname "$0")/plan.yaml"
	acquired queue create /queue/short --resource /resource/cluster --plan basic --max-time 4h
} >/dev/null
echo "/queue/short takes jobs, /account/physics has 100.00 USD"
