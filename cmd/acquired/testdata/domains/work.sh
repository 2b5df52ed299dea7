# Checks that the data and credentials of use.sh still work, and uses every domain again.
. "$(dirname "$0")/lib.sh"
link=$(acquired drive url "$(cat scratch/link.id)")
web=${link%/s/*}
curl -fsSL "$web/s/$(sed 's|.*/s/||' scratch/link.url)" | cmp - docs/examples/plot.png
curl -fsS -u "$(field id <scratch/key.json):$(field secret <scratch/key.json)" "$web/v1/identity/whoami" | grep /user/ada
curl -fsS -u "/workload/wiki:$(cat scratch/client.secret)" -d grant_type=client_credentials "$web/oauth/token" | grep -q access_token
with_password four-or-five-long-words acquired identity login /user/ada --password --context-file "scratch/password-$$"
with_password rosa-password acquired identity login /user/uni/rosa --password --context-file "scratch/rosa-$$"
for drive in $(cat scratch/drives); do
	acquired drive get "$drive/first.png" - | cmp - docs/examples/plot.png
done
acquired claim list --id vm-0 | grep vm-0
acquired audit | grep /data/set-0

use_every_domain $$

acquired ledger verify
acquired claim verify
acquired usage verify
