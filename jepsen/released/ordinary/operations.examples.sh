#!/usr/bin/env bash
# An operator's ordinary days: changes of the leader while a client writes, runs of the Ansible role, reads on an idle cluster and SAML logins.
# The first two share three nodes.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

readonly nodes=(node1 node2 node3)

# at NODE ARGUMENT... runs a command with a context that has only that node's address.
at() { acquired --context "$WORK/$1.context" "${@:2}"; }

write_context() {
	local address
	address=$(sed -n 's/^listen: //p' "$WORK/cluster/$1/agent.yaml")
	sed "/^ *- 127\.0\.0\.1:/{/$address\$/!d}" "$ACQUIRED_CONTEXT" >"$WORK/$1.context"
	chmod 600 "$WORK/$1.context"
}

# is_healthy INDEX succeeds if there is a leader, and three healthy voters have applied that index.
is_healthy() {
	acquired cluster status -o json >status.json &&
		jq -e --argjson index "$1" '.leader != "" and
			([.nodes[] | select(.healthy and .suffrage == "voter" and .version != "" and .applied >= $index)] | length == 3)' status.json >/dev/null
}

# wait_until_caught_up waits until all three voters are healthy and have applied the same writes.
wait_until_caught_up() {
	eventually is_healthy 0
	eventually is_healthy "$(jq '[.nodes[].applied] | max' status.json)"
}

leader() {
	wait_until_caught_up
	jq -r .leader status.json
}

# after NODE prints the next node, in a circle.
after() { echo "node$((${1#node} % 3 + 1))"; }

# The pid of nodeN is line N of $WORK/pids.
pid_of() { sed -n "${1#node}p" "$WORK/pids"; }

# stop NODE SIGNAL
stop() {
	kill "-$2" "$(pid_of "$1")"
	tail --pid "$(pid_of "$1")" -s 0.1 -f /dev/null
}

# start NODE replaces the old pid, which another process may get.
start() {
	"$PROGRAM" agent --config "$WORK/cluster/$1/agent.yaml" >>"$WORK/$1.log" 2>&1 </dev/null &
	sed -i "${1#node}s/.*/$!/" "$WORK/pids"
}

# while_stopped NODE SIGNAL COMMAND... and while_paused NODE COMMAND... bring the node back even if the command fails.
while_stopped() (
	stop "$1" "$2"
	stopped=$1
	trap 'start "$stopped"' EXIT
	"${@:3}"
)

while_paused() (
	paused=$(pid_of "$1")
	trap 'kill -CONT "$paused"' EXIT
	kill -STOP "$paused"
	"${@:2}"
)

# folder prints the directory below /data that belongs to this example.
folder() { echo "/data/${PWD##*/}"; }

# write NODE NAME creates a directory through a node, and records the acknowledgement.
# An earlier attempt that timed out may have created it.
write() {
	at "$1" acl mkdir "$(folder)/$2" --parents || at "$1" acl ls "$(folder)/$2" || return
	echo "$2" >>acknowledged
}

# start_writer keeps writing through each node in turn, until the example checks the writes or ends.
start_writer() {
	touch writing
	trap 'rm -f writing; wait' EXIT
	(
		count=0
		while [ -e writing ]; do
			count=$((count + 1))
			write "${nodes[count % 3]}" "steady$count" || true
		done
	) &
	writer=$!
	eventually test -s acknowledged
}

# want_all_writes_everywhere reads each node's own copy, and then compares their hashes.
want_all_writes_everywhere() {
	local node
	rm writing
	wait "$writer"
	want "$(find "$WORK/cluster" -name quarantine)" ''
	wait_until_caught_up
	for node in "${nodes[@]}"; do
		want "$(at "$node" cluster status -o json | jq -r .node)" "$node"
		at "$node" acl ls "$(folder)" --read any | sed -n 's|.* \(.*\)/$|\1|p' >"$node.names"
		want "$node lacks: $(grep -vxFf "$node.names" acknowledged)" "$node lacks: "
	done
	acquired cluster hash
}

start_cluster 3
disown -a # or Bash reports a killed node among the outcomes
for node in "${nodes[@]}"; do write_context "$node"; done

# The leadership goes round twice. The first write of each term is at once readable at the former leader.
handovers_keep_every_write() {
	local old new turn
	start_writer
	for turn in {1..6}; do
		old=$(leader)
		new=$(after "$old")
		acquired cluster transfer-leader "$new"
		write "$(after "$new")" "turn$turn"
		want "$(at "$old" acl ls "$(folder)" | grep -c "turn$turn")" 1
	done
	want_all_writes_everywhere
}
example handovers_keep_every_write

# The leader crashes, the others go on, and it comes back.
killed_leader_rejoins() {
	local old
	old=$(leader)
	start_writer
	while_stopped "$old" KILL eventually write "$(after "$old")" meanwhile
	eventually write "$old" afterwards
	want_all_writes_everywhere
}
example killed_leader_rejoins

# The leader's machine freezes until another node leads. When it resumes, it must not answer from its old state.
paused_leader_resumes() {
	local old
	old=$(leader)
	start_writer
	while_paused "$old" eventually write "$(after "$old")" meanwhile
	want "$(at "$old" acl ls "$(folder)" | grep -c meanwhile)" 1
	write "$old" afterwards
	want_all_writes_everywhere
}
example paused_leader_resumes

# hand_over_and_write NODE
hand_over_and_write() {
	eventually write "$1" old-term
	eventually at "$1" cluster transfer-leader "$1"
	eventually write "$1" new-term
}

# A follower is down during a handover, so its last entry is of an earlier term than the leader's.
restarted_follower_catches_up_across_terms() {
	local follower
	follower=$(after "$(leader)")
	start_writer
	while_stopped "$follower" TERM hand_over_and_write "$(after "$follower")"
	eventually write "$follower" afterwards
	want_all_writes_everywhere
}
example restarted_follower_catches_up_across_terms

# A follower freezes during a handover, and then finds the requests of both leaders waiting.
paused_follower_hears_from_two_leaders() {
	local follower
	follower=$(after "$(leader)")
	start_writer
	while_paused "$follower" hand_over_and_write "$(after "$follower")"
	eventually write "$follower" afterwards
	want_all_writes_everywhere
}
example paused_follower_hears_from_two_leaders

# probe NODE prints the answer to a gRPC health check without a credential or a service name, in hexadecimal.
probe() {
	local address name
	address=$(sed -n 's/^listen: //p' "$WORK/cluster/$1/agent.yaml")
	name=node.$(sed -n 's/^cluster: //p' "$ACQUIRED_CONTEXT").acquired.internal
	head -c 5 /dev/zero | # the frame of an empty message
		curl -q -sS --noproxy '*' --http2 --cacert "$WORK/cluster/ca/ca.crt" --connect-to "::$address" \
			-H 'Content-Type: application/grpc' --data-binary @- "https://$name/grpc.health.v1.Health/Check" |
		od -An -tx1 | tr -d ' '
}

# A load balancer's default gRPC probe keeps all nodes in its pool, and not only the leader.
grpc_probe_passes_on_every_node() {
	local node serving=00000000020801 # a frame of two bytes: field 1 is SERVING
	wait_until_caught_up
	for node in "${nodes[@]}"; do
		want "$node $(probe "$node")" "$node $serving"
	done
}
example grpc_probe_passes_on_every_node

# Reads on an idle cluster. Each example has a cluster of its own, whose nodes compact their log every second.

# own ARGUMENT... runs a command on the example's cluster.
own() { acquired --context own/operator.context "$@"; }

start_own() {
	"$PROGRAM" agent --config "own/$1/agent.yaml" >>"$1.log" 2>&1 </dev/null &
	echo $! >"$1.pid"
}

stop_own() {
	kill "$(cat "$1.pid")"
	wait "$(cat "$1.pid")"
}

# is_compacted succeeds once a node has logged a compaction that reaches the last write.
is_compacted() {
	local compacted
	compacted=$(sed -n 's/.*"snapshot complete up to" index=//p' node*.log | sort -n | tail -n 1)
	own cluster status --read any -o json | jq -e "[.nodes[] | select(.healthy).applied] | min <= ${compacted:-0}"
}

has_voters() { own cluster status --read any -o json | jq -e "[.nodes[] | select(.healthy and .suffrage == \"voter\")] | length == $1"; }

# start_own_cluster NODES starts a cluster with the directory /data/first.
start_own_cluster() {
	local node
	export ACQUIRED_LIMITS_SNAPSHOT_BYTES=1 ACQUIRED_LIMITS_TRAILING_ENTRIES=1 ACQUIRED_LOG_LEVEL=debug
	reserve_ports
	acquired cluster init own --nodes "$1" --base-port "$FIRST_PORT"
	trap 'jobs -pr | xargs -r kill; wait' EXIT
	for node in own/node*; do start_own "${node##*/}"; done
	eventually has_voters "$1"
	eventually own acl load own/universe.yaml
	own acl mkdir /data/first
	eventually is_compacted
}

# add_own NUMBER adds a node.
add_own() {
	own cluster join "node$1" --files own
	start_own "node$1"
}

# want_own_reads NAMES NODE... expects a latest read at each node to list these directories.
want_own_reads() {
	local node
	for node in "${@:2}"; do
		sed "/^ *- 127\.0\.0\.1:/{/$(sed -n 's/^listen: //p' "own/$node/agent.yaml")\$/!d}" own/operator.context >"$node.context"
		chmod 600 "$node.context"
		acquired --context "$node.context" acl ls /data --read latest >listed
		want "$node: $(sed -n 's|.* \(.*\)/$|\1|p' listed | xargs)" "$node: $1"
	done
}

# One node grows to three.
idle_cluster_reads_after_growing() {
	start_own_cluster 1
	add_own 2
	add_own 3
	eventually has_voters 3
	eventually is_compacted
	want_own_reads first node1 node2 node3
}
example idle_cluster_reads_after_growing

# Three nodes shrink to one.
idle_cluster_reads_after_shrinking() {
	start_own_cluster 3
	own cluster leave node3
	own cluster leave node2
	eventually is_compacted
	want_own_reads first node1
}
example idle_cluster_reads_after_shrinking

# The only node is restarted twice.
idle_node_reads_after_restarts() {
	start_own_cluster 1
	for _ in 1 2; do
		stop_own node1
		start_own node1
		eventually has_voters 1
		want_own_reads first node1
	done
}
example idle_node_reads_after_restarts

# The leadership goes round, and each term adds an entry that is no write.
idle_cluster_reads_after_handovers() {
	local node
	start_own_cluster 3
	for node in "${nodes[@]}"; do
		eventually own cluster transfer-leader "$node"
	done
	want_own_reads first "${nodes[@]}"
}
example idle_cluster_reads_after_handovers

# A backup is restored, and then a node is added. Neither node may list the directory that the restore dropped.
idle_cluster_reads_after_a_restore() {
	start_own_cluster 1
	own cluster snapshot save backup.tar
	own acl mkdir /data/second
	own cluster snapshot restore backup.tar --yes
	want_own_reads first node1
	add_own 2
	eventually has_voters 2
	eventually is_compacted
	want_own_reads first node1 node2
}
example idle_cluster_reads_after_a_restore

PATH=$PATH:/opt/acquired-ci/bin
need 'both versions of Ansible' hash ansible-playbook ansible-playbook-newest

# The role only reads the version of its package.
mkdir -p "$WORK/package/DEBIAN"
printf '%s\n' 'Package: acquired' 'Version: 1.0.0' 'Architecture: all' >"$WORK/package/DEBIAN/control"
dpkg-deb --nocheck --build "$WORK/package" "$WORK/acquired.deb" >"$WORK/package.log" 2>&1

# play TASK_FILE CLUSTER_DIR [FLAG...] runs one task file for node1 with Debian's Ansible and with the newest, and prints
# how each ended. ./machine stands for /var/lib/acquired. The output of both goes to play.log.
play() {
	local ansible
	ls "$SOURCE/cmd/acquired/packaging/ansible/roles" >&2
	printf '%s\n' '[defaults]' 'interpreter_python = /usr/bin/python3' "remote_tmp = $PWD/tmp" \
		"roles_path = $SOURCE/cmd/acquired/packaging/ansible/roles" '[connection]' 'pipelining = true' >ansible.cfg
	cat >play.yaml <<-END
		- {hosts: all, connection: local, gather_facts: false, tasks: [import_role: {name: acquired, tasks_from: $1}]}
	END
	for ansible in ansible-playbook ansible-playbook-newest; do
		if env -i PATH="$PATH" HOME="$PWD" LC_ALL=C.UTF-8 ANSIBLE_CONFIG="$PWD/ansible.cfg" "$ansible" -i 127.0.0.1, play.yaml \
			-e "acquired_node=node1 acquired_cluster_dir=$2 acquired_node_dir=$PWD/machine/node1" \
			-e "acquired_package=$WORK/acquired.deb acquired_command=$PROGRAM" "${@:3}" </dev/null >>play.log 2>&1; then
			echo passed
		else
			echo failed
		fi
	done | paste -sd ' '
	cat play.log >&2
}

# copy_node_files DIRECTORY
copy_node_files() {
	mkdir -p "$1/node1"
	cp "$WORK"/cluster/node1/{agent.yaml,*.key,*.crt} "$1/node1"
}

# install_node leaves ./machine as the role does after it has copied the keys of ./centre.
install_node() {
	copy_node_files centre
	copy_node_files machine
	(cd machine/node1 && sha256sum -- *.crt *.key >copied.sha256)
}

new_key() { head -c 32 /dev/urandom | base64 >"$1"; }

# The first run finds no directory on the machine, so the key check has nothing to compare.
key_check_accepts_a_new_machine() {
	copy_node_files centre
	play check "$PWD/centre" >ended
	want "$(cat ended)" 'passed passed'
}
example key_check_accepts_a_new_machine

# The operator has put a new gossip key into the cluster directory, and previews the run with --check.
key_check_accepts_a_rotation_from_the_cluster_directory() {
	install_node
	new_key centre/node1/gossip.key
	play check "$PWD/centre" --check >ended
	want "$(cat ended)" 'passed passed'
}
example key_check_accepts_a_rotation_from_the_cluster_directory

# A key was rotated by hand on the machine. The files after it in the list are unchanged, and must not hide that.
key_check_refuses_to_undo_a_rotation() {
	install_node
	new_key machine/node1/gossip.key
	play check "$PWD/centre" >ended
	want "$(cat ended)" 'failed failed'
	want "$(grep -c '^fatal.*machine/node1/gossip.key differs' play.log)" 2
}
example key_check_refuses_to_undo_a_rotation

# The sealing key is the last in the list, and is never replaced, although the role has copied it.
key_check_refuses_another_sealing_key() {
	install_node
	new_key centre/node1/sealing.key
	play check "$PWD/centre" >ended
	want "$(cat ended)" 'failed failed'
	want "$(grep -c '^fatal.*machine/node1/sealing.key differs' play.log)" 2
}
example key_check_refuses_another_sealing_key

# All three nodes are healthy.
wait_passes_a_healthy_cluster() {
	play wait "$WORK/cluster" >ended
	want "$(cat ended)" 'passed passed'
}
example wait_passes_a_healthy_cluster

# Another node is down, so it is not safe to restart this one. The role gives up at its timeout, and does not retry.
wait_fails_while_another_node_is_down() {
	while_stopped node3 TERM play wait "$WORK/cluster" -e acquired_timeout=3s >ended
	want "$(cat ended), $(grep -c RETRYING play.log) retries" 'failed failed, 0 retries'
	want "$(grep -c '^fatal.*node3' play.log)" 2
}
example wait_fails_while_another_node_is_down

# Logins through SimpleSAMLphp. Each example has a provider of its own, and a console at a fixed address.

need SimpleSAMLphp test -d /usr/share/simplesamlphp/www
need 'PHP and OpenSSL' hash php openssl

browse() { curl -q -sSL --noproxy '*' -b cookies -c cookies "$@"; }

# field NAME prints a hidden field of page.html.
field() { sed -n "s/.*name=\"$1\" value=\"\([^\"]*\)\".*/\1/p" page.html | sed 's/&amp;/\&/g'; }

# saml_login SETTINGS [EDIT] expects rosa to get a session. SETTINGS is a jq expression for how the provider treats the
# service, and EDIT is a sed script for the provider's other files.
saml_login() {
	local console address certificate
	reserve_ports
	console=http://localhost:$((FIRST_PORT + 4))
	trap 'jobs -pr | xargs -r kill; wait; [ ! -e idp/started ] || sh "$ROOT/jepsen/estate/scripts/stop.sh" idp' EXIT
	acquired cluster init own --nodes 1 --base-port "$FIRST_PORT"
	sed -i "s|local_console: true|url: $console|" own/node1/agent.yaml
	start_own node1
	sh "$ROOT/jepsen/estate/scripts/saml.sh" idp $((FIRST_PORT + 10)) "$console"
	eventually own acl load own/universe.yaml
	own identity source put uni --saml "http://127.0.0.1:$((FIRST_PORT + 10))/saml2/idp/metadata.php" --into /user/uni --create
	certificate=$(browse "$console/saml/metadata" | grep -m 1 -oP 'X509Certificate[^>]*>\K[^<]+' | sed -n 1p)
	jq -n --arg certificate "$certificate" "$1" >idp/service.json
	sed -i "${2:-}" idp/config.php idp/metadata/saml20-idp-hosted.php

	address=$(browse -o page.html -w '%{url_effective}' "$console/login/uni")
	browse -o page.html -d username=rosa -d password=rosa-password --data-urlencode "AuthState=$(field AuthState)" "${address%%\?*}"
	browse -o answer.html --data-urlencode "SAMLResponse=$(field SAMLResponse)" --data-urlencode "RelayState=$(field RelayState)" "$console/saml/acs"
	browse -o me.html "$console/me"
	own identity source try uni || true # it says why a login failed
	grep -F '/user/uni/rosa@example.org, logged in' me.html
}

table saml_login <<'END'
saml_login_with_a_signed_response      | {"saml20.sign.assertion": false}
saml_login_with_a_signed_assertion     | {"saml20.sign.response": false}
saml_login_with_an_encrypted_assertion | {"saml20.sign.response": false, "assertion.encryption": true, certData: $certificate}
saml_login_with_an_encrypted_name_id   | {"nameid.encryption": true, certData: $certificate}
saml_login_with_a_persistent_name_id   | {NameIDFormat: "urn:oasis:names:tc:SAML:2.0:nameid-format:persistent", "simplesaml.nameidattribute": "urn:oid:0.9.2342.19200300.100.1.1"}
saml_login_with_a_short_session        | {"assertion.lifetime": 60} | s/'timezone'/'session.duration' => 60, &/
saml_login_for_two_audiences           | {audience: ["https://portal.example.org"]}
END
