package machinetest

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/claim"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// model is what the package must do, without a counter: it sums all claims for every question.
type model struct {
	claims map[string]*modelClaim
	// limits are at project, resource, and name or principal.
	limits map[[3]string]string
	now    int64
}

type modelClaim struct {
	project, principal path.Path
	// named is the resource that it names; it has so much of that, and of its parts.
	named path.Path
	has   map[path.Path]uint64
	ends  int64
}

// setAmount gives the claim so much of what it names.
func (c *modelClaim) setAmount(n uint64) {
	c.has = map[path.Path]uint64{c.named: n}
	for part, each := range modelResources[c.named] {
		c.has[part] += n * each
	}
}

// sum is what a project and those in it have of a resource and those below it.
func (m *model) sum(p, of, principal path.Path) (n uint64) {
	for _, c := range m.claims {
		if p.Covers(c.project) && (principal == "" || principal == c.principal) {
			n += c.of(of)
		}
	}
	return n
}

func (c *modelClaim) of(of path.Path) (n uint64) {
	for r, amount := range c.has {
		if of.Covers(r) {
			n += amount
		}
	}
	return n
}

// fits says whether one more claim would be within all limits. Where it has no more than the one
// that it replaces, it fits.
func (m *model) fits(c, replaced *modelClaim) bool {
	for p := range c.project.Ancestors() {
		for r := range modelResources {
			x := c.of(r)
			if p == "/" || x <= replaced.of(r) {
				continue
			}
			total := m.limits[[3]string{string(p), string(r), "total"}]
			for above := p.Parent(); total == "" && above != "/"; above = above.Parent() {
				total = m.limits[[3]string{string(above), string(r), "each_project"}]
			}
			each := cmp.Or(m.limits[[3]string{string(p), string(r), string(c.principal)}], m.limits[[3]string{string(p), string(r), "each_principal"}])
			if m.sum(p, r, "")+x > most(total) || m.sum(p, r, c.principal)+x > most(each) ||
				x > most(m.limits[[3]string{string(p), string(r), "largest"}]) {
				return false
			}
		}
	}
	return true
}

func most(limit string) uint64 {
	if n, err := strconv.ParseUint(limit, 10, 64); err == nil {
		return n
	}
	return math.MaxUint64
}

func (m *model) expire() {
	maps.DeleteFunc(m.claims, func(_ string, c *modelClaim) bool { return c.ends != 0 && c.ends <= m.now })
}

// modelResources has the parts of each resource.
var modelResources = map[path.Path]map[path.Path]uint64{
	"/resource/a": nil, "/resource/a/b": {"/resource/d": 2, "/resource/a/c": 1}, "/resource/a/c": nil, "/resource/d": nil,
}

var (
	modelProjects   = []string{"/project/p", "/project/p/q", "/project/p/q/r", "/project/s"}
	modelPrincipals = []string{"/user/ada", "/user/bo"}
)

// TestModel draws histories, in which the machine places as many claims as the model does, and
// counts what the model sums.
func TestModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		e := newEstate(t)
		for _, p := range modelProjects {
			e.project(p)
		}
		for _, r := range []path.Path{"/resource/d", "/resource/a/c", "/resource/a/b"} {
			req := &pb.PutResourceRequest{Path: string(r)}
			for _, part := range slices.Sorted(maps.Keys(modelResources[r])) {
				req.Parts = append(req.Parts, &pb.ClaimItem{Resource: string(part), Amount: modelResources[r][part]})
			}
			e.put(req)
		}
		m := &model{claims: make(map[string]*modelClaim), limits: make(map[[3]string]string)}
		resources := rapid.SampledFrom(slices.Sorted(maps.Keys(modelResources)))
		projects, principals := rapid.SampledFrom(modelProjects), rapid.SampledFrom(modelPrincipals)
		made := 0
		t.Repeat(map[string]func(*rapid.T){
			"limit": func(t *rapid.T) {
				p, r := rapid.SampledFrom(append(modelProjects, "/project")).Draw(t, "project"), resources.Draw(t, "resource")
				name := rapid.SampledFrom(append(modelPrincipals, "total", "each_project", "each_principal", "largest")).Draw(t, "limit")
				value := rapid.SampledFrom([]string{"none", "unlimited", "0", "3", "8", "20"}).Draw(t, "value")
				if path.Path(name).Under("/user") {
					e.limit(p, string(r), "principal="+name+" total="+value)
				} else {
					e.limit(p, string(r), name+"="+value)
				}
				if m.limits[[3]string{p, string(r), name}] = value; value == "none" {
					delete(m.limits, [3]string{p, string(r), name})
				}
			},
			"place": func(t *rapid.T) {
				p, who, r := projects.Draw(t, "project"), principals.Draw(t, "principal"), resources.Draw(t, "resource")
				n, lifetime := rapid.Uint64Range(1, 4).Draw(t, "amount"), rapid.Uint64Range(0, 3).Draw(t, "lifetime")
				req := e.request(p, who, fmt.Sprintf("%s=%d", r, n))
				for range rapid.IntRange(1, 5).Draw(t, "claims") {
					made++
					req.Ids = append(req.Ids, fmt.Sprintf("%03d", made))
				}
				req.AtLeast, req.LifetimeSeconds = 1, lifetime
				res, err := fsmtest.Do(e.Operator, claim.Place, req)
				m.now = e.Position().Time
				m.expire()
				want := 0
				for _, id := range req.Ids {
					c := &modelClaim{project: path.Path(p), principal: path.Path(who), named: r}
					c.setAmount(n)
					if lifetime != 0 {
						c.ends = m.now + int64(lifetime)*second
					}
					if !m.fits(c, new(modelClaim)) {
						break
					}
					want++
					m.claims[id] = c
				}
				if err != nil {
					e.refused(err, fault.Insufficient)
				}
				if got := len(res.GetClaims()); got != want {
					t.Fatalf("%v places %d, want %d", req, got, want)
				}
			},
			"release": func(t *rapid.T) {
				if len(m.claims) == 0 {
					t.Skip("no claims")
				}
				id := rapid.SampledFrom(slices.Sorted(maps.Keys(m.claims))).Draw(t, "id")
				e.release(id)
				delete(m.claims, id)
			},
			"change": func(t *rapid.T) {
				if len(m.claims) == 0 {
					t.Skip("no claims")
				}
				id := rapid.SampledFrom(slices.Sorted(maps.Keys(m.claims))).Draw(t, "id")
				was, n := m.claims[id], rapid.Uint64Range(1, 6).Draw(t, "amount")
				_, err := fsmtest.Do(e.Operator, claim.Change, &pb.ChangeClaimRequest{Id: id, Items: items(fmt.Sprintf("%s=%d", was.named, n))})
				m.now = e.Position().Time
				if m.expire(); m.claims[id] == nil {
					e.refused(err, fault.NotFound)
					return
				}
				next := *was
				next.setAmount(n)
				delete(m.claims, id)
				if !m.fits(&next, was) {
					e.refused(err, fault.Insufficient)
					next = *was
				} else if err != nil {
					t.Fatalf("claim %s of %v cannot have %d: %v", id, was.has, n, err)
				}
				m.claims[id] = &next
			},
			"wait": func(t *rapid.T) {
				e.Wait(rapid.Int64Range(0, 2*second).Draw(t, "nanos"))
				fsmtest.Must(e.Cluster, system.Tick, &statev1.TickRequest{})
			},
			"": func(t *rapid.T) {
				m.now = e.Position().Time
				m.expire()
				for _, p := range append(modelProjects, "/project") {
					for r := range modelResources {
						for _, who := range append(modelPrincipals, "") {
							if got, want := e.counted(p, string(r), who), m.sum(path.Path(p), r, path.Path(who)); got != want {
								t.Fatalf("of %s in %s for %q %d are counted, want %d", r, p, who, got, want)
							}
						}
					}
				}
				e.verify()
			},
		})
	})
}
