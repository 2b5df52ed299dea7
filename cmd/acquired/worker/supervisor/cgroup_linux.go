package supervisor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// cpuPeriod is the kernel's default, and minQuota its minimum, in microseconds.
const cpuPeriod, minQuota = 100_000, 1000

// FindCgroups returns this process's cgroups, if it may limit jobs in cgroups below them. With
// cgroup v2 it moves this process into a child, because a cgroup that limits its children cannot
// have processes itself.
func FindCgroups() (c Cgroups, err error) {
	self, err := procfs.Self()
	if err != nil {
		return c, err
	}
	if c.CPU, c.Memory = cgroupOf(self, "cpu"), cgroupOf(self, "memory"); c.CPU == "" || c.Memory == "" {
		if c.CPU = cgroupOf(self, ""); c.CPU == "" {
			return Cgroups{}, errors.New("no cgroup file system is mounted")
		}
		c.Memory = c.CPU
		if err := delegate(c.CPU); err != nil {
			return Cgroups{}, err
		}
	}
	var probe cgroup
	if err := probe.prepare(Limits{Cgroups: c, CoreThousandths: 1000, MemoryMiB: 1024}); err != nil {
		return Cgroups{}, err
	}
	probe.remove()
	return c, nil
}

// cgroupOf returns the directory of a process's cgroup for a v1 controller, or for v2 if that is empty.
func cgroupOf(process procfs.Proc, controller string) string {
	groups, _ := process.Cgroups()
	mounts, _ := process.MountInfo()
	for _, group := range groups {
		if controller == "" && group.HierarchyID != 0 || controller != "" && !slices.Contains(group.Controllers, controller) {
			continue
		}
		for _, mount := range mounts {
			_, has := mount.SuperOptions[controller]
			if controller == "" && mount.FSType != "cgroup2" || controller != "" && (mount.FSType != "cgroup" || !has) {
				continue
			}
			if below, err := filepath.Rel(mount.Root, group.Path); err == nil && filepath.IsLocal(below) {
				return filepath.Join(mount.MountPoint, below)
			}
		}
	}
	return ""
}

// delegate lets the children of a v2 cgroup have limits. It leaves a cgroup with other processes alone.
func delegate(dir string) error {
	pid := strconv.Itoa(os.Getpid())
	if members, err := os.ReadFile(filepath.Join(dir, "cgroup.procs")); err != nil || strings.TrimSpace(string(members)) != pid {
		return fmt.Errorf("the worker shares its cgroup %s with other processes", dir)
	}
	leaf := filepath.Join(dir, "worker")
	if err := os.Mkdir(leaf, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if err := writeSetting(leaf, "cgroup.procs", pid); err != nil {
		return err
	}
	return writeSetting(dir, "cgroup.subtree_control", "+cpu +memory")
}

func writeSetting(dir, name, value string) error {
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString(value)
	return errors.Join(err, file.Close())
}

// cgroup limits one job at a time. It has one directory with cgroup v2, and one for each limit with v1.
type cgroup struct {
	limits Limits
	v2     bool
	dirs   []string
}

// prepare sets the limits of the next job. It reuses the previous job's cgroup if the limits are the same and there is
// no memory limit. A cgroup with a memory limit has counted the previous job's memory, and so is replaced.
func (g *cgroup) prepare(l Limits) error {
	if l == g.limits && l.MemoryMiB == 0 {
		return nil
	}
	g.remove()
	if g.limits, g.v2 = l, l.CPU == l.Memory; l.CPU == "" {
		return nil
	}
	name := "acquired-job-" + strconv.Itoa(os.Getpid())
	var err error
	set := func(parent, setting, value string, optional bool) {
		dir := filepath.Join(parent, name)
		if err == nil && !slices.Contains(g.dirs, dir) {
			_ = os.Remove(dir) // left by a killed process that had this pid
			if err = os.Mkdir(dir, 0o755); err == nil {
				g.dirs = append(g.dirs, dir)
			}
		}
		if err == nil {
			if err = writeSetting(dir, setting, value); optional {
				err = nil
			}
		}
	}
	quota := strconv.FormatUint(max(l.CoreThousandths*cpuPeriod/1000, minQuota), 10)
	memory := strconv.FormatUint(l.MemoryMiB<<20, 10)
	switch {
	case g.v2:
		set(l.CPU, "cpu.max", quota, false)
	default:
		// Version 1 refuses a quota above the parent's, which then is the stricter limit anyway.
		set(l.CPU, "cpu.cfs_period_us", strconv.Itoa(cpuPeriod), false)
		set(l.CPU, "cpu.cfs_quota_us", quota, true)
	}
	switch { // swap has settings only if the kernel accounts for it
	case l.MemoryMiB == 0 && g.v2:
	case l.MemoryMiB == 0: // only a cgroup of this controller counts the processes that are killed for memory
		set(l.Memory, "memory.limit_in_bytes", "-1", true)
	case g.v2:
		set(l.Memory, "memory.max", memory, false)
		set(l.Memory, "memory.swap.max", "0", true)
	default:
		set(l.Memory, "memory.limit_in_bytes", memory, false)
		set(l.Memory, "memory.memsw.limit_in_bytes", memory, true)
	}
	if err != nil {
		g.remove()
	}
	return err
}

// enter arranges for the next process that this thread starts to join the cgroup. Call leave after starting it.
func (g *cgroup) enter(attributes *syscall.SysProcAttr) (leave func(), err error) {
	if g.v2 && len(g.dirs) > 0 {
		attributes.UseCgroupFD = true
		attributes.CgroupFD, err = syscall.Open(g.dirs[0], syscall.O_DIRECTORY|syscall.O_CLOEXEC, 0)
		return func() { _ = syscall.Close(attributes.CgroupFD) }, err
	}
	const thisThread = "0"
	for _, dir := range g.dirs {
		err = errors.Join(err, writeSetting(dir, "tasks", thisThread))
	}
	return func() {
		for _, dir := range g.dirs {
			_ = writeSetting(filepath.Dir(dir), "tasks", thisThread) // it came from there
		}
	}, err
}

// memoryStatFile returns the file with the statistics of the job's memory, or "". Only a job with a memory limit has a
// new cgroup, which counts nothing of earlier jobs.
func (g *cgroup) memoryStatFile() string {
	if g.limits.MemoryMiB == 0 || len(g.dirs) == 0 {
		return ""
	}
	return filepath.Join(g.dirs[len(g.dirs)-1], "memory.stat") // prepare sets the memory last
}

// memoryKills returns how many processes of the cgroup the kernel has killed for lack of memory, whether at the
// cgroup's own limit, at a parent's, or because the machine ran out.
func (g *cgroup) memoryKills() uint64 {
	if len(g.dirs) == 0 {
		return 0
	}
	name := "memory.oom_control"
	if g.v2 {
		name = "memory.events"
	}
	return readCounters(filepath.Join(g.dirs[len(g.dirs)-1], name))["oom_kill"] // prepare sets the memory last
}

func (g *cgroup) remove() {
	for _, dir := range g.dirs {
		_ = os.Remove(dir) // an empty cgroup costs next to nothing
	}
	*g = cgroup{}
}
