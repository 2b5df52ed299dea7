package selector_test

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/people"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// world is a cluster in which everything below a directory named "hidden" is hidden from its users, and the
// users cannot Read below one named "unread".
type world struct {
	*fsmtest.Machine
	ada, bob *fsmtest.Client
}

func newWorld(t testing.TB, format uint32) *world {
	w := &world{Machine: fsmtest.New(t)}
	fsmtest.Must(w.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	w.ada, w.bob = w.Principal("/user/ada", "/role/ada"), w.Principal("/user/bob")
	w.Principal("/user/manager", "/role/insider")
	w.Clause("/", command.View)
	w.Clause("/account", command.Read)
	w.Clause("/queue", command.Submit)
	w.Clause("/queue", command.Read)
	w.Directory("/project")
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR"})
	fsmtest.Must(w.Operator, project.PutField, &pb.PutFieldRequest{Name: "team"})
	for _, p := range []string{"/project/open", "/project/hidden"} {
		fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/manager"})
	}
	for _, p := range []string{"/queue/open", "/queue/adas"} {
		fsmtest.Must(w.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: p})
	}
	w.Clause("/queue/adas", command.Admin, "/role/ada")
	for _, p := range []path.Path{"/data/hidden", "/user/hidden", "/account/hidden", "/project/hidden"} {
		w.Clause(p, command.View, "/role/insider")
	}
	w.Clause("/account/unread", command.Read, "/role/insider")
	return w
}

func creation(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Parents: true}}}
}

func text(tag, value string) *pb.Annotation {
	return &pb.Annotation{Tag: tag, Content: &pb.Annotation_Text{Text: value}}
}

func annotation(p string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: a, IfVersion: -1}}}
}

// A page has the names of the listed things.
type page struct {
	Names    []string
	Cursor   string
	Selected bool
}

// ask has the parts of a request that all lists share.
type ask struct {
	client          *fsmtest.Client
	selector, after string
	limit           uint32
}

// A list is one of the five calls, with fixed filters.
type list struct {
	name string
	page func(ask) (page, error)
	// labels returns what another call shows of a thing's labels, by key. It returns nil if they are hidden.
	labels func(c *fsmtest.Client, name string) map[string][]string
}

func names[T any](things []T, name func(T) string) (all []string) {
	for _, thing := range things {
		all = append(all, name(thing))
	}
	return all
}

func (w *world) annotations(c *fsmtest.Client, name string) map[string][]string {
	res, err := fsmtest.Ask(c, acl.Describe, &pb.DescribeRequest{Path: name})
	if err != nil {
		return nil
	}
	labels := map[string][]string{}
	for _, a := range res.Annotations {
		if a.StartUnixNanos <= w.Position().Time {
			labels[a.Tag] = append(labels[a.Tag], a.GetText())
		}
	}
	return labels
}

func byKey(pairs []*pb.Metadatum) map[string][]string {
	labels := map[string][]string{}
	for _, pair := range pairs {
		labels[pair.Key] = append(labels[pair.Key], pair.Value)
	}
	return labels
}

func (w *world) paths(dir string, recursive bool) list {
	return list{fmt.Sprint("paths ", dir, " ", recursive), func(a ask) (page, error) {
		res, err := fsmtest.Ask(a.client, acl.List, &pb.ListRequest{Path: dir, Recursive: recursive, Selector: a.selector, Cursor: a.after, Limit: a.limit})
		return page{names(res.GetNodes(), (*pb.Node).GetPath), res.GetCursor(), res.GetSelected()}, err
	}, w.annotations}
}

func (w *world) users(under string) list {
	return list{"users " + under, func(a ask) (page, error) {
		res, err := fsmtest.Ask(a.client, people.Search, &pb.SearchPeopleRequest{Under: under, Selector: a.selector, Cursor: a.after, Limit: a.limit})
		return page{names(res.GetPeople(), (*pb.Person).GetPath), res.GetCursor(), res.GetSelected()}, err
	}, w.annotations}
}

func projects(under, member string) list {
	return list{"projects " + under + " " + member, func(a ask) (page, error) {
		res, err := fsmtest.Ask(a.client, project.Projects, &pb.ProjectsRequest{Under: under, Member: member, Selector: a.selector, Cursor: a.after, Limit: a.limit})
		return page{names(res.GetProjects(), (*pb.ProjectDescription).GetPath), res.GetCursor(), res.GetSelected()}, err
	}, func(c *fsmtest.Client, name string) map[string][]string {
		res, _ := fsmtest.Ask(c, project.Describe, &pb.DescribeProjectRequest{Path: name})
		labels := map[string][]string{}
		for _, field := range res.Fields {
			labels[field.Name] = []string{field.Value}
		}
		return labels
	}}
}

func accounts(under string) list {
	return list{"accounts " + under, func(a ask) (page, error) {
		res, err := fsmtest.Ask(a.client, ledger.ListAccounts, &pb.AccountsRequest{Under: under, Selector: a.selector, Cursor: a.after, Limit: a.limit})
		return page{names(res.GetAccounts(), (*pb.AccountResponse).GetPath), res.GetCursor(), res.GetSelected()}, err
	}, func(c *fsmtest.Client, name string) map[string][]string {
		res, _ := fsmtest.Ask(c, ledger.Account, &pb.AccountRequest{Path: name})
		return byKey(res.Metadata)
	}}
}

func jobs(queue, state, inProject string) list {
	return list{"jobs " + queue + " " + state + " " + inProject, func(a ask) (page, error) {
		req := &pb.JobsRequest{Queue: queue, State: state, Project: inProject, Selector: a.selector, Cursor: a.after, Limit: a.limit}
		res, err := fsmtest.Ask(a.client, job.List, req)
		return page{names(res.GetJobs(), (*pb.JobDescription).GetId), res.GetCursor(), res.GetSelected()}, err
	}, func(c *fsmtest.Client, name string) map[string][]string {
		res, _ := fsmtest.Ask(c, job.Show, &pb.ShowJobRequest{Id: name})
		if res.GetSpec() == nil {
			return nil
		}
		return byKey(res.Spec.Tags)
	}}
}

// pages returns all pages of a list.
func (l list) pages(t testing.TB, c *fsmtest.Client, selector string, limit uint32) (all []page) {
	t.Helper()
	for a := (ask{client: c, selector: selector, limit: limit}); ; {
		p, err := l.page(a)
		if err != nil {
			t.Fatalf("%s, %q: %v", l.name, selector, err)
		}
		all = append(all, p)
		a.after = p.Cursor
		if a.after == "" {
			return all
		}
	}
}

// A kind is one of the five kinds of things, for tests that need many.
type kind struct {
	name string
	list func(w *world) list
	// add creates things with a value for the key "team". If hidden is set, ada may not read their labels.
	add func(w *world, numbers []int, team string, hidden bool)
	// query returns the call of list, and a request.
	query func(selector string) (*command.Definition, proto.Message)
}

func pathOf(top string, number int, hidden bool) string {
	if hidden {
		return fmt.Sprintf("%s/hidden/n%07d", top, number)
	}
	return fmt.Sprintf("%s/n%07d", top, number)
}

func addNodes(top string) func(*world, []int, string, bool) {
	return func(w *world, numbers []int, team string, hidden bool) {
		req := &pb.ChangeRequest{}
		for _, n := range numbers {
			req.Changes = append(req.Changes, creation(pathOf(top, n, hidden)), annotation(pathOf(top, n, hidden), text("team", team)))
		}
		fsmtest.Must(w.Operator, acl.Change, req)
	}
}

func addJobs(queue string, by func(w *world, hidden bool) *fsmtest.Client) func(*world, []int, string, bool) {
	return func(w *world, numbers []int, team string, hidden bool) {
		spec := &pb.JobSpec{Queue: queue, Command: []string{"true"}, Tags: []*pb.Metadatum{{Key: "team", Value: team}}}
		fsmtest.Must(by(w, hidden), job.Submit, &pb.SubmitJobsRequest{Jobs: slices.Repeat([]*pb.JobSpec{spec}, len(numbers))})
	}
}

func adaUnlessHidden(w *world, hidden bool) *fsmtest.Client {
	if hidden {
		return w.Operator
	}
	return w.ada
}

var kinds = []kind{{
	"paths", func(w *world) list { return w.paths("/data", true) }, addNodes("/data"),
	func(s string) (*command.Definition, proto.Message) {
		return acl.List.Definition, &pb.ListRequest{Path: "/data", Recursive: true, Selector: s}
	},
}, {
	"users", func(w *world) list { return w.users("") }, addNodes("/user"),
	func(s string) (*command.Definition, proto.Message) {
		return people.Search.Definition, &pb.SearchPeopleRequest{Selector: s}
	},
}, {
	"projects", func(*world) list { return projects("", "") },
	func(w *world, numbers []int, team string, hidden bool) {
		manager := fmt.Sprint("/user/manager", numbers[0])
		w.Principal(path.Path(manager), "/role/insider")
		for _, n := range numbers {
			fields := []*pb.ProjectField{{Name: "team", Value: team}}
			req := &pb.CreateProjectRequest{Path: pathOf("/project", n, hidden), Manager: manager, Fields: fields, Quiet: true}
			if !hidden && n < 100 { // only members see a project, and one user cannot join very many
				req.Members = []string{"/user/ada"}
			}
			fsmtest.Must(w.Operator, project.Create, req)
		}
	},
	func(s string) (*command.Definition, proto.Message) {
		return project.Projects.Definition, &pb.ProjectsRequest{Selector: s}
	},
}, {
	"accounts", func(*world) list { return accounts("") },
	func(w *world, numbers []int, team string, hidden bool) {
		for _, n := range numbers {
			metadata := []*pb.Metadatum{{Key: "team", Value: team}}
			fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: pathOf("/account", n, hidden), Asset: "EUR", Metadata: metadata})
		}
	},
	func(s string) (*command.Definition, proto.Message) {
		return ledger.ListAccounts.Definition, &pb.AccountsRequest{Selector: s}
	},
}, {
	"own-jobs", func(*world) list { return jobs("", "", "") }, addJobs("/queue/open", adaUnlessHidden),
	func(s string) (*command.Definition, proto.Message) {
		return job.List.Definition, &pb.JobsRequest{Selector: s}
	},
}, {
	"queue-jobs", func(*world) list { return jobs("/queue/open", "", "") }, addJobs("/queue/open", adaUnlessHidden),
	func(s string) (*command.Definition, proto.Message) {
		return job.List.Definition, &pb.JobsRequest{Queue: "/queue/open", Selector: s}
	},
}}

// fill adds the things with the numbers from <= n < to.
func (k kind) fill(w *world, from, to int, team string, hidden bool) {
	var numbers []int
	for n := from; n < to; n++ {
		numbers = append(numbers, n)
	}
	for chunk := range slices.Chunk(numbers, 50) {
		k.add(w, chunk, team, hidden)
	}
}
