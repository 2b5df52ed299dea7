package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
)

// Clients lists the OpenID clients whose workloads the caller may View.
var Clients = command.DefineQuery(&Commands, "oauth.clients", mayListClients, listClients)

func mayListClients(kv.Reader, *pb.ClientsRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: path.Root}}, nil
}

func listClients(v *command.ReadView, _ *pb.ClientsRequest) (*pb.ClientsResponse, error) {
	names, res := NamesFor(v, &v.Caller, v.Time), &pb.ClientsResponse{}
	for _, c := range identity.AllClients(v) {
		// Skip the clients that the caller may not View, and replace hidden roles with placeholders.
		if names.Known(c.Workload.Path) {
			described := c.Describe()
			for i, role := range c.Groups {
				described.Groups[i] = names.Of(role)
			}
			for i, role := range described.RequiredRoles {
				described.RequiredRoles[i] = names.Of(path.Path(role))
			}
			res.Clients = append(res.Clients, described)
		}
	}
	return res, nil
}
