package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"acquired/cmd/acquired/clitest"
	"acquired/jepsen/programtest"
)

// expressions gives those of the alert rules and of the dashboard.
func expressions(t *testing.T) (all []string) {
	t.Helper()
	var alerts struct {
		Groups []struct {
			Rules []struct{ Expr string }
		}
	}
	if err := yaml.Unmarshal([]byte(clitest.ReadFile(t, "packaging/monitoring/alerts.yaml")), &alerts); err != nil {
		t.Fatal(err)
	}
	for _, group := range alerts.Groups {
		for _, rule := range group.Rules {
			all = append(all, rule.Expr)
		}
	}
	var dashboard struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(clitest.ReadFile(t, "packaging/monitoring/dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			all = append(all, strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
		}
	}
	return all
}

// TestMonitoringMetrics: nodes have all metrics that alerts and the dashboard ask for. The
// test of docs/operate/monitoring.md compares its table with a node.
func TestMonitoringMetrics(t *testing.T) {
	known := matches(metricCell, clitest.ReadFile(t, "../../docs/operate/monitoring.md"))
	mentioned := slices.Clone(known) // some metrics exist only with their feature, and are on its page
	for _, page := range []string{"operate/monitoring.md", "connect/slurm.md", "manage/notifications.md"} {
		mentioned = append(mentioned, matches(regexp.MustCompile("`(acquired_\\w+)`"), clitest.ReadFile(t, "../../docs/"+page))...)
	}
	asked, series := 0, regexp.MustCompile(`(acquired_\w+?)(_bucket|_count|_sum)?\b`)
	for _, expression := range expressions(t) {
		for _, match := range series.FindAllStringSubmatch(expression, -1) {
			if asked++; !slices.Contains(mentioned, match[1]) {
				t.Errorf("no node has the metric %s, of %s", match[1], expression)
			}
		}
	}
	if asked < len(known) {
		t.Errorf("%d metrics are asked for, want most of %d: %v", asked, len(known), known)
	}
}

// TestAlertsHaveRunbooks checks that an operator finds every alert in the table of symptoms.
func TestAlertsHaveRunbooks(t *testing.T) {
	alerts := matches(regexp.MustCompile(`- alert: (\w+)`), clitest.ReadFile(t, "packaging/monitoring/alerts.yaml"))
	if len(alerts) == 0 {
		t.Fatal("found no alerts")
	}
	symptoms := clitest.ReadFile(t, "../../docs/runbooks/README.md")
	for _, alert := range alerts {
		if !strings.Contains(symptoms, "`"+alert+"`") {
			t.Errorf("docs/runbooks/README.md does not say what to do about %s", alert)
		}
	}
}

// TestMonitoringRules: Prometheus understands the alerts, and what the dashboard asks.
func TestMonitoringRules(t *testing.T) {
	promtool := programtest.Need(t, "promtool")
	type rule struct{ Record, Expr string }
	var rules []rule
	for _, expression := range expressions(t) {
		rules = append(rules, rule{"acquired:test", expression})
	}
	asked, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{"name": "asked", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "asked.yaml")
	if err := os.WriteFile(file, asked, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"packaging/monitoring/alerts.yaml", file} {
		// Duplicates are what the second file is made of.
		if output, err := exec.Command(promtool, "check", "rules", "--lint=none", file).CombinedOutput(); err != nil {
			t.Errorf("promtool check rules %s: %v\n%s", file, err, output)
		}
	}
	if output, err := exec.Command(promtool, "test", "rules", "testdata/alerts_test.yaml").CombinedOutput(); err != nil {
		t.Errorf("promtool test rules: %v\n%s", err, output)
	}
}
