package sample

import (
	"fmt"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// course is the project that the administrator joins for a day, to test its exercises.
const course = "parallel-course"

// A finishedJob is a job of acquired's own queue, and what its only run did.
type finishedJob struct {
	name, project string
	submitter     person
	// command is the name of its script, with the arguments.
	command string
	// It requests 1 GiB for each of its cores.
	cores uint64
	// peakMiB is the memory that it used, and busyPercent the share of its cores.
	peakMiB, busyPercent uint64
	// age is how long ago a past job was submitted, and elapsed is how long it ran.
	age, elapsed time.Duration

	exit           int32
	stdout, stderr string
	// folder is its output folder, if it has one.
	folder string
	// results have paths relative to that folder.
	results []file
}

// pastJobs returns the jobs of the history, oldest first.
func pastJobs() []finishedJob {
	return []finishedJob{{
		name: "regrid-era5", project: "climate", submitter: deputy, command: "regrid.sh --grid alps-2km",
		cores: 8, peakMiB: 6350, busyPercent: 71, age: 98 * time.Hour, elapsed: 105 * time.Minute,
		stdout: "Regridding 1991-2020 from 31 km to 2 km\n30 years done, no missing values\n",
	}, {
		name: "test-exercise-3", project: course, submitter: admin, command: "exercise-3.sh --ranks 4",
		cores: 4, peakMiB: 6, busyPercent: 2, age: 75 * time.Hour, elapsed: 9 * time.Second,
		exit: 127, stderr: "exercise-3.sh: line 4: mpirun: command not found\n",
	}, {
		name: "test-exercise-3-again", project: course, submitter: admin, command: "exercise-3.sh --ranks 4",
		cores: 4, peakMiB: 410, busyPercent: 44, age: 74 * time.Hour, elapsed: 6 * time.Minute,
		stdout: "ranks  seconds  speed-up\n1      201.4    1.00\n2      103.8    1.94\n4       54.7    3.68\n",
	}, {
		name: "compare-stations", project: "climate", submitter: manager, command: "compare.sh --stations alps",
		cores: 2, peakMiB: 780, busyPercent: 52, age: 52 * time.Hour, elapsed: 27 * time.Minute,
		stdout: "Compared the model with 3 stations\nLargest bias: -0.8 K at Sonnblick\n",
	}, {
		name: "fit-melt-model", project: "glaciers", submitter: member, command: "fit.sh mass-balance.csv",
		cores: 4, peakMiB: 1240, busyPercent: 88, age: 27 * time.Hour, elapsed: 48 * time.Minute,
		stdout: "Read 100 years of mass balance\nConverged after 212 iterations, RMSE 0.07 m\nMelt per kelvin and day: snow 3.9 mm, ice 7.4 mm\n",
	}, {
		name: "downscale-low", project: "climate", submitter: member, command: "downscale.sh --scenario low --step 20",
		cores: 16, peakMiB: 12900, busyPercent: 96, age: 8 * time.Hour, elapsed: 75 * time.Minute,
		stdout: "Scenario low, 2 km grid, time step 20 s\n2000-2049 done\n2050-2099 done\nWarming by 2099: 0.7 K\n",
	}, {
		name: "downscale-high", project: "climate", submitter: member, command: "downscale.sh --scenario high --step 20",
		cores: 16, peakMiB: 13150, busyPercent: 95, age: 6 * time.Hour, elapsed: 54 * time.Minute,
		exit: 1, stdout: "Scenario high, 2 km grid, time step 20 s\n2000-2049 done\n",
		stderr: "warning: 2071-08-14: wind of 96 m/s at cell (212, 87)\n" +
			"error: 2071-08-14: the model is unstable: Courant number 1.31 exceeds 1\n" +
			"Reduce the time step to 15 s or less with --step.\n",
	}, {
		name: "downscale-high-2", project: "climate", submitter: member, command: "downscale.sh --scenario high --step 15",
		cores: 16, peakMiB: 13400, busyPercent: 97, age: 2 * time.Hour, elapsed: 99 * time.Minute,
		stdout: "Scenario high, 2 km grid, time step 15 s\n2000-2049 done\n2050-2099 done\nWarming by 2099: 4.0 K\n",
	}}
}

// summaryJob returns the job that stores results. Drives require a running node, so this one cannot be in
// the past: it runs at startup, and is of a kind that takes less than a second.
func summaryJob() finishedJob {
	return finishedJob{
		name: "summarize", project: "climate", submitter: member, command: "summarize.sh low high",
		cores: 1, peakMiB: 48, busyPercent: 60,
		stdout: "Read 2 scenarios of 100 years\nWrote warming.csv and summary.txt\n",
		folder: "/drive/climate/data/summary",
		results: []file{
			{"warming.csv", "year,low_kelvin,high_kelvin\n2025,0.2,1.0\n2050,0.4,2.0\n2075,0.6,3.0\n2099,0.7,4.0\n"},
			{"summary.txt", "By 2099, the Alps warm by 0.7 K with low emissions, and by 4.0 K with high emissions.\n"},
		},
	}
}

func (j finishedJob) spec() *pb.JobSpec {
	return &pb.JobSpec{
		Queue: queue, Name: j.name, Project: "/project/" + j.project, Command: strings.Fields(j.command), Script: j.script(),
		Size: &pb.JobSize{CoreThousandths: j.cores * 1000, MemoryMib: j.cores << 10}, TimeLimitSeconds: 2 * 3600, Tries: 1, Output: j.folder,
	}
}

// report returns what a worker would have measured in a run of that length.
func (j finishedJob) report(elapsed time.Duration) *pb.RunReport {
	micros := uint64(elapsed.Microseconds())
	return &pb.RunReport{PeakMemoryBytes: j.peakMiB << 20, CpuMicroseconds: micros * j.cores * j.busyPercent / 100, ElapsedMicroseconds: micros}
}

// script reproduces the run's output, results and exit status, so that a visitor can retry the job on a real worker.
func (j finishedJob) script() []byte {
	script := []byte("#!/bin/sh\n")
	write := func(redirection, lines string) {
		script = fmt.Appendf(script, "cat %s <<'END'\n%sEND\n", redirection, lines)
	}
	write(">&1", j.stdout)
	write(">&2", j.stderr)
	for _, result := range j.results {
		write(">out/"+result.path, result.content)
	}
	return fmt.Appendf(script, "exit %d\n", j.exit)
}
