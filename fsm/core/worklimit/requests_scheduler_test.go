package worklimit_test

import (
	"fmt"
	"strings"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// schedulerRequests requires the connector "slurm" to have the lease of vm.
func schedulerRequests(w *world, projects []string) {
	prepare(w, member, billing.Allow, &pb.AllowRequest{
		Resource: vm, Plan: "basic", Measure: "calls", Connector: "slurm", Cluster: "hpc",
		Aliases: each(projects, func(p string) *pb.ProjectAliases { return &pb.ProjectAliases{Project: p, Names: []string{p}} }),
	})
	fits(w, "beside many accounts", operator, billing.BindAccount, &pb.BindAccountRequest{Project: projects[0], Account: "physics"})
	simple(w, operator, billing.EnforceProject, &pb.EnforceProjectRequest{Project: projects[0]})
	long := strings.Repeat("x", 64)
	for round := range w.most(5) {
		save := &pb.SaveAssociationsRequest{Resource: vm, Connector: "slurm"}
		for i := range w.most(billing.MaxRecords) {
			a := &pb.SavedAssociation{Account: fmt.Sprint(long, round), User: fmt.Sprint(long, i), Partition: long, Held: "block"}
			for range 8 {
				a.Settings = append(a.Settings, &pb.SavedSetting{Name: "GrpSubmitJobs", Value: "1000000"})
			}
			save.Associations = append(save.Associations, a)
		}
		if round == 0 {
			fits(w, "the most associations", member, billing.SaveAssociations, save)
		} else {
			prepare(w, member, billing.SaveAssociations, save)
		}
	}
	fits(w, "the most associations", operator, billing.ConfirmHeld, &pb.ConfirmHeldRequest{Resource: vm})
}
