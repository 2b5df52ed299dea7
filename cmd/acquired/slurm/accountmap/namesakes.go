package accountmap

import (
	"context"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// Namesakes maps a default Slurm account name, which the connector derives from a project's path, to the projects with
// that name. It ignores annotations, because a manager could use one to claim another project's account.
type Namesakes map[string][]string

// ReadNamesakes reads the projects that the caller may View.
func ReadNamesakes(ctx context.Context, c *client.Client) (Namesakes, error) {
	namesakes := make(Namesakes)
	for page, err := range client.Pages(ctx, c.Project.Projects, &pb.ProjectsRequest{Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, p := range page.Projects {
			account := DefaultAccount(p.Path)
			namesakes[account] = append(namesakes[account], p.Path)
		}
	}
	return namesakes, nil
}

// Of returns the projects that are named like an account.
func (n Namesakes) Of(account string) []string { return n[strings.ToLower(account)] }
