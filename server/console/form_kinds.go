package console

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A kind converts one type of form value between the way people write it and the way the API expects it. Its function
// read parses typed text, say formats a value for messages, and adjust changes the HTML control.

// projectKind shows a project's path as the project's title.
var projectKind = &kind{say: sayProject}

func sayProject(v *visit, _ values, at string) string {
	p, _ := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: at}) // on an error, show the path
	return cmp.Or(p.GetTitle(), at)
}

// amountKind is money in the form's asset, or in that of its allocation or source account.
var amountKind = &kind{
	read: func(v *visit, vs values, typed string) (string, error) {
		asset, err := v.assetOfForm(vs)
		if err != nil {
			return "", err
		}
		if named := assetNamedIn(typed); asset == "" && named != "" {
			return "", fault.Invalid.New("cannot check that this is paid in %s: check the other fields, or enter only the number", fault.Quote(named))
		}
		return unit.ParseAmount(typed, asset)
	},
	adjust: func(v *visit, vs values, c *control) (err error) {
		c.Unit, err = v.assetOfForm(vs)
		return err
	},
	say: func(v *visit, vs values, amount string) string {
		asset, _ := v.assetOfForm(vs) // the number will do
		return unit.Amount(amount, asset)
	},
}

// assetNamedIn returns the currency of an amount such as "500 SU", or "".
func assetNamedIn(amount string) string {
	_, asset, _ := unit.SplitAmount(amount) // reading the amount reports an error
	return strings.ToUpper(asset)
}

// takeAssetFromAmount gives an input for the currency that was left empty the currency that an amount names.
func (f *form) takeAssetFromAmount() {
	at := slices.IndexFunc(f.Controls, func(c control) bool { return c.Name == "asset" && c.Type != "hidden" })
	for i, in := range f.inputs {
		named := assetNamedIn(f.Controls[i].Value)
		if at >= 0 && in.kind == amountKind && named != "" && f.values["asset"] == "" {
			f.values["asset"] = named
			f.Controls[at].Edits = false // so that it is sent
		}
	}
}

// assetOfForm returns the currency of the amounts in a form, from its asset, allocation, Slurm job or source account.
// It returns "" if the currency is not known yet.
func (v *visit) assetOfForm(vs values) (string, error) {
	if vs["asset"] != "" {
		return vs["asset"], nil
	}
	if vs["allocation"] != "" {
		a, err := v.allocationByID(vs["allocation"])
		return a.GetAsset(), err
	}
	if vs["run"] != "" {
		res, err := v.usage.SlurmJobs(v.Context(), &pb.SlurmJobsRequest{Resource: vs["resource"], Cluster: vs["cluster"], Job: vs["run"], All: true})
		if len(res.GetJobs()) > 0 {
			return res.Jobs[0].Asset, nil
		}
		if isHidden(err) {
			return "", nil
		}
		return "", err
	}
	policy, err := v.requestPolicy()
	if err != nil {
		return "", err
	}
	source, _, _ := strings.Cut(vs["source"], ",") // a payer's accounts have one asset
	if pool := offeredPool(policy, source); pool != nil {
		return pool.Asset, nil
	}
	account, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: source})
	if isHidden(err) || isInvalid(err) {
		return "", nil
	}
	return account.GetAsset(), err
}

// quotaKind is a limit in the unit of the form's resource.
var quotaKind = &kind{
	read: func(v *visit, vs values, typed string) (string, error) {
		counts, err := v.unitOf(vs["resource"])
		if err != nil && !isHidden(err) {
			return "", err
		}
		if err := requireSizeUnit(counts, typed); err != nil {
			return "", err
		}
		return counts.ParseLimit(typed)
	},
	say: func(v *visit, vs values, limit string) string {
		counts, _ := v.unitOf(vs["resource"]) // the number will do
		return counts.FormatLimit(limit)
	},
}

// requireSizeUnit refuses a size that is only a number, because 5 typed over "20 TiB" does not mean 5 bytes.
func requireSizeUnit(counts unit.Unit, typed string) error {
	_, notASize := counts.Parse("1 TiB")
	isBareNumber := strings.Trim(typed, "0123456789., ") == ""
	if notASize != nil || !isBareNumber || isZero(typed) {
		return nil
	}
	return fault.Invalid.New("%[1]s needs a unit, such as %[1]s GiB or %[1]s TiB", strings.TrimSpace(typed))
}
