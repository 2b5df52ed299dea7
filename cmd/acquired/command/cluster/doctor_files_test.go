package cluster

import "testing"

func TestDiagnoseFileURLs(t *testing.T) {
	const remote, local = "192.0.2.1:7400", "127.0.0.1:7404"
	tests := []struct {
		name, address string
		https         httpsConfig
		want          int
	}{
		{"as init writes it", remote, httpsConfig{Listen: local, LocalConsole: true}, 1},
		{"cluster on loopback", "127.0.0.2:7400", httpsConfig{Listen: local, LocalConsole: true}, 0},
		{"local URL", remote, httpsConfig{Listen: local, URL: "http://[::1]:7404"}, 1},
		{"local file host", remote, httpsConfig{Listen: ":7404", URL: "https://a.example", Files: "files.localhost:7404"}, 1},
		{"public URL", remote, httpsConfig{Listen: local, URL: "https://a.example"}, 0},
		{"proxy", remote, httpsConfig{Listen: local, TrustedProxies: []string{"127.0.0.1"}}, 0},
		{"all addresses", remote, httpsConfig{Listen: ":7404", LocalConsole: true}, 0},
		{"no HTTPS", remote, httpsConfig{URL: "http://localhost"}, 0},
	}
	for _, test := range tests {
		settings := AgentConfig{Listen: test.address, HTTPS: test.https}.sharedSettings()
		got := diagnoseFileURLs([]examinedNode{
			{NodeStatus: NodeStatus{ID: "node1", Address: test.address}, profile: profile{values: settings}},
			{NodeStatus: NodeStatus{ID: "older", Address: test.address}},
		})
		if len(got) != test.want {
			t.Errorf("%s: got %v, want %d warnings", test.name, got, test.want)
		}
	}
}
