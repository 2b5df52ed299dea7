package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
)

// page is what the commands of a log entry were answered. Since format 2, answers are kept in
// pages, and only memory knows which page has the answer to a request: see paged. Before, each was
// a record of the table answers, and after an upgrade they stay there until they are old.
type page struct {
	id      command.ID // of the entry: the counter is 0
	time    int64
	answers []reply
}

func (p *page) fields(f kv.Fields) kv.Fields {
	f = f.With(p.id.Fields).Int(&p.time)
	return kv.List(f, &p.answers, maxReplies, (*reply).fields)
}

var pages = kv.NewTable(&schema, "machine/answer_page", (*page).fields, func(p page) command.ID { return p.id }, kv.Bookkeeping)

// maxReplies bounds what a damaged page can make a node do. An entry has at most 512 commands.
const maxReplies = 1 << 16

// reply is an answer in a page: who asked, the digest of the command, and the response or refusal.
type reply []byte

func (r *reply) fields(f kv.Fields) kv.Fields {
	if f = f.Bytes((*[]byte)(r)); f.Reading() && len(*r) <= replyHeader {
		return f.Damaged()
	}
	return f
}

// asker is a hash of a principal and its request id.
type asker [16]byte

const replyHeader = len(asker{}) + digestSize

// askerOf returns the key of a command's answer. From format 4 it follows the caller's identity, so it
// survives a rename and is never that of a removed namesake.
func askerOf(tx *command.Tx, c *statev1.Command) asker {
	principal := principalNode(tx)
	if principal == nil {
		return askerByPath(c)
	}
	return askerByNode(principal, c.RequestId)
}

func askerByNode(principal *tree.Node, requestID string) asker {
	b := kv.AppendString(make([]byte, 0, 128), "") // no path is empty
	b = kv.AppendUint64Key(b, principal.Born)
	sum := sha256.Sum256(append(b, requestID...))
	return asker(sum[:len(asker{})])
}

// principalNode returns the caller's node, or nil if its answers are stored by path. An operator's are,
// because its certificate works with or without a node, which the command itself may create or remove.
func principalNode(tx *command.Tx) *tree.Node {
	if tx.Format < 4 || tx.Caller.Operator {
		return nil
	}
	return tree.Find(tx, tx.Caller.Principal)
}

func askerByPath(c *statev1.Command) asker {
	b := kv.AppendString(make([]byte, 0, 128), c.Caller.GetPrincipal())
	sum := sha256.Sum256(append(b, c.RequestId...))
	return asker(sum[:len(asker{})])
}

func appendReply(b []byte, by asker, a *answer) []byte {
	b = append(append(b, by[:]...), a.digest...)
	b = kv.AppendBool(b, a.refusal != nil)
	if a.refusal != nil {
		return kv.Append(b, func(f kv.Fields) kv.Fields { return command.FaultFields(&a.refusal, f) })
	}
	return append(b, a.response...)
}

func (r reply) asker() asker { return asker(r[:len(asker{})]) }

// size is how many bytes the response or refusal has.
func (r reply) size() uint64 { return uint64(len(r) - replyHeader) }

// answer gives what appendReply was given.
func (r reply) answer(id command.ID) (answer, error) {
	a := answer{id: id, digest: string(r[len(asker{}):replyHeader])}
	refused, what := r[replyHeader], r[replyHeader+1:]
	if refused == 0 {
		a.response = slices.Clone(what)
		return a, nil
	}
	var err error
	a.refusal, err = kv.Decode(what, command.FaultFields)
	return a, err
}

// paged finds the answers in pages. It follows from the pages, and is made anew when a state is
// opened.
type paged struct {
	entryOf map[asker]uint64
	// now is the page of the entry that is applied, and bytes the memory of its answers.
	now   page
	bytes []byte
	// read is the page that was read last: a batch that is sent again asks for one often.
	read page
}

func (p *paged) open(r kv.Reader, oldest command.ID) {
	*p = paged{entryOf: make(map[asker]uint64)}
	for page := range pages.From(r, command.ID{Index: oldest.Index}) {
		for _, reply := range page.answers {
			p.entryOf[reply.asker()] = page.id.Index
		}
	}
}

// begin makes an empty page for an entry.
func (p *paged) begin(index uint64, time int64) {
	p.now = page{id: command.ID{Index: index}, time: time, answers: p.now.answers[:0]}
	p.bytes = p.bytes[:0]
}

func (p *paged) add(by asker, a *answer) reply {
	begin := len(p.bytes)
	p.bytes = appendReply(p.bytes, by, a)
	added := reply(p.bytes[begin:len(p.bytes):len(p.bytes)])
	p.now.answers = append(p.now.answers, added)
	p.entryOf[by] = p.now.id.Index
	return added
}

func (p *paged) find(r kv.Reader, by asker) (answer, bool) {
	index, ok := p.entryOf[by]
	if !ok {
		return answer{}, false
	}
	in := &p.now
	if index != in.id.Index {
		in = &p.read
	}
	if index != in.id.Index {
		p.read, _ = pages.Get(r, command.ID{Index: index})
	}
	i := slices.IndexFunc(in.answers, func(r reply) bool { return r.asker() == by })
	if i < 0 {
		panic(fmt.Sprintf("an answer of log entry %d is not where it was put", index))
	}
	a, err := in.answers[i].answer(in.id)
	if err != nil {
		panic(fmt.Sprintf("an answer of log entry %d: %v", index, err))
	}
	return a, true
}

func (p *paged) forget(gone page) {
	for _, reply := range gone.answers {
		delete(p.entryOf, reply.asker())
	}
}
