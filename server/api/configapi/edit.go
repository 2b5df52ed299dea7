package configapi

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

// An edit collects the differences that one request removes. Its methods compare the cluster's value (have) with the
// file's (want), and find no difference if the file omits it.
type edit struct {
	node *nodePlan
	line int
	// prefix is the key of the section.
	prefix      string
	differences []*pb.ConfigDifference
}

func (n *nodePlan) edit(prefix string, line int) *edit {
	return &edit{node: n, line: line, prefix: prefix}
}

// record adds a difference. An empty value is one that does not exist.
func (e *edit) record(key, before, after string) {
	action := "change"
	if before == "" {
		action = "add"
	} else if after == "" {
		action = "remove"
	}
	e.recordAt(e.line, action, key, before, after)
}

func (e *edit) recordAt(line int, action, key, before, after string) {
	e.differences = append(e.differences, &pb.ConfigDifference{
		Action: action, Path: string(e.node.Path), Key: e.keyOf(key), Before: before, After: after, Line: uint32(line),
	})
}

func (e *edit) keyOf(key string) string {
	if e.prefix == "" || key == "" || key[0] == '[' {
		return e.prefix + key
	}
	return e.prefix + "." + key
}

func entryKey(name string) string { return "[" + name + "]" }

// value reports whether a value differs.
func (e *edit) value(key, have, want string) bool {
	if want == "" || want == have {
		return false
	}
	e.record(key, have, want)
	return true
}

// reference compares a path that may be None. It returns the new value for a request, or nil.
func (e *edit) reference(key, have, want string) *string {
	if !e.value(key, have, want) {
		return nil
	}
	e.node.checkExists(e.line, want)
	return new(emptyIf(configfile.None, want))
}

// emptyIf converts a word of the file that the API writes as an empty string.
func emptyIf(word, value string) string {
	if value == word {
		return ""
	}
	return value
}

// number returns the new value for a request, or nil.
func (e *edit) number(key, have, want string) *uint64 {
	if !e.value(key, have, want) {
		return nil
	}
	return new(configfile.Number(want))
}

// text returns the new value for a request, or nil.
func (e *edit) text(key string, have, want *string) *string {
	if want == nil || *want == *have {
		return nil
	}
	e.record(key, strconv.Quote(*have), strconv.Quote(*want))
	return want
}

// flag returns the new value for a request, or nil.
func (e *edit) flag(key string, have, want *bool) *bool {
	if !e.value(key, flagText(have), flagText(want)) {
		return nil
	}
	return want
}

func flagText(flag *bool) string {
	if flag == nil {
		return ""
	}
	return strconv.FormatBool(*flag)
}

// list reports whether a list differs that is a single value.
func (e *edit) list(key string, have, want []string) bool {
	if want == nil || slices.Equal(have, want) {
		return false
	}
	e.record(key, listText(have), listText(want))
	return true
}

func listText(all []string) string { return "[" + strings.Join(all, ", ") + "]" }

// fixed refuses a difference in a value that the cluster cannot change.
func (e *edit) fixed(key, have, want string) {
	if want != "" && want != have {
		refusal := fault.Conflict.New("%s of %s is %s, and cannot be changed to %s", e.keyOf(key), e.node.Path, have, want)
		e.node.fail(e.line, refusal.With("path", string(e.node.Path)))
	}
}

// required refuses a section that lacks a value which is needed to create it.
func (e *edit) required(key string, isStated bool) {
	if !isStated {
		e.node.fail(e.line, fault.Invalid.New("%s of %s does not exist yet, so it requires %q", e.prefix, e.node.Path, key))
	}
}

// changedEntries returns the keys of a map whose values differ, sorted. To prune, it includes those that want lacks.
func (p *planner) changedEntries(have, want map[string]string) (keys []string) {
	for key, value := range want {
		if have[key] != value {
			keys = append(keys, key)
		}
	}
	keys = append(keys, surplus(p, have, want)...)
	slices.Sort(keys)
	return keys
}

// surplus returns the keys to prune from a map of the cluster, sorted.
func surplus[Have, Want any](p *planner, have map[string]Have, want map[string]Want) []string {
	if !p.prunes || want == nil {
		return nil
	}
	return slices.DeleteFunc(sortedKeys(have), func(key string) bool {
		_, isWanted := want[key]
		return isWanted
	})
}

func sortedKeys[V any](entries map[string]V) []string { return slices.Sorted(maps.Keys(entries)) }

// submit adds the request to the plan, if there are differences. The edit can then collect those of another request.
func (e *edit) submit(in phase, req proto.Message) {
	if len(e.differences) == 0 {
		return
	}
	packed, err := e.node.pack(req)
	e.node.fail(e.line, err)
	e.node.grow(e.line, len(packed.GetValue())+len(e.differences)*bytesOfDifference)
	e.node.steps = append(e.node.steps, step{phase: in, path: e.node.Path, line: e.line, request: packed, differences: e.differences})
	e.differences = nil
}

// A short file can ask for many changes, such as each operation for each subject.
const (
	maxPlanBytes      = 128 << 20
	bytesOfDifference = 250
)

// grow counts the memory and the work of a step.
func (p *planner) grow(line, bytes int) {
	p.size += bytes
	kv.MeterOf(p.v.View).Charge(bytes / bytesPerWorkUnit)
	if p.size > maxPlanBytes {
		p.fail(line, fault.Exhausted.New("the file asks for too many changes at once: split it at about this line"))
	}
}

// pack refuses a request that is invalid in any state, so that a check finds it, and nothing before it is applied.
func (p *planner) pack(req proto.Message) (*anypb.Any, error) {
	packed, err := anypb.New(req)
	if err != nil {
		return nil, err
	}
	definition, err := fsm.CommandOfStep(packed)
	if err != nil {
		return nil, err
	}
	if _, err := definition.Needs(p.v, req); errors.Is(err, fault.Invalid) {
		return nil, err
	}
	return packed, nil
}
