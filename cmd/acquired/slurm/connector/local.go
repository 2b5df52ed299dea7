package connector

import (
	"os"
	"strings"

	"acquired/cmd/acquired/cli/argtype"
)

var clusterNameSetting = argtype.LazyRegexp(`(?im)^\s*ClusterName\s*=\s*"?([^\s"#]+)`)

// LocalCluster returns the ClusterName in this host's slurm.conf, or "". It avoids Slurm's commands, because they
// search the network for a server if that file is missing.
func LocalCluster() string {
	files := []string{"/etc/slurm/slurm.conf", "/run/slurm/conf/slurm.conf"}
	if named := os.Getenv("SLURM_CONF"); named != "" {
		files = []string{named}
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		if match := clusterNameSetting().FindSubmatch(text); match != nil {
			return strings.ToLower(string(match[1]))
		}
		break
	}
	return ""
}
