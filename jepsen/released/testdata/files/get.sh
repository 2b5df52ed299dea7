# get.sh PATH [ARGUMENT...] requests a path of the HTTPS port, and prints the response and its HTTP status.
path=$1
shift
curl -sL -w '\n%{http_code}\n' --noproxy '*' --cacert ca/ca.crt --connect-to "::${ACQUIRED_URL#https://}" \
	"$@" "https://node.$CLUSTER.acquired.internal$path"
