package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
)

const (
	groupsPerUser  = 3
	filesPerFolder = 250
	// repeatedQuestions is few enough for any cache.
	repeatedQuestions = 100
)

// A readLevel says how current the answer to a check must be.
type readLevel int

const (
	// byDefault names no level. The answer is then consistent in acquired, and may be stale in SpiceDB.
	byDefault readLevel = iota
	// consistent includes all completed writes.
	consistent
	// stale accepts an older state: the level seen in acquired, and the default in SpiceDB.
	stale
)

// A side is a system that has loaded a world. Users, groups and files are numbered from 0.
type side interface {
	fmt.Stringer
	check(ctx context.Context, user, file int, level readLevel) (bool, error)
	filesOf(ctx context.Context, user int) ([]int, error)
	readersOf(ctx context.Context, file int) ([]int, error)
	setMember(ctx context.Context, user, group int, isMember bool) error
	// createFile adds a file to a folder that no group may read.
	createFile(ctx context.Context, file int) error
	// loadGrants adds the world's personal grants. It returns once default reads see them.
	loadGrants(ctx context.Context, w *world) error
	setGrant(ctx context.Context, grant personalGrant, isGranted bool) error
}

// world knows the correct answers. Each group may read the folder with its number.
type world struct {
	// groupsOf is by user, and membersOf by group. Their lists are sorted.
	groupsOf, membersOf [][]int
	repeated            []question
	// created counts the files that were added during measurements.
	created int
	// grants is empty until the rows without grants have been measured.
	grants grants
}

type question struct {
	user, file int
	allowed    bool
}

func newWorld(scale float64) *world {
	random := rand.New(rand.NewPCG(1, 1))
	w := &world{groupsOf: make([][]int, int(3000*scale)), membersOf: make([][]int, int(400*scale))}
	for user := range w.users() {
		for range groupsPerUser {
			group := w.otherGroup(random, user)
			w.groupsOf[user] = append(w.groupsOf[user], group)
			w.membersOf[group] = append(w.membersOf[group], user)
		}
		slices.Sort(w.groupsOf[user])
	}
	for range repeatedQuestions {
		w.repeated = append(w.repeated, w.randomQuestion(random))
	}
	return w
}

func (w *world) users() int  { return len(w.groupsOf) }
func (w *world) groups() int { return len(w.membersOf) }
func (w *world) files() int  { return w.groups() * filesPerFolder }

// guestOf returns the additional user who joins and leaves a group while memberships change.
func (w *world) guestOf(group int) int { return w.users() + group }

func (w *world) String() string {
	return fmt.Sprintf("%d users, %d groups and %d files", w.users(), w.groups(), w.files())
}

// otherGroup returns a group that the user is not in.
func (w *world) otherGroup(random *rand.Rand, user int) int {
	for {
		if group := random.IntN(w.groups()); !slices.Contains(w.groupsOf[user], group) {
			return group
		}
	}
}

// groupFilesOf returns the files that a user's groups may read, in order.
func (w *world) groupFilesOf(user int) []int {
	files := make([]int, 0, groupsPerUser*filesPerFolder)
	for _, group := range w.groupsOf[user] {
		for i := range filesPerFolder {
			files = append(files, group*filesPerFolder+i)
		}
	}
	return files
}

func (w *world) randomQuestion(random *rand.Rand) question {
	q := question{user: random.IntN(w.users()), allowed: random.IntN(2) == 0}
	group := w.groupsOf[q.user][random.IntN(groupsPerUser)]
	if !q.allowed {
		group = w.otherGroup(random, q.user)
	}
	q.file = group*filesPerFolder + random.IntN(filesPerFolder)
	return q
}

func (q question) verify(ctx context.Context, s side, level readLevel) error {
	got, err := s.check(ctx, q.user, q.file, level)
	if err == nil && got != q.allowed {
		return fmt.Errorf("may user %d read file %d: got %t, want %t", q.user, q.file, got, q.allowed)
	}
	return err
}

func checkRandom(ctx context.Context, w *world, s side, random *rand.Rand) error {
	return w.randomQuestion(random).verify(ctx, s, byDefault)
}

func checkConsistent(ctx context.Context, w *world, s side, random *rand.Rand) error {
	return w.randomQuestion(random).verify(ctx, s, consistent)
}

func checkStale(ctx context.Context, w *world, s side, random *rand.Rand) error {
	return w.randomQuestion(random).verify(ctx, s, stale)
}

func checkRepeated(ctx context.Context, w *world, s side, random *rand.Rand) error {
	return w.repeated[random.IntN(len(w.repeated))].verify(ctx, s, byDefault)
}

func listFiles(ctx context.Context, w *world, s side, random *rand.Rand) error {
	user := random.IntN(w.users())
	got, err := s.filesOf(ctx, user)
	if err != nil {
		return err
	}
	return compareLists("files of user", user, got, w.groupFilesOf(user))
}

func listReaders(ctx context.Context, w *world, s side, random *rand.Rand) error {
	file := random.IntN(w.files())
	got, err := s.readersOf(ctx, file)
	if err != nil {
		return err
	}
	// SpiceDB's default read may be stale, so it is correct with and without the group's guest.
	group := file / filesPerFolder
	got = slices.DeleteFunc(got, func(user int) bool { return user == w.guestOf(group) })
	return compareLists("readers of file", file, got, w.membersOf[group])
}

// compareLists accepts any order, and duplicates, which SpiceDB may return.
func compareLists(what string, number int, got, want []int) error {
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, want) {
		return fmt.Errorf("%s %d: got %v, want %v", what, number, got, want)
	}
	return nil
}
