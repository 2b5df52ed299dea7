package request

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/userlimit"
)

// openLimit is the per-user limit on open requests. It cannot exceed MaxKept, because a user at MaxKept must have a
// closed request for the new request to displace.
var openLimit = userlimit.Define(userlimit.Limit{
	Name: "open-requests", What: "open requests", Default: MaxOpen, Max: MaxKept,
	Remedy: "withdraw some, wait for decisions",
})

func init() {
	userlimit.Count(requests, userlimit.Meter[request]{Uses: func(_ kv.Reader, r *request) (userlimit.User, []userlimit.Use) {
		if r.state != open {
			return userlimit.User{}, nil
		}
		return userlimit.User(r.asker), []userlimit.Use{{Limit: openLimit, Amount: 1}}
	}})
}
