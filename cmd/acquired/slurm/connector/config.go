package connector

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
)

// slurmConfig is the running configuration of slurmctld.
type slurmConfig map[string]string

func readConfig(ctx context.Context) (slurmConfig, error) {
	output, err := runTool(ctx, "scontrol", "show", "config")
	if err != nil {
		return nil, err
	}
	c := slurmConfig{}
	for line := range strings.Lines(output) {
		if name, value, ok := strings.Cut(line, "="); ok {
			c[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	if c.cluster() == "" {
		return nil, errors.New("scontrol show config printed no ClusterName")
	}
	return c, nil
}

func (c slurmConfig) cluster() string { return strings.ToLower(c["ClusterName"]) }

func (c slurmConfig) enforces(option string) bool {
	return slices.Contains(strings.Split(c["AccountingStorageEnforce"], ","), option)
}

// partition has the settings of a partition, by the names that scontrol prints.
type partition map[string]string

// coreWeight returns the billing of one core.
func (p partition) coreWeight() float64 { return p.weights()["cpu"] }

// isExclusive reports whether the partition gives whole nodes to every job.
func (p partition) isExclusive() bool { return p["OverSubscribe"] == "EXCLUSIVE" }

// accountsOfPartitions returns the names in the AllowAccounts and DenyAccounts of all partitions.
func accountsOfPartitions(partitions []partition) map[string]bool {
	names := make(map[string]bool)
	for _, p := range partitions {
		for name := range strings.SplitSeq(p["AllowAccounts"]+","+p["DenyAccounts"], ",") {
			if name != "" && name != "ALL" {
				names[strings.ToLower(name)] = true
			}
		}
	}
	return names
}

func readPartitions(ctx context.Context) (partitions []partition, err error) {
	output, err := runTool(ctx, "scontrol", "--all", "--oneliner", "show", "partition")
	for line := range strings.Lines(output) {
		settings := pairs(strings.Fields(line))
		if settings["PartitionName"] != "" {
			partitions = append(partitions, settings)
		}
	}
	return partitions, err
}

// pairs indexes items of the form NAME=VALUE.
func pairs(items []string) map[string]string {
	values := make(map[string]string, len(items))
	for _, item := range items {
		name, value, _ := strings.Cut(item, "=")
		values[name] = value
	}
	return values
}

// qos is a quality of service.
type qos struct {
	usageFactor *big.Rat
	flags       string
	// hasLimit: it has a billing limit of its own, which Slurm applies instead of the account's.
	hasLimit bool
	// hasMaxJobs and hasGroupJobs mean that it overrides the MaxJobs and GrpJobs of associations.
	hasMaxJobs, hasGroupJobs bool
	// resourceLimits has its GrpTRES, MaxTRESPU and MaxTRESPA.
	resourceLimits limits
}

func readQOS(ctx context.Context) (map[string]qos, error) {
	const fields = "Name,UsageFactor,Flags,GrpTRESMins,MaxJobsPU,MaxJobsPA,GrpJobs,GrpTRES,MaxTRESPU,MaxTRESPA"
	rows, err := readTable(ctx, 10, "sacctmgr", "-nP", "show", "qos", "format="+fields)
	all := make(map[string]qos)
	for _, row := range rows {
		factor, ok := new(big.Rat).SetString(row[1])
		if row[1] != "" && (!ok || factor.Sign() < 0) {
			return nil, fmt.Errorf("QOS %s has an invalid UsageFactor, %q", row[0], row[1])
		}
		resourceLimits := limits{}
		resourceLimits.add("GrpTRES", row[7])
		resourceLimits.add("MaxTRESPU", row[8])
		resourceLimits.add("MaxTRESPA", row[9])
		all[row[0]] = qos{factor, row[2], billingIn(row[3]) != unset, row[4]+row[5] != "", row[6] != "", resourceLimits}
	}
	return all, err
}

// ReadCoreWeight returns the billing of one core in the default partition.
func ReadCoreWeight(ctx context.Context) (uint64, error) {
	partitions, err := readPartitions(ctx)
	for _, p := range partitions {
		if weight := p.coreWeight(); p["Default"] == "YES" && weight >= 1 && weight == float64(uint32(weight)) {
			return uint64(weight), nil
		}
	}
	if err == nil {
		err = cli.Usage("--core-weight is required: Slurm has no default partition whose CPU weight is a whole number")
	}
	return 0, err
}
