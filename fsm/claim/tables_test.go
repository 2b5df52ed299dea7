//go:build !quick

package claim

import (
	"encoding/hex"
	"reflect"
	"testing"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/kv/kvtest"
	"acquired/fsm/project"
)

// TestRecordsKeepTheirBytes: states that are out there have them.
func TestRecordsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	v6 := span{unit{1, 2}, unit{1, 300}}
	check(t, "claim", (*claim).fields, claim{
		id: "a", project: "/project/p", nodeID: 1 << 20, principal: 3, name: "/user/u",
		items:  []item{{amount{4, 5}, []span{v6}, []amount{{6, 7}}}, {amount: amount{8, 1}}},
		within: "b", inside: 9, placed: 10, ends: 11, levels: project.Levels{3, 2, 1},
	}, "01610a2f70726f6a6563742f70808040"+"03072f757365722f75"+"02"+"0405"+"01010201ac02"+"010607"+"08010000"+"0162091416"+"39")
	check(t, "resource", (*resource).fields, resource{
		nodeID: 2, path: "/resource/r", above: 1, parts: []amount{{3, 4}}, sort: addresses6, ranges: []span{v6}, rest: 5, selfService: true,
	}, "020b2f7265736f757263652f72"+"01"+"010304"+"0301010201ac02"+"0a01")
	check(t, "limits", (*limitSet).fields, limitSet{
		project: 1, resource: 2, name: "/project/p", total: numericBase + 8, eachProject: unlimited, largest: numericBase,
		of: []principalLimit{{3, "/user/u", numericBase + 1}},
	}, "01020a2f70726f6a6563742f70"+"0a010002"+"0103072f757365722f7503")
}

func check[V any](t *testing.T, name string, layout kv.Layout[V], v V, want string) {
	t.Helper()
	b := kvtest.Encode(v, layout)
	if got := hex.EncodeToString(b); got != want {
		t.Errorf("a record of %s is %s, it was %s", name, got, want)
	}
	if got, err := kv.Decode(b, layout); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("a record of %s comes back as %+v, %v; want %+v", name, got, err, v)
	}
}
