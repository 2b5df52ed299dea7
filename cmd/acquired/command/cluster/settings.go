package cluster

import (
	"cmp"
	"encoding/json"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"acquired/server/transport/pki"
)

// This file classifies the settings of agent.yaml by whether all nodes should have the same value. Listen addresses
// differ between nodes, so they are compared by their exposure, which says from where the listener can be reached. For
// example, 127.0.0.1:7404 and 127.0.0.1:7414 both have the exposure "loopback".

// Each key of agent.yaml has one of these values in its scope tag. The tag decides whether the agent reports the
// setting, `cluster join` copies it, and `cluster doctor` compares it.
const (
	// scopeNode marks a setting that is specific to one node.
	scopeNode = "node"
	// scopeCluster marks a setting that all nodes share. Administrators can read it, so it must not be a secret.
	scopeCluster = "cluster"
	// scopeListener marks an optional listen address. The address is specific to the node, but its exposure is shared.
	scopeListener = "listener"
	// scopeFile marks the path of a file whose content all nodes share. Nodes report only an id of the content.
	scopeFile = "file"
)

// The settings that name shared files. A node's profile has the id of each file's content under these keys.
const (
	gossipKeySetting   = "gossip.key"
	sealingKeySetting  = "sealing_key"
	authoritySetting   = "tls.ca"
	certificateSetting = "https.certificate"
)

// The exposures of a listener. For a listener on all addresses, the exposure is its host instead, such as 0.0.0.0.
const (
	exposureOff        = "off"
	exposureLoopback   = "loopback"
	exposureAdvertised = "the advertised address"
	exposureOther      = "another address"
)

// A setting is a field of an AgentConfig.
type setting struct {
	key   string
	scope string
	value reflect.Value
}

// settings returns all keys of agent.yaml. Setting a value changes c.
func (c *AgentConfig) settings() []setting {
	return settingsIn(reflect.ValueOf(c).Elem(), "")
}

func settingsIn(section reflect.Value, prefix string) []setting {
	var all []setting
	for field, value := range section.Fields() {
		if !field.IsExported() {
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if value.Kind() == reflect.Struct {
			all = append(all, settingsIn(value, prefix+name+".")...)
			continue
		}
		all = append(all, setting{prefix + name, field.Tag.Get("scope"), value})
	}
	return all
}

// sharedSettings returns the cluster's settings as JSON, by key.
func (c AgentConfig) sharedSettings() map[string]string {
	c.Log.Level = cmp.Or(c.Log.Level, "info")
	c.Log.Format = cmp.Or(c.Log.Format, "text")
	c.HTTPS.URL = originOf(c.HTTPS.URL)
	c.Tracing.Endpoint = originOf(c.Tracing.Endpoint)
	shared := make(map[string]string)
	for _, s := range c.settings() {
		switch s.scope {
		case scopeCluster:
			shared[s.key] = encodeSetting(s.value.Interface())
		case scopeListener:
			shared[s.key] = encodeSetting(c.exposureOf(s.value.String()))
		}
	}
	return shared
}

// encodeSetting returns a value as JSON. It sorts lists, because their order does not matter.
func encodeSetting(value any) string {
	list, isList := value.([]string)
	if isList {
		value = append([]string{}, slices.Sorted(slices.Values(list))...)
	}
	encoded, _ := json.Marshal(value) // settings are strings, numbers and booleans
	return string(encoded)
}

// originOf returns the scheme and host of a URL. The node uses nothing else, and the rest may hold a password.
func originOf(address string) string {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Host == "" {
		return ""
	}
	return parsed.Scheme + "://" + parsed.Host
}

func (c AgentConfig) advertisedAddress() string { return cmp.Or(c.Advertise, c.Listen) }

func (c AgentConfig) advertisedHost() string {
	host, _, _ := net.SplitHostPort(c.advertisedAddress())
	return host
}

// exposureOf says from where a listener can be reached, in terms that apply to any node.
func (c AgentConfig) exposureOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	switch {
	case address == "":
		return exposureOff
	case host == "" || net.ParseIP(host).IsUnspecified():
		return cmp.Or(host, "0.0.0.0")
	case pki.IsLoopback(host):
		return exposureLoopback
	case host == c.advertisedHost():
		return exposureAdvertised
	}
	return exposureOther
}

// adopt sets s to a value from another node's sharedSettings, and reports whether that was possible. A listener keeps
// its own port, and gets the host that has the same exposure.
func (c *AgentConfig) adopt(s setting, encoded string) bool {
	if s.scope == scopeCluster {
		return json.Unmarshal([]byte(encoded), s.value.Addr().Interface()) == nil
	}
	exposure := strings.Trim(encoded, `"`)
	_, port, _ := net.SplitHostPort(s.value.String())
	switch {
	case exposure == exposureOff:
		s.value.SetString("")
	case exposure == exposureLoopback:
		s.value.SetString(net.JoinHostPort("127.0.0.1", port))
	case exposure == exposureAdvertised:
		s.value.SetString(net.JoinHostPort(c.advertisedHost(), port))
	case net.ParseIP(exposure).IsUnspecified():
		s.value.SetString(net.JoinHostPort(exposure, port))
	default:
		return false
	}
	return true
}
