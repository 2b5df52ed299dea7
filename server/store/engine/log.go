package engine

import (
	"context"
	"fmt"
	"log/slog"
)

// logger implements Pebble's Logger. It logs messages at debug level, and passes fatal errors to Pebble.fail.
type logger struct {
	engine *Pebble
	log    *slog.Logger
}

func (l logger) Infof(format string, args ...any)  { l.debug(format, args) }
func (l logger) Errorf(format string, args ...any) { l.debug(format, args) }

func (l logger) Fatalf(format string, args ...any) {
	l.engine.fail("internal", fmt.Errorf(format, args...))
}

// debug logs a message from Pebble, which has no context to pass. It checks the level first, to avoid formatting
// events that nobody will read.
func (l logger) debug(format string, args []any) {
	ctx := context.Background()
	if !l.log.Enabled(ctx, slog.LevelDebug) {
		return
	}
	l.log.LogAttrs(ctx, slog.LevelDebug, "state engine", slog.String("event", fmt.Sprintf(format, args...)))
}
