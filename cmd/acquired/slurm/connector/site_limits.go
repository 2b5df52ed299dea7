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

// This file parses, compares and formats the settings of Slurm associations (accounts, and users in accounts). "The
// site" means Slurm's own administrators, as opposed to the connector.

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
			l[field+"."+resource] = wholeAmount(amount)
		}
	default:
		l[field] = value
	}
}

// wholeAmount converts a size to MiB without a unit, and leaves a count as it is. sacctmgr prints 1536G as
// 1.50T, but would read that as 1 MiB.
func wholeAmount(amount string) string {
	const units = "MGTP?" // sacctmgr has no letter for 1024P
	digits := strings.TrimRight(amount, units)
	n, err := strconv.ParseFloat(digits, 64)
	if err != nil || digits == amount {
		return amount
	}
	power := strings.IndexByte(units, amount[len(digits)])
	return strconv.FormatFloat(math.Ldexp(n, 10*power), 'f', 0, 64)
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

// sharedWith returns the settings that l and other have in common: see sharedValue.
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
	inherited := all.defaultsFor(account)["QOS"]
	a["QOS"] = resolveQOS(inherited, a["QOS"])
	b["QOS"] = resolveQOS(inherited, b["QOS"])
}

// defaultsFor returns what a user of an account inherits from it, and from the accounts above.
func (all accounts) defaultsFor(account string) limits {
	defaults := limits{}
	for _, name := range slices.Backward(all.lineage(account)) {
		own := all[name].limits()
		own["QOS"] = resolveQOS(defaults["QOS"], own["QOS"])
		maps.Copy(defaults, own)
	}
	maps.DeleteFunc(defaults, func(setting, _ string) bool { return !isInherited(setting) })
	return defaults
}

func splitQOS(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// resolveQOS applies an association's own QOS list to the inherited list. "+long,-normal" adds and removes names,
// whereas a plain list such as "long" replaces the inherited list.
func resolveQOS(inherited, own string) string {
	names := splitQOS(inherited)
	for _, item := range splitQOS(own) {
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

// magnitude reads a limit such as 4 or 1-12:00:00.
func magnitude(limit string) float64 {
	if strings.Contains(limit, ":") {
		seconds, _ := sacct.Seconds(limit)
		return float64(seconds)
	}
	n, _ := strconv.ParseFloat(limit, 64)
	return n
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
