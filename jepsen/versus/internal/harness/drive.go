package harness

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// Drive has callers make one call after the other until the time is over, and gives how many were
// answered in a second.
func Drive(ctx context.Context, callers int, duration time.Duration, do func(ctx context.Context, caller, n int) error) (float64, error) {
	group, ctx := errgroup.WithContext(ctx)
	start, answered := time.Now(), make([]int, callers)
	for caller := range callers {
		group.Go(func() error {
			for ; time.Since(start) < duration; answered[caller]++ {
				if err := do(ctx, caller, answered[caller]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := group.Wait()
	elapsed, sum := time.Since(start), 0
	for _, count := range answered {
		sum += count
	}
	return float64(sum) / elapsed.Seconds(), err
}

// Median sorts the values, and returns their median.
func Median(all []float64) float64 {
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}
