package priceplan

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/project"
)

// Versions are the versions of one plan, oldest first.
type Versions []Version

// UnchargedSuffix is appended to the plan name under which usage is stored if it is history that is not charged. Such
// usage has its own totals and no bills. The suffix is unambiguous, because no plan's name can contain "#".
const UnchargedSuffix = "#uncharged"

// IsUncharged reports whether the plan name of a series marks it as history that is not charged.
func IsUncharged(plan string) bool { return strings.HasSuffix(plan, UnchargedSuffix) }

// VersionsOf returns the versions of a resource's plan, or none if there is no such plan.
func VersionsOf(r kv.Reader, resource uint64, name string) Versions {
	type versionsKey ID
	name = strings.TrimSuffix(name, UnchargedSuffix)
	shared := kv.Memoize(r, versionsKey{Resource: resource, Name: name}, func() Versions { return readVersions(r, resource, name) })
	return slices.Clone(shared)
}

func readVersions(r kv.Reader, resource uint64, name string) (versions Versions) {
	for version := range Table.From(r, ID{resource, name, 0}) {
		if version.ID.Resource != resource || version.ID.Name != name {
			break
		}
		versions = append(versions, version)
	}
	return versions
}

// At returns the version that applies at a time, or nil.
func (versions Versions) At(nanos int64) *Version {
	for i := len(versions) - 1; i >= 0; i-- {
		if versions[i].From <= nanos {
			return &versions[i]
		}
	}
	return nil
}

// Revision returns the version at the 1-based position revision, and the named metric of that version.
func (versions Versions) Revision(metric string, revision uint32) (*Version, *Metric) {
	version := &versions[revision-1]
	return version, version.Metric(metric)
}

// Gauges returns the names of the gauges of all versions.
func (versions Versions) Gauges() []string { return versions[len(versions)-1].Gauges() }

// HasMax reports whether any version has a metric that is a max.
func (versions Versions) HasMax() bool {
	return slices.ContainsFunc(versions, func(version Version) bool {
		return slices.ContainsFunc(version.Metrics, func(m Metric) bool { return m.Function == Maximum })
	})
}

// PaidTo returns the revenue account for an asset, from the newest version that has one, even if that has not started.
// To find the account that is paid now, use funds.PayeeOf.
func (versions Versions) PaidTo(asset string) (to project.Paying, ok bool) {
	for i := range slices.Backward(versions) {
		to, ok = versions[i].PaidTo(asset)
		if ok {
			break
		}
	}
	return to, ok
}

// Earns reports whether an account is the revenue account of any version of the plan.
func (versions Versions) Earns(asset string, account command.ID) bool {
	for i := range versions {
		if to, ok := versions[i].PaidTo(asset); ok && to.ID == account {
			return true
		}
	}
	return false
}

// OnlyTariff returns the asset and class of a metric's only price, if no usage can have been charged in another asset.
// That requires every version to reject unpriced usage, and to have a revenue account in that asset alone.
func (versions Versions) OnlyTariff(m *Metric) (only Tariff, ok bool) {
	if len(m.Prices) != 1 {
		return only, false
	}
	only = m.Prices[0].Tariff
	for i := range versions {
		version := &versions[i]
		if !version.FailWithoutPrice || len(version.Revenue) != 1 || version.Revenue[0].Asset != only.Asset {
			return only, false
		}
	}
	return only, true
}
