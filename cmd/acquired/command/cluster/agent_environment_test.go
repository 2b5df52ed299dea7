package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestEverySettingHasAVariableOfItsOwn(t *testing.T) {
	taken := append([]string{configVariable}, clientVariables...)
	for i, s := range new(AgentConfig).settings() {
		name := variableOf(s.key)
		if slices.Contains(taken, name) || serviceLink().MatchString(name) {
			t.Errorf("%s, the variable of %s, already has another meaning", name, s.key)
		}
		taken = append(taken, name)

		var c AgentConfig
		environment := map[string]string{name: "1"} // valid for every type
		if err := c.override(func(name string) string { return environment[name] }); err != nil {
			t.Fatal(err)
		}
		for j, other := range c.settings() {
			if isSet := !other.value.IsZero(); isSet != (i == j) {
				t.Errorf("%s=1 leaves %s at %v", name, other.key, other.value)
			}
		}
	}
}

func TestWorkingDirectoryDoesNotChooseTheFilesFolder(t *testing.T) {
	parent := t.TempDir()
	shared := filepath.Join(parent, sharedFilesFolder)
	if err := os.Mkdir(shared, 0o700); err != nil {
		t.Fatal(err)
	}
	c := AgentConfig{Data: "data", folder: filepath.Join(parent, "node1")}
	if got := c.filesFolder(); got != shared {
		t.Errorf("with an agent.yaml: got %q, want %q", got, shared)
	}
	c.hasNoFile = true
	if got := c.filesFolder(); got != "" {
		t.Errorf("without one: got %q, want the default", got)
	}
}
