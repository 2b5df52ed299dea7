#!/usr/bin/env bash
# Ordinary Slurm sites. The examples share the Slurm clusters test and annex, and each has an account of its own.
# games, man and lp are Unix users of every Debian. A core with its memory costs 1.25 SU an hour.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

admin() { sacctmgr --immediate "$@"; }

# on CLUSTER COMMAND... runs a command on a host of that cluster.
on() {
	local file=$1.conf
	[ "$1" != test ] || file=slurm.conf
	SLURM_CONF=$WORK/slurm/$file "${@:2}"
}

# start_controller CLUSTER adds a cluster that shares the database of test, and runs no jobs.
start_controller() {
	reserve_ports
	mkdir "$WORK/slurm/$1"
	{
		grep -vE '^(ClusterName|SlurmctldPort|SlurmdPort|StateSaveLocation|SlurmctldPidFile)=' "$SLURM_CONF"
		printf '%s\n' "ClusterName=$1" "SlurmctldPort=$FIRST_PORT" "SlurmdPort=$((FIRST_PORT + 1))"
		printf '%s\n' "StateSaveLocation=$WORK/slurm/$1" "SlurmctldPidFile=$WORK/slurm/$1.own"
	} >"$WORK/slurm/$1.conf"
	admin add cluster "$1"
	on "$1" background "$1" unshare --uts sh -c 'hostname localhost && exec slurmctld -D'
	eventually on "$1" sinfo
}

# add_account CLUSTER ACCOUNT [SETTING...] adds an account with a balance of 100 SU.
add_account() { admin add account "$2" cluster="$1" GrpTRESMins=billing=600000 "${@:3}"; }

# add_users CLUSTER ACCOUNT USERS [SETTING...]
add_users() { admin add user "$3" cluster="$1" account="$2" "${@:4}"; }

import_accounts() { on "$1" acquired slurm import --allocations "/resource/$1" --end +300d; }

database_is_current() { [[ $(sdiag) =~ DBD\ Agent\ queue\ size:\ *0 ]]; }

# round CLUSTER runs the connector once, with --ahead $AHEAD if that is set.
# No limit rises while slurmdbd is behind, so such a round does not count.
round() {
	local status=0
	eventually on "$1" database_is_current
	on "$1" "$PROGRAM" slurm run "/resource/$1" --once --top root ${AHEAD:+--ahead "$AHEAD"} 2>&1 | tee -a rounds.log | tee round.log || status=$?
	grep -q 'slurmdbd is behind' round.log || return $status
	round "$1"
}

# join PROJECT USER adds a member, and runs a round on test.
join() {
	acquired project member add "/project/$1" "/user/$2"
	round test
}

# settings CLUSTER ACCOUNT USER FIELDS prints a user's settings, including those that come from the account.
settings() { sacctmgr -nP show associations cluster="$1" account="$2" user="$3" format="$4"; }

# clusters_of ACCOUNT USER prints the clusters on which a user is in an account, and not blocked.
clusters_of() {
	sacctmgr -nP show associations account="$1" user="$2" format=Cluster,GrpSubmitJobs |
		awk -F '|' '$2 != "0" { print $1 }' | sort | paste -sd ' '
}

# open_lab ACCOUNT [SETTING...] enforces an account of games, whose jobs end with the example.
# The connector reserves 10 of its 100 SU ahead, so a larger job starts only if money is reserved for it.
open_lab() {
	export SBATCH_ACCOUNT=$1
	trap close_lab EXIT
	add_account test "$@"
	add_users test "$1" games
	import_accounts test
	round test
	scheduler_passes
}

# open_department FIRST SECOND creates two labs of games that one ledger account with 100 SU pays for.
# Jobs go to the first unless they name the second.
open_department() {
	local lab
	export SBATCH_ACCOUNT=$1
	trap close_lab EXIT
	acquired account create "/account/$1" --asset SU
	acquired ledger transfer /account/centre/pool/test "/account/$1" 100
	for lab; do
		acquired project create "/project/$lab" --manager /user/games
		acquired project payer set "/project/$lab" --account "/account/$1" --resource /resource/test
	done
	round test
	round test
	scheduler_passes
}

# close_lab leaves the whole node to the next example, even if this one has failed.
close_lab() {
	local reservation
	[ -z "${CONNECTOR:-}" ] || stop_connector
	scancel --user games
	eventually queue_is_empty
	for reservation in $(scontrol show reservations | grep -o '^ReservationName=[a-z]*'); do scontrol delete "$reservation"; done
}
queue_is_empty() { [ -z "$(squeue --noheader)" ]; }

# submit FLAG... prints the id of a new job of games, which runs until it is ended.
submit() { runuser -u games -- sbatch --parsable --chdir / --output /dev/null --wrap 'sleep infinity' "$@"; }

state_of() { squeue --noheader --states all --jobs "$1" --format %T; }
reason_of() { squeue --noheader --jobs "$1" --format %r; }
is_running() { [ "$(state_of "$1")" = RUNNING ]; }
has_ended() { [ -z "$(squeue --noheader --states pending,running,completing --jobs "$1")" ]; }
waits_for() { [[ $(reason_of "$1") = "$2"* ]]; }

end_job() {
	scancel "$1"
	eventually has_ended "$1"
}

scheduler_cycles() { sdiag | awk '/Total cycles:/ && !seen++ { print $3 }'; }
scheduler_has_run_since() { [ "$(scheduler_cycles)" != "$1" ]; }

# scheduler_passes waits until Slurm has had a whole pass in which to start the pending jobs.
scheduler_passes() {
	eventually scheduler_has_run_since "$(scheduler_cycles)"
	eventually scheduler_has_run_since "$(scheduler_cycles)"
}

# want_start JOB ROUNDS ends an example as wrong unless a job runs after at most so many further rounds.
want_start() {
	local rounds
	scheduler_passes
	for ((rounds = 0; rounds < $2; rounds++)); do
		! is_running "$1" || return 0
		round test
		scheduler_passes
	done
	reason_of "$1"
	want "$(state_of "$1")" RUNNING
}

# want_limit_below ACCOUNT SU checks how much is reserved for an account. 1 SU is 6000 billing minutes.
want_limit_below() {
	local limit
	limit=$(sacctmgr -nP show associations cluster=test account="$1" format=User,GrpTRESMins | sed -n 's/^|billing=//p')
	[ "$limit" -lt $(($2 * 6000)) ] || want "$limit minutes" "less than $2 SU"
}

# start_connector runs the connector as a service, until stop_connector or the end of the example.
start_connector() {
	reserve_ports
	background connector "$PROGRAM" slurm run /resource/test --top root --interval 1s --metrics "127.0.0.1:$FIRST_PORT"
	CONNECTOR=$!
}

stop_connector() {
	kill "$CONNECTOR"
	wait "$CONNECTOR" || true
	CONNECTOR=
}

connector_rounds() {
	curl -q -s --noproxy '*' "http://127.0.0.1:$FIRST_PORT/metrics" |
		awk '/^acquired_slurm_rounds_total.*"ok"/ { rounds = $2 } END { print rounds + 0 }'
}
connector_has_run() { (($(connector_rounds) >= $1)); }

# connector_passes ROUNDS waits until the service has finished so many further rounds, and Slurm has tried the jobs after each.
connector_passes() {
	for _ in $(seq "$1"); do
		eventually database_is_current
		eventually connector_has_run $(($(connector_rounds) + 2)) # the first may have begun already
		scheduler_passes
	done
}

plan() { on "$1" acquired slurm plan "/resource/$1" --top root; }

start_slurm 'PartitionName=short Nodes=localhost MaxTime=10 DefaultTime=1 TRESBillingWeights="CPU=100,Mem=25G"' \
	'PartitionName=whole Nodes=localhost OverSubscribe=EXCLUSIVE DefaultTime=1 TRESBillingWeights="CPU=100,Mem=25G"'
need curl hash curl
start_cluster
{
	start_controller annex
	for cluster in test annex; do on "$cluster" acquired slurm init "/resource/$cluster"; done
	for user in games man lp; do acquired user add "$user"; done
	admin add qos course,debug,owner
	admin add qos shared GrpTRES=cpu=16
	admin add qos urgent UsageFactor=2
} >/dev/null

## A new member's limits

# new_member_gets ACCOUNT FIRST SECOND FIELDS VALUES imports an account and its two users with these settings, and
# compares the fields of a third who joins. SECOND is "same" for the settings of FIRST, or "absent".
# shellcheck disable=SC2086 # each cell is a list of settings
new_member_gets() {
	local account
	account=lab$(cksum <<<"$EXAMPLE" | cut -d ' ' -f 1) # the example's name is too long
	add_account test "$account" $1
	case $3 in
	same) add_users test "$account" games,man $2 ;;
	absent) add_users test "$account" games $2 ;;
	*)
		add_users test "$account" games $2
		add_users test "$account" man $3
		;;
	esac
	import_accounts test
	join "$account" lp
	want "$(settings test "$account" lp "User,$4")" "lp|$5"
}
table new_member_gets <<'END'
# sacctmgr prints 1536G as 1.50T, and 2560M as 2.50G.
new_member_gets_the_highest_memory_limit | MaxTRES=mem=2T | MaxTRES=mem=1536G GrpTRES=mem=3T | MaxTRES=mem=900G GrpTRES=mem=2560G | MaxTRES,GrpTRES | mem=1.50T|mem=3T
new_member_gets_the_memory_that_account_and_users_have | MaxTRES=mem=2560M | MaxTRES=mem=2560M | same | MaxTRES | mem=2.50G
new_member_gets_the_limits_of_the_account | MaxJobs=20 MaxWall=12:00:00 |  | same | MaxJobs,MaxWall | 20|12:00:00
# A portal such as ColdFront gives all users the same settings.
new_member_gets_the_cores_and_share_of_all_users |  | GrpTRES=cpu=4 Fairshare=parent | same | GrpTRES,Fairshare | cpu=4|parent
new_member_is_not_throttled_like_one_user | MaxJobs=50 | MaxJobs=2 |  | MaxJobs | 50
# A new guest must not pass the others.
new_guest_gets_the_low_priority_of_all_guests | Priority=100 | Priority=1 | same | Priority | 1
# Students have the QOS course instead of normal, and may use debug like everybody else.
new_student_gets_the_qos_of_the_course | QOS=normal,debug | QOS=course,debug DefaultQOS=course | same | QOS,DefaultQOS | course,debug|course
new_member_is_as_confined_as_the_others | MaxWall=1-00:00:00 | Partition=short QOS=course DefaultQOS=course MaxWall=02:00:00 Fairshare=parent | same | Partition,QOS,DefaultQOS,MaxWall,Fairshare | short|course|course|02:00:00|parent
# The only user is the head of the lab, and her exceptions are personal.
first_student_does_not_get_the_heads_time_limit | MaxWall=02:00:00 | MaxWall=14-00:00:00 | absent | MaxWall | 02:00:00
first_student_does_not_get_the_heads_priority_or_qos | Priority=5 | Priority=50 QOS=normal,owner | absent | Priority,QOS | 5|normal
# The lab has bought nodes, and the site has given their QOS to each of its users.
new_member_gets_the_extra_qos_of_all_users |  | QOS=normal,owner | same | QOS | normal,owner
END

# A lab that is confined to one partition gains no other by starting a subproject.
subproject_stays_in_the_partition_of_its_lab() {
	add_account test tenants
	add_users test tenants games Partition=short
	import_accounts test
	acquired project create /project/tenants/thesis --manager /user/games
	round test
	want "$(settings test tenants.thesis games Partition)" short
}
example subproject_stays_in_the_partition_of_its_lab

# The head of a lab keeps her personal exceptions in a subproject that she starts.
head_keeps_her_exceptions_in_a_subproject() {
	add_account test optics MaxWall=02:00:00
	add_users test optics games MaxWall=14-00:00:00 Priority=50 QOS=normal,owner
	add_users test optics man
	import_accounts test
	acquired project create /project/optics/laser --manager /user/games
	round test
	want "$(settings test optics.laser games MaxWall,Priority,QOS)" '14-00:00:00|50|normal,owner'
}
example head_keeps_her_exceptions_in_a_subproject

## The privileges that a new member lacks

# advice_on ACCOUNT prints the sacctmgr commands for lp in the log or plan on standard input.
advice_on() { grep -oE "sacctmgr modify user [^\"]*name=lp account=$1 [^\"]*" | sort -u || true; }

# follow_advice CLUSTER ACCOUNT runs the commands that the plan prints for lp. The log must have had the same ones.
follow_advice() {
	local command
	plan "$1" | tee plan.txt
	advice_on "$2" <plan.txt >advice
	[ -s advice ] || want nothing 'a sacctmgr command in the plan'
	want "$(advice_on "$2" <rounds.log)" "$(cat advice)"
	while read -r command; do on "$1" sh -c "$command --immediate" </dev/null; done <advice
	round "$1"
	plan "$1" >plan.txt
	want "$(advice_on "$2" <plan.txt)" ''
}

# advice_makes_equal ACCOUNT USERS FIELDS VALUES imports an account and two users with these settings. A third who joins
# has those values, and after the printed command the same as the others.
# shellcheck disable=SC2086 # each cell is a list of settings
advice_makes_equal() {
	local account
	account=lab$(cksum <<<"$EXAMPLE" | cut -d ' ' -f 1)
	add_account test "$account" $1
	add_users test "$account" games,man $2
	import_accounts test
	join "$account" lp
	want "$(settings test "$account" lp "$3" | sort -u)" "$4"
	follow_advice test "$account"
	want "$(settings test "$account" lp "Partition,$3" | sort)" "$(settings test "$account" man "Partition,$3" | sort)"
}
table advice_makes_equal <<'END'
advice_grants_more_cores_and_memory | MaxTRES=cpu=8,mem=16G | MaxTRES=cpu=64,mem=1536G | MaxTRES | cpu=8,mem=16G
advice_grants_job_counts_and_priority | MaxJobs=5 MaxSubmitJobs=20 Priority=5 | MaxJobs=50 MaxSubmitJobs=1000 Priority=50 | MaxJobs,MaxSubmitJobs,Priority | 5|20|5
advice_grants_a_qos_in_each_partition | QOS=normal | Partition=main,short QOS=normal,owner | QOS | normal
advice_gives_a_student_the_qos_of_the_course | QOS=normal,debug | QOS=course,debug DefaultQOS=course | QOS | debug
END

# A lab owns nodes of annex alone. The command for its new member must not give her their QOS on test.
advice_stays_on_its_cluster() {
	add_account test seismic
	add_users test seismic games,man
	import_accounts test
	add_account annex seismic
	add_users annex seismic games,man QOS=normal,owner
	import_accounts annex
	join seismic lp
	round annex
	follow_advice annex seismic
	want "$(settings annex seismic lp QOS), $(settings test seismic lp QOS)" 'normal,owner, normal'
}
example advice_stays_on_its_cluster

# The administrator gives the QOS to the whole account instead, as the note suggests.
qos_on_the_account_reaches_the_new_member() {
	add_account test polymers
	add_users test polymers games,man QOS=normal,owner
	import_accounts test
	join polymers lp
	admin modify account polymers where cluster=test set QOS+=owner
	round test
	want "$(settings test polymers lp QOS)" normal,owner
	plan test >plan.txt
	want "$(grep 'lp in polymers' plan.txt)" ''
}
example qos_on_the_account_reaches_the_new_member

# Only the head of the lab has exceptions, so nobody is advised to give them to a student.
heads_exceptions_draw_no_advice() {
	add_account test lichens MaxWall=02:00:00
	add_users test lichens games MaxWall=14-00:00:00 QOS=normal,owner
	add_users test lichens man
	import_accounts test
	join lichens lp
	want "$(settings test lichens lp MaxWall,QOS)" '02:00:00|normal'
	plan test >plan.txt
	want "$(cat plan.txt rounds.log | advice_on lichens)" ''
}
example heads_exceptions_draw_no_advice

## Leavers and charges

# The import makes a coordinator the manager. Once she has left, she can neither submit jobs nor cancel those of others.
former_manager_is_blocked_and_no_coordinator() {
	add_account test history
	add_users test history games,man,lp
	admin add coordinator account=history names=lp
	import_accounts test
	acquired project change /project/history --manager /user/man
	acquired project member rm /project/history /user/lp
	round test
	want "$(clusters_of history lp), $(clusters_of history man)" ', test'
	want "$(sacctmgr -nP show account history WithCoord format=Coordinators | grep -cw lp)" 0
}
example former_manager_is_blocked_and_no_coordinator

# 72 cores with their memory cost 90 SU an hour, and twice that in the QOS urgent: 0.05 SU for each second that Slurm records.
job_is_charged_once_with_the_factor_of_its_qos() {
	local job cents
	open_lab rush QOS=urgent DefaultQOS=urgent
	job=$(submit -c 72 -t 3 --wrap 'sleep 2')
	eventually is_recorded "$job"
	round test
	round test
	cents=$((5 * $(sacct -nPX --jobs "$job" --format ElapsedRaw)))
	want "$(acquired allocation list /project/rush -o json | jq '.. | .used? // empty | tonumber * 100 | round')" "$cents"
}
# Slurm can record the partition of a short job some seconds after its end, and the connector delays the charge until then.
is_recorded() { [[ $(sacct -nPX --jobs "$1" --format State,Partition) = 'COMPLETED|'?* ]]; }
example job_is_charged_once_with_the_factor_of_its_qos

## Which pending jobs get money

# 96 cores for an hour cost 120 SU, so the job starts only after the lab's 100 SU have become 150.
job_waits_until_its_lab_can_pay() {
	local job
	open_lab thrifty
	job=$(submit -c 96 -t 60)
	round test
	scheduler_passes
	want "$(state_of "$job")" PENDING
	acquired allocation grant /project/thrifty 50 --from /account/centre/pool/test --end +300d
	want_start "$job" 2
}
example job_waits_until_its_lab_can_pay

# A job of 80 SU is too long for its partition, and never starts. The money must stay free for the lab's other uses.
job_that_is_too_long_for_its_partition_holds_no_money() {
	local job
	open_lab hasty
	job=$(submit -c 16 -t 240)
	eventually waits_for "$job" PartitionTimeLimit
	round test
	want_limit_below hasty 80
}
example job_that_is_too_long_for_its_partition_holds_no_money

# The second step of a pipeline costs 20 SU, and starts at most two rounds after the first has ended.
dependent_job_starts_after_the_first() {
	local first second
	open_lab pipeline
	first=$(submit -t 10)
	second=$(submit -c 16 -t 60 --dependency "afterany:$first")
	eventually is_running "$first"
	round test
	end_job "$first"
	want_start "$second" 2
}
example dependent_job_starts_after_the_first

# An array runs one task of 20 SU at a time, and the next starts at most two rounds after one has ended.
throttled_array_goes_on() {
	local array
	open_lab sweep
	array=$(submit -c 16 -t 60 --array 1-3%1)
	want_start "${array}_1" 2
	round test
	end_job "${array}_1"
	want_start "${array}_2" 2
}
example throttled_array_goes_on

# A job of 20 SU names two partitions, and is too long for one of them, so it runs in the other.
job_starts_in_the_partition_that_it_fits() {
	local job
	open_lab either
	job=$(submit -c 16 -t 60 -p short,main)
	want_start "$job" 5
}
example job_starts_in_the_partition_that_it_fits

# A QOS allows 16 cores at a time. A job of 20 SU is next in line, and short jobs that come later must not keep passing it.
long_job_gets_its_turn_in_a_full_qos() {
	local running long later
	open_lab condo QOS=shared DefaultQOS=shared
	running=$(submit -c 16 -t 5)
	eventually is_running "$running"
	long=$(submit -c 16 -t 60)
	for _ in 1 2 3; do
		later=$(submit -c 16 -t 5 --nice=100)
		eventually waits_for "$long" QOSGrpCpuLimit
		round test
		end_job "$running"
		scheduler_passes
		is_running "$later" || break
		running=$later
	done
	want_start "$long" 2
}
example long_job_gets_its_turn_in_a_full_qos

# A job of 15 SU asks for more cores than its account may use, so a round that sees this takes its money back.
job_that_exceeds_its_accounts_cores_loses_its_money() {
	local running oversized
	open_lab modest GrpTRES=cpu=8
	running=$(submit -c 1 -t 5)
	eventually is_running "$running"
	oversized=$(submit -c 12 -t 60)
	eventually waits_for "$oversized" AssocGrp
	round test
	eventually waits_for "$oversized" AssocGrpCpuLimit
	round test
	want_limit_below modest 15
}
example job_that_exceeds_its_accounts_cores_loses_its_money

# A job of 20 SU would run into a maintenance window. When that is called off, it starts without a further round.
job_starts_as_soon_as_maintenance_is_over() {
	local job
	open_lab patient
	scontrol create reservation Reservation=repairs StartTime=now+30minutes Duration=60 Nodes=ALL Users=root Flags=maint
	job=$(submit -c 16 -t 60)
	scheduler_passes
	round test
	scheduler_passes
	round test
	scontrol delete Reservation=repairs
	want_start "$job" 0
}
example job_starts_as_soon_as_maintenance_is_over

# A course has reservations for today and for next week, and its script names both. The job costs 20 SU.
job_starts_in_the_reservation_that_is_open() {
	local job
	open_lab tutorial
	scontrol create reservation Reservation=today StartTime=now Duration=120 Nodes=ALL Users=games
	scontrol create reservation Reservation=later StartTime=now+7days Duration=120 Nodes=ALL Users=games
	job=$(submit -c 16 -t 60 --reservation today,later)
	want_start "$job" 4
}
example job_starts_in_the_reservation_that_is_open

# The site reserves nothing ahead. The second step of a pipeline costs 20 SU, and needs no round after the first has ended.
next_step_starts_at_once_with_nothing_ahead() {
	local AHEAD=0 first second
	open_lab relay
	first=$(submit -t 10)
	second=$(submit -c 16 -t 60 --dependency "afterany:$first")
	want_start "$first" 2
	round test
	end_job "$first"
	want_start "$second" 0
}
example next_step_starts_at_once_with_nothing_ahead

# A partition gives each job a whole node. With 200G for 15 minutes, that costs 44.50 SU, which is more than squeue shows.
# The job is next in line for a busy node, and still is after the connector has restarted.
whole_node_job_keeps_its_turn_across_a_restart() {
	local running whole
	open_lab roomy
	running=$(submit -t 10)
	eventually is_running "$running"
	whole=$(submit -p whole --mem 200G -t 15)
	start_connector
	connector_passes 3
	stop_connector
	start_connector
	eventually connector_has_run 1
	stop_connector
	scheduler_passes
	end_job "$running"
	want_start "$whole" 0
}
example whole_node_job_keeps_its_turn_across_a_restart

# The centre takes back 80 of a lab's 100 SU while a step of 45 SU waits for the first, and so cannot start yet.
allocation_shrinks_although_a_step_waits() {
	local first id
	open_lab lavish
	first=$(submit -t 10)
	eventually waits_for "$(submit -c 36 -t 60 --dependency "afterok:$first")" Dependency
	round test
	id=$(acquired allocation list /project/lavish -o json | jq -r 'first(.. | .id? // empty)')
	acquired allocation change "$id" --reduce 80
	round test
	want_limit_below lavish 21
}
example allocation_shrinks_although_a_step_waits

# The plan explains a held array, a job for tomorrow and one of 120 SU. It leaves out the job of 20 SU, which gets money.
plan_names_the_jobs_without_money() {
	local held tomorrow expensive
	open_lab curious
	held=$(submit --hold --array 1-50%5)
	tomorrow=$(submit --begin now+1day -p main,short)
	expensive=$(submit -c 96 -t 60)
	submit -c 16 -t 60
	eventually waits_for "$expensive" AssocGrpBillingMinutes
	eventually waits_for "$tomorrow" BeginTime
	plan test | tee plan.txt
	want "$(awk '$2 == "curious" && $3 == "games" { print $1 + 0, $4 }' plan.txt | sort -n | paste -sd ' ')" \
		"$held JobHeldUser $tomorrow BeginTime $expensive AssocGrpBillingMinutes"
}
example plan_names_the_jobs_without_money

## Two labs that share funds

# One lab has queued 80 SU for next week's reservation, in either of two partitions. The other's job of 60 SU starts today.
next_weeks_job_leaves_the_funds_to_another_lab() {
	local job
	open_department teaching fieldwork
	scontrol create reservation Reservation=later StartTime=now+7days Duration=120 Nodes=ALL Users=games
	eventually waits_for "$(submit -c 64 -t 60 -p main,whole --reservation later)" Reservation
	round test
	job=$(submit -A fieldwork -c 48 -t 60)
	want_start "$job" 4
}
example next_weeks_job_leaves_the_funds_to_another_lab

# One lab runs 100 tasks of 10 SU, three at a time, in either of two partitions. That leaves enough for the other's 45 SU.
throttled_array_leaves_the_funds_to_another_lab() {
	local array job
	open_department screening imaging
	array=$(submit -c 8 -t 60 -p short,main --array 1-100%3)
	want_start "${array}_3" 4
	round test
	job=$(submit -A imaging -c 36 -t 60)
	want_start "$job" 4
}
example throttled_array_leaves_the_funds_to_another_lab

# A lab may run one job at a time, and has a second in line. It cancels a later step of 45 SU, so that the other lab's
# job of 70 SU can start. The site runs the connector with --once.
cancelled_step_leaves_the_funds_to_another_lab() {
	local first step job
	open_department assembly folding
	admin modify account assembly where cluster=test set GrpJobs=1
	scheduler_passes
	first=$(submit -t 10)
	eventually is_running "$first"
	eventually waits_for "$(submit -t 10)" AssocGrpJobsLimit
	step=$(submit -c 36 -t 60 --dependency "afterok:$first")
	eventually waits_for "$step" Dependency
	round test
	end_job "$step"
	job=$(submit -A folding -c 56 -t 60)
	want_start "$job" 4
}
example cancelled_step_leaves_the_funds_to_another_lab

# A job of 40 SU is too long for its partition, and never starts. The department can still move 60 of its 100 SU elsewhere.
department_moves_money_beside_a_stuck_job() {
	open_department geodesy mapping
	eventually waits_for "$(submit -c 8 -t 240)" PartitionTimeLimit
	round test
	acquired ledger transfer /account/geodesy /account/centre/pool/test 60
}
example department_moves_money_beside_a_stuck_job

## An account's first import on a further cluster

# A member joins just before annex is imported, so no cluster has her yet. She gets the one that her project was on.
member_who_has_just_joined_gets_the_first_cluster() {
	add_account test botany
	add_users test botany games
	import_accounts test
	add_account annex botany
	add_users annex botany games
	acquired project member add /project/botany /user/lp
	import_accounts annex
	round test
	want "$(settings test botany lp User,GrpSubmitJobs)" 'lp|'
}
example member_who_has_just_joined_gets_the_first_cluster

# adopt_on_both ACCOUNT imports an account that has games and man on test, and then one that has only games on annex.
adopt_on_both() {
	add_account test "$1"
	add_users test "$1" games,man
	import_accounts test
	add_account annex "$1"
	add_users annex "$1" games
	import_accounts annex
}

# Both clusters have an account of one name, with different users. Importing them admits nobody to the other cluster.
user_of_the_first_cluster_stays_off_the_second() {
	adopt_on_both ecology
	round annex
	want "$(clusters_of ecology man)" test
}
example user_of_the_first_cluster_stays_off_the_second

user_of_the_second_cluster_stays_off_the_first() {
	add_account test anatomy
	add_users test anatomy games
	import_accounts test
	add_account annex anatomy
	add_users annex anatomy games,lp
	import_accounts annex
	round test
	want "$(clusters_of anatomy lp)" annex
}
example user_of_the_second_cluster_stays_off_the_first

# The administrator admits a user of test to annex with sacctmgr, and repeats the import.
user_who_is_admitted_by_hand_has_both_clusters() {
	adopt_on_both geology
	add_users annex geology man
	import_accounts annex
	round test
	round annex
	want "$(clusters_of geology man)" 'annex test'
}
example user_who_is_admitted_by_hand_has_both_clusters

# A user of test leaves the project. When he is added again later, he gets both clusters like any new member.
member_who_returns_gets_both_clusters() {
	adopt_on_both zoology
	acquired project member rm /project/zoology /user/man
	round test
	join zoology man
	round annex
	want "$(clusters_of zoology man)" 'annex test'
}
example member_who_returns_gets_both_clusters

# A faculty's user on test is later added to one of its labs, whose only account is on annex.
faculty_user_joins_a_lab_on_the_second_cluster() {
	adopt_on_both science
	admin add account vision cluster=annex parent=science
	add_users annex vision games
	import_accounts annex
	acquired project member add /project/science/vision /user/man
	round annex
	want "$(clusters_of vision man)" annex
}
example faculty_user_joins_a_lab_on_the_second_cluster

# The site gives a project a balance on its new cluster, and leaves it to the connector to add the members.
empty_account_on_a_new_cluster_gets_the_members() {
	add_account test climate
	add_users test climate games,man
	import_accounts test
	add_account annex climate
	import_accounts annex
	round annex
	want "$(clusters_of climate man)" 'annex test'
}
example empty_account_on_a_new_cluster_gets_the_members
