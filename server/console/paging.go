package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"acquired/proto/fault"
)

// rows is the usual number of items in a list on a page.
const rows = 50

// list is the part of an API list that a page shows.
type list[T any] struct {
	Items []T
	// Next is the address of the page that continues the list, or empty at its end.
	Next string
	// Empty reports that the whole list is empty. Only then may a page say that there is nothing.
	Empty bool
}

// maxFetches bounds the API calls for one list on one page.
const maxFetches = 100

// maxFilterFetches replaces maxFetches for a list that the page filters itself.
const maxFilterFetches = 5

// An API response has at most maxItems items, or maxNodes nodes of the access tree.
const maxItems, maxNodes = 1000, 10_000

// fetchFunc calls a list API, and returns the items and the cursor of the response.
type fetchFunc[T any] func(cursor string, limit uint32) (items []T, next string, err error)

// fetchList returns up to limit items, from the cursor in the query parameter named param. An API
// response can be short or empty and still have a cursor, so it follows cursors to fill the page.
func fetchList[T any](v *visit, param string, limit int, fetch fetchFunc[T]) (list[T], error) {
	return scanList(v, param, limit, maxFetches, fetch)
}

// scanList is fetchList with a limit on the API calls, for lists that are expensive to filter.
func scanList[T any](v *visit, param string, limit, fetches int, fetch fetchFunc[T]) (list[T], error) {
	var l list[T]
	start := v.URL.Query().Get(param)
	cursor := start
	for range fetches {
		items, next, err := fetch(cursor, uint32(limit-len(l.Items)))
		if err != nil {
			return l, err
		}
		l.Items, cursor = append(l.Items, items...), next
		if cursor == "" || len(l.Items) >= limit {
			break
		}
	}
	if cursor != "" {
		l.Next = v.with(param, cursor)
	}
	l.Empty = start == "" && cursor == "" && len(l.Items) == 0
	return l, nil
}

// fetchOptionalList is fetchList for a section that is left out if the user may not see it.
func fetchOptionalList[T any](v *visit, param string, limit int, fetch fetchFunc[T]) (list[T], error) {
	l, err := fetchList(v, param, limit, fetch)
	if isHidden(err) {
		return list[T]{Empty: true}, nil
	}
	return l, err
}

// fetchAll returns a whole list, or an error if it is too long for a page to add up.
func fetchAll[T any](what string, fetch fetchFunc[T]) ([]T, error) {
	all, isComplete, err := fetchUpTo(maxFetches, fetch)
	if err == nil && !isComplete {
		return nil, fault.Exhausted.New("too much data: this page can examine at most %d %s", maxFetches*maxItems, what)
	}
	return all, err
}

// fetchUpTo returns as much of a list as a number of API calls give.
func fetchUpTo[T any](fetches int, fetch fetchFunc[T]) (all []T, isComplete bool, _ error) {
	cursor := ""
	for range fetches {
		items, next, err := fetch(cursor, maxItems)
		if all, cursor = append(all, items...), next; err != nil || cursor == "" {
			return all, err == nil, err
		}
	}
	return all, false, nil
}

// pageOfSorted returns one page of a list that the console has sorted itself, from the query parameter skip.
func pageOfSorted[T any](v *visit, all []T) (list[T], error) {
	skip, err := strconv.Atoi(cmp.Or(v.URL.Query().Get("skip"), "0"))
	if err != nil || skip < 0 {
		return list[T]{}, fault.Invalid.New("the parameter skip must be a number of rows")
	}
	rest := all[min(skip, len(all)):]
	if len(rest) <= rows {
		return list[T]{Items: rest, Empty: len(all) == 0}, nil
	}
	return list[T]{Items: rest[:rows], Next: v.with("skip", strconv.Itoa(skip+rows))}, nil
}

// filtered wraps fetch so that it returns only the items for which keep is true. Each call examines up to batch items,
// and returns at most limit.
func filtered[T any](fetch fetchFunc[T], batch uint32, keep func(T) bool) fetchFunc[T] {
	return func(cursor string, limit uint32) ([]T, string, error) {
		items, next, err := fetch(cursor, batch)
		for i, item := range items {
			if !keep(item) {
				continue
			}
			if limit--; limit == 0 && i+1 < len(items) {
				// The page is full in the middle of a batch. Cursors are opaque, so fetch again up to this item to get
				// the cursor that follows it.
				items, next, err = fetch(cursor, uint32(i+1))
				break
			}
		}
		return slices.DeleteFunc(items, func(item T) bool { return !keep(item) }), next, err
	}
}

func isInvalid(err error) bool { return errors.Is(err, fault.Invalid) }

// isHidden reports whether err means that something does not exist or that the user may not see it.
// Any other error must fail the page: an outage must not look like an empty list.
func isHidden(err error) bool { return errors.Is(err, fault.Denied) || errors.Is(err, fault.NotFound) }

// with returns the address of this page with one query parameter set.
func (v *visit) with(name, value string) string {
	query := v.URL.Query()
	query.Set(name, value)
	return (&url.URL{Path: v.URL.Path, RawQuery: query.Encode()}).String()
}
