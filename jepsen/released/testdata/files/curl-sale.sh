# curl-sale.sh reserve NAME SECONDS starts a sale of /resource/llm, and keeps its id in the file sale-NAME.
# curl-sale.sh finish NAME [TOKENS] charges or releases it. Both print the response without the id.
if [ "$1" = reserve ]; then
	body='{"id":"'$2'","resource":"/resource/llm","authorization":"Bearer '$(cat buyer.key)'",
		"at_most":[{"name":"tokens","quantity":"200"}],"lifetime_seconds":"'$3'"}'
elif [ -n "$3" ]; then
	body='{"id":"'$(cat "sale-$2")'","measures":[{"name":"tokens","quantity":"'$3'"}]}'
else
	body='{"id":"'$(cat "sale-$2")'"}'
fi
response=$(sh curl.sh "usage/$1" -u "$(cat llm.key)" -d "$body")
echo "$response" | sed -n 's/.*"id": *"\([^"]*\)".*/\1/p' >"sale-$2"
echo "$response" | sed 's/"id": *"[^"]*"/"id":"ID"/'
