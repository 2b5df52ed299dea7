#!/usr/bin/env bash
# Backups and restores, and what they do to files and access. The examples share one node with a folder store.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

save() { acquired cluster snapshot save "$1"; }
restore() { acquired cluster snapshot restore "$1" --yes; }
restore_access() { acquired cluster snapshot restore "$1" --yes --revive-access; }

# Each example has one file, which is named after it.
upload() { echo "$1" | acquired drive put - "/drive/lab/data/$EXAMPLE"; }
download() { acquired drive get "/drive/lab/data/$EXAMPLE" -; }

new_key() { acquired identity access-key create /user/pi -o json | jq -r .id; }

# want_keys ID COUNT checks how often a key is listed.
want_keys() {
	acquired identity access-key list /user/pi >keys
	want "$(grep -cF "$1" keys)" "$2"
}

start_cluster
{
	acquired drive store put main --folder
	add_user pi
	acquired project create lab --manager pi
	acquired drive create /drive/lab/data
} >"$WORK/setup.log"

# Saving a backup requires no permission but Backup, and doctor finds nothing afterwards.
backup_user_satisfies_doctor() {
	add_user nightly
	acquired permission grant / --op Backup --to /user/nightly
	as nightly cluster backup backups
	acquired cluster snapshot inspect backups/*.tar
	acquired cluster doctor
}
example backup_user_satisfies_doctor

before_tar_undoes_a_restore() {
	upload first
	save backup.tar
	upload second
	save before.tar
	restore backup.tar
	want "$(download)" first
	restore before.tar
	want "$(download)" second
}
example before_tar_undoes_a_restore

# The runbook advises this after "outcome unknown".
same_backup_restores_twice() {
	upload first
	save backup.tar
	upload second
	restore backup.tar
	restore backup.tar
	want "$(download)" first
}
example same_backup_restores_twice

# An upload after a restore must not take the object of a dropped upload.
upload_after_a_restore_keeps_dropped_content() {
	save backup.tar
	upload dropped
	save before.tar
	restore backup.tar
	upload later
	want "$(download)" later
	restore before.tar
	want "$(download)" dropped
}
example upload_after_a_restore_keeps_dropped_content

# The operator went back too far. Both keys are in the later snapshot, and one was revoked after it.
later_point_after_before_tar_keeps_a_revocation() {
	local kept revoked
	save early.tar
	kept=$(new_key)
	revoked=$(new_key)
	save later.tar
	acquired identity access-key rm /user/pi "$revoked"
	save before.tar
	restore early.tar
	restore before.tar
	restore later.tar
	want_keys "$kept" 1
	want_keys "$revoked" 0
}
example later_point_after_before_tar_keeps_a_revocation

restore_prints_the_command_for_a_lost_denial() {
	local -a words
	acquired acl mkdir /data/trial
	acquired permission grant /data/trial --op Read --to /role/member
	save backup.tar
	acquired permission deny /data/trial --op Read --to /user/pi
	restore_access backup.tar >answer
	acquired acl check Read /data/trial --principal /user/pi
	read -r -a words < <(grep '^ *acquired permission deny /' answer) || want "$(cat answer)" 'a command that repeats the denial'
	acquired "${words[@]:1}"
	echo '{"principal":"/user/pi","operation":"Read","path":"/data/trial"}' >question
	want "$(acquired acl check --batch question | jq .allowed)" false
}
example restore_prints_the_command_for_a_lost_denial

store_lacks() { ! grep -rqF "$1" "$WORK/cluster/node1/data/files"; }

# A restored cluster is not a clone, so it still erases files.
destroy_erases_bytes_after_a_restore() {
	upload 'patient names'
	save backup.tar
	restore backup.tar
	grep -rF 'patient names' "$WORK/cluster/node1/data/files"
	acquired drive destroy "/drive/lab/data/$EXAMPLE" --yes
	eventually store_lacks 'patient names'
}
example destroy_erases_bytes_after_a_restore

# A nightly script uses yesterday's name again by mistake. It must fail, keep that backup, and leave no other file.
save_keeps_an_existing_backup() {
	mkdir backups
	save backups/nightly.tar
	cp backups/nightly.tar first.tar
	upload later
	want_refusal exists save backups/nightly.tar
	want "$(cmp first.tar backups/nightly.tar 2>&1)" ''
	want "$(ls -A backups)" nightly.tar
}
example save_keeps_an_existing_backup

# The preview lists a denial that would be lost, and leaves both the denial and a later file in place.
preview_of_a_restore_changes_nothing() {
	acquired acl mkdir /data/preview
	save backup.tar
	upload later
	acquired permission deny /data/preview --op Read --to /user/pi
	acquired cluster snapshot restore backup.tar --dry-run >preview
	want "$(grep -c '^ *acquired permission deny /data/preview' preview)" 1
	want "$(download)" later
	restore_access backup.tar >report
	want "$(grep -c '^ *acquired permission deny /data/preview' report)" 1
}
example preview_of_a_restore_changes_nothing

# The only node has less free space than its minimum, so it refuses writes. A backup must still work.
backup_works_on_a_low_disk() {
	reserve_ports
	acquired cluster init own --nodes 1 --base-port "$FIRST_PORT"
	export ACQUIRED_CONTEXT=$PWD/own/operator.context
	ACQUIRED_LIMITS_MIN_FREE_BYTES=$((1 << 60)) background low "$PROGRAM" agent --config own/node1/agent.yaml
	eventually refuses_writes
	acquired cluster backup backups
	acquired cluster snapshot inspect backups/*.tar
	save backup.tar
}
refuses_writes() { [[ $("$PROGRAM" acl mkdir /probe 2>&1) == *'disk space is low'* ]]; }
example backup_works_on_a_low_disk
