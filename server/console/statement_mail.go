package console

import (
	"context"
	"net/url"
	"slices"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

var statementMailActions = map[string]action{
	"mail-statements": {
		title: "Mail statements", call: pb.Usage_CreateStatementMails_FullMethodName, perform: mailStatements, detour: noMailDetour,
		intro: "Each project's statement goes to its manager and deputies. Empty statements are not sent.",
		inputs: []input{
			{as: "month", label: "Month", help: "It must have closed.", kind: &kind{adjust: showAsMonth}},
			{field: "again", label: "Also mail those who have already been sent this statement"},
		},
		initial: func(*visit, values) (values, error) { return values{"month": new(usagePage).LastMonth()}, nil },
		button:  "Mail the statements", next: to("/usage"),
	},
}

// lacksMailServer reports false if the user may not see the destinations.
func (v *visit) lacksMailServer() bool {
	res, err := pb.NewNotifyClient(v.Caller).Destinations(v.Context(), &pb.DestinationsRequest{})
	return err == nil && !slices.ContainsFunc(res.Destinations, func(d *pb.NotificationDestination) bool { return d.Name == "mail" })
}

func noMailDetour(v *visit, _ values) *detour {
	if !v.lacksMailServer() {
		return nil
	}
	return &detour{"No mail server is set, so nothing can be mailed until an operator sets one up.", "Download a statement from its project's page", "/projects/"}
}

func showAsMonth(_ *visit, _ values, c *control) error {
	c.Type = "month"
	return nil
}

func mailStatements(v *visit, vs values, m proto.Message) (confirmation, error) {
	month, err := monthIn(url.Values{"month": {vs["month"]}}, "month")
	if err != nil {
		return confirmation{}, aboutInput(err, "month")
	}
	req := m.(*pb.CreateStatementMailsRequest)
	req.MonthUnixNanos = month.UnixNano()
	res, err := statement.Mail(v.Context(), &numberedCalls{UsageClient: v.usage, visit: v}, req)
	if err != nil {
		return confirmation{}, err
	}
	done, warnings := statement.DescribeMails(res)
	return confirmation{done, warnings}, nil
}

// numberedCalls gives each call of a form its own request id, so that a double click mails nobody twice, even with
// "again".
type numberedCalls struct {
	pb.UsageClient
	visit *visit
	calls int
}

// CreateStatementMails implements pb.UsageClient.
func (n *numberedCalls) CreateStatementMails(ctx context.Context, req *pb.CreateStatementMailsRequest, options ...grpc.CallOption) (*pb.CreateStatementMailsResponse, error) {
	const header = "acquired-request-id"
	n.calls++
	once, _ := metadata.FromOutgoingContext(n.visit.once())
	for _, id := range once.Get(header) {
		ctx = metadata.AppendToOutgoingContext(ctx, header, id+"-"+strconv.Itoa(n.calls))
	}
	return n.UsageClient.CreateStatementMails(ctx, req, options...)
}
