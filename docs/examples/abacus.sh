# abacus.sh FILE [ORGANIZATION [PLAN]]: writes three usage documents of Cloud Foundry Abacus, of this moment.
now=$(date +%s)000
for time in $((now - 2)) $((now - 1)) "$now"; do
	cat <<END
{"start":$time,"end":$time,"organization_id":"${2:-us:42}","space_id":"dev","resource_id":"object-storage","plan_id":"${3:-standard}","resource_instance_id":"0b39","consumer_id":"app:1","measured_usage":[{"measure":"storage","quantity":1073741824},{"measure":"light_api_calls","quantity":1000},{"measure":"heavy_api_calls","quantity":100}]}
END
done >"$1"
