package paying

import (
	"slices"
	"testing"

	"acquired/fsm/system"
)

// wantCommuting makes two corrections after a history, in either order.
func wantCommuting(t *testing.T, history []step, one, other step) {
	t.Helper()
	history = append(slices.Clone(history), either{first: []step{one, other}, second: []step{other, one}})
	var compare comparison = func(first, second outcome, _ map[string]int) {
		if skipped := slices.Concat(first.skipped, second.skipped); len(skipped) > 0 {
			second.t.Fatalf("steps are refused: %+v", skipped)
		}
		wantSameMoney(first, second)
	}
	if failure := compare.failureOn(history, nil); failure != "" {
		t.Error(failure)
	}
}

func TestOddCentStaysWithAPartlyCreditedItem(t *testing.T) {
	job := func(id string, ago hours, quantity int64) step {
		return unsettled{importJob{use{ID: id, Project: lab, Resource: slurm, Ago: ago, Quantity: quantity}}}
	}
	history := []step{
		setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 12*day},
		setPayer{Project: solo, Accounts: []string{"eur-a"}, Budget: unlimited, Start: march},
		wait{27 * day},
		job("1", hour, 41),
		job("2", 21*day+3*hour, 41),
		job("3", 9*day+4*hour, 11),
		job("4", 21*day+10*hour, 32),
		settle{Project: lab},
		wait{9 * day},
		credit{Bill: slurmBill, Asset: "USD", Amount: 44, Day: march + 21*day},
	}
	lastDay := credit{Bill: slurmBill, Asset: "USD", Amount: 88, Day: march + 30*day}
	wantCommuting(t, history, lastDay, moveSlurmJob{void{ID: "3"}, solo})
}

func TestOddCentOfARefundReachesASmallShare(t *testing.T) {
	level := func(id string, ago hours, level int64) step {
		return unsettled{setLevel{ID: id, Project: lab, Ago: ago, Level: level}}
	}
	history := []step{
		grant{ID: "award", Project: lab, Asset: "USD", Amount: 6395, Start: march, End: may},
		setPayer{Project: lab, Accounts: []string{"usd-a", "usd-b", "usd-c"}, Shares: []cents{7, 61, 32}, Budget: unlimited, Start: march + 10*day},
		wait{27*day - hour},
		level("1", 6*day+hour, 4),
		level("2", 2*hour, 4),
		level("3", 18*day+3*hour, 4),
		level("4", 12*day+4*hour, 5),
		level("5", 15*day+5*hour, 8),
		level("6", 6*hour, 6),
		level("7", 6*day+9*hour, 7),
		level("8", 10*hour, 7),
		settle{Project: lab},
		wait{hour},
		wait{9 * day},
	}
	levels := billName{lab, machine, march}
	small := credit{Bill: levels, Asset: "USD", Amount: 7, Day: march + 12*day}
	large := credit{Bill: levels, Asset: "USD", Amount: 48, Day: march + 24*day}
	wantCommuting(t, history, small, large)
}

func TestLateUsageLeavesThePaidDaysOfABlockedGrantAlone(t *testing.T) {
	for _, test := range []struct {
		name                   string
		meanwhile              step
		wantEarlier, wantLater cents
	}{
		{"frozen", freeze{"usd-b"}, 300, 702},
		{"closed", closeAccount{"usd-b"}, 300, 702},
		{"open, as if on time", wait{hour}, 300, 703},
	} {
		t.Run(test.name, func(t *testing.T) {
			steps, failure := play(system.Format, func(r *run) {
				r.takeAll([]step{
					setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: unlimited, Start: march},
					setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 15*day},
					wait{15 * day},
					use{ID: "paid", Project: lab, Resource: slurm, Quantity: 7}, // 7.021
					wait{12 * day},
					wait{9 * day},
					test.meanwhile,
					use{ID: "forgotten", Project: lab, Resource: slurm, Ago: 35 * day, Quantity: 3}, // 3.009
				})
				earlier, later := r.model.account("usd-a").used, r.model.account("usd-b").used
				due := total(r.model.bills, (*bill).due)
				if earlier != test.wantEarlier || later != test.wantLater || due != 0 {
					r.Fatalf("the grants paid %s and %s with %s due, want %s and %s with nothing due", earlier, later, due, test.wantEarlier, test.wantLater)
				}
			})
			if failure != "" {
				t.Errorf("\n%s%s", describe(steps), failure)
			}
		})
	}
}
