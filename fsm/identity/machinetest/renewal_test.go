package machinetest

import (
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

func TestRecordRenewal(t *testing.T) {
	t.Parallel()
	m := newAdmin(t)
	now := m.Position().Time
	holder, token := certificate(m, bobUser), credential(m, bobUser)
	holder.Session, holder.Issued = "0a", now-hour
	for name, test := range map[string]struct {
		caller  command.Caller
		serial  string
		expires int64
		want    fault.Kind
	}{
		"a call in a batch":   {certificate(m, bobUser), "0a", now + hour, fault.Denied},
		"no serial":           {certificate(m, bobUser), "", now + hour, fault.Denied},
		"another certificate": {holder, "0b", now + hour, fault.Denied},
		"a token":             {token, token.Session, now + hour, fault.Denied},
		"two years":           {holder, "0a", now + 2*identity.RenewalNanos, fault.Invalid},
	} {
		_, err := fsmtest.Do(m.As(test.caller), identity.RecordRenewal, &statev1.RecordRenewalRequest{Serial: test.serial, ExpiresUnixNanos: test.expires})
		if fault.KindOf(err) != test.want {
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		}
	}

	renewed := holder
	renewed.Session, renewed.Origin = "", identity.RenewalOrigin("0a")
	wantStanding(t, m, "before the renewal", renewed, false)
	for _, expires := range []int64{now + 3*hour, now + hour} { // a late request does not shorten it
		fsmtest.Must(m.As(holder), identity.RecordRenewal, &statev1.RecordRenewalRequest{Serial: "0a", ExpiresUnixNanos: expires})
	}
	m.Wait(2 * hour)
	m.Leaf("/user/team/later")
	wantStanding(t, m, "after the renewal", renewed, true)
	m.Remove(bobUser)
	m.Leaf(bobUser)
	wantStanding(t, m, "for a namesake", renewed, false)
}
