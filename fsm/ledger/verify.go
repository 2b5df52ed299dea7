package ledger

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/audit"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/core/salt"
	pb "acquired/proto/acquired/v1"
)

// MayVerify is a query that only checks the permission to run Verify: Read on /account.
var MayVerify = command.DefineQuery(&Commands, "ledger.verify", mayVerify, func(v *command.ReadView, _ *pb.VerifyRequest) (*pb.VerifyResponse, error) {
	return &pb.VerifyResponse{Index: v.Index}, nil
})

func mayVerify(kv.Reader, *pb.VerifyRequest) ([]command.Need, error) {
	return needs(command.Read, Accounts), nil
}

const (
	// MaxFindings is the maximum number of inconsistencies that Verify reports.
	MaxFindings = 100
	// maxFindingBytes is the length at which a finding is truncated.
	maxFindingBytes = 1024
	// progressInterval is the number of records between calls of the progress callback.
	progressInterval = 1024
)

// Verify replays the journal, compares the result with the ledger's other records and the audit log, and
// returns the inconsistencies as findings. It reads one snapshot in full. Its memory use grows with the
// number of accounts, open holds and partly used documents.
//
// Verify calls progress periodically, and stops if that returns an error. The callback must not modify
// or retain its argument.
func Verify(v *command.ReadView, progress func(*pb.VerifyResponse) error) (res *pb.VerifyResponse, err error) {
	c := &verifier{
		v:              v,
		progress:       progress,
		res:            &pb.VerifyResponse{Index: v.Index},
		commandDigest:  sha256.New(),
		tallies:        make(map[command.ID]*tally),
		holds:          make(map[string]*holdTally),
		assetTallies:   make(map[string]*assetTally),
		settingChanges: make(map[path.Path]uint64),
		createdAssets:  make(map[string]bool),
		documents:      newDocumentTallies(),
	}
	defer func() {
		// Reading a corrupt record panics with a string. Report that as the last finding.
		if reason := recover(); reason != nil {
			problem, ok := reason.(string)
			if !ok {
				panic(reason)
			}
			c.report("the state cannot be read further: %s", problem)
			res, err = c.res, nil
		}
	}()
	for _, pass := range []func() error{
		c.readJournal, c.readSteps, c.readFailures, c.readHolds, c.readAccounts, c.readGone, c.readMetadata, c.readAssets,
		c.readBackdated, c.readDocuments, c.readIndexes,
	} {
		if err := pass(); err != nil {
			return nil, err
		}
	}
	return c.res, nil
}

// verifier holds the state of one run of Verify. The first pass, readJournal, builds tallies: the values
// that accounts, holds and documents should have according to the journal. Later passes compare the
// stored records with those tallies.
type verifier struct {
	v           *command.ReadView
	progress    func(*pb.VerifyResponse) error
	res         *pb.VerifyResponse
	recordsRead int

	tallies      map[command.ID]*tally
	assetTallies map[string]*assetTally
	// settingChanges counts the commands that changed an account's settings or closed it.
	settingChanges map[path.Path]uint64
	// commandAccounts are the accounts in the current command's entries.
	commandAccounts []*tally
	// createdAssets holds the audit summaries of the commands that created assets.
	createdAssets map[string]bool
	// goneAccounts counts the accounts removed so far. goneCandidates are those that may have been
	// removed at index, the current log index.
	goneAccounts   uint64
	goneCandidates []*tally
	index          uint64
	// deadlines counts the documents that should have a deadline record.
	deadlines uint64

	// holds are the holds that are open at this point of the journal.
	holds       map[string]*holdTally
	closedHolds uint64
	// expired counts the holds that expired at the snapshot's log index.
	expired int

	documents documentTallies

	// currentStep is the step whose entries are being read, and journalSteps is a checksum of the
	// earlier ones.
	currentStep  step
	journalSteps multiset
	// locating is set during a second pass over the journal, which finds the steps behind a checksum
	// mismatch.
	locating bool

	// backdated counts the backdated entries.
	backdated uint64

	allPeriods    []period // every closed period, oldest first
	laterPeriods  []period // those not yet closed at this point of the journal
	closedUntil   int64    // the end of the last period that is closed at this point
	periodsClosed int      // the number closed at this point of the audit log

	commandEntries uint32    // the number of journal entries since the last audit line
	commandDigest  hash.Hash // the hash of those entries
	buffer         []byte    // reused to encode each entry
	head           string    // the hash of the last audit line
	time           int64     // the latest log time so far

	// archived summarizes the audit lines that were archived and dropped. archivedJournal is the
	// recomputed hash chain of their entries, and lastDrop holds the details of the latest DropAudit
	// line.
	archived                  archived
	archivedJournal, lastDrop string

	erasures audit.ErasureCheck
}

// report adds a finding, up to MaxFindings. It redacts the names that the caller may not View.
func (c *verifier) report(format string, args ...any) {
	if len(c.res.Findings) == MaxFindings {
		return
	}
	text := fmt.Sprintf(format, args...)
	if c.v.Caller.Principal != "" { // tests run without a caller
		text = redactorFor(c.v).In(text)
	}
	c.res.Findings = append(c.res.Findings, audit.Clip(text, maxFindingBytes))
}

// countRecord counts one record as read, and reports progress at intervals.
func (c *verifier) countRecord() error {
	c.recordsRead++
	if c.recordsRead%progressInterval != 0 {
		return nil
	}
	return c.progress(c.res)
}

// countRecords reads a sequence to its end, reporting progress, and returns its length.
func countRecords[V any](c *verifier, all iter.Seq[V]) (n uint64, err error) {
	for range all {
		n++
		if err := c.countRecord(); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// readJournal reads the journal and the audit log together, in id order. Each command's audit line
// follows its entries, and holds their count and hash.
func (c *verifier) readJournal() error {
	c.laterPeriods = slices.Collect(periods.All(c.v))
	slices.Reverse(c.laterPeriods) // in the order in which they were closed
	c.allPeriods = c.laterPeriods
	c.skipArchived()
	nextLine, stop := iter.Pull(audit.Lines.All(c.v))
	defer stop()
	line, hasLine := nextLine()
	for e := range entries.All(c.v) {
		for hasLine && line.ID.Before(e.id) {
			c.endCommand(&line)
			line, hasLine = nextLine()
		}
		if e.id.Index != c.index {
			c.endGone(c.index)
			c.index = e.id.Index
		}
		c.res.Entries++
		c.hashEntry(&e, line.IsSalted())
		if salt.IsErased(e.salt) {
			c.erasures.AddDescription(e.id, e.description)
		}
		c.readEntry(&e)
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	for hasLine {
		c.endCommand(&line)
		line, hasLine = nextLine()
		if err := c.countRecord(); err != nil {
			return err
		}
	}
	c.endStep()
	c.endGone(c.index)
	c.checkAuditTotals()
	c.checkErasures()
	return nil
}

// hashEntry adds an entry to its command's digest, or to the archive's chain if its audit line was dropped.
func (c *verifier) hashEntry(e *entry, withLabels bool) {
	c.buffer = e.appendPermanent(c.buffer[:0])
	if c.archived.covers(e.id.Index) {
		c.archivedJournal = chainEntry(c.archivedJournal, c.buffer)
		return
	}
	c.commandEntries++
	if withLabels {
		c.buffer = c.labelsOf(e).appendTo(c.buffer)
	}
	c.commandDigest.Write(c.buffer)
}

// checkAuditTotals runs after the last audit line. It checks that the lines covered every entry and closed
// period, and that the hash chains end with the stored values.
func (c *verifier) checkAuditTotals() {
	if c.commandEntries > 0 {
		c.report("journal: the last %d entries have no audit line", c.commandEntries)
	}
	if c.periodsClosed < len(c.allPeriods) {
		c.report("periods: %d are closed, but the audit log records only %d", len(c.allPeriods), c.periodsClosed)
	}
	c.res.Head = hex.EncodeToString([]byte(c.head))
	lines := c.archived.lines + c.res.Lines
	if head, _ := audit.Heads.Get(c.v, audit.TheHead); head.Hash != c.head || head.Lines != lines {
		c.report("audit: the hash chain ends with %x after %d lines, but the stored head is %x after %d lines", c.head, lines, head.Hash, head.Lines)
	}
	if c.archivedJournal != c.archived.journal {
		c.report("journal: the entries of the archived audit lines hash to %x, not to %x", c.archivedJournal, c.archived.journal)
	}
	if c.archived.lines > 0 && !strings.Contains(c.lastDrop, c.archived.summary()) {
		c.report("audit: no line records that the log was archived with %s", c.archived.summary())
	}
}

// labelsOf returns the paths and the asset that are hashed with an entry. They are empty if an account
// is unknown, which readEntry reports.
func (c *verifier) labelsOf(e *entry) entryLabels {
	debit, credit := c.tallyOf(e.debit), c.tallyOf(e.credit)
	if debit == nil || credit == nil {
		return entryLabels{}
	}
	return entryLabels{debit.path, credit.path, debit.asset, c.scaleOf(debit.asset)}
}

// checkErasures checks that an audit line records each erased value. For archived lines, it can only
// compare the count.
func (c *verifier) checkErasures() {
	var archived uint64
	for _, id := range c.erasures.Unrecorded() {
		if c.archived.covers(id.Index) {
			archived++
			continue
		}
		c.report("audit: a value of the line or entry at %s was blanked, but no line records that erasure", id)
	}
	if archived != c.archived.erasedEntries {
		c.report("journal: %d descriptions were blanked, but the archived audit lines record %d", archived, c.archived.erasedEntries)
	}
}

// skipArchived starts the verification where the dropped audit lines end.
func (c *verifier) skipArchived() {
	c.archived = loadArchived(c.v)
	if c.archived.lines == 0 {
		return
	}
	c.head = c.archived.hash
	c.res.Archived = c.archived.position()
	for _, summary := range c.archived.assets {
		c.createdAssets[summary] = true
	}
	for _, p := range c.allPeriods {
		if c.archived.covers(p.index) {
			c.periodsClosed++
		}
	}
}

// endCommand checks an audit line against its command's entries and the hash chain, and prepares for the
// next command.
func (c *verifier) endCommand(l *audit.Line) {
	c.res.Lines++
	digest := ""
	if c.commandEntries > 0 {
		digest = string(c.commandDigest.Sum(nil))
	}
	lineID := l.ID.String()
	switch {
	case l.Entries != c.commandEntries:
		c.report("audit line %s: its command made %d journal entries, but the line records %d", lineID, c.commandEntries, l.Entries)
	case l.Digest != digest:
		c.report("audit line %s: its journal entries hash to %x, but the line records %x", lineID, digest, l.Digest)
	}
	if hash := l.Chained(c.head); hash != l.Hash {
		c.report("audit line %s: the computed chain hash is %x, but the line records %x", lineID, hash, l.Hash)
	}
	c.erasures.AddLine(l)
	if l.Time < c.time {
		c.report("audit line %s: its time, %s, is earlier than that of the previous record, %s", lineID, calendar.Format(l.Time), calendar.Format(c.time))
	}
	// Continue from the stored hash, so that one corrupt line does not make all later ones fail.
	c.head = l.Hash
	c.time = max(c.time, l.Time)
	c.commandEntries = 0
	c.commandDigest.Reset()
	c.endChanges()
	c.readAccountLine(l)
	c.readPeriodLine(l)
}

// readEntry validates a journal entry, and applies it to the tallies of its accounts, step, hold and
// document.
func (c *verifier) readEntry(e *entry) {
	entryID := e.id.String()
	c.beginStep(e)
	if int(e.kind) >= len(entryKinds) {
		c.report("entry %s: unknown kind %d", entryID, e.kind)
		return
	}
	if e.time < c.time || e.effective > e.time || e.effective < 0 {
		c.report("entry %s: its times are out of order: time %d, effective time %d, time of the previous record %d", entryID, e.time, e.effective, c.time)
	}
	c.time = max(c.time, e.time)
	debit, credit := c.tallyOf(e.debit), c.tallyOf(e.credit)
	switch {
	case debit == nil || credit == nil:
		c.report("entry %s: it refers to an unknown account", entryID)
		return
	case debit == credit || debit.asset != credit.asset:
		c.report("entry %s: invalid pair of accounts: it moves %s from %s to %s, which holds %s", entryID, debit.asset, debit.path, credit.path, credit.asset)
		return
	}
	c.applyToTally(e, debit, true, e.debitAfter)
	c.applyToTally(e, credit, false, e.creditAfter)
	if e.kind.posts() {
		c.assetTallyOf(debit.asset).transfers++
	}
	c.readBackdatedEntry(e, debit, credit)
	c.checkPeriodOpen(e)
	c.readStep(e)
	c.readHoldEntry(e)
	c.readDocumentEntry(e)
}

// applyToTally applies one side of an entry to an account's tally, and compares the result with the
// counters stored in the entry.
func (c *verifier) applyToTally(e *entry, t *tally, isDebit bool, after counters) {
	c.trackChange(e, t, isDebit)
	if !e.kind.tryApply(&t.counters, e.amount, isDebit) || t.counters != after {
		scale := c.scaleOf(t.asset)
		c.report("entry %s: the computed totals of account %s are %s, but the entry records %s", e.id.String(), t.path, t.counters.text(scale), after.text(scale))
		t.counters = after // so that later entries do not repeat this finding
	}
	if e.effective != 0 && e.kind.posts() {
		t.backdated.addToSide(e.amount, isDebit)
	}
}

// checkPeriodOpen reports an entry that was backdated into a period that was already closed.
func (c *verifier) checkPeriodOpen(e *entry) {
	for len(c.laterPeriods) > 0 && c.laterPeriods[0].index < e.id.Index {
		c.closedUntil = c.laterPeriods[0].until
		c.laterPeriods = c.laterPeriods[1:]
	}
	if e.kind.posts() && e.effective != 0 && e.effective < c.closedUntil {
		c.report("entry %s: its effective time, %s, is in a period that was already closed up to %s", e.id.String(), calendar.Format(e.effective), calendar.Format(c.closedUntil))
	}
}

// tryApply is like apply, but returns false instead of panicking if the entry releases more than is
// pending.
func (k entryKind) tryApply(c *counters, amount money.Amount, isDebit bool) bool {
	pending := c.creditsPending
	if isDebit {
		pending = c.debitsPending
	}
	if k.reducesPending() && amount.Cmp(pending) > 0 {
		return false
	}
	return k.apply(c, amount, isDebit, money.Max)
}

func (p *posted) addToSide(amount money.Amount, isDebit bool) {
	if isDebit {
		p.add(posted{debits: amount})
		return
	}
	p.add(posted{credits: amount})
}

// text formats the counters for a finding.
func (c *counters) text(scale uint8) string {
	return fmt.Sprintf("debits %s posted %s pending, credits %s posted %s pending", c.debitsPosted.Format(scale), c.debitsPending.Format(scale),
		c.creditsPosted.Format(scale), c.creditsPending.Format(scale))
}

// readIndexes checks that the indexes of the ledger and the audit log match their tables.
func (c *verifier) readIndexes() error {
	for _, s := range [...]*kv.Schema{&Schema, &audit.Schema} {
		if err := s.VerifyIndexes(c.v.View, c.countRecord, func(problem string) { c.report("%s", problem) }); err != nil {
			return err
		}
	}
	return nil
}

// scaleOf returns an asset's number of decimal places, or 0 if the asset does not exist.
func (c *verifier) scaleOf(code string) uint8 {
	stored, _ := assets.Get(c.v, kv.StringKey(code))
	return stored.scale
}
