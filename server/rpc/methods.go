package rpc

import (
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
)

// methodInfo describes how a node handles an RPC.
type methodInfo struct {
	// anonymous methods, such as logins, require no authentication.
	anonymous bool
	// peerOnly methods may be called only by other nodes.
	peerOnly bool
	// builtin methods belong to gRPC's health and reflection services. They run no command or query, so
	// authenticate has to check that the credential has not been revoked.
	builtin bool
	// isHealthWatch is set for the stream that a gRPC client keeps open to follow the node's health.
	isHealthWatch bool
	// needsLeader is set for writes, which a follower forwards.
	needsLeader bool
	// readsBeforeWriting is set for writes whose handler may answer from the leader's state.
	readsBeforeWriting bool
	// longRunning methods may take minutes, and some change the leader, so a forwarded call is not
	// cancelled when the leader changes.
	longRunning bool
	// allowsReadOnly is set if a read-only access token may call the method.
	allowsReadOnly bool
	// handlerName is the api.Call.Command of a method with its own handler, and otherwise empty.
	handlerName string
	// hasExternalEffects is set if the method may act outside the cluster. A recovery drill refuses it.
	hasExternalEffects bool
	// servedWhenSuperseded is set for reads that operators may still make after a rebuilt cluster has
	// replaced this one, to find out what was lost.
	servedWhenSuperseded bool
	// neededForRebuild is set for rebuildCalls.
	neededForRebuild bool
	// isDoctor is set for Cluster.Doctor, which answers even if the client has seen a newer generation
	// of the cluster.
	isDoctor bool
	// isRead is set for authenticated API calls without side effects.
	isRead bool
	// inClusterService is set for the Cluster service, which operators need most when there is no
	// leader.
	inClusterService bool
	// servedInOutage is set for the reads that by default work without a quorum: see outage_reads.go.
	servedInOutage bool
	// servedAtAnyFormat is set for the methods that work below system.OldestServedFormat.
	servedAtAnyFormat bool
	// isBackup is set for Cluster.SaveSnapshot.
	isBackup bool
	// isBatch is set for batchMethods.
	isBatch bool
	// repeats is the unary method of one of repeatedMethods, and otherwise empty.
	repeats string
}

// readOnlyTokenCalls lists the reads with a custom handler that a read-only token may call. They must be
// listed because some such reads, like Identity.Delegate and Drive.SignUpload, return credentials.
var readOnlyTokenCalls = []string{
	pb.Batch_Read_FullMethodName, pb.Acl_CheckStream_FullMethodName, pb.Acl_Watch_FullMethodName,
	pb.Job_Wait_FullMethodName, pb.Drive_Sign_FullMethodName, pb.Bucket_Objects_FullMethodName, pb.Usage_SlurmJobs_FullMethodName,
	pb.Live_Follow_FullMethodName, pb.Feed_Follow_FullMethodName, pb.Config_Export_FullMethodName, pb.Config_Plan_FullMethodName,
}

// batchMethods lists the methods that carry independent calls. A transaction is one call, with one outcome.
var batchMethods = []string{pb.Batch_Execute_FullMethodName, pb.Batch_Read_FullMethodName, statev1.Peer_Forward_FullMethodName}

// methodsOf describes every method that is registered with the server, keyed by its full name. See
// Service.InsideCalls for insideCalls.
func methodsOf(server *grpc.Server, authenticateHealth bool, insideCalls []string) map[string]methodInfo {
	methods := make(map[string]methodInfo)
	for service, info := range server.GetServiceInfo() {
		for _, m := range info.Methods {
			full := "/" + service + "/" + m.Name
			methods[full] = describeMethod(service, m, authenticateHealth, insideCalls)
		}
	}
	return methods
}

func describeMethod(service string, m grpc.MethodInfo, authenticateHealth bool, insideCalls []string) methodInfo {
	// c comes from the method's options in its .proto file. Open means no authentication, Unbatched means a custom
	// handler or a stream, and NoAttemptTimeout means that the call may take as long as its caller allows.
	fullName := "/" + service + "/" + m.Name
	c, inAPI := api.Find(fullName)
	isHealth := service == grpc_health_v1.Health_ServiceDesc.ServiceName
	info := methodInfo{
		anonymous:   c.Open || (isHealth && !authenticateHealth),
		peerOnly:    service == statev1.Peer_ServiceDesc.ServiceName,
		needsLeader: inAPI && !c.Read && !c.Open && !m.IsClientStream && !m.IsServerStream,
	}
	info.builtin = !inAPI && !info.peerOnly
	info.isHealthWatch = isHealth && m.IsServerStream
	info.anonymous = info.anonymous || info.isHealthWatch // see authenticateWatch
	info.longRunning = c.NoAttemptTimeout
	info.allowsReadOnly = info.builtin || (c.Read && !c.Unbatched) || slices.Contains(readOnlyTokenCalls, c.Name)
	if c.Unbatched {
		info.handlerName = c.Command
	}
	info.hasExternalEffects = c.Unbatched && !slices.Contains(insideCalls, c.Name)
	info.servedWhenSuperseded = c.Read && !info.hasExternalEffects
	info.neededForRebuild = slices.Contains(rebuildCalls, c.Name)
	info.isDoctor = c.Name == pb.Cluster_Doctor_FullMethodName
	info.isBackup = c.Name == pb.Cluster_SaveSnapshot_FullMethodName
	info.isBatch = slices.Contains(batchMethods, fullName)
	info.repeats = repeatedMethods[fullName]
	info.isRead = c.Read && !c.Open
	info.inClusterService = service == pb.Cluster_ServiceDesc.ServiceName
	info.servedInOutage = info.isRead && (info.inClusterService || slices.Contains(publicKeyReads, c.Name))
	isDialCheck := c.Name == pb.Identity_Inspect_FullMethodName // the Go client calls it to connect
	info.servedAtAnyFormat = info.inClusterService || info.peerOnly || info.builtin || isDialCheck
	info.readsBeforeWriting = info.needsLeader && c.Unbatched && !info.inClusterService && service != pb.Batch_ServiceDesc.ServiceName
	return info
}
