# curl.sh CALL [ARGUMENT...] makes a REST call, and prints the response and its HTTP status.
call=$1
shift
curl -s -w '\n%{http_code}\n' --noproxy '*' --cacert ca/ca.crt --connect-to "::${ACQUIRED_URL#https://}" \
	-H 'Content-Type: application/json' "$@" "https://node.$CLUSTER.acquired.internal/v1/$call"
