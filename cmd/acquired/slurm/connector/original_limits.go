package connector

import (
	"context"
	"strconv"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// OriginalLimits distinguishes the billing limits that a connector has set from the limits of Slurm's administrators,
// which look the same in Slurm. The zero value describes a cluster without a connector.
type OriginalLimits struct {
	saved savedSettings
}

// OriginalsReader returns the OriginalLimits of a Slurm cluster.
type OriginalsReader func(ctx context.Context, cluster string) (OriginalLimits, error)

// ReadOriginalLimits requires Meter or Admin on the cluster's resource, if it has one.
func ReadOriginalLimits(ctx context.Context, c *client.Client, cluster string) (OriginalLimits, error) {
	saved, err := readSaved(ctx, c, &pb.SavedAssociationsRequest{Cluster: cluster})
	if err != nil {
		return OriginalLimits{}, err
	}
	return OriginalLimits{*saved}, nil
}

// billing returns the limit that an association had before a connector replaced it, or unset. replaced reports whether
// a connector sets the limit.
func (l OriginalLimits) billing(key associationKey) (minutes int64, replaced bool) {
	o := l.saved.originals[key]
	if !o.has(billingLimit) {
		return unset, false
	}
	minutes, _ = strconv.ParseInt(o.settings[billingLimit], 10, 64)
	return minutes, true
}
