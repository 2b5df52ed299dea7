package lists

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/client"
	"acquired/jepsen/cluster"
	"acquired/jepsen/internal/testutil"
	"acquired/proto/api"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m)) }

// maxPages is more than any list of the test has.
const maxPages = 200

func TestEveryListEnds(t *testing.T) {
	s := startSite(t)
	for _, method := range pagedMethods() {
		name := restName(method)
		t.Run(name, func(t *testing.T) {
			request, ok := s.requests[name]
			if !ok {
				t.Fatal("add a request and its data to testdata/fill.py")
			}
			l := &list{s, t, method, request}
			pages := l.walkInGo(l.decodeRequest())
			want := itemsOf(pages)
			if len(pages) < 2 {
				t.Errorf("got one page of %d items, want data for several", len(want))
			}
			for way, got := range l.otherWalks() {
				if got != len(want) {
					t.Errorf("%s: got %d items, want %d as in Go", way, got, len(want))
				}
			}
			if distinct := slices.Compact(slices.Sorted(slices.Values(want))); l.limitField() != nil && len(distinct) != len(want) {
				t.Errorf("only %d of %d items differ: %.1000s", len(distinct), len(want), want)
			}
		})
	}
}

// pagedMethods returns the calls with one response whose request has a cursor, in a fixed order.
func pagedMethods() (paged []protoreflect.MethodDescriptor) {
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			if method := service.Methods().Get(i); method.Input().Fields().ByName("cursor") != nil && !method.IsStreamingServer() {
				paged = append(paged, method)
			}
		}
	}
	slices.SortFunc(paged, func(a, b protoreflect.MethodDescriptor) int { return cmp.Compare(a.FullName(), b.FullName()) })
	return paged
}

// list is a paged call with its request.
type list struct {
	*site
	t       *testing.T
	method  protoreflect.MethodDescriptor
	request json.RawMessage
}

// otherWalks returns how many items each other way to read the list yields.
func (l *list) otherWalks() map[string]int {
	counts := map[string]int{"POST": len(itemsOf(l.walkByPost()))}
	if pages, allowed := l.walkByLinks(); allowed {
		counts["GET"] = len(itemsOf(pages))
	}
	if items := itemsField(l.method.Output()); items != nil {
		testutil.NoError(l.t, l.toPython.Encode([]any{restName(l.method), items.Name(), l.request}))
		testutil.NoError(l.t, l.fromPython.Decode(&counts))
	}
	if limit := l.limitField(); limit != nil {
		request := l.decodeRequest()
		request.ProtoReflect().Clear(limit)
		counts["default limit"] = len(itemsOf(l.walkInGo(request)))
	}
	return counts
}

func (l *list) limitField() protoreflect.FieldDescriptor {
	return l.method.Input().Fields().ByName("limit")
}

func (l *list) decodeRequest() client.Paged {
	request := newMessage(l.method.Input())
	testutil.NoError(l.t, protojson.Unmarshal(l.request, request))
	return request
}

func (l *list) walkInGo(request client.Paged) (pages []client.Paged) {
	name := "/" + string(l.method.Parent().FullName()) + "/" + string(l.method.Name())
	call := func(ctx context.Context, request client.Paged, _ ...grpc.CallOption) (client.Paged, error) {
		page := newMessage(l.method.Output())
		return page, l.operator.Invoke(ctx, name, request, page)
	}
	for page, err := range client.Pages(l.t.Context(), call, request) {
		testutil.NoError(l.t, err)
		pages = l.appendPage(pages, page)
	}
	return pages
}

func (l *list) appendPage(pages []client.Paged, page client.Paged) []client.Paged {
	l.t.Helper()
	if len(pages) == maxPages {
		l.t.Fatalf("no end after %d pages", maxPages)
	}
	if isDone(page) && page.GetCursor() == "" {
		l.t.Error("the last page has no cursor from which a program could follow the list")
	}
	return append(pages, page)
}

func isDone(page client.Paged) bool {
	growing, ok := page.(interface{ GetDone() bool })
	return ok && growing.GetDone()
}

func newMessage(of protoreflect.MessageDescriptor) client.Paged {
	return api.MessageType(of).New().Interface().(client.Paged)
}

// itemsField returns the first repeated field of a page, or nil if it only has totals.
func itemsField(page protoreflect.MessageDescriptor) protoreflect.FieldDescriptor {
	for i := range page.Fields().Len() {
		if field := page.Fields().Get(i); field.IsList() {
			return field
		}
	}
	return nil
}

// itemsOf returns the items of all pages as text.
func itemsOf(pages []client.Paged) (texts []string) {
	field := itemsField(pages[0].ProtoReflect().Descriptor())
	if field == nil {
		return nil
	}
	for _, page := range pages {
		items := page.ProtoReflect().Get(field).List()
		for i := range items.Len() {
			if field.Message() == nil {
				texts = append(texts, items.Get(i).String())
			} else {
				texts = append(texts, protojson.Format(items.Get(i).Message().Interface()))
			}
		}
	}
	return texts
}
