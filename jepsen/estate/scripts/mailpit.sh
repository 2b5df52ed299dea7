#!/bin/sh
# mailpit.sh DIR PORT [FLAG...]: a mail server with SMTP at PORT and its API at PORT+1 (conda-forge: mailpit).
# DIR/cert.pem and DIR/key.pem are a certificate for 127.0.0.1, for flags that turn on TLS.
. "$(dirname "$0")/lib.sh"
shift 2
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=mailpit -addext subjectAltName=IP:127.0.0.1 \
	-keyout "$D/key.pem" -out "$D/cert.pem" 2>/dev/null
start mailpit mailpit --smtp "127.0.0.1:$P" --listen "127.0.0.1:$((P + 1))" --database "$D/mail.db" --max 0 \
	--disable-version-check --smtp-disable-rdns "$@"
await curl -fsS "http://127.0.0.1:$((P + 1))/readyz"
await grep -q "\[smtpd\] starting" "$D/mailpit.out"
