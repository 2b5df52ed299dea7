#!/usr/bin/env bash
# Ordinary access set-ups on the starter tree, where members may read /data. Each example has users, roles and data of its own.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

# run ARGUMENT... runs a command. There and in access files, @ stands for the example's name.
run() { acquired "${@//@/$EXAMPLE}"; }

# new_site [NODE...] loads an access file with four people and these further nodes. Eve is a visitor, who has no role.
new_site() {
	local nodes=(
		'/role/@/lab:'
		'/role/@/trained:'
		'/user/@/ada: {roles: [/role/member, /role/@/lab, /role/@/trained]}'
		'/user/@/ben: {roles: [/role/member, /role/@/lab]}'
		'/user/@/cy: {roles: [/role/member, /role/@/trained]}'
		'/user/@/eve:'
		'/data/@/set:'
		"$@"
	)
	echo nodes: >site.yaml
	printf '  %s\n' "${nodes[@]//@/$EXAMPLE}" >>site.yaml
	acquired acl load site.yaml
}

# new_project creates a project that Ada manages, with Ben as a member.
new_project() {
	new_site
	run project create /project/@ --manager /user/@/ada --member /user/@/ben
}

# want_allowed OPERATION PATH NAMES checks which of the example's people have a permission.
want_allowed() {
	run acl who-can "$1" "$2" --under /user/@ -o json >allowed.json
	want "$(jq -r '[.principals[] | split("/")[-1]] | sort | join(" ")' allowed.json)" "$3"
}

want_readers() { want_allowed Read /data/@/set "$1"; }

# run_all COMMAND... runs commands whose arguments are separated by spaces.
run_all() {
	local command words
	for command; do
		read -r -a words <<<"$command"
		run "${words[@]}"
	done
}

start_cluster
acquired drive store put hot --folder >/dev/null

# readers_by_file NAMES NODE...
readers_by_file() {
	new_site "${@:2}"
	want_readers "$1"
}

# Ada and Ben are in the lab. Ada and Cy are trained.
table readers_by_file <<'END'
members_read_by_default        | ada ben cy
either_role_is_enough          | ada ben cy | /data/@/: {clauses: [{allow: Read, to: [/role/@/lab, /role/@/trained]}]} | /user/@/di: {roles: /role/member}
both_roles_are_required        | ada        | /data/@/: {clauses: [{allow: Read, to: [[/role/@/lab], [/role/@/trained]]}]}
local_clause_spares_the_data   | ada ben cy | /data/@/: {clauses: [{allow: Read, to: /role/@/lab, local: true}]}
hidden_folder_is_not_readable  | ada ben    | /data/@/: {clauses: [{allow: View, to: /role/@/lab}]}
embargo_holds_until_its_end    | ada ben    | /data/@/: {clauses: [{allow: Read, to: /role/@/lab, end: 2200-01-01T00:00:00Z, end_widens: true}]}
role_of_a_directory_covers_all | ada ben cy eve | /user/@/: {roles: /role/member}
# Di has left, and Flo has not begun.
roles_count_only_in_their_term | ada ben cy | /user/@/di: {roles: [{role: /role/member, end: 2001-01-01T00:00:00Z}]} | /user/@/flo: {roles: [{role: /role/member, start: 2200-01-01T00:00:00Z}]}
private_folder_with_a_guest    | ada ben eve | /data/@/: {clauses: [{allow: Read, to: /role/@/lab, default: true}], grants: [{allow: Read, to: /user/@/eve}]}
END

# end_in_a_file TIME TIME_IN_UTC
end_in_a_file() {
	new_site "/user/@/di: {roles: [{role: /role/member, end: $1}]}"
	want "$(run acl describe /user/@/di -o json | jq -r '.annotations[].end')" "$2"
}

table end_in_a_file <<'END'
end_in_a_local_zone        | 2200-06-30T18:00:00+02:00 | 2200-06-30T16:00:00Z
end_with_a_space           | 2200-06-30 18:00:00+00:00 | 2200-06-30T18:00:00Z
end_with_a_compact_offset  | 2200-06-30T18:00:00+0000  | 2200-06-30T18:00:00Z
END

# readers_after NAMES COMMAND...
readers_after() {
	new_site
	run_all "${@:2}"
	want_readers "$1"
}

table readers_after <<'END'
visitor_gets_a_role_for_a_week | ada ben cy eve | role grant /role/member /user/@/eve --end +7d
revoked_role_ends_access       | ada            | acl clause /data/@ --op Read --to /role/@/lab | role revoke /role/@/lab /user/@/ben
renamed_user_keeps_access      | ada benno cy   | acl mv /user/@/ben benno
reused_login_inherits_nothing  | ada cy         | user rm /user/@/ben | user add /user/@/ben
allow_admits_a_second_group    | ada ben cy     | acl clause /data/@ --op Read --to /role/@/lab | acl allow /data/@ --op Read --to /role/@/trained --to /role/member
grant_admits_a_visitor         | ada ben cy eve | permission grant /data/@ --op Read --to /user/@/eve --end +7d
grant_does_not_waive_training  | ada cy         | acl clause /data/@ --op Read --to /role/@/trained | permission grant /data/@/set --op Read --to /role/@/lab
denial_excludes_one_member     | ada cy         | permission deny /data/@ --op Read --to /user/@/ben
END

# project_after OPERATION PATH NAMES COMMAND...
project_after() {
	new_project
	run_all "${@:4}"
	want_allowed "$1" "$2" "$3"
}

table project_after <<'END'
clause_follows_the_membership | Read  | /data/@/set   | ada cy      | acl clause /data/@ --op Read --to /role/in/@/+member | project member add @ /user/@/cy | project member rm @ /user/@/ben
guest_writes_the_drive        | Write | /drive/@/raw  | ada ben eve | drive create /drive/@/raw | project member add @ /user/@/eve --end +30d
deputy_administers_too        | Admin | /project/@    | ada ben     | project deputy add @ /user/@/ben
former_manager_loses_admin    | Admin | /project/@    | ben         | project change @ --manager /user/@/ben
head_administers_a_subproject | Admin | /project/@/a  | ada cy      | project create /project/@/a --manager /user/@/cy
END

# log_in NAME lets `as "$EXAMPLE"` act as that person.
log_in() { run identity certificate "/user/@/$1" --files "$WORK/cluster" --context-file "$WORK/@.context"; }

# Ada founds a group as the head, and is confirmed as its manager. She keeps it when Ben becomes the head.
former_head_keeps_her_group() {
	new_project
	log_in ada
	as "$EXAMPLE" project create "/project/$EXAMPLE/flies" --manager "/user/$EXAMPLE/ada"
	run project change @/flies --manager /user/@/ada
	run project change @ --manager /user/@/ben
	want_allowed Admin /project/@/flies 'ada ben'
}
example former_head_keeps_her_group

# An admin means the project's members. Ben gains access, unless the command is refused.
role_for_a_project_is_not_ignored() {
	local readers='ada ben cy'
	new_project
	run acl clause /data/@ --op Read --to /role/@/trained
	run role grant /role/@/trained /project/@ || readers='ada cy'
	want_readers "$readers"
}
example role_for_a_project_is_not_ignored

# A token would last 30 minutes, but states a membership that ends within 20.
token_expires_with_the_membership() {
	new_project
	log_in cy
	run acl annotate /data/@/set 'data-info={"delegatedAttributes":["/role/in/@/+member"]}'
	run project member add @ /user/@/cy --end +20m
	as "$EXAMPLE" identity delegate "/data/$EXAMPLE/set" -o json >token.json
	want "$(jq '.token | split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d | fromjson | .exp - .iat < 21 * 60' token.json)" true
}
example token_expires_with_the_membership

# The command that `acl allow` prints leaves the lab as the only readers again.
allow_is_taken_back() {
	local undo
	new_site '/data/@/: {clauses: [{allow: Read, to: /role/@/lab}]}'
	run acl allow /data/@ --op Read --to /role/@/trained --to /role/member >said 2>&1
	undo=$(grep -o 'acquired acl .*' said)
	xargs "$PROGRAM" <<<"${undo#acquired }"
	want_readers 'ada ben'
}
example allow_is_taken_back

# reloaded_dump NAMES FIELDS MISTAKE FLAG dumps a folder with these fields, and loads the dump after a mistaken command.
reloaded_dump() {
	new_site "/data/@/: $2"
	run acl dump /data/@ >dump.yaml
	run_all "$3"
	acquired acl load dump.yaml "$4"
	want_readers "$1"
}

table reloaded_dump <<'END'
merge_restores_a_clause      | ada ben    | {clauses: [{allow: Read, to: /role/@/lab}]} | acl clause /data/@ --remove 1 | --merge
replace_drops_a_later_clause | ada ben    | {clauses: [{allow: Read, to: /role/@/lab}]} | acl clause /data/@/set --op Read --nobody | --replace
dump_has_grants_and_denials  | ada cy eve | {grants: [{allow: Read, to: /user/@/eve}], denials: [{deny: Read, to: /user/@/ben}]} | permission deny /data/@ --op Read --to /user/@/ben --remove | --replace
END

# new_drive PATH creates a drive with the file result.txt.
new_drive() {
	echo 42 >result.txt
	run drive create "$1"
	run drive put result.txt "$1"
}

# Eve reads the file that Ben has shared with her, until he leaves the project.
share_ends_when_its_creator_leaves() {
	local share
	new_project
	new_drive /drive/@/raw
	log_in ben
	share=$(as "$EXAMPLE" drive share "/drive/$EXAMPLE/raw" --with "/user/$EXAMPLE/eve" -o json | jq -er '.id // .share.id')
	run identity certificate /user/@/eve --files "$WORK/cluster" --context-file eve.context
	want "$(acquired --context eve.context drive get "share:$share/result.txt" -)" 42
	run project member rm @ /user/@/ben
	want_refusal share acquired --context eve.context drive get "share:$share/result.txt" -
}
example share_ends_when_its_creator_leaves

# try_key KEY METHOD PROJECT prints whether a key may do that with the project's file.
try_key() {
	local status
	status=$(curl -q -sS --noproxy '*' -u "$1" -X "$2" -o answer -w '%{http_code}' "http://localhost:$((BASE_PORT + 4))/drive/$3/raw/result.txt")
	case $status in
	2??) echo yes ;;
	401 | 403 | 404) echo no ;;
	*) echo "$status" ;;
	esac
}

# key_reaches ANSWERS FLAG [COMMAND] checks whether Ben's key reads a file of the project, reads one of his other project, and removes the first.
key_reaches() {
	local key
	new_project
	run project create /project/@-other --manager /user/@/ben
	new_drive /drive/@/raw
	new_drive /drive/@-other/raw
	key=$(run identity access-key create /user/@/ben "$2" -o json | jq -r '"\(.id):\(.secret)"')
	run_all "${@:3}"
	want "$(try_key "$key" GET "$EXAMPLE") $(try_key "$key" GET "$EXAMPLE-other") $(try_key "$key" DELETE "$EXAMPLE")" "$1"
}

table key_reaches <<'END'
key_loses_a_former_project | no yes no  | --expires=+90d | project member rm @ /user/@/ben
key_of_a_disabled_user     | no no no   | --expires=+90d | user disable /user/@/ben
key_for_one_project        | yes no yes | --under=/project/@
read_only_key              | yes yes no | --read-only
END
