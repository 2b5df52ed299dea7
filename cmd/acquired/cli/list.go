package cli

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// ListFlags cut a long list, which may be gone on with.
type ListFlags struct {
	// Most is how many lines to list; 0 is all.
	Most   uint32
	cursor string
	// Page is how many one answer lists at most; 0 is 1000.
	Page uint32
}

// Register adds the flags to a command.
func (l *ListFlags) Register(flags *pflag.FlagSet) {
	flags.Uint32Var(&l.Most, "limit", 1000, "maximum number of rows; 0 lists all")
	flags.StringVar(&l.cursor, "cursor", "", "continue an earlier list from the cursor that it printed")
}

// Gather puts the pages together that ask gives, up to the limit. The cursor is
// where to go on, empty when that was all.
func Gather[T any](l *ListFlags, ask func(cursor string, limit uint32) ([]T, string, error)) (all []T, cursor string, err error) {
	all, cursor = []T{}, l.cursor
	for {
		limit := cmp.Or(l.Page, 1000)
		if l.Most > 0 {
			limit = min(limit, l.Most-uint32(len(all)))
		}
		var page []T
		if page, cursor, err = ask(cursor, limit); err != nil {
			return nil, "", err
		}
		all = append(all, page...)
		if cursor == "" || l.Most > 0 && len(all) >= int(l.Most) {
			return all, cursor, nil
		}
	}
}

// isPaged says whether a request is for a part of a list.
func isPaged(request protoreflect.Message) bool {
	return request.Descriptor().Fields().ByName("cursor") != nil
}

// gather puts all pages into one answer, whose first field is the list. A request that
// is not for a list has one page.
func (l *ListFlags) gather(request, answer protoreflect.Message, ask func(page proto.Message) error) error {
	if !isPaged(request) {
		return ask(answer.Interface())
	}
	next := fieldOf(answer, "cursor")
	_, _, err := Gather(l, func(cursor string, limit uint32) ([]struct{}, string, error) {
		request.Set(fieldOf(request, "cursor"), protoreflect.ValueOfString(cursor))
		request.Set(fieldOf(request, "limit"), protoreflect.ValueOfUint32(limit))
		page := answer.New()
		err := ask(page.Interface())
		answer.Clear(next)
		proto.Merge(answer.Interface(), page.Interface())
		return make([]struct{}, page.Get(page.Descriptor().Fields().Get(0)).List().Len()), page.Get(next).String(), err
	})
	return err
}

// RowCursor says how to see the rest of a list.
func RowCursor(w io.Writer, cursor string) {
	if cursor != "" {
		fmt.Fprintf(w, "\nmore: --cursor %s\n", cursor)
	}
}
