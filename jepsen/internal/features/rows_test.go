package features

import (
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
)

// A row is a feature, with the way to use it through each interface that has it. See site.expand for the placeholders.
type row struct {
	name string
	// api serves the Go client, plain gRPC, REST and Python.
	api func(*caller) (answer, error)
	// commands are the arguments of one or more runs of the command line, separated by " && ".
	commands string
	// page is an address of the console.
	page string
	// webDAV is a method and a path.
	webDAV string
	// want is a text that the last answer of an operation must contain.
	want string
	// counter, if set, returns a number that each operation must raise by one.
	counter func(*site) (int, error)
	// isRefused means that the operation must fail, with want in its error.
	isRefused bool
	// format is the first that has the feature, or 0. Earlier builds leave the row out.
	format uint32
	// interval is the mean time between operations that a node's rate limit allows.
	interval time.Duration
}

// An answer is a response message or a text.
type answer any

func (r *row) count(s *site) (int, error) {
	if r.counter == nil {
		return 0, nil
	}
	return r.counter(s)
}

// rows has the reads first, because the writes add to the data.
var rows = []*row{
	{name: "version", commands: "version", want: "platform"},
	{name: "help", commands: "--help", want: "ledger"},
	{name: "home page", page: "/", want: "/projects/lab"},

	{name: "whoami", want: "mia", commands: "whoami", page: "/me",
		api: call(pb.Identity_Whoami_FullMethodName, &pb.WhoamiRequest{})},
	{name: "whoami, flag first", want: "mia", commands: "--context DIR/member.context whoami"},
	{name: "authenticate a key", want: member, api: func(c *caller) (answer, error) { return c.authenticate(c.saleKey) }},
	{name: "authenticate a token", want: member, api: func(c *caller) (answer, error) { return c.authenticate(c.token) }},
	{name: "log in by name", want: member, interval: 20 * time.Millisecond,
		api: call(pb.Identity_LoginPassword_FullMethodName, &pb.LoginPasswordRequest{Principal: "mia", Password: password})},
	{name: "find a user", want: "zoe", commands: "user show zoe", page: "/users/visitors/zoe",
		api: call(pb.People_Find_FullMethodName, &pb.FindPeopleRequest{Names: []string{"zoe"}})},
	{name: "list users", want: "u000018", commands: "user list --limit 20",
		api: call(pb.People_Search_FullMethodName, &pb.SearchPeopleRequest{Limit: pageSize})},
	{name: "search users", want: "visitors/zoe", commands: "user list zoe", page: "/search?q=zoe",
		api: call(pb.People_Search_FullMethodName, &pb.SearchPeopleRequest{Text: "zoe"})},

	{name: "check", want: "allowed", commands: "acl check Spend " + wallet,
		api: call(pb.Acl_Check_FullMethodName, &pb.CheckRequest{Principal: member, Operation: "Spend", Path: wallet})},
	{name: "explain", want: "/account/mia", commands: "acl explain Spend " + wallet,
		api: call(pb.Acl_Explain_FullMethodName, &pb.ExplainRequest{Principal: member, Operation: "Spend", Path: wallet})},
	{name: "who can", want: "mia", commands: "acl who-can Spend " + wallet, page: "/tree" + wallet,
		api: call(pb.Acl_WhoCan_FullMethodName, &pb.WhoCanRequest{Operation: "Spend", Path: wallet})},
	{name: "what can", want: queue, commands: "acl what-can Work",
		api: call(pb.Acl_WhatCan_FullMethodName, &pb.WhatCanRequest{Principal: member, Operation: "Work", Under: "/"})},
	{name: "list the tree", want: "u000019", commands: "acl ls /user/campus --limit 20", page: "/tree/user/campus",
		api: call(pb.Acl_List_FullMethodName, &pb.ListRequest{Path: "/user/campus", Limit: pageSize})},
	{name: "list grants", want: "u000009", commands: "permission list /account/mia --limit 20",
		api: call(pb.Permission_List_FullMethodName, &pb.ListPermissionsRequest{Path: "/account/mia", Limit: pageSize})},

	{name: "balance", want: "EUR", commands: "ledger balance " + shop, page: "/accounts/mia/shop",
		api: call(pb.Ledger_Balance_FullMethodName, &pb.BalanceRequest{Path: shop})},
	{name: "list accounts", want: "a000019", commands: "account list /account/mia/many --limit 20", page: "/accounts/mia/many",
		api: call(pb.Ledger_Accounts_FullMethodName, &pb.AccountsRequest{Under: "/account/mia/many", Limit: pageSize})},
	{name: "account statement", want: "/many/a0", commands: "ledger statement --newest-first --limit 20 " + savings, page: "/accounts/mia/savings",
		api: call(pb.Ledger_Statement_FullMethodName, &pb.StatementRequest{Path: savings, NewestFirst: true, Limit: pageSize})},
	{name: "list holds", want: "held0", commands: "ledger holds --limit 20 " + savings,
		api: call(pb.Ledger_Holds_FullMethodName, &pb.HoldsRequest{Account: savings, Limit: pageSize})},
	{name: "look up a transfer", want: "a000007", commands: "ledger lookup old000007 --under /account/mia",
		api: call(pb.Ledger_Lookup_FullMethodName, &pb.LookupRequest{Ids: []string{"old000007"}, Under: "/account/mia"})},

	{name: "show a project", want: "mia", commands: "project show lab", page: "/projects/lab",
		api: call(pb.Project_Describe_FullMethodName, &pb.DescribeProjectRequest{Path: lab})},
	{name: "own projects", want: "lab", commands: "project list --member " + member,
		api: call(pb.Project_Projects_FullMethodName, &pb.ProjectsRequest{Member: member})},
	{name: "list members", want: "u000019", commands: "project member list lab",
		api: call(pb.Project_Members_FullMethodName, &pb.ProjectMembersRequest{Project: lab})},
	{name: "list allocations", want: "/lab", commands: "allocation list lab", page: "/allocations/",
		api: call(pb.Allocation_List_FullMethodName, &pb.ListAllocationsRequest{Project: lab})},
	{name: "list quotas", want: "vm", commands: "quota list lab",
		api: call(pb.Claim_Limits_FullMethodName, &pb.LimitsRequest{Project: lab})},
	{name: "list claims", want: "vm0", commands: "claim list --project lab --limit 20",
		api: call(pb.Claim_Claims_FullMethodName, &pb.ClaimsRequest{Project: lab, Limit: pageSize})},

	{name: "usage report", want: "llm", commands: "usage report lab --by resource", page: "/spending/lab",
		api: call(pb.Usage_Report_FullMethodName, &pb.UsageReportRequest{Project: lab, By: []string{"resource"}})},
	{name: "usage statement", want: "llm", commands: "usage statement lab", page: "/statements/lab", api: (*caller).usageStatement},
	{name: "list usage records", want: "used0", commands: "usage records --project lab --resource " + service + " --limit 20",
		api: call(pb.Usage_Records_FullMethodName, &pb.UsageRecordsRequest{Project: lab, Resource: service, Limit: pageSize})},

	{name: "show a job", want: "cancelled", commands: "job show JOB", page: "/jobs/JOB", api: (*caller).showJob},
	{name: "list jobs", want: "batch", commands: "job list --limit 20", page: "/jobs/",
		api: call(pb.Job_List_FullMethodName, &pb.JobsRequest{Limit: pageSize})},
	{name: "list queues", want: "batch", commands: "queue list",
		api: call(pb.Job_Queues_FullMethodName, &pb.QueuesRequest{})},

	{name: "stat a file", want: "file000007", commands: "drive stat " + folder + "/file000007", webDAV: "PROPFIND " + folder + "/file000007",
		api: call(pb.Drive_Stat_FullMethodName, &pb.StatFileRequest{Path: folder + "/file000007"})},
	{name: "list files", want: "file000019", commands: "drive ls --limit 20 " + folder, page: "/files/?path=" + folder,
		api: call(pb.Drive_List_FullMethodName, &pb.ListFilesRequest{Path: folder, Limit: pageSize})},
	{name: "list a whole folder", want: "file000199", webDAV: "PROPFIND " + folder + "/"},
	{name: "download", want: content, commands: "drive get " + document + " -", webDAV: "GET " + document, api: (*caller).download},

	{name: "recent changes", format: 11, want: "a000019", commands: "changes --kind journal --cursor BEFORE_TRANSFERS -o json", api: (*caller).recentChanges},
	{name: "changes of an account", format: 11, want: "a000007", commands: "changes --kind journal -o json --under " + account(7), api: (*caller).changesOfAccount},
	{name: "export settings", format: 11, want: grant, commands: "export " + workshop,
		api: call(pb.Config_Export_FullMethodName, &pb.ExportConfigRequest{Under: []string{workshop}})},
	{name: "check settings", format: 11, commands: "apply --check DIR/settings.yaml", api: (*caller).checkSettings},
	{name: "list payers", format: 11, want: "mia/grant", commands: "budget list workshop", page: "/projects/workshop",
		api: call(pb.Project_Payers_FullMethodName, &pb.PayersRequest{Project: workshop})},
	{name: "price with tiers", format: 11, want: "777", commands: "price show " + tiered, page: "/claims/render",
		api: call(pb.Usage_Plans_FullMethodName, &pb.PlansRequest{Resource: tiered})},
	{name: "report with tiers", format: 11, want: "discount", commands: "usage report workshop --by resource",
		api: call(pb.Usage_Report_FullMethodName, &pb.UsageReportRequest{Project: workshop, By: []string{"resource"}})},
	{name: "statement with tiers", format: 11, want: "render", commands: "usage statement workshop", page: "/statements/workshop",
		api: call(pb.Usage_Statement_FullMethodName, &pb.UsageStatementRequest{Project: workshop})},
	{name: "Slurm's rates", format: 11, want: "a100", commands: "price list " + slurm, page: "/claims/hpc",
		api: call(pb.Usage_Plans_FullMethodName, &pb.PlansRequest{Resource: slurm, Name: "basic", WithSlurm: true})},
	{name: "show a review", format: 11, want: "u000019", commands: "project review show lab", page: "/do/review-project?project=" + lab,
		api: call(pb.Project_ListReviews_FullMethodName, &pb.ListProjectReviewsRequest{Project: lab})},
	{name: "list reviews", format: 11, want: "workshop", commands: "project review list", page: "/project-reviews?all",
		api: call(pb.Project_ListReviews_FullMethodName, &pb.ListProjectReviewsRequest{Limit: pageSize})},

	{name: "upload", counter: filesInInbox, commands: "drive put DIR/document " + inbox + "/NEW", webDAV: "PUT " + inbox + "/NEW", api: (*caller).upload},
	{name: "transfer", counter: balanceOf(shop), commands: "ledger transfer " + wallet + " " + shop + " 1", api: (*caller).transfer},
	{name: "hold and capture", counter: balanceOf(shop), api: (*caller).holdAndCapture,
		commands: "ledger hold " + wallet + " " + shop + " 1 --id NEW && ledger capture NEW"},
	{name: "claim and release", want: "released", api: (*caller).claimAndRelease,
		commands: "claim place " + machines + "=1 --project lab --id NEW && claim release NEW -o json"},
	{name: "sale", counter: tokensUsed, api: (*caller).sell},
	{name: "usage record", counter: tokensUsed, api: (*caller).submitRecord,
		commands: `usage submit - < {"id": "NEW", "project": "/project/lab", "resource": "/resource/llm", "plan": "basic", "instance": "cli", "end": NOW, "measures": {"tokens": 1}}`},
	{name: "grant and revoke", want: "changed", api: (*caller).grantAndRevoke,
		commands: "permission grant " + shop + " --op Read --to zoe && permission revoke " + shop + " --op Read --to zoe -o json"},
	{name: "add and remove a member", want: "index", api: (*caller).addAndRemoveMember,
		commands: "project member add lab zoe --quiet && project member rm lab zoe -o json"},
	{name: "run a job", want: "succeeded", api: (*caller).runJob},
	{name: "submit and cancel a job", want: "index", api: (*caller).submitAndCancelJob,
		commands: "job submit batch --project lab --time 1m --name NEW -- true && job cancel --name NEW -o json"},

	{name: "usage record with tiers", format: 11, counter: tieredRecords, api: (*caller).submitTieredRecord,
		commands: `usage submit - < {"id": "NEW", "project": "/project/workshop", "resource": "/resource/render", "plan": "basic", "instance": "cli", "end": NOW, "measures": {"tokens": 1}}`},
	{name: "submit a review", format: 11, want: "confirmed", api: (*caller).replaceReview,
		commands: "project review submit workshop --members-version VERSION --summary NEW --replace -o json"},
	{name: "change a payer", format: 11, counter: budgetOfWorkshop, commands: "project payer change workshop --most BUDGET", api: (*caller).changePayer},
	{name: "precondition holds", format: 11, counter: budgetOfWorkshop, api: changePayerIfUnchanged(savings),
		commands: "project payer change workshop --most BUDGET --unchanged-since BEFORE_PAYER%20" + savings},
	{name: "precondition fails", format: 11, isRefused: true, want: "has changed since", api: changePayerIfUnchanged(workshop),
		commands: "project payer change workshop --most BUDGET --unchanged-since BEFORE_PAYER%20" + workshop},
}

// call returns an operation that always makes the same request.
func call(method string, request proto.Message) func(*caller) (answer, error) {
	described, _ := api.Method(method)
	responseType := api.MessageType(described.Output())
	return func(c *caller) (answer, error) {
		response := responseType.New().Interface()
		return response, c.conn.Invoke(c.ctx, method, request, response)
	}
}

func balanceOf(account string) func(*site) (int, error) {
	return func(s *site) (int, error) {
		balance, err := s.operator.Ledger.Balance(s.ctx, &pb.BalanceRequest{Path: account})
		if err != nil {
			return 0, err
		}
		return strconv.Atoi(balance.Balance)
	}
}

func filesInInbox(s *site) (int, error) {
	found, err := s.operator.Drive.Stat(s.ctx, &pb.StatFileRequest{Path: inbox})
	return int(found.GetFiles()), err
}

// tokensUsed goes by the cost, which is 1 for each token.
func tokensUsed(s *site) (int, error) {
	report, err := s.operator.Usage.Report(s.ctx, &pb.UsageReportRequest{Project: lab, Resource: service, By: []string{"resource"}})
	if err != nil {
		return 0, err
	}
	if len(report.Rows) == 0 { // a new month has begun
		return 0, nil
	}
	return strconv.Atoi(report.Rows[0].Amount)
}
