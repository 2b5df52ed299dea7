package limit

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestBudgetIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		b := NewBudget(40, 30)
		var granted []string
		var releases []func()
		request := func(key string, amount int) {
			go func() {
				if release, err := b.Acquire(ctx, key, amount); err == nil {
					granted, releases = append(granted, key), append(releases, release)
				}
			}()
			synctest.Wait()
		}
		want := func(keys ...string) {
			t.Helper()
			synctest.Wait()
			if !slices.Equal(granted, keys) {
				t.Fatalf("granted to %v, want %v", granted, keys)
			}
		}
		for range 5 {
			request("flood", 10)
		}
		want("flood", "flood")
		request("second", 10)
		request("late", 10)
		request("small", 5)
		want("flood", "flood", "second", "small")
		releases[3]()
		releases[0]()
		want("flood", "flood", "second", "small", "late")

		cancel()
		synctest.Wait()
		for _, i := range []int{1, 2, 4} {
			releases[i]()
		}
		if b.Used() != 0 || len(b.held) != 0 || len(b.waiting) != 0 {
			t.Errorf("at the end %d are used, by %v, and %d wait", b.Used(), b.held, len(b.waiting))
		}
	})
}

func TestTryAcquire(t *testing.T) {
	b := NewBudget(3, 2)
	var got []bool
	for _, key := range []string{"a", "a", "a", "b", "c"} {
		_, ok := b.TryAcquire(key)
		got = append(got, ok)
	}
	if want := []bool{true, true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

type closer struct{ closed bool }

func (c *closer) Close() error { c.closed = true; return nil }

func TestConnsAreShared(t *testing.T) {
	set := NewConns(5)
	var conns [8]closer
	for i, step := range []struct {
		source string
		want   bool
	}{{Exempt, true}, {"a", true}, {"a", true}, {"a", true}, {"a", true}, {"b", true}, {"b", true}, {"b", false}} {
		if got := set.Add(&conns[i], step.source); got != step.want {
			t.Errorf("connection %d from %q: added is %t, want %t", i, step.source, got, step.want)
		}
	}
	for i, c := range conns {
		if want := i == 3 || i == 4; c.closed != want {
			t.Errorf("connection %d: closed is %t, want %t", i, c.closed, want)
		}
		set.Remove(&conns[i])
	}
	if len(set.sources) != 0 || len(set.bySource) != 0 {
		t.Errorf("left over: %v, %v", set.sources, set.bySource)
	}
}

func TestSource(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.1:5": "192.0.2.1", "[::ffff:192.0.2.1]:5": "192.0.2.1", "[2001:db8::1:2]:5": "2001:db8::/64", "[fe80::1%eth0]:5": "fe80::/64",
	} {
		if got := Source(address); got != want {
			t.Errorf("Source(%q) is %q, want %q", address, got, want)
		}
	}
}
