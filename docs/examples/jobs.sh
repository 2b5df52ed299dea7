#!/bin/sh
# jobs.sh: a queue whose jobs cost 0.01 USD and 0.05 USD for an hour of a core, and an account that can pay.
set -e
{
	acquired ledger create-asset USD --scale 2
	acquired ledger open-account /account/bank --asset USD --overdraft unlimited
	acquired ledger open-account /account/centre --asset USD
	acquired ledger open-account /account/physics --asset USD
	acquired ledger transfer /account/bank /account/physics 100.00 --id welcome-physics
	acquired resource create /resource/cluster
	acquired price put "$(dirname "$0")/plan.yaml"
	acquired job create-queue /queue/short --resource /resource/cluster --plan basic --max-time 4h
} >/dev/null
echo "/queue/short takes jobs, /account/physics has 100.00 USD"
