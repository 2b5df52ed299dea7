package connector

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"acquired/cmd/acquired/slurm/sacct"
)

// siteFields are the settings that the connector only copies to new associations. sacctmgr reads and
// prints them under these names.
var siteFields = [...]string{
	"Fairshare", "Priority", "QOS", "DefaultQOS", "GrpTRES", "GrpTRESRunMins", "GrpWall", "GrpJobsAccrue",
	"MaxTRES", "MaxTRESPerNode", "MaxTRESMins", "MaxWall", "MaxJobsAccrue",
}

// limits are the settings of an association. Each item of a list of resources has its own name, such as GrpTRES.cpu.
type limits map[string]string

// add reads a field as sacctmgr prints it.
func (l limits) add(field, value string) {
	switch {
	case value == "", field == "Fairshare" && value == "1", field == "Priority" && value == "0": // the defaults
	case strings.Contains(field, "TRES"):
		for item := range strings.SplitSeq(value, ",") {
			resource, amount, _ := strings.Cut(item, "=")
			l[field+"."+resource] = amount
		}
	default:
		l[field] = value
	}
}

// number returns a limit, or unset.
func (l limits) number(name string) int64 {
	n, err := strconv.ParseInt(l[name], 10, 64)
	if err != nil {
		return unset
	}
	return n
}

// arguments returns the limits as sacctmgr takes them, in order.
func (l limits) arguments() (args []string) {
	previous := ""
	for _, name := range slices.Sorted(maps.Keys(l)) {
		field, resource, isItem := strings.Cut(name, ".")
		switch {
		case !isItem:
			args = append(args, field+"="+l[name])
		case field == previous:
			args[len(args)-1] += "," + resource + "=" + l[name]
		default:
			args = append(args, field+"="+resource+"="+l[name])
		}
		previous = field
	}
	return args
}

// sharedWith returns the settings that both have.
func (l limits) sharedWith(other limits) limits {
	shared := limits{}
	for name, value := range l {
		if common := sharedValue(name, value, other[name]); common != "" {
			shared[name] = common
		}
	}
	return shared
}

// sharedValue returns the higher of two limits, or what two other settings have in common.
func sharedValue(name, a, b string) string {
	switch {
	case a == "" || b == "":
		return ""
	case a == b:
		return a
	case name == "QOS":
		return cmp.Or(sharedQOS(strings.Split(a, ","), strings.Split(b, ",")), b) // no list would mean the account's
	case strings.HasPrefix(name, "Grp") || strings.HasPrefix(name, "Max"):
		return slices.MaxFunc([]string{a, b}, func(a, b string) int { return cmp.Compare(magnitude(a), magnitude(b)) })
	}
	return ""
}

func sharedQOS(a, b []string) string {
	return strings.Join(slices.DeleteFunc(a, func(name string) bool { return !slices.Contains(b, name) }), ",")
}

// resolveDifferentQOS replaces lists such as "+long,-normal" by their results, so that two users' can be compared.
func (all accounts) resolveDifferentQOS(account string, a, b limits) {
	if a["QOS"] == b["QOS"] || a["QOS"] == "" || b["QOS"] == "" {
		return
	}
	inherited := ""
	for _, name := range slices.Backward(all.lineage(account)) {
		inherited = resolveQOS(inherited, all[name].others["QOS"])
	}
	a["QOS"] = resolveQOS(inherited, a["QOS"])
	b["QOS"] = resolveQOS(inherited, b["QOS"])
}

func resolveQOS(inherited, own string) string {
	isComma := func(r rune) bool { return r == ',' }
	names := strings.FieldsFunc(inherited, isComma)
	for item := range strings.FieldsFuncSeq(own, isComma) {
		if item[0] != '+' && item[0] != '-' {
			return own
		}
		names = slices.DeleteFunc(names, func(name string) bool { return name == item[1:] })
		if item[0] == '+' {
			names = append(names, item[1:])
		}
	}
	return strings.Join(names, ",")
}

// magnitude reads a limit such as 4, 1.50G or 1-12:00:00.
func magnitude(limit string) float64 {
	if strings.Contains(limit, ":") {
		seconds, _ := sacct.Seconds(limit)
		return float64(seconds)
	}
	const suffixes = "KMGTP"
	power := 1 + strings.IndexByte(suffixes, limit[len(limit)-1])
	n, _ := strconv.ParseFloat(strings.TrimRight(limit, suffixes), 64)
	return n * math.Pow(1024, float64(power))
}

// limits returns all settings of an association, as Slurm has them now.
func (a *association) limits() limits {
	all := limits{}
	maps.Copy(all, a.others)
	all[billingLimit] = strconv.FormatInt(a.billing, 10)
	for i, name := range blockLimits {
		all[name] = strconv.FormatInt(a.jobs[i], 10)
	}
	maps.DeleteFunc(all, isUnset)
	return all
}

func isUnset(_, value string) bool { return value == strconv.Itoa(unset) }

// setLimits is the inverse of limits.
func (a *association) setLimits(all limits) {
	a.others = maps.Clone(all)
	a.billing = all.number(billingLimit)
	delete(a.others, billingLimit)
	for i, name := range blockLimits {
		a.jobs[i] = all.number(name)
		delete(a.others, name)
	}
}

// limitsOfSite returns the settings of an association without the connector's changes.
func (s *site) limitsOfSite(a *association) limits {
	all, saved := a.limits(), s.saved.originals[a.key]
	for _, name := range append(blockLimits[:], billingLimit) {
		if saved.has(name) {
			all[name] = saved.settings[name]
		}
	}
	maps.DeleteFunc(all, isUnset)
	return all
}
