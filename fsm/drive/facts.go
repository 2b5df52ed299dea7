package drive

import (
	"strconv"

	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// These declarations tell the audit log which changes to the package's tables to record. See package facts.

var _ = facts.Watch(drives, func(_ kv.Reader, d *drive, s *facts.Set) {
	o := s.Add(facts.At(d.path), "drive", "").Text("project", string(d.project)).Text("tier", d.tier).Number("size_bytes", d.size)
	o.Text("versions", strconv.FormatUint(uint64(d.versions), 10)).Number("version_days", uint64(d.versionDays))
	o.Number("trash_days", uint64(d.trashDays)).Flag("relay", d.relay)
	o.Time("paid_until", d.billing.term.until).Text("payer", string(d.billing.term.payer))
}).Omit(facts.Traffic, "claimed", "incoming", "shares", "uploads", "billing.accrued", "billing.start", "billing.end").
	Omit("money, which is in the journal", "billing.term.asset", "billing.term.held", "billing.term.paid", "billing.term.reserved").
	Omit(facts.Derived, "root", "trash", "billing.due", "billing.term.plan", "billing.term.class", "billing.term.corrections").
	Omit(facts.InLine, "billing.term.from")

var _ = facts.Watch(shares, func(r kv.Reader, sh *share, s *facts.Set) {
	d := drives.Ref(r, sh.drive)
	if d == nil {
		return
	}
	o := s.Add(facts.At(d.path), "share", sh.id.String()).SeenBy(facts.Admins)
	var with, backers []string
	for _, ref := range sh.with {
		with = append(with, string(ref.Path))
		o.Names(facts.Node(ref))
	}
	for _, b := range sh.backers {
		backers = append(backers, string(b.who.Path))
	}
	o.List("with", with).Flag("link", len(with) == 0).Flag("read", sh.read).Flag("write", sh.write).List("by", backers)
	o.Time("expires", sh.expires).Number("max_upload_bytes", sh.maxUpload).Flag("from_format_3", sh.fromFormat3)
	if sh.version != none {
		o.Text("version", sh.version.String())
	}
}).Omit(facts.InLine, "item", "created", "backers.since", "backers.operator", "askers", "namesProjects").
	Omit(facts.Derived, "members", "memberRole").
	Omit(facts.Secret, "secret").
	Omit(facts.Traffic, "uploaded", "ofRun")

var (
	_ = facts.Ignore(facts.Traffic, items, versions, uploads, locks, vacatedNames, objects)
	_ = facts.Ignore(facts.Derived, globalTable, timers, sharedNames, lockExpiries, movedCopies, tierUses, olderVersions)
	_ = facts.Ignore("the state of objects in stores, which the cluster finds out",
		garbage, staleObjects, damagedObjects, lostVersions, withheldDrives)
)
