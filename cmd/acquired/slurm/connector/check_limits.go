package connector

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// This file lists Slurm's limits in minutes for "slurm check", and says what happens to each when the site adopts the
// connector.

// Limit is a limit in minutes that Slurm has.
type Limit struct {
	// Holder names the owner of the limit, such as "account physics", "user ada in physics" or "QOS long".
	Holder string `json:"holder"`
	// Setting is as sacctmgr takes it, such as GrpTRESMins=cpu=6000.
	Setting string `json:"setting"`
	// Left is the unused part of an account's or a QOS's GrpTRESMins, if Slurm reports it.
	Left *int64 `json:"left_minutes,omitempty"`
	// Outcome says what becomes of the limit when the cluster is adopted.
	Outcome string `json:"outcome"`
}

// The outcomes of a Limit.
const (
	outcomeAllocation  = "becomes an allocation, once, with slurm import --allocations, less the balances below it; enforcing the project replaces the limit"
	outcomeCeiling     = "is not imported, because the account has no users of its own; stays in force until its project's funds replace it"
	outcomeNotImported = "is not imported, and stays in force beside the project's funds; if it is a balance, grant what is left before you enforce the project"
	outcomeOverrides   = "is not imported, and stays in force instead of the project's funds, until you clear it"
	outcomeStays       = "stays in force, unchanged"
	outcomeConnector   = "is set by the connector, from a project's funds or a member's cap; it is not a balance, so do not grant or clear it"
	outcomeSaved       = "is saved while the connector sets that limit, and comes back with slurm enforce --off or slurm release"
)

// The fields of sacctmgr that limit minutes, and the others that can limit billing.
var (
	associationMinutes = []string{"GrpTRESMins", "GrpTRESRunMins", "MaxTRESMins", "GrpWall", "MaxWall"}
	associationCounts  = []string{"GrpTRES", "MaxTRES", "MaxTRESPerNode"}
	qosMinutes         = slices.Concat(associationMinutes, []string{"MaxTRESRunMinsPerUser", "MaxTRESRunMinsPerAccount"})
	qosCounts          = slices.Concat(associationCounts, []string{"MaxTRESPerUser", "MaxTRESPerAccount", "MinTRES"})
)

// limitHolder is an association, or else a QOS.
type limitHolder struct {
	associationKey
	qos string
}

func (h limitHolder) String() string {
	switch {
	case h.qos != "":
		return "QOS " + h.qos
	case h.user != "":
		return "user " + h.associationKey.String()
	}
	return "account " + h.account
}

// minuteLimit is one limit, such as the field GrpTRESMins with the value cpu=6000.
type minuteLimit struct {
	holder       limitHolder
	field, value string
}

// isBilling reports whether it is the kind of limit that a connector sets.
func (l minuteLimit) isBilling() bool {
	return l.holder.qos == "" && l.field == "GrpTRESMins" && strings.HasPrefix(l.value, "billing=")
}

// siteLimits are the limits that a Slurm cluster has.
type siteLimits struct {
	minutes []minuteLimit
	// left has the unused minutes of each GrpTRESMins limit, by holder and resource.
	left map[limitHolder]map[string]int64
	// balances are those that "slurm import" finds, or nil if Slurm counts no usage.
	balances map[string]int64
	// dependOnWeights means that Slurm has limits or usage in units of billing.
	dependOnWeights bool
	// originals is empty if originalsErr is set.
	originals    OriginalLimits
	originalsErr error
}

func readSiteLimits(ctx context.Context, config slurmConfig, readOriginals OriginalsReader) (*siteLimits, error) {
	s := &siteLimits{left: make(map[limitHolder]map[string]int64)}
	fields := slices.Concat([]string{"Account", "User", "Partition"}, associationMinutes, associationCounts)
	rows, err := readTable(ctx, len(fields), "sacctmgr", "-nP", "show", "associations", "WOPLimits", "cluster="+config.cluster(), "format="+strings.Join(fields, ","))
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		s.add(limitHolder{associationKey: associationKey{row[0], strings.ToLower(row[1]), row[2]}}, associationMinutes, row[3:])
	}
	fields = slices.Concat([]string{"Name"}, qosMinutes, qosCounts)
	rows, err = readTable(ctx, len(fields), "sacctmgr", "-nP", "show", "qos", "format="+strings.Join(fields, ","))
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		s.add(limitHolder{qos: row[0]}, qosMinutes, row[1:])
	}
	if slices.ContainsFunc(s.minutes, minuteLimit.isBilling) {
		s.originals, s.originalsErr = readOriginals(ctx, config.cluster())
	}
	if config["PriorityType"] != multifactor {
		return s, nil
	}
	_, accounts, err := ListAccounts(ctx, func(context.Context, string) (OriginalLimits, error) { return s.originals, nil })
	if err != nil {
		return nil, err
	}
	s.balances = OwnBalances(accounts)
	return s, s.readUsage(ctx)
}

// add reads a row of sacctmgr, whose first values are those of minuteFields.
func (s *siteLimits) add(holder limitHolder, minuteFields, values []string) {
	for i, list := range values {
		s.dependOnWeights = s.dependOnWeights || strings.Contains(list, "billing=")
		if i >= len(minuteFields) || list == "" {
			continue
		}
		for value := range strings.SplitSeq(list, ",") {
			s.minutes = append(s.minutes, minuteLimit{holder, minuteFields[i], value})
		}
	}
}

// readUsage fills s.left from slurmctld, because only slurmctld knows the usage of a QOS. scontrol prints a limit of
// 6000 with a usage of 25 as cpu=6000(25).
func (s *siteLimits) readUsage(ctx context.Context) error {
	output, err := runTool(ctx, "scontrol", "--oneliner", "show", "assoc_mgr", "flags=assoc,qos")
	if err != nil {
		return err
	}
	for line := range strings.Lines(output) {
		record := pairs(strings.Fields(line))
		var holder limitHolder
		switch {
		case strings.HasPrefix(line, "QOS="):
			holder.qos, _, _ = strings.Cut(record["QOS"], "(")
			hasUsage := strings.Trim(record["UsageRaw"], "0.") != ""
			s.dependOnWeights = s.dependOnWeights || hasUsage
		case record["Account"] != "" && record["UserName"] == "":
			holder.account = record["Account"]
		default:
			continue
		}
		s.left[holder] = make(map[string]int64)
		for resource, value := range pairs(strings.Split(record["GrpTRESMins"], ",")) {
			var limit, used int64
			if _, err := fmt.Sscanf(value, "%d(%d)", &limit, &used); err == nil {
				s.left[holder][resource] = max(0, limit-used)
			}
		}
	}
	return nil
}

// describe returns the limits, sorted by outcome.
func (s *siteLimits) describe(membersOnly bool) []Limit {
	limits := []Limit{}
	for _, l := range s.minutes {
		shown := Limit{Holder: l.holder.String(), Setting: l.field + "=" + l.value, Outcome: outcomeStays}
		_, replaced := s.originals.billing(l.holder.associationKey)
		if replaced && l.isBilling() {
			shown.Outcome = outcomeConnector
			limits = append(limits, shown)
			continue
		}
		if !membersOnly {
			shown.Outcome = s.outcomeOf(l)
		}
		resource, _, _ := strings.Cut(l.value, "=")
		left, known := s.left[l.holder][resource]
		if known && l.field == "GrpTRESMins" {
			shown.Left = &left
		}
		limits = append(limits, shown)
	}
	for _, key := range s.originals.saved.keys() {
		minutes, _ := s.originals.billing(key)
		if minutes != unset {
			holder := limitHolder{associationKey: key}
			limits = append(limits, Limit{Holder: holder.String(), Setting: setBilling(showLimit(minutes)), Outcome: outcomeSaved})
		}
	}
	slices.SortStableFunc(limits, func(a, b Limit) int { return strings.Compare(a.Outcome, b.Outcome) })
	return limits
}

func (s *siteLimits) outcomeOf(l minuteLimit) string {
	accumulates := l.field == "GrpTRESMins" || l.field == "GrpWall"
	_, isBalance := s.balances[l.holder.account]
	switch {
	case !accumulates || l.holder.user != "" || l.holder.account == "root":
		return outcomeStays
	case s.originals.saved.isManaged(l.holder.account): // the connector already manages the account
		return outcomeStays
	case !strings.HasPrefix(l.value, "billing="):
		return outcomeNotImported
	case l.holder.qos != "":
		return outcomeOverrides
	case isBalance || s.balances == nil:
		return outcomeAllocation
	}
	return outcomeCeiling
}
