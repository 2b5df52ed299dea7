package universe_test

import (
	"testing"

	"acquired/cmd/acquired/access/universe"
)

func TestFileWithTwoAddressesLoads(t *testing.T) {
	t.Parallel()
	const file = "nodes:\n  /user/bo: {annotations: [{tag: email, text: a@example.org}, {tag: email, text: b@example.org}]}"
	d := newDirectory(t)
	d.wantPlan(file, universe.Merge, "only the first is used", "+ /user/bo", `+ /user/bo annotation email "a@example.org"`, `+ /user/bo annotation email "b@example.org"`)
	d.wantPlan(file, universe.Merge, "")

	dump := d.dump()
	d.Remove("/user/bo")
	d.wantPlan(dump, universe.Merge, "", "+ /user/bo", `+ /user/bo annotation email "a@example.org"`, `+ /user/bo annotation email "b@example.org"`)

	d.wantPlan("nodes:\n  /user/bo: {annotations: [{tag: email, text: c@example.org}]}", universe.Replace, "",
		`+ /user/bo annotation email "c@example.org"`, `- /user/bo annotation email "a@example.org"`, `- /user/bo annotation email "b@example.org"`)
}

func TestMergeAfterAnAddressHasChanged(t *testing.T) {
	t.Parallel()
	const file = "nodes:\n  /user/bo: {annotations: [{tag: email, text: old@example.org}]}"
	d := newDirectory(t)
	d.wantPlan("nodes:\n  /user/bo: {annotations: [{tag: email, text: new@example.org}]}", universe.Merge, "",
		"+ /user/bo", `+ /user/bo annotation email "new@example.org"`)
	d.wantPlan(file, universe.Merge, "only the first is used", `+ /user/bo annotation email "old@example.org"`)
	d.wantPlan(file, universe.Merge, "")
}
