package notify

import (
	"cmp"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SetCentre sets the centre's name and help address, and Centre returns them.
var (
	SetCentre = command.Since(5, command.Audited(command.Define(&Commands, "notify.set_centre", maySetCentre, setCentre), noteCentre))
	Centre    = command.DefineQuery(&Commands, "notify.centre", command.Public, showCentre)
)

// The limits are in bytes.
const maxCentreName, maxHelpAddress = 100, 254

// centre holds the name and help address of the computing centre that runs the cluster, for the console and for
// mail.
type centre struct{ name, helpAddress string }

func (c *centre) fields(f kv.Fields) kv.Fields { return f.Text(&c.name, &c.helpAddress) }

const theCentre = kv.StringKey("centre")

var centres = kv.NewTable(&Schema, "notify/centre", (*centre).fields, func(centre) kv.StringKey { return theCentre }, kv.Resident)

var _ = facts.Watch(centres, func(_ kv.Reader, c *centre, s *facts.Set) {
	s.Add(facts.At(path.Root), "centre", "").Text("name", c.name).Text("help_address", c.helpAddress)
})

// CentreOf returns the centre's name and help address, which are public.
func CentreOf(r kv.Reader) *pb.CentreResponse {
	c, _ := centres.Get(r, theCentre)
	return &pb.CentreResponse{Name: c.name, HelpAddress: c.helpAddress}
}

func showCentre(v *command.ReadView, _ *pb.CentreRequest) (*pb.CentreResponse, error) {
	return CentreOf(v), nil
}

func maySetCentre(_ kv.Reader, req *pb.SetCentreRequest) ([]command.Need, error) {
	if req.Name == nil && req.HelpAddress == nil {
		return nil, fault.Invalid.New("nothing to set: give the centre's name or its help address")
	}
	err := cmp.Or(checkCentreName(req.GetName()), checkHelpAddress(req.GetHelpAddress()))
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, err
}

func checkCentreName(name string) error {
	if len(name) > maxCentreName || name != strings.TrimSpace(name) || !isOneLine(name) {
		return fault.Invalid.New("the centre's name must be one line of at most %d bytes, without spaces around it", maxCentreName).With("field", "name")
	}
	return nil
}

func checkHelpAddress(address string) error {
	if address == "" || CheckEmail(address) == nil {
		return nil
	}
	scheme, rest, _ := strings.Cut(address, "://")
	isURL := (scheme == "https" || scheme == "http") && rest != "" && rest[0] != '/'
	if !isURL || !isOneLine(address) || strings.Contains(address, " ") || len(address) > maxHelpAddress {
		return fault.Invalid.New("help address %s: use an e-mail address, or a URL that begins with https:// or http://, of at most %d bytes",
			fault.Quote(address), maxHelpAddress).With("field", "help_address")
	}
	return nil
}

func setCentre(tx *command.Tx, req *pb.SetCentreRequest) (*pb.SetCentreResponse, error) {
	c, _ := centres.Get(tx, theCentre)
	if req.Name != nil {
		c.name = *req.Name
	}
	if req.HelpAddress != nil {
		c.helpAddress = *req.HelpAddress
	}
	centres.Put(tx.Tx, c)
	return &pb.SetCentreResponse{Index: tx.Index}, nil
}

func noteCentre(*pb.SetCentreRequest) *command.Note {
	return &command.Note{What: "set the centre's name and help address", Accounts: []path.Path{path.Root}}
}
