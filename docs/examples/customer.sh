#!/bin/sh
# customer.sh: a queue, a project with a drive, and the user Zoe, who has an account and an invoice.
set -e
{
	sh "$(dirname "$0")/jobs.sh"
	acquired permission grant /queue/short --op Submit --to /role/member
	acquired project create lab --manager /user/admin
	acquired drive create /drive/lab/data
	acquired user add zoe --role member
	acquired account create /account/zoe --asset USD --for zoe
	acquired ledger transfer /account/bank /account/zoe 50.00
	acquired account create /account/receivable --asset USD --overdraft unlimited
	acquired invoice issue /account/receivable /account/centre --payer zoe --line training=12.00 --id course-1
} >/dev/null
echo "zoe has 50.00 USD and an invoice"
