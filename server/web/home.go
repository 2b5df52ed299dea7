package web

import (
	pb "acquired/proto/acquired/v1"
)

// overviewRows is the number of items in a list on the overview.
const overviewRows = 8

// homePage is the user's overview.
type homePage struct {
	// Waiting are the open requests that the user can approve, and Own are the user's open requests.
	Waiting, Own list[*pb.AskedCommand]
	Projects     list[*pb.ProjectDescription]
	Accounts     list[*pb.AccountResponse]
	Jobs         list[*pb.JobDescription]
}

func home(v *visit) (err error) {
	page := homePage{Projects: list[*pb.ProjectDescription]{Empty: true}}
	if page.Waiting, err = fetchList(v, "cursor", rows, v.openRequests(false)); err != nil {
		return err
	}
	if page.Own, err = fetchList(v, "own_cursor", rows, v.openRequests(true)); err != nil {
		return err
	}
	if !v.Me.Operator {
		if page.Projects, err = fetchList(v, "projects_cursor", overviewRows, v.projectsIn(&pb.ProjectsRequest{Member: v.Me.Principal})); err != nil {
			return err
		}
	}
	if page.Jobs, err = fetchOptionalList(v, "jobs_cursor", overviewRows, v.jobsOf(&pb.JobsRequest{})); err != nil {
		return err
	}
	if page.Accounts, err = fetchOptionalList(v, "accounts_cursor", overviewRows, v.accountsUnder("")); err != nil {
		return err
	}
	return v.show("home", "Overview", "acquired identity whoami", page)
}
