package resource

import (
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/bucket"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
)

// Units looks up the units of resources for one command, and asks the cluster only when it must.
type Units struct {
	g     *cli.Globals
	cmd   *cobra.Command
	known map[string]unit.Unit
}

// Of returns the unit of a resource, or "" if it has none. Storage is always in bytes, and other results are cached.
func (u *Units) Of(resource string) (unit.Unit, error) {
	if bucket.Resource.Covers(path.Path(resource)) {
		return unit.Bytes, nil
	}
	if found, ok := u.known[resource]; ok {
		return found, nil
	}
	c, err := u.g.Connect(u.cmd.Context())
	if err != nil {
		return "", err
	}
	defer c.Close()
	res, err := c.Claim.Resources(u.cmd.Context(), &pb.ResourcesRequest{Under: resource, Limit: 1})
	if err != nil {
		return "", cli.HintVisible(err)
	}
	var found unit.Unit
	if len(res.Resources) > 0 && res.Resources[0].Path == resource {
		found = unit.Unit(res.Resources[0].Unit)
	}
	if u.known == nil {
		u.known = make(map[string]unit.Unit)
	}
	u.known[resource] = found
	return found, nil
}

// ParseLimit converts a quota or an amount with a unit, such as 10TiB, to the plain number that the API expects. Text
// that does not begin with a digit, such as "unlimited", is returned unchanged for the cluster to validate.
func (u *Units) ParseLimit(resource, text string) (string, error) {
	if strings.Trim(text, "0123456789") == "" || text[0] < '0' || text[0] > '9' {
		return text, nil
	}
	resourceUnit, err := u.Of(resource)
	if err != nil {
		return "", err
	}
	limit, err := resourceUnit.ParseLimit(text)
	if err != nil {
		return "", cli.Usage("%s: %v", resource, err)
	}
	return limit, nil
}

// ParseItems is like the function ParseItems, for amounts that may have a unit, such as /resource/ram=4GiB.
func (u *Units) ParseItems(args []string) ([]*pb.ClaimItem, error) {
	var plain []string
	for _, arg := range args {
		if resource, text, ok := strings.Cut(arg, "="); ok {
			amount, err := u.ParseLimit(resource, text)
			if err != nil {
				return nil, err
			}
			arg = resource + "=" + amount
		}
		plain = append(plain, arg)
	}
	return ParseItems(plain)
}

// Format writes an amount for a table. It stays a plain number if the unit cannot be looked up.
func (u *Units) Format(resource string, n uint64) string {
	resourceUnit, _ := u.Of(resource)
	return FormatLimit(resourceUnit, strconv.FormatUint(n, 10))
}

// FormatLimit leaves the numbers of a resource without a unit as they are.
func FormatLimit(resourceUnit unit.Unit, limit string) string {
	if resourceUnit != "" {
		limit = resourceUnit.FormatLimit(limit)
	}
	return cli.OrDash(limit)
}

// FormatItems writes items as ParseItems reads them, each as one word.
func (u *Units) FormatItems(items []*pb.ClaimItem) string {
	return strings.Join(cli.Described(items, func(i *pb.ClaimItem) string {
		if len(i.Units) > 0 {
			return i.Resource + ":" + strings.Join(i.Units, ",")
		}
		return i.Resource + "=" + strings.Replace(u.Format(i.Resource, i.Amount), " ", "", 1)
	}), " ")
}

// WithUnits makes the command of a verb whose table needs the units of resources.
func WithUnits(g *cli.Globals, verb cli.Verb, req proto.Message, print func(*Units, io.Writer, proto.Message)) (*cobra.Command, *Units) {
	u := &Units{g: g}
	verb.Print = func(w io.Writer, answer proto.Message) { print(u, w, answer) }
	cmd := verb.With(g, req)
	cli.Check(cmd, func(running *cobra.Command, _ []string) error {
		u.cmd = running
		return nil
	})
	return cmd, u
}

func parseItem(s string) (*pb.ClaimItem, error) {
	if resource, units, ok := strings.Cut(s, ":"); ok {
		return &pb.ClaimItem{Resource: resource, Units: strings.Split(units, ",")}, nil
	}
	resource, text, ok := strings.Cut(s, "=")
	if !ok {
		return &pb.ClaimItem{Resource: s, Amount: 1}, nil
	}
	amount, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, cli.Usage("%s: the amount must be a whole number, not %q", resource, text)
	}
	return &pb.ClaimItem{Resource: resource, Amount: amount}, nil
}

// ParseItems reads "/resource/cores=4" or, for units of a pool, "/resource/port:5000-5003".
func ParseItems(args []string) (items []*pb.ClaimItem, err error) {
	for _, arg := range args {
		i, err := parseItem(arg)
		if err != nil {
			return nil, err
		}
		items = append(items, i)
	}
	return items, nil
}
