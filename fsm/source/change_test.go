package source_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// fullConfigs have every setting between them.
func fullConfigs() []*pb.SourceConfig {
	directory := ldap()
	proto.Merge(directory, &pb.SourceConfig{
		Url: "ldaps://a", Members: []string{"g=/project/physics"}, Roles: []string{"g=/role/staff"}, UserName: "{cn}", Ca: "pem", Link: "mail",
		LinkDomains: []string{"example.org"}, BindDn: "cn=x", UserFilter: "(a=b)", GroupFilter: "(c=d)", IntervalSeconds: 60,
		UserBase: "ou=u,dc=org", GroupBase: "ou=g,dc=org", FallbackUrls: []string{"ldaps://b"}, NoPasswords: true, UnixName: "{uid}",
		LoginDomains: []string{"example.com"}, Exclusive: true, LocalPasswords: true, KeyLifetimeSeconds: 3600,
	})
	return []*pb.SourceConfig{directory, {
		Name: "uni", Kind: source.OpenID, Url: "https://sso", Into: "/user/uni", Client: "app", Scopes: []string{"extra"}, DisableAfterSeconds: 90 * 86400,
		Title: "Uni", Create: true, Contact: "help", Groups: "teams", RequireTwoFactor: true, RequiredGroups: []string{"hpc"}, RequiredClaims: []string{"a=b"},
	}, {
		Name: "uni", Kind: source.SAML, Url: "https://fed", Into: "/user/uni", SignedBy: "pem", Providers: []string{"https://idp"}, NoGuests: true,
	}}
}

func mergeChange(m *fsmtest.Machine, values *pb.SourceConfig, fields ...string) (record *statev1.RecordSourceRequest, err error) {
	values.Name = "uni"
	m.View(func(v *command.ReadView) {
		record, err = source.MergeChange(v, &pb.ChangeSourceRequest{Source: values, Fields: fields})
	})
	return record, err
}

func changeSource(m *fsmtest.Machine, values *pb.SourceConfig, fields ...string) (*pb.PutSourceResponse, error) {
	record, err := mergeChange(m, values, fields...)
	if err != nil {
		return nil, err
	}
	return fsmtest.Do(m.Operator, source.Record, record)
}

func storedConfig(m *fsmtest.Machine) (c *pb.SourceConfig) {
	m.View(func(v *command.ReadView) { c = source.All(v)[0].Config(v) })
	return c
}

func TestChangeKeepsEveryOtherSetting(t *testing.T) {
	t.Parallel()
	covered := map[protoreflect.Name]bool{"name": true}
	for _, full := range fullConfigs() {
		s := newSite(t)
		s.put(full)
		for field, value := range full.ProtoReflect().Range {
			name := string(field.Name())
			covered[field.Name()] = true
			want := proto.CloneOf(full)
			want.ProtoReflect().Clear(field)
			res, err := changeSource(s.Machine, &pb.SourceConfig{}, name)
			switch isRequired := strings.Contains(" name kind into by base client no_passwords ", " "+name+" "); {
			case (err != nil) != isRequired:
				t.Fatalf("clearing %s: got %v, want a refusal: %t", name, err, isRequired)
			case isRequired:
				want = full
			case len(res.Changed) != 1 || res.Changed[0].Field != name:
				t.Errorf("clearing %s reports %v, want only that", name, res.Changed)
			}
			if diff := cmp.Diff(want, storedConfig(s.Machine), protocmp.Transform()); diff != "" {
				t.Fatalf("after clearing %s: -want +got\n%s", name, diff)
			}
			if name == "name" {
				continue
			}
			values := &pb.SourceConfig{}
			values.ProtoReflect().Set(field, value)
			if _, err := changeSource(s.Machine, values, name); err != nil {
				t.Fatalf("setting %s: %v", name, err)
			}
			if diff := cmp.Diff(full, storedConfig(s.Machine), protocmp.Transform()); diff != "" {
				t.Fatalf("after setting %s: -want +got\n%s", name, diff)
			}
		}
	}
	fields := (&pb.SourceConfig{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if name := fields.Get(i).Name(); !covered[name] {
			t.Errorf("add %s to fullConfigs", name)
		}
	}
}

func TestChangeDoesNotUndoAnother(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.put(ldap())
	slow, err := mergeChange(s.Machine, &pb.SourceConfig{IntervalSeconds: 60}, "interval_seconds")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := changeSource(s.Machine, &pb.SourceConfig{RequireTwoFactor: true}, "require_two_factor"); err != nil {
		t.Fatal(err)
	}
	if _, err := fsmtest.Do(s.Operator, source.Record, slow); !errors.Is(err, fault.Conflict) || !storedConfig(s.Machine).RequireTwoFactor {
		t.Errorf("the overtaken change: got %v and %v, want a conflict and the second factor", err, storedConfig(s.Machine))
	}
	fsmtest.Must(s.Operator, source.Remove, &pb.RemoveSourceRequest{Name: "uni"})
	if _, err := fsmtest.Do(s.Operator, source.Record, slow); !errors.Is(err, fault.NotFound) {
		t.Errorf("the change of a removed source: got %v, want not found", err)
	}
}

func TestBadChangesAreRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.put(ldap())
	s.Principal("/user/admin", "/role/cloudadmin")
	s.Remove("/workload/uni")
	s.Leaf("/workload/uni")
	for _, test := range []struct {
		values       *pb.SourceConfig
		fields, want string
	}{
		{&pb.SourceConfig{}, "", "nothing to change"},
		{&pb.SourceConfig{}, "colour", "is not a setting"},
		{&pb.SourceConfig{Exclusive: true}, "link", "exclusive has a value"},
		{&pb.SourceConfig{Kind: source.SAML}, "kind", "is of kind ldap"},
		{&pb.SourceConfig{}, "link", "/workload/uni of source uni was removed"},
	} {
		if _, err := changeSource(s.Machine, test.values, strings.Fields(test.fields)...); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("changing %q: got %v, want %q", test.fields, err, test.want)
		}
	}
}

func TestChangeKeepsWhatAProviderInherited(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
	fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: &pb.SourceConfig{
		Name: "uni", Kind: source.OpenID, Url: "https://sso", Into: "/user/uni", Client: "app",
	}})
	m.Upgrade()
	res, err := changeSource(m, &pb.SourceConfig{Title: "Uni"}, "title")
	if err != nil || !res.KeptLocalPasswords || len(res.Changed) != 1 {
		t.Errorf("a new title: got %v, %v; want inherited passwords and one change", res, err)
	}
	if _, err := changeSource(m, &pb.SourceConfig{RequireTwoFactor: true}, "require_two_factor"); !errors.Is(err, fault.Invalid) {
		t.Errorf("a requirement that passwords would bypass: got %v, want it refused", err)
	}
	res, err = changeSource(m, &pb.SourceConfig{}, "local_passwords", "no_guests")
	want := []*pb.ChangedSourceSetting{{Field: "local_passwords", From: "true", To: "false"}, {Field: "no_guests", From: "true", To: "false"}}
	if diff := cmp.Diff(want, res.GetChanged(), protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("ending passwords and admitting guests: %v, -want +got\n%s", err, diff)
	}
}

func TestPutReportsChangesFromFormat7(t *testing.T) {
	t.Parallel()
	for format, want := range map[uint32][]*pb.ChangedSourceSetting{
		6: nil,
		7: {
			{Field: "ca", To: "sha256:ba7816bf8f01cfea"},
			{Field: "require_two_factor", From: "true", To: "false"},
			{Field: "required_groups", From: "hpc"},
			{Field: "secret", From: "hidden", To: "hidden"},
		},
	} {
		m := fsmtest.New(t)
		fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
		c := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", RequireTwoFactor: true, RequiredGroups: []string{"hpc", "staff"}}
		if res := fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: c, SealedSecret: []byte{1}}); res.Changed != nil {
			t.Errorf("a new source reports %v", res.Changed)
		}
		c.Ca, c.RequireTwoFactor, c.RequiredGroups = "abc", false, []string{"staff"}
		res := fsmtest.Must(m.Operator, source.Record, &statev1.RecordSourceRequest{Source: c, SealedSecret: []byte{2}})
		if diff := cmp.Diff(want, res.Changed, protocmp.Transform()); diff != "" {
			t.Errorf("format %d: -want +got\n%s", format, diff)
		}
	}
}
