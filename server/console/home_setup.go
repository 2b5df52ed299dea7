package console

import (
	pb "acquired/proto/acquired/v1"
)

// setupStep is a step from an empty centre to its first allocation.
type setupStep struct {
	Title, Help, Address string
	Done                 bool
}

// setupSteps returns the steps of a new centre, or nil for one that is in use.
func (v *visit) setupSteps() ([]setupStep, error) {
	projects, more, err := v.projectsIn(&pb.ProjectsRequest{})("", overviewRows)
	// A centre counts as in use if it has more than one page of projects, or any funds.
	if err != nil || more != "" {
		return nil, err
	}
	if funded, err := v.hasFunds(projects); funded || err != nil {
		return nil, err
	}
	policy, err := v.requestPolicy()
	if err != nil {
		return nil, err
	}
	users, err := pb.NewPeopleClient(v.Caller).Search(v.Context(), &pb.SearchPeopleRequest{Limit: 2})
	if err != nil {
		return nil, err
	}
	grant := "/projects/"
	if len(projects) == 1 {
		grant = formAddress("grant-allocation", "project", projects[0].Path)
	}
	return []setupStep{
		{"Name your centre", "Pages and mail show its name and help address.", formAddress("set-centre"), v.site.centre().GetName() != ""},
		{"Add a resource", "A cluster or service, with its price and a pool for allocations.", formAddress("create-resource"), len(policy.Offered) > 0},
		{"Add a user", "Then set a password and an e-mail address. Skip this if you connect a directory.", formAddress("create-user"), len(users.People) > 1},
		{"Create a project", "Or let a user request one, together with its allocation.", formAddress("create-project"), len(projects) > 0},
		{"Grant an allocation", "On the project's page, or by approving that request.", grant, false},
	}, nil
}

// hasFunds reports whether an allocation was ever granted, or one of the projects has a payer.
func (v *visit) hasFunds(projects []*pb.ProjectDescription) (bool, error) {
	if granted, err := hasItems(v.allocationsOf("")); granted || err != nil {
		return granted, err
	}
	for _, p := range projects {
		res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: p.Path})
		if err != nil {
			return false, err
		}
		if len(res.Payers) > 0 {
			return true, nil
		}
	}
	return false, nil
}
