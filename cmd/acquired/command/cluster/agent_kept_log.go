package cluster

import (
	"context"
	"log/slog"

	"go.yaml.in/yaml/v3"
)

// `cluster join` writes limits.keep_log (log retention for point-in-time restores) under YAML's merge key, as in "<<:
// {limits: {keep_log: 48h}}". If an operator later adds a limits section, YAML replaces the merged section as a whole,
// and the setting is silently lost. This file detects that case.

// readMergedLimits returns the limits that encodeForNewNode has put under YAML's merge key, if there are any.
func readMergedLimits(content []byte) limitsConfig {
	var document yaml.Node
	if yaml.Unmarshal(content, &document) != nil || len(document.Content) == 0 {
		return limitsConfig{}
	}
	keysAndValues := document.Content[0].Content
	for i := 0; i+1 < len(keysAndValues); i += 2 {
		var merged AgentConfig
		if keysAndValues[i].Value == "<<" && keysAndValues[i+1].Decode(&merged) == nil {
			return merged.Limits
		}
	}
	return limitsConfig{}
}

// warnOfReplacedKeepLog warns if a merged setting is still in the file but has no effect. It only warns, and does not
// apply the setting, because the disk may have no room for the log.
func (c AgentConfig) warnOfReplacedKeepLog(ctx context.Context, log *slog.Logger) {
	keepLog, _ := c.Limits.keepLog() // the caller has checked it
	switch {
	case c.mergedLimits.KeepLog != "" && c.Limits.KeepLog == "":
		log.LogAttrs(ctx, slog.LevelWarn,
			"this node keeps no log for restores, because the limits section of agent.yaml replaces the line that starts with <<: move keep_log into that section, or delete the line",
			slog.String("ignored_keep_log", c.mergedLimits.KeepLog))
	case c.mergedLimits.KeepLogBytes != 0 && c.Limits.KeepLogBytes == 0 && keepLog > 0:
		log.LogAttrs(ctx, slog.LevelWarn,
			"the kept log has its default size, because the limits section of agent.yaml replaces the line that starts with <<: move keep_log_bytes into that section, or delete the line",
			slog.Uint64("ignored_keep_log_bytes", c.mergedLimits.KeepLogBytes))
	}
}
