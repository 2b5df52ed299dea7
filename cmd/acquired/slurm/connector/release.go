package connector

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os/exec"
	"strings"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// ErrNotHere means that saved settings cannot be put back from this host.
var ErrNotHere = errors.New("the Slurm commands are not installed on this host")

// Release disconnects a resource from its Slurm cluster, which frees the resource for another cluster. It charges the
// jobs that have ended, and restores every Slurm setting that connectors have changed. Accounts and users that they
// added stay. With forget, it does not contact Slurm, and drops the saved settings.
func Release(ctx context.Context, cluster *client.Client, config Config, forget bool, log *slog.Logger) error {
	resource := config.Resource
	saved, err := readSaved(ctx, cluster, &pb.SavedAssociationsRequest{Resource: resource})
	if err != nil || saved.cluster == "" {
		return err
	}
	if !hasSlurm() && !forget && len(saved.originals) > 0 {
		return ErrNotHere
	}
	config.Plan, config.Observe = saved.plan, true
	config.Interval = math.MaxInt64 // no later round would continue the rescan
	c, err := newConnector(config, cluster, log)
	if err != nil {
		return err
	}
	r := c.newRound()
	r.releasing, r.firstPage = true, &pb.RosterResponse{}
	if err := r.takeOver(ctx, saved.connector); err != nil {
		return err
	}
	if r.saved, err = readSaved(ctx, cluster, &pb.SavedAssociationsRequest{Resource: resource}); err != nil {
		return err
	}
	if !forget {
		if err := r.chargeAndPutBack(ctx); err != nil {
			return err
		}
	}
	for _, key := range r.saved.keys() {
		r.saved.forgetAll(key)
	}
	if err := r.save(ctx); err != nil {
		return err
	}
	_, err = cluster.Usage.SaveAssociations(ctx, &pb.SaveAssociationsRequest{Resource: resource, Connector: r.name, Disconnect: true})
	return err
}

func hasSlurm() bool {
	_, err := exec.LookPath("sacctmgr")
	return err == nil
}

// chargeAndPutBack charges the recent jobs, restores Slurm's settings, and then searches for jobs that Slurm recorded
// late. The search comes last because it can take minutes, and blocked users should not wait for it.
func (r *round) chargeAndPutBack(ctx context.Context) error {
	last := &lastRound{round: r.newRound()}
	uncharged := last.begin(ctx)
	if err := r.renewLease(ctx); err != nil {
		return err
	}
	if len(r.saved.originals) > 0 {
		if err := r.putAllBack(ctx); err != nil {
			return err
		}
	}
	if uncharged == nil {
		uncharged = last.finish(ctx)
	}
	if uncharged != nil {
		remedy := "run acquired slurm run " + r.Resource + " --observe --once, with the connector's host, login and flags"
		r.log.WarnContext(ctx, "jobs may be left to charge: "+remedy, "reason", uncharged)
	}
	return r.renewLease(ctx)
}

// takeOver takes the lease. It waits for a connector on another host, which may have been stopped just now.
func (r *round) takeOver(ctx context.Context, from string) error {
	if r.hasExited(from) {
		r.replaces = from
	}
	host, _, _ := strings.Cut(r.name, "/")
	for until, first := time.Now().Add(lease+10*time.Second), true; ; first = false {
		_, err := r.allow(ctx, &pb.AllowRequest{})
		holder := leaseHolder(err)
		switch {
		case holder == "":
			return err
		case strings.HasPrefix(holder, host+"/") || time.Now().After(until):
			return fault.Conflict.New("the connector %s is still running: stop it first", holder)
		case first:
			r.log.InfoContext(ctx, "waiting up to 2 minutes to see that the connector has stopped", "connector", holder)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(5 * time.Second):
		}
	}
}

func (r *round) putAllBack(ctx context.Context) error {
	config, err := readConfig(ctx)
	if err != nil {
		return err
	}
	if r.cluster = config.cluster(); r.cluster != r.saved.cluster {
		return fault.Conflict.New("%s belongs to the Slurm cluster %s, but this host is in %s: run the command on that cluster", r.Resource, r.saved.cluster, r.cluster)
	}
	if r.database, err = readDatabase(ctx, config); err != nil {
		return err
	}
	// Use a layout without projects or managed accounts, so that every setting is restored. The cluster still stores
	// which accounts are managed, so that a repeated release charges the same projects.
	r.layout = newLayout(nil, site{accounts: r.accounts, saved: newSavedSettings()})
	c := &changes{}
	r.forgetDeleted()
	r.planUnblocks(c)
	r.planCoordinatorsBack(c)
	r.planLimitsBack(c, nil)
	r.planDefaults(c)
	if err := r.apply(ctx, c); err != nil {
		return fmt.Errorf("%w; run the command again to continue", err)
	}
	return nil
}
