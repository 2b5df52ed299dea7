#!/usr/bin/env bash
# Uploads to folders and buckets, and the tests that `drive store put` and `cluster doctor` run on them.
# Most examples share one node and one MinIO. Each has its own store, tier, drive and bucket, all named $NAME.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

readonly large=$((17 << 20)) # above 16 MiB, a file is uploaded in parts

# store_example NAME [COMMAND...] is like example. Afterwards the example's bucket works again, so that
# doctor finds nothing in later ones.
store_example() {
	NAME=store-$(cksum <<<"$1" | cut -d ' ' -f 1)
	DRIVE=/drive/lab/$NAME
	example "$@"
	repair
}

create_drive() { acquired drive create "$DRIVE" --tier "$NAME" "$@"; }

# use_folder [FLAG...] registers a folder store, and creates a drive in it.
use_folder() {
	acquired drive store put "$NAME" --folder "$@"
	create_drive
}

random_file() { head -c "$2" /dev/urandom >"$1"; }

# small_tree creates the directory tree, with the kinds of file that a results folder has.
small_tree() {
	mkdir -p tree/run1
	touch tree/done tree/run1/stderr
	echo 'a,b' | tee tree/table.csv >tree/run1/table.csv
	random_file 'tree/run1/image 1.raw' 300000
	ln -s run1 tree/latest
	ln -s run1/table.csv tree/current.csv
}

# want_tree checks that the drive has exactly the directory tree, and that its store has nothing else.
want_tree() {
	rm -rf fetched
	acquired drive get "$DRIVE/" fetched/
	want "$(diff -r --no-dereference tree fetched)" ''
	want_clean_scrub
}

put_tree() { acquired drive put tree/ "$DRIVE" "$@"; }

want_clean_scrub() {
	acquired drive scrub "$NAME" --read -o json >scrub.json
	want "$(jq -c '.findings // []' scrub.json)" '[]'
}

# upload_through_link FILE... sends files of the tree as a guest does, in one request each.
upload_through_link() {
	local link file
	link=$(acquired drive link "$DRIVE" --write | grep -om1 'http[^ ]*')
	for file; do
		curl -fsS --noproxy '*' --cacert "$WORK/cluster/ca.crt" -T "tree/$file" "${link%/}/$file"
	done
}

# s3 METHOD PATH [CURL_ARGUMENT...] calls MinIO itself, and not the gateway.
s3() {
	curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u examples:examples-secret \
		-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -X "$1" "http://127.0.0.1:$MINIO_PORT/$2" "${@:3}"
}

start_minio() {
	reserve_ports
	MINIO_PORT=$FIRST_PORT GATEWAY_PORT=$((FIRST_PORT + 1))
	mkdir -p "$WORK/minio/data" "$WORK/gateway"
	(umask 077 && echo examples examples-secret >"$WORK/minio/key")
	background minio env HOME="$WORK/minio" MINIO_ROOT_USER=examples MINIO_ROOT_PASSWORD=examples-secret MINIO_BROWSER=off MINIO_UPDATE=off \
		MINIO_KMS_SECRET_KEY="examples:$(head -c 32 /dev/urandom | base64)" \
		minio server --quiet --address "127.0.0.1:$MINIO_PORT" "$WORK/minio/data"
	background gateway python3 "$ROOT/jepsen/released/ordinary/testdata/faulty_gateway.py" "$GATEWAY_PORT" "$MINIO_PORT" "$WORK/gateway"
	eventually s3 PUT first-bucket 2>/dev/null
	eventually curl -fs --noproxy '*' "http://127.0.0.1:$GATEWAY_PORT/minio/health/live"
}

put_bucket() { acquired drive store put "$NAME" --s3 "http://127.0.0.1:$GATEWAY_PORT" --bucket "$NAME" --key-file "$WORK/minio/key" "$@"; }

# use_bucket [FLAG...] registers a new bucket, and creates a drive in it. The flag --relay is the drive's.
use_bucket() {
	local flag store_flags=() drive_flags=()
	for flag; do
		if [ "$flag" = --relay ]; then drive_flags+=("$flag"); else store_flags+=("$flag"); fi
	done
	s3 PUT "$NAME"
	put_bucket "${store_flags[@]}"
	create_drive "${drive_flags[@]}"
}

# fault KIND PATTERN makes the gateway fail for the example's bucket. faulty_gateway.py lists the kinds.
fault() { echo "$1 $2" >>"$WORK/gateway/$NAME.faults"; }
repair() { rm -f "$WORK/gateway/$NAME.faults"; }
want_response_was_lost() { want "$(grep '^lose' "$WORK/gateway/$NAME.faults")" ''; }

# These match the requests that store a file of a drive, and that join the parts of a large one.
readonly file_put='^PUT (?!.*/(probe/|acquired\.json))' join_parts='^POST (?!.*/probe/).*uploadId='

objects() { s3 GET "$NAME?list-type=2" | grep -o '<Key>[^<]*'; }
versions() { s3 GET "$NAME?versions=" | grep -o '<Key>[^<]*'; }
folder_files() { find "$folders/$NAME" -type f | sort; }

# A busy machine can make doctor find a late answer.
doctor_passes() { eventually acquired cluster doctor; }

# run_doctor writes the findings about the example's store to the file findings. It fails if an answer was late.
run_doctor() {
	"$PROGRAM" cluster doctor >doctor.txt 2>&1 || true
	grep -F "$NAME" doctor.txt >findings || true
	! grep -qE 'did not (answer|finish)' doctor.txt
}

# help_mentions TEXT COMMAND... refuses an example at once in a release that lacks the feature.
help_mentions() { acquired "${@:2}" --help | grep -F "$1"; }

# own_cluster NODES creates a cluster for one example, without starting it.
own_cluster() {
	reserve_ports
	acquired cluster init own --nodes "$1" --base-port "$FIRST_PORT"
	# shellcheck disable=SC2034 # lib.sh has exported it
	ACQUIRED_CONTEXT=$PWD/own/operator.context
}

start_own_node() { background "$NAME-$1" "$PROGRAM" agent --config "$PWD/own/$1/agent.yaml"; }

# stop_last_program stops the program that background has started last.
stop_last_program() {
	local pid
	pid=$(tail -n 1 "$WORK/pids")
	kill "$pid"
	wait "$pid" || true
}

create_lab() {
	acquired user add pi --role member
	acquired project create lab --manager pi
}

need 'curl, MinIO and python3' hash curl minio python3
start_cluster
start_minio
create_lab >"$WORK/setup.log"
readonly folders=$WORK/cluster/node1/data/files

# Uploads to folders

# The administrator has put the store on another disk, and left a link in files.folder.
folder_is_reached_through_a_link() {
	mkdir -p disk2 "$folders"
	ln -s "$PWD/disk2" "$folders/$NAME"
	use_folder
	small_tree
	put_tree
	want_tree
	want "$(find disk2 -type f -size 300000c | wc -l)" 1
}
store_example folder_is_reached_through_a_link

encrypted_folder_keeps_links_and_empty_files() {
	use_folder --encrypt
	small_tree
	put_tree
	want_tree
}
store_example encrypted_folder_keeps_links_and_empty_files

copy_outlives_its_destroyed_twin() {
	use_folder
	small_tree
	acquired drive create "$DRIVE-draft" --tier "$NAME"
	acquired drive put tree "$DRIVE-draft/"
	put_tree
	acquired drive destroy "$DRIVE-draft/tree" --yes
	acquired drive store garbage "$NAME" --free --yes
	want_tree
}
store_example copy_outlives_its_destroyed_twin

four_uploads_share_a_folder() {
	local task file pid pids=()
	use_folder
	for task in 1 2 3 4; do
		mkdir -p tree/$task
		for file in {1..10}; do echo "result $file" >"tree/$task/$file"; done
		acquired drive put tree/$task "$DRIVE/" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid"; done
	want_tree
}
store_example four_uploads_share_a_folder

# large_file_is_replaced SETUP... uploads a checkpoint again, unchanged and then with other bytes of the same size.
large_file_is_replaced() {
	"$@"
	mkdir tree
	random_file tree/checkpoint $large
	put_tree
	put_tree --checksum
	random_file tree/checkpoint $large
	put_tree --checksum
	want_tree
}
store_example large_file_is_replaced_in_a_folder large_file_is_replaced use_folder

guest_sends_an_empty_file_to_a_folder() {
	use_folder
	mkdir tree
	touch tree/empty
	echo notes | tee tree/notes >tree/copy
	upload_through_link empty notes copy
	want_tree
}
store_example guest_sends_an_empty_file_to_a_folder

# Uploads to buckets

tree_reaches_a_bucket() {
	use_bucket "$@"
	small_tree
	put_tree
	want_tree
}
store_example tree_goes_directly_to_a_bucket tree_reaches_a_bucket
store_example tree_is_relayed_to_an_encrypted_bucket tree_reaches_a_bucket --relay --encrypt
store_example large_file_is_replaced_in_a_bucket large_file_is_replaced use_bucket

# response_is_lost PATTERN SIZE [FLAG...]: the store has done the work, so the upload succeeds and is stored once.
response_is_lost() {
	use_bucket "${@:3}"
	mkdir tree
	random_file tree/data "$2"
	fault lose "$1"
	put_tree
	want_response_was_lost
	want_tree
	want "$(objects | grep -cv acquired.json)" 1
}
store_example direct_upload_loses_its_response response_is_lost "$file_put" 5000
store_example relayed_empty_file_loses_its_response response_is_lost "$file_put" 0 --relay
store_example large_encrypted_upload_loses_its_response response_is_lost "$join_parts" $large --encrypt

# curl does not retry, so the node has to recognize its own object.
guest_upload_loses_its_response() {
	use_bucket --encrypt
	mkdir tree
	random_file tree/scan 2000000
	fault lose "$file_put"
	upload_through_link scan
	want_response_was_lost
	want_tree
}
store_example guest_upload_loses_its_response

# interrupt_large_upload leaves all parts of a file in the bucket, but no file in the drive.
interrupt_large_upload() {
	use_bucket "$@"
	mkdir tree
	random_file tree/checkpoint $large
	fault deny "$join_parts"
	background "$NAME-put" "$PROGRAM" drive put tree/ "$DRIVE"
	eventually grep -qP "$join_parts" "$WORK/gateway/$NAME.requests"
	stop_last_program
	repair
}

sent_parts() { grep -P "$file_put" "$WORK/gateway/$NAME.requests" | grep -c partNumber; }

repeated_upload_sends_no_part_again() {
	local sent
	interrupt_large_upload
	sent=$(sent_parts)
	put_tree
	want "$(sent_parts)" "$sent"
	want_tree
}
store_example repeated_upload_sends_no_part_again

file_changes_before_its_upload_is_repeated() {
	interrupt_large_upload --relay
	random_file tree/checkpoint $large
	put_tree
	want_tree
}
store_example file_changes_before_its_upload_is_repeated

# new_gateway_refuses_conditions [FLAG...]: the site puts a gateway in front of a bucket that is in use.
new_gateway_refuses_conditions() {
	use_bucket "$@"
	small_tree
	acquired drive put tree/table.csv "$DRIVE/"
	fault no-condition .
	put_tree
	want_tree
}
store_example new_gateway_refuses_direct_conditions new_gateway_refuses_conditions
store_example new_gateway_refuses_relayed_conditions new_gateway_refuses_conditions --relay

# The tests of store put and doctor

# tests_leave_nothing LIST SETUP... checks that doctor changes nothing that LIST prints.
tests_leave_nothing() {
	local before garbage
	"${@:2}"
	small_tree
	put_tree
	before=$("$1")
	garbage=$(acquired drive store garbage "$NAME")
	doctor_passes
	want "$("$1" | diff <(echo "$before") -)" ''
	want "$(acquired drive store garbage "$NAME")" "$garbage"
	want_clean_scrub
}
store_example doctor_leaves_nothing_in_an_encrypted_folder tests_leave_nothing folder_files use_folder --encrypt
store_example doctor_leaves_nothing_in_a_bucket tests_leave_nothing objects use_bucket --prefix site/drives/

use_versioned_bucket() {
	s3 PUT "$NAME"
	s3 PUT "$NAME?versioning=" -d '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
	put_bucket
	create_drive
}
store_example doctor_leaves_nothing_in_a_versioned_bucket tests_leave_nothing versions use_versioned_bucket

read_only_bucket_is_registered_once_repaired() {
	s3 PUT "$NAME"
	fault deny '^(PUT|POST|DELETE) '
	want_refusal 'AccessDenied|denied' put_bucket
	repair
	put_bucket >answer 2>&1
	want "$(grep -i 'test upload' answer)" ''
	want "$(objects)" '<Key>acquired.json'
}
store_example read_only_bucket_is_registered_once_repaired

# A store for datasets holds no drives, so nothing has to write to it.
doctor_accepts_a_read_only_dataset_store() {
	s3 PUT "$NAME"
	fault deny '^(PUT|POST|DELETE) '
	acquired drive store put "$NAME" --s3 "http://127.0.0.1:$GATEWAY_PORT" --key-file "$WORK/minio/key"
	doctor_passes
}
store_example doctor_accepts_a_read_only_dataset_store

# The site takes the permission to delete from its key, as a guard against ransomware. Uploads still work.
doctor_accepts_a_key_that_cannot_delete() {
	local before
	use_bucket
	fault deny '^DELETE |^POST .*[?&]delete'
	small_tree
	put_tree
	before=$(objects)
	eventually run_doctor
	want "$(objects | diff <(echo "$before") - | cat findings -)" ''
}
store_example doctor_accepts_a_key_that_cannot_delete

doctor_finds_a_bucket_that_became_read_only() {
	use_bucket
	fault deny '^(PUT|POST|DELETE) '
	eventually run_doctor
	[ -s findings ] || want "$(cat doctor.txt)" "a finding about $NAME"
	repair
	doctor_passes
}
store_example doctor_finds_a_bucket_that_became_read_only

# The second node lacks the mount. doctor must name it, and write nothing to its bare mount point.
doctor_finds_a_node_without_the_folder() {
	help_mentions 'folder stores' cluster doctor
	own_cluster 2
	start_own_node node1
	start_own_node node2
	eventually acquired acl load own/universe.yaml
	mkdir unmounted
	acquired drive store put "$NAME" --folder
	stop_last_program
	printf 'files:\n  folder: %s\n' "$PWD/unmounted" >>own/node2/agent.yaml
	start_own_node node2
	eventually doctor_names node2
	want "$(grep -c node1 findings)" 0
	want "$(find unmounted -mindepth 1)" ''
}
doctor_names() { run_doctor && grep -q "$1" findings; }
store_example doctor_finds_a_node_without_the_folder

# Moving the only voter pauses deletions. Test objects must not wait for the end of that pause.
tests_leave_nothing_while_deletions_are_paused() {
	local address
	help_mentions deletions cluster resume
	own_cluster 1
	start_own_node node1
	eventually acquired acl load own/universe.yaml
	s3 PUT "$NAME"
	put_bucket
	stop_last_program
	address=$(sed -n 's/^listen: //p' own/node1/agent.yaml)
	sed -i "s/$address/127.0.0.1:$((FIRST_PORT + 30))/" own/node1/agent.yaml own/operator.context
	start_own_node node1
	eventually doctor_reports_a_pause
	put_bucket
	eventually run_doctor
	want "$(grep 'test upload' findings)" ''
	want "$(objects)" '<Key>acquired.json'
	acquired cluster resume --yes
	doctor_passes
}
doctor_reports_a_pause() { run_doctor && grep -qi 'paused' doctor.txt; }
store_example tests_leave_nothing_while_deletions_are_paused
