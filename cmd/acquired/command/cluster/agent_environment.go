package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"acquired/client/contextfile"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
)

// configVariable names the agent.yaml of a node that is started without --config.
const configVariable = "ACQUIRED_CONFIG"

// environmentSource stands for the file's name in messages about a node that has no agent.yaml.
const environmentSource = "the environment"

// variableOf returns the environment variable of a setting: ACQUIRED_GOSSIP_LISTEN for gossip.listen.
func variableOf(key string) string {
	return "ACQUIRED_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// environmentHasSettings reports whether the variable of any setting is set.
func environmentHasSettings() bool {
	isSet := func(s setting) bool { return os.Getenv(variableOf(s.key)) != "" }
	return slices.ContainsFunc(new(AgentConfig).settings(), isSet)
}

// loadAgentConfig returns the configuration that an agent runs with: the file with the environment's overrides, or the
// environment alone if path is empty. Relative paths then start at the working directory.
func loadAgentConfig(path string) (AgentConfig, error) {
	if path != "" {
		return readAgentConfig(path, os.Getenv)
	}
	if err := refuseUnknownVariables(); err != nil {
		return AgentConfig{}, err
	}
	folder, err := os.Getwd()
	if err != nil {
		return AgentConfig{}, err
	}
	c := AgentConfig{folder: folder, hasNoFile: true}
	if err := c.override(os.Getenv); err != nil {
		return AgentConfig{}, err
	}
	var missing []string
	for _, key := range c.missingSettings() {
		missing = append(missing, variableOf(key))
	}
	if len(missing) > 0 {
		return AgentConfig{}, cli.Usage("without --config, these environment variables are required: %s", strings.Join(missing, ", "))
	}
	return c.validated(environmentSource)
}

// keyMaterial matches the content of a key file: PEM, or 32 bytes in hexadecimal or base64.
var keyMaterial = argtype.LazyRegexp(`-----BEGIN |^\s*([[:xdigit:]]{64}|[A-Za-z0-9+/]{43}=)(\s|$)`)

// override replaces settings with the values of environment variables. An empty variable is ignored.
func (c *AgentConfig) override(getenv func(string) string) error {
	for _, s := range c.settings() {
		name := variableOf(s.key)
		text := getenv(name)
		if text == "" {
			continue
		}
		// Otherwise the error about a missing file would put the key in the log.
		if strings.HasSuffix(name, "_KEY") && keyMaterial().MatchString(text) {
			return cli.Usage("%s must be the name of a file, not the key itself", name)
		}
		if err := s.parse(text); err != nil {
			return cli.Usage("%s %w", name, err)
		}
	}
	return nil
}

// parse sets the setting to the value of its variable.
func (s setting) parse(text string) error {
	switch s.value.Kind() {
	case reflect.String:
		s.value.SetString(text)
	case reflect.Slice:
		items := strings.Split(text, ",")
		for i, item := range items {
			items[i] = strings.TrimSpace(item)
		}
		s.value.Set(reflect.ValueOf(items))
	case reflect.Bool:
		on, err := strconv.ParseBool(text)
		if err != nil {
			return fmt.Errorf("must be true or false, not %q", text)
		}
		s.value.SetBool(on)
	case reflect.Uint64:
		number, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return fmt.Errorf("must be a whole number of 0 or more, not %q", text)
		}
		s.value.SetUint(number)
	default:
		panic(fmt.Sprintf("%s: a variable cannot set a %s", s.key, s.value.Kind()))
	}
	return nil
}

// clientVariables are read by the command line and the clients, and may well be set where an agent starts.
var clientVariables = []string{
	"ACQUIRED_CONTEXT", "ACQUIRED_HOME", contextfile.TokenVariable, "ACQUIRED_TOKEN", "ACQUIRED_ACCESS_KEY", "ACQUIRED_URL",
}

// serviceLink matches the variables that Kubernetes sets for each service, and captures the service's name.
var serviceLink = argtype.LazyRegexp(`^(.+?)_(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT(_\d+_.+)?)$`)

// isServiceLink reports whether Kubernetes has set a variable. It requires the service's host, so that a mistake such
// as ACQUIRED_HTTP_PORT is still noticed.
func isServiceLink(name string) bool {
	match := serviceLink().FindStringSubmatch(name)
	return match != nil && os.Getenv(match[1]+"_SERVICE_HOST") != ""
}

// unknownVariables returns the names in the environment that look like settings, but are not.
func unknownVariables() (unknown []string) {
	known := append([]string{configVariable}, clientVariables...)
	for _, s := range new(AgentConfig).settings() {
		known = append(known, variableOf(s.key))
	}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		looksLikeSetting := value != "" && strings.HasPrefix(strings.ToUpper(name), "ACQUIRED_")
		if looksLikeSetting && !slices.Contains(known, name) && !isServiceLink(name) {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// refuseUnknownVariables returns an error that names the unknown variables, if there are any.
func refuseUnknownVariables() error {
	unknown := unknownVariables()
	if len(unknown) == 0 {
		return nil
	}
	return cli.WithHint(cli.Usage("these environment variables match no setting: %s", strings.Join(unknown, ", ")),
		"ACQUIRED_GOSSIP_JOIN sets gossip.join; see docs/reference/agent-yaml.md for the other keys")
}

// warnOfUnknownVariables logs the ACQUIRED_ variables that match no setting. They are not an error for a node with an
// agent.yaml, which a stray variable must not keep from restarting.
func (c AgentConfig) warnOfUnknownVariables(ctx context.Context, log *slog.Logger) {
	unknown := unknownVariables()
	if len(unknown) > 0 && !c.dev {
		log.LogAttrs(ctx, slog.LevelWarn, "these environment variables match no setting, and are ignored", slog.String("variables", strings.Join(unknown, ",")))
	}
}
