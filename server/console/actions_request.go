package console

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var requestActions = map[string]action{
	"request-project": {
		title: "Request a project", call: pb.Project_Create_FullMethodName,
		// Returning false makes the form open as a request for approval.
		allowed: func(*visit, values) (bool, error) { return false, nil },
		inputs: []input{
			{field: "title", label: "Title"},
			{field: "description", label: "Description", help: "What the project is about.", optional: true, multiline: true},
			{
				field: "path", as: "name", label: "Short name", under: "/project", creates: true, optional: true,
				help:   "For commands and job scripts, such as climate. It cannot be changed. The default comes from the title.",
				derive: func(vs values) string { return shortName(vs["title"]) },
			},
		},
		moreInputs: projectRequestInputs, initial: projectRequestDefaults, complete: completeProjectRequest,
		done: "Created {title}.", next: to("/projects/"),
	},
	"request-policy": {
		title: "Rules for requests", call: pb.Request_SetPolicy_FullMethodName,
		inputs: []input{
			{field: "require_reason", label: "Require a justification", options: func(*visit, values) ([]option, error) {
				return []option{{"never", "Never"}, {"allocations", "For projects and allocations"}, {"always", "For every request"}}, nil
			}},
			{field: "reason_help", label: "Guidance for the justification", help: "Requesters see it below the field.", optional: true},
			{field: "pools", label: "Directory of pools", help: "Its accounts are offered in a request for a project."},
		},
		current: func(v *visit, _ values) (values, error) {
			p, err := v.requestPolicy()
			return values{"require_reason": p.GetRequireReason(), "reason_help": p.GetReasonHelp(), "pools": p.GetPools()}, err
		},
		done: "Saved the rules for requests.", next: to("/requests/"),
	},
	"mail-settings": {
		title: "Mail settings", call: pb.Notify_SetContact_FullMethodName, current: contactValues,
		inputs: []input{ofPrincipal, {
			field: "digest", label: "Daily digest of warnings",
			help: "At most one mail a day when funds run low, an allocation ends soon, or jobs wait for money. Mail about requests, unpaid bills and used-up funds is always sent.",
		}},
		done: "Saved the mail settings.", next: to("/me"),
	},
}

func contactValues(v *visit, vs values) (values, error) {
	contact, err := pb.NewNotifyClient(v.Caller).Contact(v.Context(), &pb.ContactRequest{Principal: vs["principal"]})
	if err != nil {
		return nil, err
	}
	stored := values{"display_name": contact.DisplayName, "email": contact.Email, "digest": "on"}
	if contact.NoDigest {
		stored["digest"] = ""
	}
	return stored, nil
}

// projectRequestInputs returns the extra inputs of a project request: the project fields that the site has defined and,
// if the site offers a pool (an account that funds allocations), the inputs for a first allocation.
func projectRequestInputs(v *visit) (inputs []input, err error) {
	policy, err := v.poolPolicy()
	if err != nil {
		return nil, err
	}
	inputs, err = fieldInputs(v)
	if err != nil || len(policy.Offered) == 0 {
		return inputs, err
	}
	pools := poolOptions(policy)
	return append(inputs,
		input{field: "allocation.source", label: "Resource", options: func(*visit, values) ([]option, error) { return pools, nil }},
		input{field: "allocation.amount", label: "Amount", help: "How much the project needs until its last day.", kind: amountKind},
		input{field: "allocation.end_unix_nanos", label: "Last day", help: "In UTC.", inclusive: true},
	), nil
}

// sourceOptions returns the pools that a requester can choose as the source of an allocation. It returns nil, which
// allows typing any account, if the user can open accounts or the form already names an account that is not a pool.
func sourceOptions(v *visit, vs values) ([]option, error) {
	if opens, err := v.can("Write", "/account"); opens || err != nil {
		return nil, err
	}
	policy, err := v.poolPolicy()
	pools := poolOptions(policy)
	if vs["source"] != "" && !slices.ContainsFunc(pools, func(o option) bool { return o.Value == vs["source"] }) {
		return nil, err
	}
	return pools, err
}

func projectRequestDefaults(*visit, values) (values, error) {
	return values{"end": dateInput(time.Now().AddDate(1, 0, -1).UnixNano())}, nil
}

func completeProjectRequest(v *visit, vs values, m proto.Message) error {
	req := m.(*pb.CreateProjectRequest)
	if req.Path == "" {
		return fault.Invalid.New("cannot derive a short name from a title without letters a to z: enter a short name").With("field", "name")
	}
	req.Manager = v.Me.Principal
	req.Fields = typedFields(v, vs)
	return v.limitToNamesake(req.Allocation)
}

var (
	accents     = lazyRegexp(`\pM`)
	asciiWord   = lazyRegexp(`[a-z0-9]+`)
	fillerWords = []string{"a", "an", "and", "for", "in", "of", "on", "the", "to", "with"}
	// latinLetters are those that Unicode does not split into a letter and an accent.
	latinLetters = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ð", "d", "þ", "th", "ı", "i")
)

// maxShortName keeps a derived name easy to type after sbatch --account.
const maxShortName = 24

// shortName derives a project's name from the first words of its title.
func shortName(title string) (name string) {
	plain := accents().ReplaceAllString(norm.NFD.String(latinLetters.Replace(strings.ToLower(title))), "")
	for _, word := range asciiWord().FindAllString(plain, -1) {
		switch {
		case slices.Contains(fillerWords, word):
		case name == "":
			name = word[:min(len(word), maxShortName)]
		case len(name)+1+len(word) > maxShortName:
			return name
		default:
			name += "-" + word
		}
	}
	return name
}
