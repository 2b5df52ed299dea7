#!/bin/sh
# gateway.sh DIR PORT ISSUER AUDIENCE: oauth2-proxy at PORT admits bearer tokens (conda-forge: oauth2-proxy).
# It knows no more of the provider than those two: its client secret is a placeholder that it requires to start.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"
start proxy oauth2-proxy --http-address "127.0.0.1:$P" --provider oidc --oidc-issuer-url "$3" --client-id "$4" --client-secret unused \
	--skip-jwt-bearer-tokens --email-domain '*' --cookie-secure=false --cookie-secret 0123456789abcdef --upstream static://200
await curl -fsS "http://127.0.0.1:$P/ping"
