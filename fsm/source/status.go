package source

import (
	"cmp"
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// MaxProblems is how many skipped changes of a sync are listed.
	MaxProblems = 100
	// maxFailedLogins is how many of a source's failed logins are kept for Try.
	maxFailedLogins = 5
)

// status holds the recent errors of a source. It changes only when the errors change, so that an uneventful sync
// writes nothing.
type status struct {
	source       string
	syncError    string
	failingSince int64
	problems     []problem
	problemCount uint32
	failedLogins []FailedLogin
}

type problem struct{ subject, message string }

// FailedLogin is a login through a provider that was refused.
type FailedLogin struct {
	// Time is the log time.
	Time            int64
	Address, Reason string
}

func (s *status) fields(f kv.Fields) kv.Fields {
	f = f.Text(&s.source, &s.syncError).Int(&s.failingSince).Uint32(&s.problemCount)
	f = kv.List(f, &s.problems, MaxProblems, func(p *problem, f kv.Fields) kv.Fields { return f.Text(&p.subject, &p.message) })
	return kv.List(f, &s.failedLogins, maxFailedLogins, func(l *FailedLogin, f kv.Fields) kv.Fields { return f.Int(&l.Time).Text(&l.Address, &l.Reason) })
}

var statuses = kv.NewTable(&Schema, "source/status", (*status).fields, func(s status) kv.StringKey { return kv.StringKey(s.source) }, kv.Resident)

func (s *Source) status(r kv.Reader) status {
	found, _ := statuses.Get(r, kv.StringKey(s.Name))
	found.source = s.Name
	return found
}

// Status returns the outcome of the source's last sync.
func (s *Source) Status(r kv.Reader) *pb.SourceStatus {
	stored := s.status(r)
	res := &pb.SourceStatus{Error: stored.syncError, FailingSinceUnixNanos: stored.failingSince, ProblemCount: stored.problemCount}
	for _, p := range stored.problems {
		res.Problems = append(res.Problems, &pb.SourceProblem{Subject: p.subject, Message: p.message})
	}
	return res
}

// FailedLogins returns the most recent failed logins through a provider, oldest first.
func (s *Source) FailedLogins(r kv.Reader) []FailedLogin { return s.status(r).failedLogins }

func recordSync(tx *command.Tx, req *statev1.RecordSyncRequest) (*statev1.SourceResponse, error) {
	s, err := findVersion(tx, req.Source, req.Version)
	if err != nil {
		return nil, err
	}
	before := s.status(tx)
	now := status{source: s.Name, syncError: req.Error, problemCount: req.ProblemCount}
	// Before format 4, a sync clears the failed logins.
	if tx.Format >= 4 {
		now.failedLogins = before.failedLogins
	}
	if req.Error != "" {
		now.failingSince = cmp.Or(before.failingSince, tx.Time)
		// Audit only the first failure of a series.
		if before.syncError == "" {
			s.auditRefusal(tx, "sync", "", fault.Conflict.New("%s", req.Error))
		}
		if req.ProblemCount == 0 { // the sync did not get as far as the users
			now.problems, now.problemCount = before.problems, before.problemCount
		}
	}
	for _, p := range req.Problems[:min(len(req.Problems), MaxProblems)] {
		now.problems = append(now.problems, problem{p.Subject, p.Message})
		if !slices.Contains(before.problems, problem{p.Subject, p.Message}) {
			s.auditRefusal(tx, "update "+p.Subject, path.Path(p.Subject), fault.Denied.New("%s", p.Message))
		}
	}
	statuses.Put(tx.Tx, now)
	return &statev1.SourceResponse{}, nil
}

// auditRefusal writes an audit line for a refused action. The line is filed under the principal about, if that is
// one of the source's users, and otherwise under the source's user directory. It is written in the source's name,
// so that it does not count against the cluster's limit on refusals.
func (s *Source) auditRefusal(tx *command.Tx, what string, about path.Path, refusal *fault.Fault) {
	defer func(caller command.Caller) { tx.Caller = caller }(tx.Caller)
	into := s.into.Current(tx)
	tx.Caller = command.Caller{Principal: cmp.Or(s.by.Current(tx), into)}
	if about.Parent() != into || tree.Find(tx, about) == nil {
		about = into
	}
	tx.Note(&command.Note{What: "source " + s.Name + ": " + what, Accounts: []path.Path{about}})
	audit.End(tx, refusal)
}
