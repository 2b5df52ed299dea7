package configapi

import (
	"math"

	"acquired/fsm/core/money"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

func (n *nodePlan) planAssets() error {
	for _, code := range sortedKeys(n.Assets) {
		want := n.Assets[code]
		e := n.edit("assets"+entryKey(code), want.Line)
		have, err := n.asset(code)
		n.fail(want.Line, err)
		if have != nil {
			e.fixed("scale", have.Scale, want.Scale)
			continue
		}
		e.record("", "", configfile.Describe(want))
		e.submit(phaseNames, &pb.CreateAssetRequest{Code: code, Scale: smallNumber(want.Scale)})
	}
	return nil
}

// smallNumber converts a number that the cluster limits to far less than 32 bits. One that is too large stays so.
func smallNumber(text string) uint32 { return uint32(min(configfile.Number(text), math.MaxUint32)) }

// checkAmounts refuses an asset that will not exist, and amounts that have too many decimals for it.
func (p *planner) checkAmounts(line int, code string, amounts ...string) {
	asset, err := p.asset(code)
	if top := p.stated[tree.Accounts]; asset == nil && top != nil {
		asset = top.Assets[code]
	}
	if err == nil && asset == nil {
		err = fault.NotFound.New(`there is no asset %s: to create it, add it to "assets" on /account`, fault.Quote(code))
	}
	for _, amount := range amounts {
		if err == nil && amount != "" && amount != configfile.Unlimited {
			_, err = money.Parse(amount, uint8(configfile.Number(asset.Scale)))
		}
	}
	p.fail(line, err)
}

func (n *nodePlan) planAccount() error {
	want := n.Account
	if want == nil {
		return nil
	}
	e := n.edit("account", want.Line)
	if n.stored == nil || n.stored.Kind != tree.Account {
		n.openAccount(e)
		return nil
	}
	have, err := n.account(n.Path)
	if err != nil {
		return err
	}
	if have.isClosed {
		return fault.Conflict.New("account %s is closed, and cannot be opened again: remove it from the file", n.Path).With("path", string(n.Path))
	}
	e.fixed("asset", have.Asset, want.Asset)
	e.fixed("kind", have.Kind, want.Kind)
	n.checkAmounts(want.Line, have.Asset, want.Overdraft, want.Ceiling, want.DailyLimit)
	req := &pb.ChangeAccountRequest{Path: string(n.Path), Owner: e.reference("owner", have.Owner, want.Owner)}
	if e.value("overdraft", have.Overdraft, want.Overdraft) {
		req.Overdraft = &want.Overdraft
	}
	if e.value("ceiling", have.Ceiling, want.Ceiling) {
		req.Ceiling = new(emptyIf(configfile.Unlimited, want.Ceiling))
	}
	if e.value("daily_limit", have.DailyLimit, want.DailyLimit) {
		req.DailyLimit = new(emptyIf(configfile.Unlimited, want.DailyLimit))
	}
	for _, key := range n.changedEntries(have.Metadata, want.Metadata) {
		e.record("metadata."+key, have.Metadata[key], want.Metadata[key])
		req.Metadata = append(req.Metadata, &pb.Metadatum{Key: key, Value: want.Metadata[key]})
	}
	e.submit(phaseSettings, req)
	n.planFreeze(e, have.Frozen)
	return nil
}

func (n *nodePlan) openAccount(e *edit) {
	want := n.Account
	e.required("asset", want.Asset != "")
	n.checkAmounts(want.Line, want.Asset, want.Overdraft, want.Ceiling, want.DailyLimit)
	n.checkExists(want.Line, want.Owner)
	req := &pb.OpenAccountRequest{
		Path: string(n.Path), Asset: want.Asset, Kind: want.Kind, Overdraft: want.Overdraft, Owner: emptyIf(configfile.None, want.Owner),
		Ceiling: emptyIf(configfile.Unlimited, want.Ceiling), DailyLimit: emptyIf(configfile.Unlimited, want.DailyLimit),
	}
	for _, key := range sortedKeys(want.Metadata) {
		req.Metadata = append(req.Metadata, &pb.Metadatum{Key: key, Value: want.Metadata[key]})
	}
	opened := *want
	opened.Frozen = nil
	e.record("", "", configfile.Describe(&opened))
	e.submit(phaseObjects, req)
	n.planFreeze(e, new(false))
}

func (n *nodePlan) planFreeze(e *edit, have *bool) {
	frozen := e.flag("frozen", have, n.Account.Frozen)
	e.submit(phaseOfStop(frozen), &pb.ChangeAccountRequest{Path: string(n.Path), Frozen: frozen})
}

// phaseOfStop returns when to set a flag that stops a node: it is lifted before the other changes, and set after them.
func phaseOfStop(flag *bool) phase {
	if isTrue(flag) {
		return phaseStops
	}
	return phaseObjects
}
