#!/usr/bin/env bash
# Ordinary job scripts. The examples share the queue batch and its worker. A run there costs 2.00 EUR, and reserves as much.
# They use the project lab, or add one of their own. The user pi manages all projects.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

# add_lab PROJECT MEMBER creates both, and sets project, member and drive for the functions below.
add_lab() {
	project=$1 member=$2 drive=/drive/$1/data
	add_user "$member"
	acquired project create "$project" --manager pi --member "$member"
	acquired allocation grant "$project" 10000 --end +365d
	as pi drive create "$drive"
}

# put PATH TEXT and get PATH write and read a file in the project's drive.
put() { echo "$2" | as pi drive put - "$drive/$1"; }
get() { as pi drive get "$drive/$1" -; }

# stored FOLDER prints the names of the files below a folder of the drive, which it downloads to ./copy. It leaves out the
# output streams of jobs, and the files that a job has kept apart: in an archive, or with 0.9 in job-ID/.
stored() {
	local apart
	rm -rf copy
	mkdir copy
	as pi drive get "$drive/$1/" copy >&2
	find copy -name '*.partial.tar' -o -name 'job-[0-9]*' | tac | while read -r apart; do
		[ -z "${unpack:-}" ] || unpack "$apart"
		rm -r "$apart"
	done
	find copy -type f ! -name '[0-9]*.out' ! -name '[0-9]*.err' -printf '%P\n' | LC_ALL=C sort | paste -sd ' '
}

unpack() { if [ -d "$1" ]; then cp -r "$1/." "${1%/*}"; else tar xf "$1" -C "${1%/*}"; fi; }

# contents FOLDER prints NAME=TEXT for the same files, with commas between the lines of a text.
contents() {
	local name
	for name in $(stored "$1"); do
		echo "$name=$(paste -sd , "copy/$name")"
	done | paste -sd ' '
}

# recovered FOLDER is contents, after the files that were kept apart have been unpacked over the download.
recovered() { unpack=yes contents "$1"; }

# out_none FLAG... prints --out=none for a script that has neither --chdir nor --out.
out_none() {
	[[ " $* " =~ \ --(chdir|out)\  ]] || echo --out=none
}

# submit FLAG... submits the script on standard input as the member, and sets job. The warnings go to submit.err.
submit() {
	{ echo '#!/bin/sh -e' && cat; } >job.sh
	# shellcheck disable=SC2046
	job=$(as "$member" job submit batch --project "$project" --tries 1 --id-only --env "CONTROL=$PWD" $(out_none "$@") "$@" job.sh 2>submit.err) ||
		{ cat submit.err && return 1; }
}

warnings() { grep -c '^warning:' submit.err || true; }

logs() { acquired job logs "$job" 2>&1; }

has_ended() { [[ $(acquired job why "$job" -o json) =~ \"state\":\ *\"ended\" ]]; }

# has_settled succeeds once the job has ended, or has lost access to its output folder. The worker overcomes other
# problems with that folder, such as a timeout on a busy machine.
has_settled() { [[ $(acquired job why "$job" -o json) =~ \"state\":\ *\"ended\"|may\ no\ longer\ use ]]; }

# outcome waits for the job, and prints its outcome, or its state if it cannot store its results.
outcome() {
	eventually has_settled
	acquired job show "$job" -o json | jq -r 'if .state == "ended" then .outcome else .state end'
}

# run_restore_commands runs the commands that the job's log advises, as pi.
run_restore_commands() {
	logs | sed -n 's/.*to restore it: acquired /as pi /p' >restore.sh
	. ./restore.sh
}

# money prints what the project has used and reserved.
money() { acquired allocation list "$project" -o json | jq -r '.. | objects | select(has("granted")) | "\(.used) used, \(.reserved) reserved"'; }

# meanwhile COMMAND... runs a command while the job's script waits in "$CONTROL/pause".
meanwhile() {
	eventually test -e paused
	"$@"
	touch resume
}

# submit_pausing FLAG... is submit for a script that calls "$CONTROL/pause".
submit_pausing() {
	printf '%s\n' '#!/bin/sh' "touch '$PWD/paused'" "until [ -e '$PWD/resume' ]; do sleep 0.1; done" >pause
	chmod +x pause
	submit "$@"
}

remove_member() { as pi project member rm "$project" "$member"; }

# add_queue NAME PRICE... creates a queue with these prices, to which members may submit.
add_queue() {
	local price
	acquired resource create "$1"
	for price in "${@:2}"; do acquired price set "$1" "$price" --revenue /account/centre/revenue/main; done
	acquired queue create "$1" --resource "$1" --plan basic --max-time 7d
	acquired acl allow "/queue/$1" --op Submit --to /role/member
}

mkdir "$WORK/files" "$WORK/scratch"
ACQUIRED_FILES_FOLDER=$WORK/files start_cluster
{
	acquired drive store put main --folder
	acquired ledger create-asset EUR --scale 2
	acquired account create /account/centre/revenue/main --asset EUR
	acquired account create /account/centre/pool/main --asset EUR --overdraft unlimited
	add_queue batch '2 EUR per start'
	add_queue large '0.06 EUR per core-hour' '0.01 EUR per GiB-hour' '1.50 EUR per GPU-hour'
	acquired role create /role/worker
	acquired acl allow /queue/batch --op Work --to /role/worker
	acquired identity create /workload/worker --role /role/worker
	acquired identity certificate /workload/worker --files "$WORK/cluster" --context-file "$WORK/worker.context"
	acquired project set-levels /workload/worker high/high/high
	add_user pi
	add_lab lab lena
	put samples/1.txt 10
	put samples/2.txt 20
	put model.ckpt epoch3
} >"$WORK/setup.log" 2>&1 || { cat "$WORK/setup.log" && exit 1; }
# With the long lease, a busy machine does not make a job run twice.
background worker "$PROGRAM" --context "$WORK/worker.context" worker run batch --no-isolation --cores 20 --no-limits --lease 10m --scratch "$WORK/scratch"

## What a job can cost

# reserves FLAGS LINES AMOUNT submits a script that starts with these lines to the queue large, which has no worker.
# An hour there costs 0.06 EUR for a core, 0.01 for a GiB and 1.50 for a GPU.
reserves() {
	local -a flags
	read -r -a flags <<<"$1"
	printf '#!/bin/bash\n%b\n./simulate\n' "$2" >job.sh
	# shellcheck disable=SC2046
	as "$member" job submit large "${flags[@]}" $(out_none) job.sh -o json >submitted.json
	want "$(jq -r '.held[].amount' submitted.json)" "$3"
}
table reserves <<'END'
# 2.5 hours * (8 * 0.06 + 16 * 0.01)
threads_with_memory_and_mail |  | #SBATCH --cpus-per-task=8\n#SBATCH --mem=16G\n#SBATCH --time=02:30:00\n#SBATCH --mail-type=END,FAIL | 1.60
# Bare numbers are minutes and MiB: 1.5 hours * (2 * 0.06 + 4 * 0.01)
short_options_with_bare_numbers |  | #SBATCH -c 2 -t 90   # enough for one sample\n#SBATCH --mem 4096 | 0.24
# 4 * 3 cores with 2 GiB each: 36 hours * (12 * 0.06 + 24 * 0.01)
mpi_ranks_for_a_day_and_a_half |  | #SBATCH -N 1\n#SBATCH --ntasks-per-node=4\n#SBATCH -c 3\n#SBATCH --mem-per-cpu=2G\n#SBATCH -t 1-12 | 34.56
# 4 hours * (2 * 1.50 + 12 * 0.06 + 64 * 0.01)
cores_and_memory_for_each_gpu |  | #SBATCH --gres=gpu:a100:2\n#SBATCH --cpus-per-gpu=6\n#SBATCH --mem-per-gpu=32G\n#SBATCH -t 4:00:00 | 17.44
# 30:00 is half an hour, and all ten tasks count: 10 * 0.5 hours * (0.06 + 2 * 0.01)
array_with_a_step_and_a_throttle | --memory 2G | #SBATCH --array=0-90:10%2\n#SBATCH --time=30:00 | 0.40
# Slurm reads neither a line that is commented out nor one after a command: 1 hour * (2 * 0.06 + 0.01)
disabled_and_late_lines_cost_nothing |  | #SBATCH -c 2 -t 60 --mem=1G\n##SBATCH --gpus=4\nset -e\n#SBATCH --mem=500G | 0.13
# The memory follows the flag's cores: 2 hours * (4 * 0.06 + 4 * 0.01)
flags_override_the_script | --cores 4 --time 2h | #SBATCH -c 32 --mem-per-cpu=1G --time=2-00:00:00 | 0.56
END

## Which files are stored

# stores FLAGS SCRIPT RESULT runs a script, and compares its outcome and the contents of its output folder.
# In the drive, samples/1.txt has 10, samples/2.txt has 20, and model.ckpt has epoch3.
stores() {
	local -a flags
	read -r -a flags <<<"$1"
	submit "${flags[@]}" --out "$drive/$EXAMPLE" < <(printf '%b\n' "$2")
	want "$(outcome): $(recovered "$EXAMPLE")" "$3"
}
table stores <<'END'
each_task_reads_its_own_input | --in /drive/lab/data/samples/{task}.txt | #SBATCH --array=1-2\nexpr $(cat *.txt) + $SLURM_ARRAY_TASK_ID >out/sum | succeeded: 1/sum=11 2/sum=22
script_gets_its_threads_and_variables | --env OPTIONS=seed=7,fast | #SBATCH -n 2 -c 3\necho $SLURM_CPUS_PER_TASK $OPTIONS >out/run | succeeded: run=3 seed=7,fast
# As in mpirun -np $SLURM_NTASKS.
script_gets_its_number_of_ranks |  | #SBATCH --ntasks=4\necho $SLURM_NTASKS >out/ranks | succeeded: ranks=4
failed_job_keeps_its_partial_results |  | echo 1 >out/step; echo 2 >work.tmp; exit 3 | failed: step=1
model_that_is_trained_in_place_is_stored | --in /drive/lab/data/model.ckpt | #SBATCH -c 1\necho epoch8 >model.ckpt; echo 0.12 >loss | succeeded: loss=0.12 model.ckpt=epoch8
# A Zarr array cannot be read without its hidden file.
hidden_part_of_a_result_is_stored |  | mkdir a.zarr; echo shape >a.zarr/.zarray; echo 5 >a.zarr/0 | succeeded: a.zarr/.zarray=shape a.zarr/0=5
caches_and_credentials_are_left_out |  | #SBATCH -c 1\nmkdir .cache __pycache__; touch .cache/pip __pycache__/fit.pyc .netrc; echo 9 >fit | succeeded: fit=9
# NASA's download instructions keep the login session in this file.
hidden_login_cookie_is_left_out |  | echo session >.urs_cookies; echo 4 >rain.nc | succeeded: rain.nc=4
link_to_the_best_checkpoint_is_stored |  | echo 7 >epoch7; echo 8 >epoch8; ln -s ../epoch7 out/best | succeeded: best=7
find_lists_the_results_in_scratch | --chdir . | cd $ACQUIRED_SCRATCH; echo 1 >out/a.csv; find out -name '*.csv' >out/list | succeeded: a.csv=1 list=out/a.csv
sorted_inputs_are_stored | --in /drive/lab/data/samples | mkdir odd even; mv samples/1.txt odd; mv samples/2.txt even | succeeded: even/2.txt=20 odd/1.txt=10
END

# This week's job writes one row of a new table, and crashes. Last week's table stays.
failed_job_leaves_a_complete_table() {
	put "$EXAMPLE/table" complete
	submit --out "$drive/$EXAMPLE" <<<'echo row >out/table; exit 1'
	want "$(outcome): $(contents "$EXAMPLE"), $(recovered "$EXAMPLE")" 'failed: table=complete, table=row'
}
example failed_job_leaves_a_complete_table

# A job unpacks a confidential input only to count its rows. The output folder is not confidential.
unpacked_confidential_input_is_not_stored() {
	as pi drive create /drive/lab/cohort
	echo 'patient 1' | gzip | as pi drive put - /drive/lab/cohort/patients.gz
	acquired project set-levels /drive/lab/cohort high/none/none
	submit --in /drive/lab/cohort/patients.gz --out "$drive/$EXAMPLE" <<<'gunzip patients.gz; wc -l <patients'
	want "$(outcome): $(stored "$EXAMPLE")" 'succeeded: '
	want "$(get "$EXAMPLE/$job.out")" 1
}
example unpacked_confidential_input_is_not_stored

# As in Slurm, %x is the job's name, and %a is the task's number.
output_goes_to_the_files_that_the_script_names() {
	mkdir logs
	submit --chdir . <<-'END'
		#SBATCH -J align --array=7
		#SBATCH -o logs/%x_%a.out -e logs/%x_%a.err
		echo "$SLURM_SUBMIT_DIR"
		echo slow >&2
	END
	want "$(outcome): $(cat logs/align_7.out), $(cat logs/align_7.err)" "succeeded: $PWD, slow"
}
example output_goes_to_the_files_that_the_script_names

# The second job is submitted before the tasks have results. It adds up 1 + 4 + 9, and the four runs cost 4 * 2.00.
dependent_job_collects_a_sweep() {
	add_lab numerics nina
	submit_pausing --name squares --array 1-3 --out "$drive/squares" <<-'END'
		"$CONTROL/pause"
		echo $((ACQUIRED_TASK * ACQUIRED_TASK)) >out/square
	END
	meanwhile submit --in "$drive/squares" --out "$drive/total" <<-'END'
		#SBATCH --dependency=afterok:squares
		awk '{ sum += $1 } END { print sum }' squares/*/square >out/sum
	END
	want "$(outcome): $(contents total); $(money)" 'succeeded: sum=14; 8.00 used, 0.00 reserved'
}
example dependent_job_collects_a_sweep

## Retries and checkpoints

# continues FLAGS SCRIPT ACTION FILES runs a script that fails at "$CONTROL/crash". After the action it passes that
# point, and must succeed with these files. The actions are the three functions below.
continues() {
	local script=$2 folder=$EXAMPLE
	local -a flags
	read -r -a flags <<<"$1"
	mkdir study
	echo 'exit 1' >crash
	chmod +x crash
	submit_again
	want "$(outcome)" failed
	echo 'exit 0' >crash
	"$3"
	want "$(outcome): $(contents "$folder")" "succeeded: $4"
}
retry() { as "$member" job retry "$job"; }
submit_again() { submit "${flags[@]}" --out "$drive/$folder" <<<"$script"; }
submit_to_a_new_folder() {
	folder=$folder.new
	submit_again
}
table continues <<'END'
retry_resumes_from_a_checkpoint | --chdir study | [ -e saved ] || echo 1 >>out/steps; touch saved; "$CONTROL/crash"; echo 2 >>out/steps | retry | steps=1,2
same_submission_resumes_from_a_checkpoint | --chdir study | [ -e saved ] || echo 1 >>out/steps; touch saved; "$CONTROL/crash"; echo 2 >>out/steps | submit_again | steps=1,2
retry_without_checkpoints_has_each_row_once | --chdir study | echo 1 >>out/steps; "$CONTROL/crash"; echo 2 >>out/steps | retry | steps=1,2
retry_in_scratch_has_each_row_once |  | echo 1 >>out/steps; "$CONTROL/crash"; echo 2 >>out/steps | retry | steps=1,2
new_folder_gets_no_rows_of_the_failed_job | --chdir study | date >progress; echo 1 >>out/steps; "$CONTROL/crash"; echo 2 >>out/steps | submit_to_a_new_folder | steps=1,2
END

# As in Slurm, the checkpoint and the results stay in the directory.
retry_resumes_in_its_directory() {
	submit --chdir . <<<'[ -e saved ] || { echo 1 >>steps; touch saved; exit 1; }; echo 2 >>steps'
	want "$(outcome)" failed
	retry
	want "$(outcome): $(paste -sd , steps)" 'succeeded: 1,2'
}
example retry_resumes_in_its_directory

# A script converts its input from 2 kg to grams, marks it as converted, and fails. The retry must not find only one of the two.
retry_converts_its_input_once() {
	put "$EXAMPLE/data/mass" 2
	submit --in "$drive/$EXAMPLE/data" --out "$drive/$EXAMPLE" <<-'END'
		[ -e data/in_grams ] || sed -i 's/$/000/' data/mass
		touch data/in_grams
		test -e "$CONTROL/repaired"
		cp data/mass total
	END
	want "$(outcome)" failed
	touch repaired
	retry
	want "$(outcome): $(get "$EXAMPLE/total")" 'succeeded: 2000'
}
example retry_converts_its_input_once

## A researcher's everyday commands

# Tasks 2 and 4 fail. After a retry, the name still finds the output of every task.
name_finds_all_tasks_after_a_retry() {
	submit <<-'END'
		#SBATCH -J survey --array=1-4
		[ $((SLURM_ARRAY_TASK_ID % 2)) = 1 ] || test -e "$CONTROL/repaired"
		echo "task $SLURM_ARRAY_TASK_ID"
	END
	want "$(outcome)" failed
	touch repaired
	retry
	as "$member" job wait survey
	want "$(as "$member" job logs survey:1), $(as "$member" job logs survey:4)" 'task 1, task 4'
}
example name_finds_all_tasks_after_a_retry

# Only the second task times out, so only it runs again. The three runs cost 3 * 2.00.
task_that_timed_out_gets_more_time() {
	add_lab oceanography otto
	submit --array 1-2 --time 10s --out "$drive/runs" <<-'END'
		[ "$ACQUIRED_TASK" = 1 ] || [ -e "$CONTROL/faster" ] || sleep 600
		echo "$ACQUIRED_TASK" >out/task
	END
	want "$(outcome)" failed
	touch faster
	job=$(as "$member" job retry "$job" --time 1h -o json | jq -r '.jobs[0].id')
	want "$(outcome): $(contents runs); $(money)" 'succeeded: 1/task=1 2/task=2; 6.00 used, 0.00 reserved'
}
example task_that_timed_out_gets_more_time

# A member lists her queued jobs and cancels them. Her running job and her manager's queued one stay.
queued_jobs_are_listed_and_cancelled() {
	local others
	add_lab glaciology gina
	others=$(as pi job submit batch --project "$project" --start-after +1d --id-only -- true)
	as "$member" job submit batch --name tomorrow --start-after +1d -- true
	as "$member" job submit batch --name huge --cores 64 -- true
	submit_pausing <<-'END'
		"$CONTROL/pause"
	END
	eventually test -e paused
	want "$(as "$member" job list --state waiting,ready -o json | jq -r '[.jobs[].name] | sort | join(" ")')" 'huge tomorrow'
	meanwhile as "$member" job cancel --state waiting,ready
	want "$(outcome); $(money)" 'succeeded; 2.00 used, 2.00 reserved'
	want "$(as pi job show "$others" -o json | jq -r .state)" waiting
}
example queued_jobs_are_listed_and_cancelled

# A job can have eight tags, and the name from #SBATCH takes one of them.
slurm_script_has_room_for_seven_tags() {
	submit --tag=study=tagged --tag={a,b,c,d,e,f}=1 <<-'END'
		#SBATCH -J tagged -c 2 --mail-type=END,FAIL
		echo "$SLURM_CPUS_PER_TASK"
	END
	want "$(outcome): $(logs)" 'succeeded: 2'
	want "$(as "$member" job list --tag study=tagged -o json | jq -r '.jobs[].id')" "$job"
}
example slurm_script_has_room_for_seven_tags

# The numbers are pasted from squeue.
array_in_brackets_runs_its_tasks() {
	submit --out "$drive/$EXAMPLE" <<-'END'
		#SBATCH --array=[7,1-2%2]
		echo "$SLURM_ARRAY_TASK_COUNT" >out/count
	END
	want "$(outcome): $(contents "$EXAMPLE")" 'succeeded: 1/count=3 2/count=3 7/count=3'
}
example array_in_brackets_runs_its_tasks

# dd fills a buffer of 200 MiB. The peak is right to a tenth, and the job's output has only its own line.
job_shows_its_peak_memory() {
	submit <<<'dd if=/dev/zero of=/dev/null bs=200M count=1 status=none; echo filled'
	want "$(outcome): $(logs)" 'succeeded: filled'
	as "$member" job show "$job" >shown
	grep ' MiB at peak' shown >peak
	want "$(awk '{ print ($2 >= 180 && $2 <= 220) ? "about 200" : $2 }' peak)" 'about 200'
}
example job_shows_its_peak_memory

result_names_its_job_and_submitter() {
	submit --out "$drive/$EXAMPLE" <<<'echo 42 >out/answer'
	want "$(outcome)" succeeded
	as pi drive stat "$drive/$EXAMPLE/answer" -o json | jq -er '.. | objects | select(.job) | "\(.job) \(.submitter)"' >origin
	want "$(cat origin)" "$job /user/$member"
}
example result_names_its_job_and_submitter

## Jobs that replace or rename their inputs

# The folder run1 is only a prefix of run10, and a result there may have the name of the input.
neighbouring_folder_gives_no_warning() {
	add_lab optics olga
	put run10/beam.txt 10
	submit --in "$drive/run10/beam.txt" --out "$drive/run1" <<-'END'
		expr "$(cat beam.txt)" + 1 >out/beam.txt
	END
	want "$(outcome), $(warnings) warnings, log: $(logs | grep -c input)" 'succeeded, 0 warnings, log: 0'
	want "$(get run1/beam.txt) $(get run10/beam.txt)" '11 10'
}
example neighbouring_folder_gives_no_warning

# A script sorts one table in place, copies another unchanged, and only reads a third.
sorting_in_place_stores_the_same_files() {
	add_lab census carl
	put tables/ages.txt $'7\n3'
	put tables/names.txt Ada
	put tables/towns.txt Ulm
	submit --in "$drive/tables" --out "$drive/tables" <<-'END'
		sort tables/ages.txt >out/ages.txt
		cp tables/names.txt out/
	END
	want "$(outcome): $(stored tables)" 'succeeded: ages.txt names.txt towns.txt'
	want "$(get tables/ages.txt)" $'3\n7'
	want "$(logs | grep -cE 'names|towns')" 0
}
example sorting_in_place_stores_the_same_files

# A job that fails twice overwrites its input each time. After any command that its log advises, the input is as before.
advised_command_restores_an_input_after_two_tries() {
	add_lab botany bea
	put "field/Zoë's plot 1.csv" original
	submit --tries 2 --in "$drive/field/Zoë's plot 1.csv" --out "$drive/field" <<-'END'
		echo "run $ACQUIRED_RUN" >"out/Zoë's plot 1.csv"
		exit 1
	END
	want "$(outcome)" failed
	run_restore_commands
	want "$(get "field/Zoë's plot 1.csv")" original
}
example advised_command_restores_an_input_after_two_tries

# A job updates ten inputs, and then fails with an error of 1.4 KiB whose first line has the cause, as Java's does.
cause_of_a_failure_stays_in_the_log() {
	add_lab genomics gil
	mkdir samples
	for sample in {1..10}; do echo raw >"samples/sample-$sample.csv"; done
	as pi drive put samples "$drive/"
	submit --in "$drive/samples" --out "$drive/samples" <<-'END'
		for file in samples/*.csv; do echo clean >"out/${file##*/}"; done
		echo 'java.lang.OutOfMemoryError: Java heap space' >&2
		for line in $(seq 101 120); do echo "    at org.example.pipeline.SampleMerger.merge(SampleMerger.java:$line)"; done >&2
		exit 1
	END
	want "$(outcome)" failed
	logs
	want "$(logs | grep -c '^java.lang.OutOfMemoryError')" 1
}
example cause_of_a_failure_stays_in_the_log

# A script renames one input for its tool, moves one into out/, and links to a third. Only what is in out/ is stored.
only_renamed_inputs_in_out_are_stored() {
	add_lab imaging ida
	for name in first second third; do put "raw/$name.tif" "$name"; done
	submit --in "$drive/raw" --out "$drive/picked" <<-'END'
		mv raw/first.tif current.tif
		mv raw/second.tif out/best.tif
		ln raw/third.tif reference.tif
		wc -c <current.tif >out/size.txt
	END
	want "$(outcome): $(stored picked)" 'succeeded: best.tif size.txt'
	want "$(get picked/size.txt), $(stored raw)" '6, first.tif second.tif third.tif'
	want "$(logs | grep -c best)" 0
}
example only_renamed_inputs_in_out_are_stored

# A script renames its input and leaves out/ empty. Its new file is stored, and the log names the renamed one.
log_names_a_renamed_input() {
	add_lab acoustics abe
	put take.wav sound
	submit --in "$drive/take.wav" --out "$drive/measured" <<-'END'
		mv take.wav checked.wav
		wc -c <checked.wav >length.txt
	END
	want "$(outcome): $(stored measured)" 'succeeded: length.txt'
	want "$(logs | grep -c 'not stored.*checked.wav')" 1
}
example log_names_a_renamed_input

## Shared directories

# The guide of 0.9 says that with --chdir, tar, find and cp -r follow out/., but not out.
out_is_a_link_in_a_shared_directory() {
	add_lab geology gus
	mkdir study
	submit --chdir "$PWD/study" --out "$drive/cores" <<-'END'
		echo 12 >out/depth.txt
		tar cf plain.tar out
		tar cf dotted.tar out/.
		find out -type f >plain.list
		find out/. -type f >dotted.list
		cp -r out plain
		cp -r out/. dotted
	END
	want "$(outcome): $(stored cores)" 'succeeded: depth.txt'
	cd study || return
	want "$(tar tf plain.tar | grep -c depth) $(grep -c depth plain.list) $(stat -c %F plain)" '0 0 symbolic link'
	want "$(tar tf dotted.tar | grep -c depth) $(grep -c depth dotted.list) $(cat dotted/depth.txt)" '1 1 12'
}
example out_is_a_link_in_a_shared_directory

# The guide of 0.9 says that after mkdir out, all jobs use that directory. Each stores only what it has changed.
own_out_is_shared_by_all_jobs() {
	add_lab algebra amy
	mkdir -p study/out
	submit --chdir "$PWD/study" --out "$drive/first" <<<'echo 6 >out/factor.txt'
	want "$(outcome)" succeeded
	submit --chdir "$PWD/study" --out "$drive/second" <<-'END'
		expr "$(cat out/factor.txt)" \* 7 >out/product.txt
	END
	want "$(outcome): $(stored first), $(stored second)" 'succeeded: factor.txt, product.txt'
	want "$(stat -c %F study/out) $(cat study/out/product.txt)" 'directory 42'
}
example own_out_is_shared_by_all_jobs

## Jobs whose submitter leaves

# A leaver's results include a subfolder, an empty file, a large one, and one that replaces an older result.
leaver_stores_results_and_frees_the_money() {
	add_lab plasma paul
	put run/answer.txt outdated
	put run/notes.txt mine
	submit_pausing --out "$drive/run" <<-'END'
		"$CONTROL/pause"
		mkdir -p out/fields/day1
		head -c 20000000 /dev/zero >out/fields/day1/grid.bin
		touch out/done
		echo 42 | tee out/answer.txt
	END
	meanwhile remove_member
	want "$(outcome)" succeeded
	want "$(stored run)" 'answer.txt done fields/day1/grid.bin notes.txt'
	want "$(get run/answer.txt) $(get "run/$job.out") $(get run/notes.txt) $(get run/fields/day1/grid.bin | wc -c)" '42 42 mine 20000000'
	want "$(money)" '2.00 used, 0.00 reserved'
}
example leaver_stores_results_and_frees_the_money

# While her job still runs, a leaver can neither use its output folder herself nor submit another job.
leaver_gains_nothing_from_a_running_job() {
	add_lab ecology eve
	put run/counts.txt 17
	submit_pausing --out "$drive/run" <<-'END'
		"$CONTROL/pause"
	END
	meanwhile remove_member_and_try_access
	want "$(cat allowed)" ''
	eventually has_settled
	want "$(stored run): $(get run/counts.txt)" 'counts.txt: 17'
}
remove_member_and_try_access() {
	remove_member
	{
		! as "$member" drive ls "$drive/run" >&2 || echo list
		! as "$member" drive get "$drive/run/counts.txt" - >&2 || echo read
		! as "$member" drive put job.sh "$drive/run/late.sh" >&2 || echo write
		! as "$member" drive rm "$drive/run/counts.txt" >&2 || echo remove
		! as "$member" job submit batch --project "$project" --out "$drive/run" -- true >&2 || echo submit
	} >allowed
}
example leaver_gains_nothing_from_a_running_job

# Of a leaver's three tasks, the running one stores its result. The others never start, and cost nothing.
leavers_running_task_stores_its_result() {
	add_lab sweeps sam
	submit_pausing --array 1-3%1 --out "$drive/runs" <<-'END'
		"$CONTROL/pause"
		echo "$ACQUIRED_TASK" >out/task.txt
	END
	meanwhile remove_member
	want "$(job=$job:1 outcome)" succeeded
	eventually has_ended
	want "$(money)" '2.00 used, 0.00 reserved'
	want "$(stored runs)" 1/task.txt
}
example leavers_running_task_stores_its_result

# A leaver's job in a shared directory updates its input and fails. It is not retried, and the manager undoes the update.
manager_restores_an_input_that_a_leaver_replaced() {
	add_lab climate cleo
	put model/state.txt 'year 1'
	mkdir study
	submit_pausing --tries 3 --chdir "$PWD/study" --in "$drive/model/state.txt" --out "$drive/model" <<-'END'
		"$CONTROL/pause"
		echo 'year 2' >out/state.txt
		exit 1
	END
	meanwhile remove_member
	eventually has_settled
	want "$(get model/state.txt); $(money)" 'year 2; 2.00 used, 0.00 reserved'
	run_restore_commands
	want "$(get model/state.txt)" 'year 1'
}
example manager_restores_an_input_that_a_leaver_replaced

# A manager who removes a member and denies her Write gets no files from her job. Cancelling it frees the money.
denied_leaver_stores_nothing() {
	add_lab trials tom
	put run/doses.txt approved
	submit_pausing --out "$drive/run" <<-'END'
		"$CONTROL/pause"
		echo changed >out/doses.txt
	END
	meanwhile remove_member_and_deny_write
	eventually has_settled
	want "$(get run/doses.txt)" approved
	as pi job cancel "$job" --discard-results
	eventually has_ended
	want "$(get run/doses.txt); $(money)" 'approved; 2.00 used, 0.00 reserved'
}
remove_member_and_deny_write() {
	as pi permission deny "$drive" --op Write --to "/user/$member"
	remove_member
}
example denied_leaver_stores_nothing

# A member who was removed by mistake and added again has her full access, so her second run clears the first one's files.
returning_members_retry_replaces_earlier_results() {
	add_lab robotics rita
	submit_pausing --tries 2 --out "$drive/run" <<-'END'
		if [ "$ACQUIRED_RUN" = 1 ]; then
			echo half >out/partial.txt
			exit 1
		fi
		"$CONTROL/pause"
		echo whole >out/final.txt
	END
	meanwhile remove_member_and_add_again
	want "$(outcome): $(stored run)" 'succeeded: final.txt'
	want "$(money)" '4.00 used, 0.00 reserved'
}
remove_member_and_add_again() {
	remove_member
	as pi project member add "$project" "$member"
}
example returning_members_retry_replaces_earlier_results

## Cancelled jobs of members and leavers

# stop_job cancels the job as the manager, and waits until it has ended.
stop_job() {
	as pi job cancel "$job"
	eventually has_ended
}

# cancel_after ACTION RESULT cancels a job that has written a draft of an existing report. The action comes before that.
cancel_after() {
	add_lab "${EXAMPLE//_/-}" "${EXAMPLE%%_*}"
	put run/report final
	submit_pausing --out "$drive/run" <<-'END'
		echo draft >out/report
		echo 3 >out/pages
		"$CONTROL/pause"
	END
	eventually test -e paused
	"$1"
	stop_job
	want "$(outcome): $(recovered run); $(money)" "cancelled: $2; 2.00 used, 0.00 reserved"
}
table cancel_after <<'END'
staying_members_cancelled_job_keeps_its_draft | true | pages=3 report=draft
readmitted_members_cancelled_job_keeps_its_draft | remove_member_and_add_again | pages=3 report=draft
END

# A leaver's simulation writes a restart file when it is told to stop.
cancelled_leaver_adds_a_restart_file() {
	add_lab fluids finn
	put run/mesh fine
	submit_pausing --in "$drive/run/mesh" --out "$drive/run" <<-'END'
		trap 'echo step40 >out/restart; exit 1' TERM
		"$CONTROL/pause" &
		wait
	END
	eventually test -e paused
	remove_member
	stop_job
	want "$(outcome): $(recovered run); $(money)" 'cancelled: mesh=fine restart=step40; 2.00 used, 0.00 reserved'
}
example cancelled_leaver_adds_a_restart_file

# Each run of a leaver's job writes the same settings and advances its checkpoint. The third is cancelled, and all files are the job's own.
cancelled_leavers_third_run_updates_its_checkpoint() {
	add_lab vision vera
	mkdir study
	submit_pausing --chdir "$PWD/study" --out "$drive/run" <<-'END'
		echo run >>runs
		echo adam >out/settings
		mkdir -p out/model
		wc -l <runs >out/model/epoch
		[ "$(wc -l <runs)" = 3 ]
		"$CONTROL/pause"
	END
	for _ in 1 2; do
		want "$(outcome)" failed
		retry
	done
	eventually test -e paused
	remove_member
	stop_job
	want "$(outcome): $(contents run); $(money)" 'cancelled: model/epoch=3 settings=adam; 6.00 used, 0.00 reserved'
}
example cancelled_leavers_third_run_updates_its_checkpoint

# A leaver's array is cancelled. Its first task would replace a complete result.
cancelled_leavers_array_keeps_a_complete_result() {
	add_lab seismics sven
	put runs/1/trace complete
	submit_pausing --array 1-2 --out "$drive/runs" <<-'END'
		echo partial >out/trace
		touch "$CONTROL/task$ACQUIRED_TASK"
		"$CONTROL/pause"
	END
	eventually test -e task1 -a -e task2
	remove_member
	stop_job
	want "$(get runs/1/trace); $(recovered runs); $(money)" 'complete; 1/trace=partial 2/trace=partial; 4.00 used, 0.00 reserved'
}
example cancelled_leavers_array_keeps_a_complete_result

# A leaver cancels her own job, which has begun to clean its input in place. The input stays, and the log says where her version is.
leaver_cancels_a_job_that_edits_its_input() {
	add_lab surveys suki
	put run/answers raw
	submit_pausing --in "$drive/run/answers" --out "$drive/run" <<-'END'
		echo half-cleaned >answers
		"$CONTROL/pause"
	END
	eventually test -e paused
	remove_member
	as "$member" job cancel "$job"
	want "$(outcome): $(contents run), $(recovered run)" 'cancelled: answers=raw, answers=half-cleaned'
	want "$(logs | grep -cE "$drive/run/(job-$job/|$job.partial.tar)") $(logs | grep -c 'to restore it')" '1 0'
}
example leaver_cancels_a_job_that_edits_its_input

## Jobs that store in another project's drive

# add_project PROJECT gives the member a further project, with funds.
add_project() {
	acquired project create "$1" --manager pi --member "$member"
	acquired allocation grant "$1" 100 --end +365d
}

# update_summary PROJECT ACTION FLAG... runs a job of that project, which writes a new version of run/summary. The action happens meanwhile.
update_summary() {
	put run/summary old
	project=$1 submit_pausing --out "$drive/run" "${@:3}" <<-'END'
		"$CONTROL/pause"
		echo new >out/summary
	END
	meanwhile "$2"
}

# A student leaves both the institute and one of its groups. The group's job still belongs to the institute.
subprojects_job_replaces_a_file_of_its_parent() {
	add_lab institute ines
	add_project institute/lasers
	update_summary institute/lasers leave_institute
	want "$(outcome): $(contents run)" 'succeeded: summary=new'
}
leave_institute() {
	project=institute/lasers remove_member
	remove_member
}
example subprojects_job_replaces_a_file_of_its_parent

# The drive is a subproject's, and so is the leaver's job.
subprojects_job_replaces_a_file_in_its_own_drive() {
	acquired project create faculty --manager pi
	add_lab faculty/soils sol
	update_summary faculty/soils remove_member
	want "$(outcome): $(contents run)" 'succeeded: summary=new'
}
example subprojects_job_replaces_a_file_in_its_own_drive

# The name of the job's project only begins like that of the drive's, so it is no subproject. The job is not retried.
job_of_a_similarly_named_project_keeps_the_summary() {
	add_lab neuro noor
	add_project neuro2
	update_summary neuro2 remove_member --tries 3
	want "$(outcome): $(contents run), $(recovered run)" 'failed: summary=old, summary=new'
	want "$(project=neuro2 money)" '2.00 used, 0.00 reserved'
}
example job_of_a_similarly_named_project_keeps_the_summary

# A fellow pays for the lab's job from a fellowship. It is the lab's job all the same.
leavers_job_with_its_own_payer_replaces_a_file() {
	add_lab proteins pia
	acquired account create /account/fellowship --asset EUR --overdraft 100 --hold-overdraft
	acquired acl allow /account/fellowship --op View --to /role/member
	acquired acl allow /account/fellowship --op Spend --to /role/member
	update_summary proteins remove_member --payer /account/fellowship
	want "$(outcome): $(contents run); $(money)" 'succeeded: summary=new; 0.00 used, 0.00 reserved'
}
example leavers_job_with_its_own_payer_replaces_a_file

# A collaborator leaves the project that pays, but stays in the one that has the drive.
leaver_of_the_paying_project_replaces_a_file() {
	add_lab glaciers gwen
	add_project oceans
	update_summary oceans leave_oceans
	want "$(outcome): $(contents run)" 'succeeded: summary=new'
}
leave_oceans() { project=oceans remove_member; }
example leaver_of_the_paying_project_replaces_a_file

# A former collaborator's array adds a month to each station's folder. The host's job that waits for it adds up 10 + 1 + 20 + 2.
former_collaborators_array_adds_files_for_the_next_job() {
	local array
	add_lab rivers ravi
	add_project weather
	put stations/1/may 10
	put stations/2/may 20
	project=weather submit_pausing --array 1-2 --out "$drive/stations" <<-'END'
		touch "$CONTROL/task$ACQUIRED_TASK"
		"$CONTROL/pause"
		echo "$ACQUIRED_TASK" >out/june
	END
	eventually test -e task1 -a -e task2
	array=$job
	member=pi submit --after "$array" --in "$drive/stations" --out "$drive/total" <<-'END'
		awk '{ sum += $1 } END { print sum }' stations/*/may stations/*/june >out/sum
	END
	meanwhile remove_member
	want "$(job=$array:1 outcome)" succeeded
	want "$(outcome): $(contents total)" 'succeeded: sum=33'
}
example former_collaborators_array_adds_files_for_the_next_job

# A collaborator leaves during her job's second try. It replaces the checkpoint of the first, and succeeds.
former_collaborators_retry_replaces_its_checkpoint() {
	add_lab speech sara
	add_project hearing
	put run/readme hosts
	project=hearing submit_pausing --tries 2 --out "$drive/run" <<-'END'
		echo "epoch$ACQUIRED_RUN" >out/checkpoint
		[ "$ACQUIRED_RUN" = 2 ]
		"$CONTROL/pause"
	END
	meanwhile remove_member
	want "$(outcome): $(contents run)" 'succeeded: checkpoint=epoch2 readme=hosts'
}
example former_collaborators_retry_replaces_its_checkpoint

# As in the guide, a member names a payer and no project. The lab is her only project, and has the drive.
leavers_job_with_only_a_payer_replaces_a_file() {
	add_lab enzymes enya
	acquired account create /account/stipend --asset EUR --overdraft 100 --hold-overdraft
	acquired acl allow /account/stipend --op View --to /role/member
	acquired acl allow /account/stipend --op Spend --to /role/member
	put run/summary old
	job=$(as "$member" job submit batch --payer /account/stipend --out "$drive/run" --id-only -- \
		sh -c "touch '$PWD/paused'; until [ -e '$PWD/resume' ]; do sleep 0.1; done; echo new >out/summary")
	meanwhile remove_member
	acquired job wait "$job"
	want "$(outcome): $(contents run)" 'succeeded: summary=new'
}
example leavers_job_with_only_a_payer_replaces_a_file

# A former collaborator's job adds a result, and copies the settings that it read. It changes no file.
former_collaborators_unchanged_copy_replaces_nothing() {
	add_lab alloys alma
	add_project casting
	put run/settings cold
	project=casting submit_pausing --in "$drive/run/settings" --out "$drive/run" <<-'END'
		"$CONTROL/pause"
		cp settings out/
		echo 7 >out/hardness
	END
	meanwhile remove_member
	want "$(outcome): $(contents run)" 'succeeded: hardness=7 settings=cold'
}
example former_collaborators_unchanged_copy_replaces_nothing
