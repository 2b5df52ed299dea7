#!/usr/bin/env bash
# Ordinary programs: transactions in Go and Python, REST calls, scripts, checks with a limited key, and clients that validate with the OpenAPI description.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

testdata=$(realpath "$(dirname "$0")/testdata")

# new_key PRINCIPAL FLAG... prints a new access key.
new_key() { acquired identity access-key create "$@" -o json | jq -r '"\(.id):\(.secret)"'; }

# call KEY CALL JSON [CURL_FLAG...] prints the answer to a REST call, and keeps its HTTP status in the file status.
call() {
	curl -q -sS --noproxy '*' -u "$1" -H 'Content-Type: application/json' -d "$3" "${@:4}" -o answer.json -w '%{http_code}' "$ACQUIRED_URL/v1/$2" >status
	cat answer.json
}

# new_customer NAME creates a project, a queue and an empty account.
new_customer() {
	acquired project create "/project/$1" --manager /user/admin
	acquired account create "/account/$1" --asset USD
	acquired queue create "/queue/$1"
}

top_up() { acquired ledger transfer /account/bank "/account/$1" "$2"; }

# want_books CUSTOMER ALLOCATIONS BALANCE checks how many allocations a customer got, and what is left in the account.
want_books() {
	local allocations balance
	allocations=$(acquired allocation list "/project/$1" -o json | jq '.allocations | length')
	balance=$(acquired ledger balance "/account/$1" -o json | jq -r .balance)
	want "$allocations $balance" "$2 $3"
}

unset KEY
start_cluster
export ACQUIRED_URL=http://localhost:$((BASE_PORT + 4))
{
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/revenue --asset USD
	acquired acl clause /account --op Read --to /role/admin -o json
	acquired acl clause /account --op Spend --to /role/admin -o json
	acquired acl clause /queue --op Submit --to /role/admin -o json
	acquired identity create /user/reader --role /role/member
	acquired identity create /user/guest
	acquired acl mkdir /data/portal
	acquired acl mkdir /data/archive
} >/dev/null
admin_key=$(new_key /user/admin)
guest_key=$(new_key /user/guest)

# Transactions in Go. Each customer gets 100, and an allocation costs 10.

# go_shop SCENARIO ALLOCATIONS BALANCE runs a scenario of testdata/transactions, which it builds once, for a customer of that name.
go_shop() {
	[ -e "$WORK/transactions" ] || go build -C "$SOURCE" -o "$WORK/transactions" "$testdata/transactions/main.go"
	new_customer "$1"
	USER_KEY=$guest_key "$WORK/transactions" "$1" "$1"
	want_books "$@"
}

table go_shop <<'END'
# An order with a fee of 1 is previewed, committed, and retried with the same id.
previewed_order_is_paid_once | preview | 1 | 89.00
# An order is refused for funds, and committed with a new id after a top-up.
refused_order_succeeds_under_a_new_id | new-id | 1 | 90.00
# An order is refused for funds, and committed with a second id, with that id again, and with a third.
refused_order_is_granted_once_under_a_new_id | top-up | 1 | 90.00
# After a refused preview, an order succeeds, and is committed again with a new id and with its own.
refused_preview_does_not_allow_a_second_grant | redelivery | 1 | 90.00
# A standing order has steps without an id. After a refusal, it is committed for two periods, and the second is retried.
standing_order_is_granted_for_each_id | standing | 2 | 80.00
# A worker retries its refused order with new ids, after another has delivered it. The grant and its fee of 1 are paid once.
two_workers_deliver_an_order_once | workers | 1 | 89.00
# A guest's order is refused, and the retry has a new id but not her token. It must not run with the shop's permissions.
retry_does_not_drop_the_users_token | token | 0 | 100.00
END

# REST calls and scripts.

# payment ID AMOUNT prints a request for a transfer from the bank.
payment() { jq -nc --arg id "$1" --arg amount "$2" '{transfers: [{$id, debit: "/account/bank", credit: "/account/revenue", $amount}]}'; }

# order CUSTOMER FEE prints a transaction that grants an allocation of 10, and takes a fee under the customer's permanent id.
order() {
	cat <<-END
		{"steps": [
		{"@type": "acquired.v1.GrantAllocationRequest", "project": "/project/$1", "source": "/account/$1", "amount": "10",
		 "end_unix_nanos": "$(date -d '30 days' +%s)000000000"},
		{"@type": "acquired.v1.TransferRequest", "transfers": [{"id": "$1", "debit": "/account/$1", "credit": "/account/revenue", "amount": "$2"}]}]}
	END
}

# rest_order FEE ALLOCATIONS BALANCE KEY... sends the same order with each idempotency key, for a customer who has 100.
rest_order() {
	local key
	new_customer "$EXAMPLE"
	top_up "$EXAMPLE" 100
	order "$EXAMPLE" "$1" >order.json
	for key in "${@:4}"; do
		call "$admin_key" batch/transact @order.json -H "Idempotency-Key: $EXAMPLE-$key"
	done
	want_books "$EXAMPLE" "$2" "$3"
}

table rest_order <<'END'
# 100 - 10 - 2.
rest_retry_is_applied_once       | 2  | 1 | 88.00  | a | a
resent_order_is_granted_once     | 2  | 1 | 88.00  | a | b
# 10 + 95 is more than the customer has.
refused_fee_takes_back_the_grant | 95 | 0 | 100.00 | a
END

# Each order makes sure that the day pass is paid, and creates a folder. Both folders exist, and the pass costs 5 once.
old_payment_beside_new_work() {
	local folder
	new_customer "$EXAMPLE"
	top_up "$EXAMPLE" 100
	for folder in first second; do
		call "$admin_key" batch/transact @- --fail-with-body <<-END
			{"steps": [
			{"@type": "acquired.v1.TransferRequest", "transfers": [{"id": "$EXAMPLE", "debit": "/account/$EXAMPLE", "credit": "/account/revenue", "amount": "5"}]},
			{"@type": "acquired.v1.ChangeRequest", "changes": [{"create": {"path": "/data/$EXAMPLE/$folder", "parents": true}}]}]}
		END
	done
	want "$(acquired acl ls "/data/$EXAMPLE" -o json | jq '.nodes | length')" 2
	want_books "$EXAMPLE" 0 95.00
}
example old_payment_beside_new_work

# A portal sets a second address as it set the first. Mail goes there, unless the portal is told of a conflict.
changed_address_is_not_ignored() {
	local address=new@example.org
	acquired user add mover --email old@example.org
	call "$admin_key" acl/change '{"changes": [{"annotate": {"path": "/user/mover", "annotation": {"tag": "email", "text": "new@example.org"}}}]}'
	[ "$(cat status)" != 409 ] || address=old@example.org
	want "$(call "$admin_key" notify/contact '{"principal": "/user/mover"}' | jq -r .email)" $address
}
example changed_address_is_not_ignored

# An editor saves a clause that somebody has since replaced by a stricter one. Members must stay out.
stale_edit_does_not_restore_access() {
	acquired acl create /data/plan
	acquired acl clause /data/plan --op Read --to /role/member
	call "$admin_key" acl/describe '{"path": "/data/plan"}' |
		jq '.annotations[0] | {changes: [{annotate: {path: "/data/plan", annotation: ., if_version: .version}}]}' >edit.json
	acquired acl clause /data/plan --remove 1
	acquired acl clause /data/plan --op Read --to /role/admin
	call "$admin_key" acl/change @edit.json
	want "$(cat status) $(acquired acl who-can Read /data/plan --under /user/reader -o json | jq -c .principals)" '409 []'
}
example stale_edit_does_not_restore_access

# script_sees STATUS KIND COMMAND checks the exit status and the kind of error that the manual promises.
script_sees() {
	local status=0 words
	read -r -a words <<<"$3"
	acquired -o json "${words[@]}" 2>error.json || status=$?
	want "$status $(jq -r .error.kind error.json)" "$1 $2"
}

table script_sees <<'END'
script_sees_what_exists     | 1 | exists       | ledger create-asset USD --scale 2
script_sees_a_lack_of_funds | 1 | insufficient | ledger transfer /account/revenue /account/bank 1000000
script_sees_wrong_usage     | 2 | usage        | ledger transfer /account/bank
END

# A script adds up a statement's amounts: 100 - 12.50.
script_adds_up_a_csv_statement() {
	acquired account create /account/office --asset USD
	top_up office 100
	acquired ledger transfer /account/office /account/revenue 12.50
	acquired ledger statement /account/office -o csv | tr -d '\r' >statement.csv
	want "$(LC_ALL=C awk -F, 'NR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next } { sum += $at["amount"] } END { print sum }' statement.csv)" 87.5
}
example script_adds_up_a_csv_statement

# Transactions in Python.

# run_python ARGUMENT... runs a program with KEY or as the admin. It compiles the client once, outside the source tree.
run_python() {
	ACQUIRED_ACCESS_KEY=${KEY:-$admin_key} PYTHONPATH=$SOURCE/client/python PYTHONDONTWRITEBYTECODE='' PYTHONPYCACHEPREFIX=$WORK/bytecode python3 "$@"
}

# A program opens an account with 80.25, after a preview and with a retry. It then reads the balance as a Decimal.
python_opens_and_funds_an_account() {
	run_python - >balance <<-END
		from decimal import Decimal
		from acquired import Client, types
		funding = types.Transfer(id="laser", debit="/account/bank", credit="/account/laser", amount=Decimal("80.25"))
		steps = [types.OpenAccountRequest(path="/account/laser", asset="USD"), types.TransferRequest(transfers=[funding])]
		with Client() as cluster:
		    for dry_run in True, False, False:
		        cluster.transact(*steps, dry_run=dry_run, idempotency_key="laser")
		    print(repr(cluster.ledger.balance(path="/account/laser").balance))
	END
	want "$(cat balance)" "Decimal('80.25')"
}
example python_opens_and_funds_an_account

# A script passes both of its settings, and the token is blank. It calls with its key, not with the admin's in the environment.
python_with_a_blank_token_uses_its_key() {
	run_python - "$guest_key" >principal <<-END
		import sys
		from acquired import Client
		with Client(token="", access_key=sys.argv[1]) as cluster:
		    print(cluster.identity.whoami().principal)
	END
	want "$(cat principal)" /user/guest
}
example python_with_a_blank_token_uses_its_key

# The manual's advice on repeated_step. A day pass costs 5, and an order 10.

deliver() { run_python "$testdata/deliver.py" "$@"; }

# Two orders share a pass and a job, and each arrives twice: 100 - 5 - 2 * 10.
orders_that_share_a_pass_are_delivered_once() {
	new_customer optics
	top_up optics 100
	for order in 1 2 1 2; do
		deliver optics $order
	done >said
	want "$(xargs <said)" 'delivered delivered done done'
	want_books optics 2 75.00
}
example orders_that_share_a_pass_are_delivered_once

# The money suffices for the pass but not for the order, which succeeds after a top-up: 8 + 20 - 5 - 10.
pass_is_paid_once_if_the_order_is_refused() {
	new_customer botany
	top_up botany 8
	want "$(deliver botany 1 || echo refused)" refused
	top_up botany 20
	deliver botany 1
	want_books botany 1 13.00
}
example pass_is_paid_once_if_the_order_is_refused

# The account is empty at the day's first order, which is sent again after a top-up: 100 - 5 - 10.
order_succeeds_after_its_pass_was_refused() {
	new_customer geology
	want "$(deliver geology 1 || echo refused)" refused
	top_up geology 100
	deliver geology 1
	want_books geology 1 85.00
}
example order_succeeds_after_its_pass_was_refused

# The day's jobs are cancelled, and then the first order arrives again, and a new one: 100 - 5 - 2 * 10.
cancelled_jobs_do_not_repeat_or_drop_an_order() {
	new_customer zoology
	top_up zoology 100
	deliver zoology 1
	acquired job list --queue /queue/zoology -o json | jq -r '.jobs[].id' >ids
	want "$(wc -l <ids)" 2
	xargs -n 1 "$PROGRAM" job cancel <ids
	want "$(deliver zoology 1) $(deliver zoology 2)" 'done delivered'
	want_books zoology 2 75.00
}
example cancelled_jobs_do_not_repeat_or_drop_an_order

# Two orders with a fee of 1 each arrive twice, all at the same time: 100 - 5 - 2 * 11.
simultaneous_orders_are_delivered_once() {
	new_customer ecology
	top_up ecology 100
	for order in 1 2 1 2; do
		deliver ecology $order --fee >>said &
	done
	wait
	want "$(sort said | xargs)" 'delivered delivered done done'
	want_books ecology 2 73.00
}
example simultaneous_orders_are_delivered_once

# Checks with a limited key. Members may read all of /data, and the portal's key covers only /data/portal.

# new_portal sets portal_key.
new_portal() {
	acquired identity create "/workload/$EXAMPLE" --role /role/admin
	portal_key=$(new_key "/workload/$EXAMPLE" --under /data/portal --under /user)
}

# question USER PATH prints the request for a check of Read.
question() { jq -nc --arg user "/user/$1" --arg path "$2" '{principal: $user, operation: "Read", path: $path}'; }

# A portal compares whole answers, so a yes and a true no within the limits must have no further field.
answers_within_the_limits_keep_their_fields() {
	new_portal
	want "$(call "$portal_key" acl/check "$(question reader /data/portal)" | jq -cS .)" '{"allowed":true,"visible":true}'
	want "$(call "$portal_key" acl/check "$(question guest /data/portal)" | jq -cS .)" '{"allowed":false,"visible":true}'
}
example answers_within_the_limits_keep_their_fields

# The reader may read the archive, so a bare "no" would be false.
no_outside_the_limits_names_its_reason() {
	new_portal
	want "$(call "$portal_key" acl/check "$(question reader /data/archive)" | jq '.allowed or .reason == "key_limit"')" true
}
example no_outside_the_limits_names_its_reason

# A Python portal filters a list, with one path outside the limits and one that does not exist.
list_is_filtered_despite_a_path_outside() {
	new_portal
	KEY=$portal_key run_python - >allowed <<-END
		import acquired
		paths = ["/data/archive", "/data/portal", "/data/portal/none"]
		print(*acquired.Client().acl.check_many(principal="/user/reader", paths=paths, operations=["Read"]).allowed)
	END
	want "$(cat allowed)" '0 1 0'
}
example list_is_filtered_despite_a_path_outside

# A script reads the last two columns of a check's CSV, and takes status 1 for no.
script_reads_a_no_from_csv_and_status() {
	local status=0
	new_portal
	ACQUIRED_AUTH_TOKEN=$portal_key acquired acl check Read /data/archive --principal /user/guest -o csv >answer.csv || status=$?
	want "$status $(tail -n 1 answer.csv | tr -d '\r' | cut -d, -f4-)" '1 false,false'
}
example script_reads_a_no_from_csv_and_status

# A file browser hides a folder if its capabilities are not found, and shows the others.
capabilities_outside_are_not_found() {
	new_portal
	call "$portal_key" acl/capabilities '{"path": "/data/archive"}'
	want "$(cat status) $(jq -r .details.path answer.json)" '404 /data/archive'
	call "$portal_key" acl/capabilities '{"path": "/data/portal"}'
	want "$(cat status)" 200
}
example capabilities_outside_are_not_found

# The OpenAPI description.

need python3-jsonschema /usr/bin/python3 -c 'import jsonschema'
curl -q -fsS --noproxy '*' -o "$WORK/openapi.json" "$ACQUIRED_URL/v1/openapi.json"

# validate CALL PART prints whether standard input is a valid request, or a valid answer with that HTTP status.
validate() { echo "$1 $2 $(tr -d '\n')" | /usr/bin/python3 "$testdata/validate.py" "$WORK/openapi.json"; }

# record CALL JSON [STATUS] makes a call with KEY or as the admin, and adds its answer to the file answers.
record() {
	local answer
	answer=$(call "${KEY:-$admin_key}" "$1" "$2")
	echo "$1: $answer"
	[ "$(<status)" = "${3:-200}" ]
	echo "$1 ${3:-200} ${answer//$'\n'/}" >>answers
}

record_payments() {
	record ledger/open-account "{\"path\": \"/account/$EXAMPLE\", \"asset\": \"USD\"}"
	record ledger/transfer "$(payment "$EXAMPLE" 12.50)"
	record ledger/balance '{"path": "/account/revenue"}'
	record ledger/accounts '{"under": "/account/bank"}'
	record ledger/lookup "{\"ids\": [\"$EXAMPLE\"]}"
	record ledger/balance '{"path": "/account/none"}' 404
}

record_projects() {
	local name=$EXAMPLE-p
	new_customer "$name"
	top_up "$name" 100
	record batch/transact "$(order "$name" 1)"
	record project/add-member "{\"project\": \"/project/$name\", \"principal\": \"/user/reader\"}"
	record allocation/list "{\"project\": \"/project/$name\"}"
	record job/submit "{\"jobs\": [{\"queue\": \"/queue/$name\", \"command\": [\"true\"]}]}"
	record job/list "{\"queue\": \"/queue/$name\"}"
}

record_checks() {
	record acl/check "$(question reader /data/portal)"
	record acl/check "$(question guest /data/portal)"
	record acl/check-many '{"paths": ["/data/portal", "/data/portal/none"], "operations": ["Read"]}'
}

record_rules() {
	record identity/whoami '{}'
	record acl/change "{\"changes\": [{\"create\": {\"path\": \"/data/$EXAMPLE\"}}]}"
	record acl/describe '{"path": "/data"}'
	record acl/explain "$(question guest /data/portal)"
}

# The guest indeed may not read the archive, so "no" is the true answer.
record_limited_checks() {
	new_portal
	KEY=$portal_key record_checks
	KEY=$portal_key record acl/check "$(question guest /data/archive)"
	KEY=$portal_key record acl/check-many '{"principal": "/user/guest", "paths": ["/data/portal", "/data/archive"], "operations": ["Read"]}'
}

# client_accepts DESCRIPTION CLIENT TOPIC... validates real answers. A strict client obeys its description, and a tolerant one ignores added fields.
client_accepts() {
	local topic
	for topic in "${@:3}"; do
		"record_$topic"
	done
	/usr/bin/python3 "$testdata/validate.py" "$1" --client "$2" <answers >verdict
	want "$(cat verdict)" valid
}

example real_answers_are_valid client_accepts "$WORK/openapi.json" strict payments projects checks rules
example answers_to_checks_are_valid client_accepts "$WORK/openapi.json" strict limited_checks

# Clients that were generated from the last release. TestRecord saves its description.
for description in "$testdata"/openapi/*.json.xz; do
	release=$(basename "$description" .json.xz)
	example "tolerant_${release}_client_accepts_all" client_accepts "$description" tolerant payments projects checks rules
	example "tolerant_${release}_client_accepts_limited_checks" client_accepts "$description" tolerant limited_checks
	for topic in payments projects checks limited_checks rules; do
		example "strict_${release}_client_accepts_$topic" client_accepts "$description" strict $topic
	done
done

# A later release adds a field to every object of an answer. That is valid, but a wrong type is not.
added_fields_are_valid() {
	call "$admin_key" ledger/accounts '{"under": "/account"}'
	want "$(jq 'walk(if type == "object" then .added = "1" else . end)' answer.json | validate ledger/accounts 200)" valid
	want "$(jq '.accounts[0].path = 7' answer.json | validate ledger/accounts 200)" invalid
}
example added_fields_are_valid

# A client's validator finds a misspelt option of a payment before it is sent.
misspelt_option_is_invalid() {
	want "$(payment typo 1 | validate ledger/transfer request)" valid
	want "$(payment typo 1 | jq '.dryrun = true' | validate ledger/transfer request)" invalid
}
example misspelt_option_is_invalid

# A client's validator finds a misspelt field in a transfer, whose schema is also part of answers.
misspelt_payment_is_invalid() {
	want "$(payment typo 1 | jq '.transfers[0].descripton = "rent"' | validate ledger/transfer request)" invalid
}
example misspelt_payment_is_invalid

# A client's validator finds a misspelt field in a job, whose schema is also part of answers.
misspelt_job_is_invalid() {
	local request='{"jobs": [{"queue": "/queue/short", "command": ["true"]}]}'
	want "$(validate job/submit request <<<"$request")" valid
	want "$(jq '.jobs[0].timelimit_seconds = 600' <<<"$request" | validate job/submit request)" invalid
}
example misspelt_job_is_invalid
