package connector

import (
	"context"
	"maps"
	"math"
	"math/big"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Report is the result of Check.
type Report struct {
	Cluster  string    `json:"cluster"`
	Findings []Finding `json:"findings" csv:"rows"`
	// Limits are those in minutes, of the site and of a connector.
	Limits []Limit `json:"limits"`
}

// Finding is a problem in Slurm's configuration.
type Finding struct {
	// Level is "error" or "warning".
	Level   string `json:"level"`
	Problem string `json:"problem"`
	Fix     string `json:"fix"`
}

func (r *Report) add(level, problem, fix string) {
	r.Findings = append(r.Findings, Finding{level, problem, fix})
}

// HasErrors reports whether a finding must be fixed before the connector runs.
func (r *Report) HasErrors() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Level == "error" })
}

// Check reads the configuration of the running Slurm, and reports what would hinder a connector. With
// membersOnly, it skips the checks that only matter for limiting jobs to funds. If readOriginals fails,
// that is only a warning.
func Check(ctx context.Context, membersOnly bool, readOriginals OriginalsReader) (*Report, error) {
	config, err := readConfig(ctx)
	if err != nil {
		return nil, err
	}
	partitions, err := readPartitions(ctx)
	if err != nil {
		return nil, err
	}
	r := &Report{Cluster: config.cluster(), Findings: []Finding{}, Limits: []Limit{}}
	r.checkConfig(config)
	if membersOnly {
		r.checkEnforcesLimits(config)
	} else {
		r.checkFundsConfig(config, partitions)
	}
	if config["AccountingStorageType"] != slurmdbd {
		return r, nil
	}
	notOperator, err := checkOperator(ctx, config)
	if err != nil {
		return nil, err
	}
	qualities, err := readQOS(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(qualities)) {
		if !membersOnly {
			r.checkQOS(name, qualities[name])
		}
		r.checkBlocking(name, qualities, partitions)
	}
	if notOperator != nil { // Slurm may hide limits from this user
		r.Findings = append(r.Findings, *notOperator)
		return r, nil
	}
	limits, err := readSiteLimits(ctx, config, readOriginals)
	if err != nil {
		return nil, err
	}
	r.Limits = limits.describe(membersOnly)
	if limits.originalsErr != nil {
		r.add("warning", "cannot find out from acquired whether a connector set some of the billing limits: "+limits.originalsErr.Error(),
			"if a connector has run here, repeat the check with an administrator's context before you grant or clear any of them")
	}
	for _, p := range partitions {
		r.checkWeights(p, limits.dependOnWeights)
	}
	return r, nil
}

const (
	slurmdbd          = "accounting_storage/slurmdbd"
	multifactor       = "priority/multifactor"
	limitsNotEnforced = "AccountingStorageEnforce lacks limits, so Slurm would start the jobs of former members"
)

func (r *Report) checkConfig(c slurmConfig) {
	if !slices.Contains(testedVersions[:], parseVersion(c["SLURM_VERSION"])) {
		r.add("warning", "the connector is not tested with Slurm "+c["SLURM_VERSION"]+", only with "+testedVersions[0].String()+" and "+testedVersions[1].String(),
			"start with acquired slurm run --observe, compare its charges with sacct, and then enforce one project first")
	}
	if c["AccountingStorageType"] != slurmdbd {
		r.add("error", "Slurm does not use slurmdbd, so it has no accounts", "set in slurm.conf: AccountingStorageType="+slurmdbd)
	}
	if c.enforces("nojobs") {
		r.add("error", "Slurm records no jobs, so none can be charged", "remove nojobs from AccountingStorageEnforce in slurm.conf")
	}
	if c["PriorityType"] != multifactor {
		r.add("error", "only the multifactor priority plugin counts usage against limits", "set in slurm.conf: PriorityType="+multifactor)
	}
}

func (r *Report) checkEnforcesLimits(c slurmConfig) {
	if !c.enforces("limits") {
		r.add("error", limitsNotEnforced, "add limits to AccountingStorageEnforce in slurm.conf")
	}
}

// checkFundsConfig checks what limiting jobs to funds requires of slurm.conf.
func (r *Report) checkFundsConfig(c slurmConfig, partitions []partition) {
	if !c.enforces("safe") {
		options := []string{"associations", "limits", "safe"}
		options = append(options, slices.DeleteFunc([]string{"qos", "wckeys", "nosteps"}, func(o string) bool { return !c.enforces(o) })...)
		r.add("error", "AccountingStorageEnforce lacks safe, so Slurm would start jobs that a project cannot afford, and kill them halfway",
			"set in slurm.conf: AccountingStorageEnforce="+strings.Join(options, ","))
	}
	if overtime := c["OverTimeLimit"]; overtime != "0 min" {
		r.add("warning", "OverTimeLimit is "+overtime+", and no money is reserved for that time: jobs can overdraw a project", "set in slurm.conf: OverTimeLimit=0")
	}
	for _, p := range partitions {
		name := p["PartitionName"]
		if p["DefaultTime"] == "NONE" || p["DefaultTime"] == "UNLIMITED" {
			r.add("error", "partition "+name+" has no DefaultTime, so a job without --time would wait for ever",
				"add to PartitionName="+name+" in slurm.conf: DefaultTime=1:00:00")
		}
	}
}

// checkWeights warns of fractional billing weights. It advises scaling them only if no limit or usage depends on them
// yet (inUse is false). Scaling the limits too would not be enough, because Slurm can scale neither the usage that it
// has counted nor the billing of past jobs.
func (r *Report) checkWeights(p partition, inUse bool) {
	var scaled []string
	hasFractions := false
	for weight := range strings.SplitSeq(p["TRESBillingWeights"], ",") {
		resource, value, _ := strings.Cut(weight, "=")
		number := strings.TrimRight(value, "KMGTPkmgtp")
		if n, err := strconv.ParseFloat(number, 64); err == nil {
			hasFractions = hasFractions || n != math.Trunc(n)
			scaled = append(scaled, resource+"="+strconv.FormatFloat(n*100, 'f', -1, 32)+value[len(number):])
		}
	}
	if !hasFractions {
		return
	}
	fix := `only before acquired slurm init, which sets the price by them, multiply the weights of all partitions by 100, here: TRESBillingWeights="` +
		strings.Join(scaled, ",") + `"`
	if inUse {
		fix = "keep the weights: billing limits or past jobs are counted in them, so other weights would change what balances are worth"
	}
	r.add("warning", "partition "+p["PartitionName"]+" has billing weights with fractions, and Slurm rounds a job's billing down: 1.75 counts as 1", fix)
}

func (r *Report) checkQOS(name string, q qos) {
	if q.hasLimit {
		r.add("warning", "QOS "+name+" has a billing limit, which Slurm applies instead of the account's: its jobs can overdraw a project",
			"keep the limit until you have granted what is left of it as an allocation, and enforce the project; then clear it")
	}
	if strings.Contains(q.flags, "DenyOnLimit") {
		r.add("error", "QOS "+name+" has the flag DenyOnLimit, so sbatch refuses jobs that a project can afford, before the connector can raise its limit",
			"run: sacctmgr modify qos "+name+" set Flags-=DenyOnLimit")
	}
	if q.usageFactor == nil || strings.Contains(q.flags, "UsageFactorSafe") {
		return
	}
	fix := "run: sacctmgr modify qos " + name + " set Flags+=UsageFactorSafe"
	switch q.usageFactor.Cmp(big.NewRat(1, 1)) {
	case 1:
		r.add("warning", "QOS "+name+" has a UsageFactor above 1, which Slurm ignores when it starts a job: its jobs can overdraw a project", fix)
	case -1:
		r.add("warning", "QOS "+name+" has a UsageFactor below 1, which Slurm ignores when it starts a job: its jobs wait unless the project could pay the full price", fix)
	}
}

// checkBlocking finds a QOS that, alone or with that of a partition, overrides both limits that keep the
// jobs of a blocked user from starting.
func (r *Report) checkBlocking(name string, qualities map[string]qos, partitions []partition) {
	if !qualities[name].hasGroupJobs {
		return
	}
	for _, other := range slices.Sorted(maps.Keys(qualities)) {
		ofPartition := slices.ContainsFunc(partitions, func(p partition) bool { return p["QoS"] == name || p["QoS"] == other })
		if qualities[other].hasMaxJobs && (other == name || ofPartition) {
			r.add("error", "QOS "+name+" has GrpJobs, and QOS "+other+" has MaxJobsPerUser or MaxJobsPerAccount: Slurm applies these instead of the limits that block a former member",
				"run: sacctmgr modify qos "+name+" set GrpJobs=-1")
			return
		}
	}
}

// checkOperator returns a finding unless this process may see all jobs and change accounts.
func checkOperator(ctx context.Context, c slurmConfig) (*Finding, error) {
	if uid := os.Geteuid(); uid == 0 || strings.HasSuffix(c["SlurmUser"], "("+strconv.Itoa(uid)+")") {
		return nil, nil
	}
	user, err := runTool(ctx, "id", "-un") // os/user misses directory users in a static binary
	if err != nil {
		return nil, err
	}
	user = strings.TrimSpace(user)
	level, err := runTool(ctx, "sacctmgr", "-nP", "show", "user", "name="+user, "format=AdminLevel")
	if level = strings.TrimSpace(level); err != nil || level == "Operator" || level == "Administrator" {
		return nil, err
	}
	return &Finding{
		"error", "the Unix user " + user + " is not an operator in Slurm",
		"use the SlurmUser, or run: sacctmgr add user " + user + " account=root AdminLevel=Operator",
	}, nil
}
