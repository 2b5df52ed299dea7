package console

import (
	"cmp"
	"strings"

	pb "acquired/proto/acquired/v1"
)

var centreActions = map[string]action{
	"set-centre": {
		title: "Name and help address", call: pb.Notify_SetCentre_FullMethodName,
		intro:   "They appear in mail and on every page, including the login page.",
		allowed: func(v *visit, _ values) (bool, error) { return v.can("Admin", "/") },
		inputs: []input{
			{field: "name", label: "Name of the centre", help: "Such as Northfield Research Computing.", optional: true},
			{field: "help_address", label: "Help address", help: "An e-mail address, or the URL of your help desk.", optional: true},
		},
		current: func(v *visit, _ values) (values, error) {
			centre, err := pb.NewNotifyClient(v.Caller).Centre(v.Context(), &pb.CentreRequest{})
			return values{"name": centre.GetName(), "help_address": centre.GetHelpAddress()}, err
		},
		done: "Saved the name and help address.", next: to("/"),
	},
	"create-resource": newResource,
	"open-account":    newAccount,
}

// branding identifies the centre on every page.
type branding struct{ Name, HelpAddress, HelpLink string }

// centre returns nil if the console has no Config.Centre.
func (s *site) centre() *pb.CentreResponse {
	if s.Centre == nil {
		return nil
	}
	return s.Centre()
}

func brandingOf(centre *pb.CentreResponse) branding {
	help := centre.GetHelpAddress()
	b := branding{Name: cmp.Or(centre.GetName(), "acquired"), HelpAddress: help, HelpLink: help}
	if !strings.Contains(help, "://") {
		b.HelpLink = "mailto:" + help
	}
	return b
}
