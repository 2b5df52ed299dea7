package main

import (
	"context"
	"path/filepath"

	"acquired/jepsen/versus/internal/harness"
)

// postgres is SpiceDB's datastore: one server, which listens only on a socket in its own folder.
type postgres struct {
	*harness.Processes
	programs string
}

func startPostgres(ctx context.Context, s settings, processes *harness.Processes) (*postgres, error) {
	p := &postgres{processes, s.postgres}
	if err := p.LeaveRoot(); err != nil {
		return nil, err
	}
	if err := p.Run(ctx, p.program("initdb"), "-D", "data", "-U", "bench", "-A", "trust", "-E", "UTF8", "--locale", "C"); err != nil {
		return nil, err
	}
	err := p.Start(ctx, p.program("postgres"), "-D", "data", "-k", p.Folder, "-c", "listen_addresses=",
		"-c", "shared_buffers=1GB", "-c", "random_page_cost=1.1", "-c", "jit=off", "-c", "track_commit_timestamp=on")
	if err != nil {
		return nil, err
	}
	return p, harness.Await(ctx, func(ctx context.Context) error { return p.execute(ctx, "select 1") })
}

func (p *postgres) program(name string) string { return filepath.Join(p.programs, name) }

func (p *postgres) uri() string { return "postgres:///postgres?user=bench&host=" + p.Folder }

func (p *postgres) execute(ctx context.Context, statement string) error {
	return p.Run(ctx, p.program("psql"), "--no-psqlrc", "--dbname", p.uri(), "--command", statement)
}
