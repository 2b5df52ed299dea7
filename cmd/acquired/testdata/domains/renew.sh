# Sets every secret that derives from the seed, as replace-root-key --end-access-keys advises.
. "$(dirname "$0")/lib.sh"
with_password four-or-five-long-words acquired --timeout 80s identity password set /user/ada
acquired identity access-key create /user/ada -o json >scratch/key.json
acquired identity client put /workload/wiki --new-secret | sed -n 's/^client secret *//p' >scratch/client.secret
acquired drive url "$(cat scratch/link.id)" >scratch/link.url
echo acquired-password >scratch/bind.txt
acquired identity source put uni --ldap "$LDAP_URL" --ca-file "$LDAP_CA" --bind-dn cn=acquired,dc=example,dc=org \
	--secret-file scratch/bind.txt --base dc=example,dc=org --into /user/uni --by /workload/uni
if [ -n "${S3-}" ]; then
	acquired drive store put main --s3 "$S3" --bucket drives --key-file s3.key
fi
