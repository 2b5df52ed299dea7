package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// This file has the checks of `cluster upgrade --check` for two rules of format 11: the users of a service need View on
// its resource, and a hold may use any overdraft.

// buyerWithoutViewSteps lists the users whom a service will refuse after the upgrade.
func buyerWithoutViewSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	principals, err := listAll(func(cursor string, limit uint32) ([]*pb.Principal, string, error) {
		res, err := c.Identity.Principals(ctx, &pb.PrincipalsRequest{Cursor: cursor, Limit: limit})
		return res.GetPrincipals(), res.GetCursor(), err
	})
	if err != nil {
		return nil, err
	}
	principals = slices.DeleteFunc(principals, func(p *pb.Principal) bool { return p.Disabled })
	isEnabled := make(map[string]bool)
	for _, p := range principals {
		isEnabled[p.Path] = true
	}
	resources, err := listAll(func(cursor string, limit uint32) ([]*pb.ClaimResource, string, error) {
		res, err := c.Claim.Resources(ctx, &pb.ResourcesRequest{Cursor: cursor, Limit: limit})
		return res.GetResources(), res.GetCursor(), err
	})
	if err != nil {
		return nil, err
	}
	keyHolders, err := serviceKeyHolders(ctx, c, principals)
	if err != nil {
		return nil, err
	}
	for _, resource := range resources {
		users, err := recentBuyers(ctx, c, resource.Path)
		if err != nil {
			return nil, err
		}
		users = append(users, keyHolders[resource.Path]...)
		slices.Sort(users)
		for _, user := range slices.Compact(users) {
			if !isEnabled[user] {
				continue
			}
			res, err := c.Acl.Check(ctx, &pb.CheckRequest{Principal: user, Operation: "View", Path: resource.Path})
			if err != nil {
				return nil, err
			}
			if !res.Allowed {
				steps = append(steps, "acquired acl explain View "+resource.Path+" --principal "+user)
			}
		}
	}
	return steps, nil
}

// serviceKeyHolders returns the principals that have a valid key for a service, by the service's resource.
func serviceKeyHolders(ctx context.Context, c *client.Client, principals []*pb.Principal) (map[string][]string, error) {
	holders := make(map[string][]string)
	now := time.Now().UnixNano()
	for _, p := range principals {
		if !slices.Contains(p.Credentials, "access-key") {
			continue
		}
		res, err := c.Identity.AccessKeys(ctx, &pb.AccessKeysRequest{Principal: p.Path})
		if err != nil {
			return nil, err
		}
		for _, key := range res.Keys {
			isExpired := key.ExpiresUnixNanos != 0 && key.ExpiresUnixNanos <= now
			if key.Resource != "" && !isExpired {
				holders[key.Resource] = append(holders[key.Resource], p.Path)
			}
		}
	}
	return holders, nil
}

// recentBuyers returns the consumers of a resource in this month and the last, if a sale is among its newest records.
func recentBuyers(ctx context.Context, c *client.Client, resource string) (users []string, err error) {
	newest, err := c.Usage.Records(ctx, &pb.UsageRecordsRequest{Resource: resource, Limit: 1000})
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(newest.Records, func(r *pb.CountedUsage) bool { return r.Source == billing.SaleSource }) {
		return nil, nil
	}
	year, month, _ := time.Now().UTC().Date()
	thisMonth := time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
	rows, err := listAll(func(cursor string, limit uint32) ([]*pb.UsageRow, string, error) {
		res, err := c.Usage.Report(ctx, &pb.UsageReportRequest{
			Resource: resource, By: []string{"resource", "person"}, Cursor: cursor, Limit: limit,
			FromUnixNanos: thisMonth.AddDate(0, -1, 0).UnixNano(), UntilUnixNanos: thisMonth.AddDate(0, 1, 0).UnixNano(),
		})
		return res.GetRows(), res.GetCursor(), err
	})
	for _, row := range rows {
		if row.Resource == resource {
			users = append(users, row.Consumer)
		}
	}
	return users, err
}

// payingOverdraftSteps lists the accounts that pay for a project, and have an overdraft that holds cannot use yet.
func payingOverdraftSteps(ctx context.Context, c *client.Client) (steps []string, err error) {
	projectsOf, err := projectsByPayingAccount(ctx, c)
	if err != nil || len(projectsOf) == 0 {
		return nil, err
	}
	accounts, err := listAll(func(cursor string, limit uint32) ([]*pb.AccountResponse, string, error) {
		res, err := c.Ledger.Accounts(ctx, &pb.AccountsRequest{Cursor: cursor, Limit: limit})
		return res.GetAccounts(), res.GetCursor(), err
	})
	for _, account := range accounts {
		projects := projectsOf[account.Path]
		hasOverdraft := strings.Trim(account.Overdraft, "0.") != ""
		if len(projects) == 0 || !hasOverdraft || account.HoldOverdraft || account.State == "closed" {
			continue
		}
		paidFor := projects[0]
		if len(projects) > 1 {
			paidFor += fmt.Sprintf(" and %d more", len(projects)-1)
		}
		steps = append(steps, fmt.Sprintf("acquired account show %s # overdraft %s, pays for %s", account.Path, account.Overdraft, paidFor))
	}
	return steps, err
}

// projectsByPayingAccount returns the projects that have each account in a present or future payer of their own.
func projectsByPayingAccount(ctx context.Context, c *client.Client) (map[string][]string, error) {
	projects, err := listAll(func(cursor string, limit uint32) ([]*pb.ProjectDescription, string, error) {
		res, err := c.Project.Projects(ctx, &pb.ProjectsRequest{Cursor: cursor, Limit: limit})
		return res.GetProjects(), res.GetCursor(), err
	})
	if err != nil {
		return nil, err
	}
	projectsOf := make(map[string][]string)
	for _, project := range projects {
		res, err := c.Project.Payers(ctx, &pb.PayersRequest{Project: project.Path})
		if err != nil {
			return nil, err
		}
		var accounts []string
		for _, payer := range res.Payers {
			if payer.Project == project.Path {
				accounts = append(accounts, payer.Accounts...)
			}
		}
		slices.Sort(accounts)
		for _, account := range slices.Compact(accounts) {
			projectsOf[account] = append(projectsOf[account], project.Path)
		}
	}
	return projectsOf, nil
}
