package console

import (
	"slices"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/advice"
	"acquired/server/shared/frontend/person"
)

func (v *visit) quotaClients() advice.QuotaClients {
	return advice.QuotaClients{Claim: v.claim, Job: v.job, Usage: v.usage}
}

// refuseUncountedQuota refuses a quota for jobs that nothing counts against.
func refuseUncountedQuota(v *visit, req proto.Message) error {
	return advice.CheckQuota(v.Context(), v.quotaClients(), req.(*pb.SetLimitRequest))
}

// warnOfUncountedJobs warns after the quota form if jobs that the quota seems meant for do not count against it.
func warnOfUncountedJobs(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	return "", unlessEmpty(advice.Quota(v.Context(), v.quotaClients(), &pb.SetLimitRequest{Resource: vs["resource"], Total: vs["total"]}))
}

// warnOfIneffectiveRole warns after a role was granted if more steps are needed before the role allows anything.
func warnOfIneffectiveRole(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	return "", unlessEmpty(advice.GlobalRole(v.Context(), v.project, vs["role"], vs["principal"]))
}

func warnOfNewUser(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	_, warnings = warnOfIneffectiveRole(v, vs, res)
	namesakes := person.NamesakeWarning(v.Context(), pb.NewPeopleClient(v.Caller), vs["principal"])
	_, sharedAddress := warnOfSharedAddress(v, vs, res)
	return "", slices.Concat(warnings, unlessEmpty(namesakes), sharedAddress)
}
