# This precedes each step of steps.sh and connected.sh.
set -euo pipefail
umask 077
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT

# has PATTERN passes its input on, and fails unless a line matches.
has() { tee -a /dev/stderr | grep -E -- "$1" >/dev/null; }
# field NAME prints the first value of a JSON field.
field() { sed -n "s/.*\"$1\": *\"\?\([^\",]*\).*/\1/p" | sed -n 1p; }
# await PATTERN COMMAND... repeats a command until its output matches.
await() {
	until "${@:2}" 2>&1 | has "$1"; do
		((SECONDS < 45)) || return 1
		sleep 0.2
	done
}
# since FORMAT skips a step that an earlier release would take for another verb with arguments.
since() { ((FORMAT >= $1)) || exit 0; }
# interrupt PID ends a command in the background, which must exit with status 0.
interrupt() { kill -INT "$1" && wait "$1"; }
# jwt ISSUER prints a token for ada, signed with issuer.key.
jwt() {
	python3 - "$1" <<'END'
import base64, hmac, json, os, sys
encode = lambda b: base64.urlsafe_b64encode(b).rstrip(b"=")
claims = {"iss": sys.argv[1], "aud": "acquired", "sub": "ada", "iat": int(os.environ["NOW"]), "exp": int(os.environ["NOW"]) + 3600}
text = encode(b'{"alg":"HS256"}') + b"." + encode(json.dumps(claims).encode())
print((text + b"." + encode(hmac.digest(open("issuer.key", "rb").read().strip(), text, "sha256"))).decode())
END
}
# totp SECRET TIME prints the two-factor code for a time in RFC 3339.
totp() {
	python3 - "$1" "$(date -d "$2" +%s)" <<'END'
import base64, hmac, sys
digest = hmac.digest(base64.b32decode(sys.argv[1]), (int(sys.argv[2]) // 30).to_bytes(8, "big"), "sha1")
at = digest[-1] & 15
print("%06d" % ((int.from_bytes(digest[at:at + 4], "big") & 0x7FFFFFFF) % 10**6))
END
}
