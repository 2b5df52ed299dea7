# Shared by the scripts of the command "domains": see docs_domains_test.go. Their files are in scratch/.
here=$(dirname "$0")
mkdir -p scratch
umask 077

# field NAME prints a text field of the JSON on standard input.
field() { sed -n "s/.*\"$1\": *\"\([^\"]*\)\".*/\1/p" | head -1; }

# await COMMAND... repeats a command until it succeeds.
await() {
	for _ in $(seq 600); do
		"$@" && return
		sleep 0.2
	done
	return 1
}

# with_password PASSWORD COMMAND... runs a command that reads a password. It repeats the command after a
# timeout (status 3), because hashing is slow on a busy machine.
with_password() {
	password=$1
	shift
	for _ in $(seq 20); do
		status=0
		echo "$password" | "$@" || status=$?
		[ $status = 3 ] || break
	done
	return $status
}

# has_mail TEXT succeeds once the mail server has a message with that in its subject.
has_mail() { curl -fsS "http://$MAILPIT/api/v1/messages" | grep -q "$1"; }

# use_every_domain ID makes a change in each domain, as the users of a centre would.
use_every_domain() {
	acquired user add "leaver$1"
	acquired user erase "leaver$1" --yes
	acquired identity vouch /user/ada --context-file "scratch/ada-$1"
	ada="acquired --context scratch/ada-$1"
	acquired cluster resume
	acquired user-limit set jobs /user/ada --to $((1000 + $1))
	acquired acl review /project/physics >/dev/null
	echo "Use it well." | acquired user terms set -
	acquired user terms rm
	acquired acl create "/data/set-$1"
	acquired ledger transfer /account/bank /account/physics 1.00 --id "gift-$1"
	acquired project create "/project/p$1" --manager /user/ada
	acquired request policy set --project-review-months 12
	acquired project review change "/project/p$1" --waive
	acquired claim place /resource/cores=1 --project /project/physics --id "vm-$1"
	sh docs/examples/usage.sh scratch/usage.jsonl
	sed "s/\"e-/\"$1-/" scratch/usage.jsonl | acquired usage submit -

	acquired drive store rotate-key
	for drive in $(cat scratch/drives); do
		$ada drive put docs/examples/plot.png "$drive/$1.png"
	done
	$ada job submit /queue/short --project /project/physics --time 1m --wait --in /drive/physics/data/first.png --out none -- test -s first.png

	printf 'dn: uid=rosa,ou=people,dc=example,dc=org\nchangetype: modify\nreplace: mail\nmail: rosa-%s@example.org\n' "$1" |
		ldapmodify -x -H "$LDAPURI" -D cn=admin,dc=example,dc=org -w admin-password
	acquired identity source sync uni

	request=$($ada request make --reason "test $1" -o json -- role grant /role/developer /user/ada | field id)
	acquired request deny "$request"
	await has_mail "Request $request was denied"
}
