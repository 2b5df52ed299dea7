package cluster

import (
	"testing"
	"testing/fstest"
)

func TestMemoryLimit(t *testing.T) {
	const (
		unlimited = "Max file size             1000                 unlimited            bytes\nMax data size             unlimited            unlimited            bytes\n"
		limited   = "Max data size             3000                 9000                 bytes\n"
	)
	for name, test := range map[string]struct {
		limits, cgroup   string
		root, slice, own string
		want             int64
	}{
		"no files":           {},
		"no limit":           {limits: unlimited, cgroup: "0::/a.slice/b\n", slice: "max\n", own: "max\n"},
		"soft ulimit":        {limits: limited, want: 3000},
		"unit":               {limits: limited, cgroup: "0::/a.slice/b\n", slice: "max\n", own: "2000\n", want: 2000},
		"slice":              {limits: unlimited, cgroup: "1:cpu:/c\n0::/a.slice/b\n", slice: "1000\n", own: "2000\n", want: 1000},
		"container":          {limits: unlimited, cgroup: "0::/\n", root: "4000\n", want: 4000},
		"ulimit below group": {limits: limited, cgroup: "0::/\n", root: "4000\n", want: 3000},
	} {
		files := fstest.MapFS{}
		for file, content := range map[string]string{
			"proc/self/limits": test.limits, "proc/self/cgroup": test.cgroup, "sys/fs/cgroup/memory.max": test.root,
			"sys/fs/cgroup/a.slice/memory.max": test.slice, "sys/fs/cgroup/a.slice/b/memory.max": test.own,
		} {
			if content != "" {
				files[file] = &fstest.MapFile{Data: []byte(content)}
			}
		}
		if got, ok := memoryLimit(files); got != test.want || ok != (test.want > 0) {
			t.Errorf("%s: the limit is %d (%t), want %d", name, got, ok, test.want)
		}
	}
}

func TestUsableMemory(t *testing.T) {
	machine := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:        4000 kB\nMemFree:         1000 kB\n")}}
	for name, test := range map[string]struct {
		files        fstest.MapFS
		target, want int64
	}{
		"the machine's": {machine, 1 << 40, 4_096_000},
		"the target":    {machine, 5000, 5000},
		"not Linux":     {fstest.MapFS{}, 1 << 40, 0},
	} {
		if got := usableMemory(test.files, test.target); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
