#!/bin/sh
# setup.sh: what many examples of the manual start from. The bank is the source of all money, and
# /account/centre and /account/cloud get the revenue of the sample plans.
set -e
{
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/centre --asset USD
	acquired account create /account/cloud --asset USD
	acquired account create /account/physics --asset USD
	acquired identity create /user/u1
	acquired project create /project/physics --manager /user/u1
} >/dev/null
echo "Created the asset USD, four accounts, /user/u1 and /project/physics"
