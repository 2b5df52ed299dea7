# The steps that need LDAP, mail, S3 or Slurm. Those have the real time, so these steps get a new cluster.

acquired acl load universe.yaml
acquired identity create /user/guest --role /role/member
acquired identity certificate /user/guest --files . --context-file guest.context
acquired identity set-contact /user/rosa --email rosa@example.org

# Sources
acquired identity create /workload/uni --role /role/steward --role /role/cloudadmin
	echo acquired-password | acquired identity source put uni --ldap $LDAP --ca-file $LDAP_CA --bind-dn cn=acquired,dc=example,dc=org \
		--secret-file - --base dc=example,dc=org --into /user/uni --by /workload/uni
acquired identity source sync uni
acquired identity source list | has uni
acquired identity source change uni --interval 3h
acquired identity source try uni rosa | has rosa
acquired identity source links uni | has /user/uni/rosa
acquired identity source unlink uni /user/uni/rosa
acquired identity source link uni /user/uni/rosa
issuer=$(sh get.sh /.well-known/openid-configuration | field issuer) # the cluster is a provider itself
	echo secret | acquired identity source put sso --openid $issuer --client app --secret-file - --into /user/sso --by /workload/uni
	acquired identity source move-links sso --from https://old.example.org --to $issuer
acquired identity source remove uni
acquired identity source rm sso

# Notifications
acquired notify put-mail $SMTP --from hpc@example.org --tls none
acquired notify put-webhook tickets $WEBHOOK --event request.decided
acquired notify test mail --to /user/rosa
acquired notify status | has tickets
acquired notify backlog tickets
acquired notify retry tickets
acquired notify rm tickets

# Datasets
curl -s --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u "$S3_KEY" -X PUT $S3/sky
	echo "$S3_KEY" | tr : ' ' >lab.key
	acquired drive store put lab --s3 $S3 --role-arn arn:aws:iam:::role/lend --key-file lab.key
acquired drive place /data/telescope --store lab --bucket sky --prefix survey/
acquired drive datasets | has survey
curl -sf --noproxy '*' -T job.sh "$(acquired drive sign /data/telescope plate --method PUT | grep -o 'http://[^ ]*')"
acquired drive objects /data/telescope | has plate
acquired --context ./guest.context drive lend /data/telescope
acquired drive lent /data/telescope | has guest
acquired drive unplace /data/telescope

# Slurm
acquired slurm init /resource/hpc --core-weight 100
acquired project create /project/star --manager /user/rosa
acquired allocation grant /project/star 10 --from /account/centre/pool/hpc --end +30d
acquired slurm check
sacctmgr -i add account legacy; acquired slurm import | has legacy
acquired slurm plan /resource/hpc
acquired slurm run /resource/hpc --once; sacctmgr -nP list account | has star
