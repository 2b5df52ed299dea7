package connector

import (
	"context"
	"strings"
)

// AssociationIDs maps an account and a lower-case user name to Slurm's association ids. A user can have one id for each
// partition.
type AssociationIDs map[[2]string][]string

// Of returns the ids of a user in an account.
func (ids AssociationIDs) Of(account, user string) []string {
	return ids[[2]string{account, strings.ToLower(user)}]
}

// ReadAssociationIDs returns the association ids of one cluster.
func ReadAssociationIDs(ctx context.Context, cluster string) (AssociationIDs, error) {
	rows, err := readTable(ctx, 3, "sacctmgr", "-nP", "show", "associations", "cluster="+cluster, "format=Account,User,ID")
	ids := make(AssociationIDs)
	for _, row := range rows {
		key := [2]string{row[0], strings.ToLower(row[1])}
		ids[key] = append(ids[key], row[2])
	}
	return ids, err
}
