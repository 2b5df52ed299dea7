package slurm

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file decides which jobs belong to a person. Slurm reports only a login, and a login can pass from one person to
// another. Package tenure records the periods in which each person, the holder, had a login. For example, if "kim"
// passed from Ann to Bob in May, an April job of "kim" is Ann's. People are compared by node id (NodeID), which survives
// a rename and is 0 for nobody.

// owner is the person whose jobs are listed, under all logins that they have had. The zero value means everybody.
type owner struct {
	tree.Ref
	// login is the person's present login, if any.
	login string
}

// selectOwner restricts the list to the jobs of the principal at p.
func (l *jobListing) selectOwner(p path.Path) {
	l.owner = owner{Ref: tree.RefTo(l.v, p), login: identity.UnixName(l.v, p)}
	// Without a Unix name, the login is the last part of the path, unless that is somebody else's Unix name.
	if l.owner.login == "" && identity.ByUnixName(l.v, p.Base()) == "" {
		l.owner.login = p.Base()
	}
	// Search under the current login and all former ones. Tenures also record paths, which are not logins.
	users := append(l.selector.users, l.owner.login)
	for period := range tenure.OfHolder(l.v, l.owner.NodeID) {
		if !tenure.IsPath(period.Name) {
			users = append(users, period.Name)
		}
	}
	for i := range users {
		users[i] = strings.ToLower(users[i])
	}
	slices.Sort(users)
	users = slices.Compact(users)
	l.selector.users = slices.DeleteFunc(users, func(user string) bool { return user == "" })
}

// selectCaller restricts the list to the caller's own jobs.
func (l *jobListing) selectCaller() error {
	l.selectOwner(l.v.Caller.Principal)
	if len(l.selector.users) == 0 {
		return fault.Conflict.New("cannot list your jobs: you have no Unix name, and %s belongs to someone else; ask an administrator for a Unix name, or list the jobs of a specific user or of all users",
			fault.Quote(l.v.Caller.Principal.Base()))
	}
	l.res.User = cmp.Or(l.owner.login, l.selector.users[0])
	return nil
}

// ownsRecord reports whether a record with one of the owner's logins belongs to the owner.
func (o owner) ownsRecord(r kv.Reader, s *bill.Series, record *bill.Record) bool {
	// The zero owner stands for everybody, and so owns every record.
	if o.NodeID == 0 || record.Person == o.NodeID {
		return true
	}
	if person := daily.WhoseRecord(r, s, record).Person; person.NodeID != 0 {
		return person.NodeID == o.NodeID
	}
	// The record's person is unknown. It counts as the owner's if it has the owner's current login, unless it must
	// belong to an earlier holder.
	return strings.EqualFold(s.Consumer, o.login) && daily.MayBelongTo(r, s, record, o.Ref)
}

// ownsQueued reports whether a job in Slurm's queue belongs to the owner.
func (o owner) ownsQueued(r kv.Reader, j *pb.QueuedJob) bool {
	if o.NodeID == 0 {
		return true
	}
	period := tenure.At(r, j.User, holderTimeOf(j))
	// If the login has not changed hands since the job's time, the job belongs to whoever has the login today.
	if period.IsPresent() {
		return strings.EqualFold(j.User, o.login)
	}
	return period.Holder.NodeID == o.NodeID
}

// holderTimeOf returns the time at which to look up who had a job's login: its start, or its submission if it waits.
func holderTimeOf(j *pb.QueuedJob) int64 {
	return tenure.ReportedTime(cmp.Or(j.StartUnixNanos, j.SubmitUnixNanos))
}

// userOfQueued returns a job's login, together with the person who had that login at the job's time.
func userOfQueued(r kv.Reader, j *pb.QueuedJob) past.Reported {
	since := tenure.At(r, j.User, holderTimeOf(j)).Since
	return past.Reported{Name: j.User, At: since, Person: past.Holder(r, j.User, since)}
}

// userNow returns the result of past.Reported.Now for a job's user, and caches it for the other jobs.
func (l *jobListing) userNow(user past.Reported) string {
	now, known := l.usersNow[user]
	if !known {
		now = user.Now(l.v, l.names)
		l.usersNow[user] = now
	}
	return now
}
