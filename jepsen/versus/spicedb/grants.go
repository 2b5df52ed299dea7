package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

// Grants change 100 times a second. Several callers share that, because one write can take longer than 10 ms.
const (
	grantWriters       = 20
	grantWriteInterval = 200 * time.Millisecond
	// verifyingWriters check their changes. If all did, these checks would slow the measured ones.
	verifyingWriters = 2
)

// A personalGrant lets one user read one file.
type personalGrant struct{ user, file int }

// grants are the personal grants of a world. Each is the only reason why its user may read its file.
type grants struct {
	all []personalGrant
	// changing are revoked and granted again during measurements, and stable are the others.
	changing, stable []personalGrant
	isChanging       map[personalGrant]bool
	// filesOf is by user, and usersOf by file.
	filesOf, usersOf [][]int
}

// addGrants draws as many grants as there are files. One in a hundred is among those that change.
func (w *world) addGrants() {
	random := rand.New(rand.NewPCG(2, 2))
	g := &w.grants
	g.filesOf, g.usersOf = make([][]int, w.users()), make([][]int, w.files())
	for i := range w.files() {
		user := i % w.users()
		file := w.refusedFile(random, user)
		g.all = append(g.all, personalGrant{user, file})
		g.filesOf[user] = append(g.filesOf[user], file)
		g.usersOf[file] = append(g.usersOf[file], user)
	}
	perWriter := max(1, len(g.all)/100/grantWriters)
	g.changing, g.stable = g.all[:perWriter*grantWriters], g.all[perWriter*grantWriters:]
	g.isChanging = make(map[personalGrant]bool)
	for _, grant := range g.changing {
		g.isChanging[grant] = true
	}
}

// refusedFile returns a file that the user may read neither through a group nor through a grant.
func (w *world) refusedFile(random *rand.Rand, user int) int {
	for {
		file := w.otherGroup(random, user)*filesPerFolder + random.IntN(filesPerFolder)
		if !slices.Contains(w.grants.filesOf[user], file) {
			return file
		}
	}
}

// questionWithGrants is allowed by a grant, allowed by a group, or refused, each a third of the time. It is
// never about a changing grant, for which a default read could correctly give either answer.
func (w *world) questionWithGrants(random *rand.Rand) question {
	user := random.IntN(w.users())
	switch random.IntN(3) {
	case 0:
		grant := w.grants.stable[random.IntN(len(w.grants.stable))]
		return question{user: grant.user, file: grant.file, allowed: true}
	case 1:
		group := w.groupsOf[user][random.IntN(groupsPerUser)]
		return question{user: user, file: group*filesPerFolder + random.IntN(filesPerFolder), allowed: true}
	default:
		return question{user: user, file: w.refusedFile(random, user)}
	}
}

func checkWithGrants(ctx context.Context, w *world, s side, random *rand.Rand) error {
	return w.questionWithGrants(random).verify(ctx, s, byDefault)
}

func checkConsistentWithGrants(ctx context.Context, w *world, s side, random *rand.Rand) error {
	return w.questionWithGrants(random).verify(ctx, s, consistent)
}

// listFilesWithGrants accepts a list with or without the files of the user's changing grants.
func listFilesWithGrants(ctx context.Context, w *world, s side, random *rand.Rand) error {
	user := random.IntN(w.users())
	got, err := s.filesOf(ctx, user)
	if err != nil {
		return err
	}
	want := w.groupFilesOf(user)
	for _, file := range w.grants.filesOf[user] {
		if w.grants.isChanging[personalGrant{user, file}] && !slices.Contains(got, file) {
			continue
		}
		want = append(want, file)
	}
	slices.Sort(want)
	return compareLists("files of user", user, got, want)
}

// listReadersWithGrants accepts a list with or without the users of the file's changing grants.
func listReadersWithGrants(ctx context.Context, w *world, s side, random *rand.Rand) error {
	file := random.IntN(w.files())
	got, err := s.readersOf(ctx, file)
	if err != nil {
		return err
	}
	want := slices.Clone(w.membersOf[file/filesPerFolder])
	for _, user := range w.grants.usersOf[file] {
		if w.grants.isChanging[personalGrant{user, file}] && !slices.Contains(got, user) {
			continue
		}
		want = append(want, user)
	}
	slices.Sort(want)
	return compareLists("readers of file", file, got, want)
}

// changeGrant revokes one grant after another, and gives it back. No two callers change the same one.
func changeGrant(ctx context.Context, w *world, s side, caller, step int) error {
	grant := w.grants.changing[(step/2*grantWriters+caller)%len(w.grants.changing)]
	isGranted := step%2 == 1
	if err := s.setGrant(ctx, grant, isGranted); err != nil {
		return err
	}
	if caller >= verifyingWriters {
		return nil
	}
	return verifyChange(ctx, s, question{user: grant.user, file: grant.file, allowed: isGranted})
}
