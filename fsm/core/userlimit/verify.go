package userlimit

import (
	"fmt"
	"slices"

	"acquired/fsm/core/kv"
)

// Verify adds up all counted records again, and returns an error if the stored usage differs.
func Verify(r kv.Reader) error {
	sums := make(map[string]*Usage)
	classSizes := make(map[string]int64)
	for _, t := range countedTables {
		t.each(r, func(u User, uses []Use) {
			if u == (User{}) {
				return
			}
			for _, use := range uses {
				if use.Class != "" {
					key := string(classKey{use.Limit.Name, u, use.Class}.AppendKey(nil))
					if classSizes[key]++; classSizes[key] > 1 {
						continue
					}
				}
				if use.Amount == 0 {
					continue
				}
				key := string(u.AppendKey(nil))
				if sums[key] == nil {
					sums[key] = &Usage{User: u}
				}
				sums[key].add(use.Limit, int64(use.Amount))
			}
		})
	}
	for stored := range usages.All(r) {
		key := string(stored.User.AppendKey(nil))
		if sum := sums[key]; sum == nil || !slices.Equal(sum.amounts, stored.amounts) {
			return fmt.Errorf("the per-user counts of %s are stored as %v, but the records add up to %v", stored.User.Path, stored.amounts, sum)
		}
		delete(sums, key)
	}
	for stored := range classes.All(r) {
		key := string(stored.AppendKey(nil))
		if classSizes[key] != stored.records {
			return fmt.Errorf("a per-user count of %s is stored as %d records, but %d exist", stored.user.Path, stored.records, classSizes[key])
		}
		delete(classSizes, key)
	}
	if len(sums) > 0 || len(classSizes) > 0 {
		return fmt.Errorf("the per-user counts of %d users and %d record classes are missing", len(sums), len(classSizes))
	}
	return nil
}
