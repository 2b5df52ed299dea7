package request

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Comment adds an approver's question, or the asker's answer, to an open request.
var Comment = command.Since(4, command.Audited(command.Define(&Commands, "request.comment", mayComment, addComment), noteComment))

const (
	// maxComments applies to the asker and to the approvers separately, so neither can silence the other.
	maxComments = 20
	// maxComment is in bytes.
	maxComment = 4096
)

type comment struct {
	author  tree.Ref
	byAsker bool
	time    int64
	text    string
}

func (c *comment) fields(f kv.Fields) kv.Fields {
	return c.author.Fields(f).Bool(&c.byAsker).Int(&c.time).Text(&c.text)
}

func noteComment(req *pb.CommentOnRequestRequest) *command.Note {
	return &command.Note{What: "request " + req.Id}
}

func mayComment(_ kv.Reader, req *pb.CommentOnRequestRequest) ([]command.Need, error) {
	switch {
	case strings.TrimSpace(req.Text) == "":
		return nil, fault.Invalid.New("the text of the comment is empty")
	case len(req.Text) > maxComment:
		return nil, fault.Invalid.New("the comment is too long: the text has %d bytes, at most %d are allowed", len(req.Text), maxComment)
	}
	return command.Public(nil, req)
}

func addComment(tx *command.Tx, req *pb.CommentOnRequestRequest) (*pb.CommentOnRequestResponse, error) {
	r, err := findOpen(tx, req.Id)
	if err != nil {
		return nil, err
	}
	added := comment{author: tree.RefTo(tx, tx.Caller.Principal), byAsker: r.isOwn(tx), time: tx.Time, text: req.Text}
	if !added.byAsker && !r.try(tx).concerned {
		return nil, unknown(req.Id)
	}
	if err := r.checkOpen(tx); err != nil {
		return nil, err
	}
	ofSameSide := 0
	for _, c := range r.comments {
		if c.byAsker == added.byAsker {
			ofSameSide++
		}
	}
	// Until an approver asks a question, the asker may comment only once.
	if added.byAsker && ofSameSide > 0 && len(r.questioners()) == 0 {
		return nil, fault.Conflict.New("you have already commented on request %s, and no approver has asked a question: to add more, withdraw it and make a new one", req.Id)
	}
	if ofSameSide >= maxComments {
		return nil, fault.Exhausted.New("request %s has reached the limit of %d comments from your side", req.Id, maxComments)
	}
	r.notifyComment(tx, added)
	r.comments = append(slices.Clone(r.comments), added)
	r.put(tx, r.until)
	r.audit(tx, "comment on")
	return &pb.CommentOnRequestResponse{Index: tx.Index}, nil
}

// questioners returns the authors of all questions.
func (r *request) questioners() (all []tree.Ref) {
	for _, c := range r.comments {
		if !c.byAsker {
			all = append(all, c.author)
		}
	}
	return all
}

func (r *request) awaitsAnswer() bool {
	return len(r.comments) > 0 && !r.comments[len(r.comments)-1].byAsker
}

// notifyComment sends an approver's question to the asker, or the asker's answer to all approvers who have asked.
func (r *request) notifyComment(tx *command.Tx, c comment) {
	e := notify.Event{
		Type: notify.RequestQuestion, Request: r.id(), Subject: "There is a question about request " + r.id(),
		Hint: "To answer, run: acquired request answer " + r.id() + " TEXT",
	}
	recipients, key := []tree.Ref{r.asker}, "question"
	if c.byAsker {
		e.Type, e.Subject, e.Hint = notify.RequestAnswered, "Request "+r.id()+" has an answer", r.decisionHint()
		recipients, key = r.questioners(), "answer"
	}
	e.Details = append(r.details(tx),
		notify.Detail{Key: "author", Value: string(c.author.Path)}, notify.Detail{Key: key, Value: c.text, Verbatim: true})
	e.To = currentPaths(tx, recipients)
	notify.Emit(tx, e)
}

func currentPaths(r kv.Reader, refs []tree.Ref) (paths []path.Path) {
	for _, ref := range refs {
		if n := ref.Find(r); n != nil {
			paths = append(paths, n.Path)
		}
	}
	return paths
}
