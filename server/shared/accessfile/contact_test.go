package accessfile_test

import (
	"testing"

	"acquired/server/shared/accessfile"
)

func TestFileWithTwoAddressesLoads(t *testing.T) {
	t.Parallel()
	const file = "nodes:\n  /user/bo: {annotations: [{tag: email, text: a@example.org}, {tag: email, text: b@example.org}]}"
	d := newDirectory(t)
	d.wantPlan(file, accessfile.Merge, "only the first is used", "+ /user/bo", `+ /user/bo annotation email "a@example.org"`, `+ /user/bo annotation email "b@example.org"`)
	d.wantPlan(file, accessfile.Merge, "")

	dump := d.dump()
	d.Remove("/user/bo")
	d.wantPlan(dump, accessfile.Merge, "", "+ /user/bo", `+ /user/bo annotation email "a@example.org"`, `+ /user/bo annotation email "b@example.org"`)

	d.wantPlan("nodes:\n  /user/bo: {annotations: [{tag: email, text: c@example.org}]}", accessfile.Replace, "",
		`+ /user/bo annotation email "c@example.org"`, `- /user/bo annotation email "a@example.org"`, `- /user/bo annotation email "b@example.org"`)
}

func TestMergeAfterAnAddressHasChanged(t *testing.T) {
	t.Parallel()
	const file = "nodes:\n  /user/bo: {annotations: [{tag: email, text: old@example.org}]}"
	d := newDirectory(t)
	d.wantPlan("nodes:\n  /user/bo: {annotations: [{tag: email, text: new@example.org}]}", accessfile.Merge, "",
		"+ /user/bo", `+ /user/bo annotation email "new@example.org"`)
	d.wantPlan(file, accessfile.Merge, "only the first is used", `+ /user/bo annotation email "old@example.org"`)
	d.wantPlan(file, accessfile.Merge, "")
}
