#!/bin/sh
# month.sh: after setup.sh and grants.sh, an open month with two problems. Physics has used more than
# its budget, and one record has failed because it names a project that does not exist.
set -e
now=$(date -u +%Y-%m-%dT%H:%M:%SZ)

# submit ID PROJECT CALLS TIME
submit() {
	acquired usage submit - <<END
{"id":"$1","project":"$2","resource":"/resource/object-storage","plan":"basic","instance":"bucket-7","end":"$4","measures":{"heavy_api_calls":$3}}
END
}

{
	acquired project payer set /project/physics --account /account/physics --resource /resource --most 600.00 --start 2026-01-01
	acquired ledger transfer /account/bank /account/physics 2000.00
	submit e-1 /project/physics 4200 "$now"
	submit test-1 /project/test 1 "$now" 2>&1 | grep no-project
	acquired usage settle /project/physics
} >/dev/null
echo "Reported this month's usage of /project/physics"
