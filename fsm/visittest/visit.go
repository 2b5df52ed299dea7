// Package visittest is a small domain with money, expiry and audit, which only tests add. They
// show that a domain needs no more than docs/contribute/add-a-domain.md says.
package visittest

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	visitpb "acquired/proto/visittest"
)

var (
	schema   kv.Schema
	commands command.Set
)

// Domain is what a line in fsm.Domains would be.
var Domain = fsm.Domain{Schema: &schema, Commands: &commands, Due: due, Expire: expire}

// Enter and Guest are the calls of visit.proto.
var (
	Enter = command.Since(2, command.Audited(command.Define(&commands, "visit.enter", mayRead[*visitpb.EnterRequest], enter), noteEnter))
	Guest = command.DefineQuery(&commands, "visit.guest", mayRead[*visitpb.GuestRequest], seeGuest)
)

type visit struct {
	account path.Path
	id      string
	until   int64
}

func (v *visit) fields(f kv.Fields) kv.Fields { return f.Path(&v.account).Text(&v.id).Int(&v.until) }

var visits = kv.NewTable(&schema, "visit/visits", (*visit).fields, func(v visit) path.Path { return v.account }, kv.Resident)

// mayRead is the rule of both calls. Who enters also needs Spend: the ledger asks for it.
func mayRead[Req interface {
	proto.Message
	GetAccount() string
}](_ kv.Reader, req Req) ([]command.Need, error) {
	p, err := path.Parse(req.GetAccount())
	return []command.Need{{Operation: command.Read, Path: p}}, err
}

func enter(tx *command.Tx, req *visitpb.EnterRequest) (*visitpb.EnterResponse, error) {
	v := visit{path.Path(req.Account), req.Id, tx.Time + int64(cmp.Or(req.Seconds, 60))*1e9}
	visits.Put(tx.Tx, v) // taken back when the guest cannot pay
	made, err := ledger.Do(tx,
		&pb.PlaceHold{Id: "visit:" + v.id, Debit: req.Account, Credit: "/account/house", Amount: "6", ExpiresUnixNanos: v.until},
		&pb.CaptureHold{Id: "entrance:" + v.id, Hold: "visit:" + v.id, Amount: "2"})
	if err != nil {
		return nil, err
	}
	return &visitpb.EnterResponse{Paid: made[1].Amount}, nil
}

func noteEnter(req *visitpb.EnterRequest) *command.Note {
	return &command.Note{What: "enter " + req.Id, Accounts: []path.Path{path.Path(req.Account)}}
}

func seeGuest(r *command.ReadView, req *visitpb.GuestRequest) (*visitpb.GuestResponse, error) {
	v, ok := visits.Get(r, path.Path(req.Account))
	if !ok {
		return nil, fault.NotFound.New("the guest of %s is not in the house", req.Account)
	}
	return &visitpb.GuestResponse{Id: v.id, UntilUnixNanos: v.until}, nil
}

func due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	for v := range visits.All(r) {
		if !ok || v.until < nanos {
			nanos, ok = v.until, true
		}
	}
	return nanos, ok
}

func expire(tx *command.Tx) (all bool) {
	var over []path.Path
	all = true
	for v := range visits.All(tx) {
		if v.until > tx.Time {
			continue
		}
		if all = tx.Expire(); !all {
			break
		}
		over = append(over, v.account)
	}
	for _, account := range over {
		visits.Delete(tx.Tx, account)
	}
	return all
}
