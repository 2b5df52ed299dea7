//go:build !quick

package clustertest

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/server/servertest"
)

// requestsAbout returns requests of a type that ask about a principal: an empty one, and one for each
// text field, with and without the flags that widen a list.
func requestsAbout(of protoreflect.MessageDescriptor, values ...string) (all []*dynamicpb.Message) {
	for _, wide := range []bool{false, true} {
		blank := func() *dynamicpb.Message {
			m := dynamicpb.NewMessage(of)
			for _, name := range []protoreflect.Name{"all", "recursive", "mine"} {
				if f := of.Fields().ByName(name); wide && f != nil && f.Kind() == protoreflect.BoolKind {
					m.Set(f, protoreflect.ValueOfBool(true))
				}
			}
			return m
		}
		if wide && blank().String() == "" {
			break
		}
		all = append(all, blank())
		for _, name := range []protoreflect.Name{"path", "principal", "account", "under", "subject", "member", "id"} {
			f := of.Fields().ByName(name)
			if f == nil || f.Kind() != protoreflect.StringKind || f.IsList() {
				continue
			}
			for _, value := range values {
				m := blank()
				m.Set(f, protoreflect.ValueOfString(value))
				all = append(all, m)
			}
		}
	}
	return all
}

// answerText returns all that a query answers within a second, including its error.
func (c *caller) answerText(ctx context.Context, name string, m protoreflect.MethodDescriptor, req *dynamicpb.Message) string {
	ctx, cancel := context.WithTimeout(withHeaders(ctx, c.pairs...), time.Second)
	defer cancel()
	stream, err := c.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, name)
	if err != nil {
		return err.Error()
	}
	_ = stream.SendMsg(req) // the answer says what is wrong
	_ = stream.CloseSend()
	var text strings.Builder
	for err == nil {
		res := dynamicpb.NewMessage(m.Output())
		err = stream.RecvMsg(res)
		fmt.Fprint(&text, res, err)
	}
	return text.String()
}

// TestWhoSeesAddresses calls every query of the API and opens the console's pages as each kind of
// reader, and looks for an e-mail address in the answers.
func TestWhoSeesAddresses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const domain = "private.example.org"
		cluster, certificate := startWithConsole(t)
		operator := cluster.Operator()
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		// These are the starter rules that concern users.
		cluster.Clause("/", "View")
		cluster.Principal("/user/admin", "/role/admin")
		cluster.Clause("/user", "Read", "/role/admin")
		cluster.Clause("/user", "Admin", "/role/admin")
		cluster.Principal("/user/overseer", "/role/cloudadmin")
		cluster.Make(rosa, "/user/pi", "/user/colleague", "/user/former", "/user/stranger")
		cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
		for _, p := range []*pb.CreateProjectRequest{
			{Path: "/project/physics", Manager: "/user/pi", Members: []string{rosa, "/user/colleague", "/user/former"}},
			{Path: "/project/physics2", Manager: "/user/stranger", Members: []string{"/user/colleague"}},
		} {
			must(operator.Project.Create(t.Context(), p))
		}
		must(operator.Project.RemoveMember(t.Context(), &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/former"}))
		must(operator.Notify.SetContact(t.Context(), &pb.SetContactRequest{Principal: rosa, Email: new("rosa@" + domain), DisplayName: new("Rosa")}))
		cluster.Change(servertest.Text(rosa, "ssh-pubkey", "ssh-ed25519 AAAA rosa@"+domain))
		move, err := anypb.New(&pb.SetContactRequest{Principal: rosa, Email: new("new@" + domain)})
		must(move, err)
		asked, err := cluster.As(rosa).Request.Make(t.Context(), &pb.MakeRequestRequest{Command: move})
		must(asked, err)

		const contact = "/search /tree/user/rosa /users/ /users/rosa Acl/Describe Acl/Export Notify/Contact"
		const requests = " /requests/ID Request/Describe Request/Requests"
		callers, methods := newCallers(t, cluster, "node1"), methodsIn("acquired.v1")
		for _, test := range []struct{ reader, atLeast string }{
			{"/user/stranger", ""},
			{"/user/former", ""},
			{"/user/colleague", contact},
			{"/user/overseer", contact},
			{rosa, contact + requests},
			{"/user/admin", contact + requests + " Ledger/Audit"},
		} {
			token := cluster.Credential(test.reader).Token
			reader, shown := callers.withToken(test.reader, token), make(map[string]bool)
			for name, m := range methods {
				if call, _ := api.Find(name); !call.Read {
					continue
				}
				for _, req := range requestsAbout(m.Input(), rosa, "/user", asked.Id) {
					if strings.Contains(reader.answerText(t.Context(), name, m, req), domain) {
						shown[strings.TrimPrefix(name, "/acquired.v1.")] = true
					}
				}
			}
			b := newBrowser(t, cluster, "node1", certificate)
			b.Jar.SetCookies(&url.URL{Scheme: "https", Host: "console.test"}, []*http.Cookie{{Name: "__Host-acquired", Value: token}})
			for _, page := range []string{"/", "/me", "/users/", "/users/rosa", "/tree/user/rosa", "/projects/physics", "/requests/", "/requests/ID", "/audit", "/search"} {
				if strings.Contains(string(b.send(strings.Replace(page, "ID", asked.Id, 1)+"?q=rosa", nil).body), domain) {
					shown[page] = true
				}
			}
			// A search that matches the address would reveal it letter by letter.
			if found := strings.Contains(string(b.send("/search?q="+domain, nil).body), "/users/rosa"); found != (test.atLeast != "") {
				t.Errorf("%s finds rosa by her address: %t", test.reader, found)
			}
			got := slices.Sorted(maps.Keys(shown))
			if test.atLeast == "" && len(got) > 0 {
				t.Errorf("%s sees the address in %s, want nowhere", test.reader, got)
			}
			for route := range strings.FieldsSeq(test.atLeast) {
				if !shown[route] {
					t.Errorf("%s sees the address in %s, want it in %s too", test.reader, got, route)
				}
			}
		}
	})
}
