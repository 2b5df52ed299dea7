# Fills the new cluster of $ACQUIRED_CONTEXT, so that every domain is in use.
. "$(dirname "$0")/lib.sh"
acquired acl load "$(dirname "$ACQUIRED_CONTEXT")/universe.yaml"
sh docs/examples/jobs.sh
acquired acl clause /queue/short --op Submit --to /role/member
acquired identity create /user/ada --role /role/member
acquired identity create /workload/uni --role /role/admin --role /role/cloudadmin
acquired identity set-contact /user/ada --email ada@example.org
acquired notify put-mail "$SMTP" --from hpc@example.org --tls none
acquired project create /project/physics --manager /user/ada
acquired project payer set /project/physics --account /account/physics --resource /resource
acquired account create /account/cloud --asset USD
acquired resource create /resource/object-storage
acquired resource create /resource/vm
acquired quota set /project/physics /resource/cores --total 100 --for-claims
acquired price put docs/examples/plans.yaml

acquired drive store put vault --folder --encrypt
acquired drive create /drive/physics/data
echo /drive/physics/data >scratch/drives
acquired drive put docs/examples/plot.png /drive/physics/data/first.png
acquired drive link /drive/physics/data/first.png -o json | field id >scratch/link.id
if [ -n "${S3-}" ]; then
	curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user "$(paste -sd: s3.key)" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -X PUT "$S3/drives"
fi
sh -eux "$here/renew.sh"
if [ -n "${S3-}" ]; then
	acquired drive create /drive/physics/archive --tier main
	echo /drive/physics/archive >>scratch/drives
	acquired drive put docs/examples/plot.png /drive/physics/archive/first.png
fi

# The first round needs a job to run before the script has started its own worker.
acquired worker run /queue/short --no-isolation --no-limits >scratch/worker.log 2>&1 &
trap 'kill $!; wait $!' EXIT
use_every_domain 0
