package console

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
)

// This file serves the Resources pages. A claim reserves an amount of a resource, such as cores or storage, and a quota
// limits the total of a project's claims.

// quota is a limit on claims, with its usage.
type quota struct {
	*pb.ClaimLimit
	// OfProject reports that the list is that of one project.
	OfProject bool
	// IsDefault reports that the total is the default of a project above.
	IsDefault bool
	// Changeable reports that the list offers to change the total.
	Changeable bool
}

// Max is the total as a number, or 0 if it is unlimited or unset.
func (q quota) Max() uint64 {
	total, _ := strconv.ParseUint(q.Total, 10, 64)
	return total
}

// Use returns the larger of the claimed amount and the size that a service has reported. It does not add the two,
// because a service may both claim and report the same space.
func (q quota) Use() uint64 { return max(q.Used, q.Reported.GetSize()) }

// Exceeded reports whether the reported size is above the total.
func (q quota) Exceeded() bool {
	total, err := strconv.ParseUint(q.Total, 10, 64)
	return err == nil && q.Reported.GetSize() > total
}

// fetchQuotas lists the quotas that req selects, if the user may see them.
func fetchQuotas(v *visit, req *pb.LimitsRequest) (list[quota], error) {
	return fetchOptionalList(v, "quotas_cursor", rows, func(cursor string, limit uint32) (quotas []quota, _ string, _ error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.claim.Limits(v.Context(), req)
		for _, l := range res.GetLimits() {
			quotas = append(quotas, quota{ClaimLimit: l, OfProject: req.Project != ""})
		}
		return quotas, res.GetCursor(), err
	})
}

// fetchProjectQuotas lists a project's own quotas, and the defaults that apply to it.
func fetchProjectQuotas(v *visit, project string) (list[quota], error) {
	quotas, err := fetchQuotas(v, &pb.LimitsRequest{Project: project})
	// Add the defaults only if the whole list fits on this page. Otherwise a quota that looks like a default could be
	// the project's own quota from another page.
	if err != nil || quotas.Next != "" || v.URL.Query().Has("quotas_cursor") {
		return quotas, err
	}
	// The page must also work for users who may not export the project.
	export, _ := v.claim.ExportProjects(v.Context(), &pb.ExportProjectsRequest{Under: project})
	if len(export.GetProjects()) == 0 {
		return quotas, nil
	}
	for _, q := range export.Projects[0].Quotas {
		i := slices.IndexFunc(quotas.Items, func(own quota) bool { return own.Resource == q.Resource })
		switch {
		case i < 0:
			limit := &pb.ClaimLimit{Project: project, Resource: q.Resource, Unit: q.Unit, Total: q.Total, Used: q.Used, Reported: q.Reported}
			quotas.Items = append(quotas.Items, quota{ClaimLimit: limit, OfProject: true, IsDefault: true})
			quotas.Empty = false
		case quotas.Items[i].Total == "":
			quotas.Items[i].Total = q.Total
			quotas.Items[i].IsDefault = true
		}
	}
	return quotas, nil
}

// claimsPage lists the claims on Resource, or the user's own if that is empty.
type claimsPage struct {
	Resource  string
	Claims    list[*pb.PlacedClaim]
	Resources list[*pb.ClaimResource]
	Quotas    list[quota]
	Prices    priceList
	Slurm     slurmRates
	Pools     []*pb.RequestPool
	Failed    list[*pb.FailedUsage]
	// Corrections are those of earlier months. Prices has this month's.
	Corrections []pastCorrection
	// Offer has the price and access for Resource. Offers has the same for each of Resources.
	Offer     *offer
	Offers    []*offer
	Catalogue *catalogue
	// Administers reports that the user has Admin on the resource, and Reads that they have Read.
	Administers, Reads bool
	// Staff reports that the user administers or audits the centre.
	Staff bool
	// Creates reports that the user may create resources.
	Creates bool
	units   map[string]unit.Unit
}

// unitOf returns the unit of a resource. A resource that is missing or hidden gets the unit of its nearest visible
// ancestor.
func (v *visit) unitOf(resource string) (unit.Unit, error) {
	if isAtOrBelow(resource, "/resource/storage") {
		return unit.Bytes, nil
	}
	if known, ok := v.units[resource]; ok || !strings.HasPrefix(resource, "/resource/") {
		return known, nil
	}
	res, err := v.claim.Resources(v.Context(), &pb.ResourcesRequest{Under: resource, Limit: 1})
	if err != nil && !isHidden(err) {
		return "", err
	}
	if found := res.GetResources(); len(found) > 0 && found[0].Path == resource {
		v.units[resource] = unit.Unit(found[0].Unit)
		return v.units[resource], nil
	}
	return v.unitOf(resource[:strings.LastIndexByte(resource, '/')])
}

// Amount writes the amount of an item in the unit of its resource, or as a count.
func (p claimsPage) Amount(item *pb.ClaimItem) string {
	if resourceUnit := p.units[item.Resource]; resourceUnit != "" {
		return resourceUnit.Format(item.Amount) + " of"
	}
	return unit.Unit("").Format(item.Amount) + " ×"
}

// findUnits looks up the units of the items on the page.
func (p *claimsPage) findUnits(v *visit) (err error) {
	var items []*pb.ClaimItem
	for _, c := range p.Claims.Items {
		items = append(items, c.Items...)
	}
	for _, r := range p.Resources.Items {
		items, v.units[r.Path] = append(items, r.Parts...), unit.Unit(r.Unit)
	}
	p.units = make(map[string]unit.Unit)
	for _, item := range items {
		if p.units[item.Resource], err = v.unitOf(item.Resource); err != nil && !isInvalid(err) {
			return err
		}
	}
	return nil
}

// resourceNote describes a built-in resource, and returns "" for any other.
func resourceNote(resource string) string {
	switch resource {
	case "/resource/drive-files":
		return "The number of file versions, folders and unfinished uploads in drives"
	case "/resource/storage":
		return "Storage space in all tiers together"
	}
	if tier, isTier := strings.CutPrefix(resource, "/resource/storage/"); isTier {
		return "Storage space in the tier " + tier
	}
	return ""
}

// claimHolder describes the holder of a claim that a drive or a job has placed, and returns "" for any other claim.
func claimHolder(id string) string {
	switch {
	case strings.HasPrefix(id, "drive#"):
		return "Held by a drive"
	case strings.HasPrefix(id, "job#"), strings.HasPrefix(id, "run#"):
		return "Held by a job"
	}
	return ""
}

func resourcePage(resource string) string {
	return address("/claims/" + strings.TrimPrefix(resource, "/resource/"))
}

func (v *visit) resourcesUnder(path string) fetchFunc[*pb.ClaimResource] {
	return func(cursor string, limit uint32) ([]*pb.ClaimResource, string, error) {
		res, err := v.claim.Resources(v.Context(), &pb.ResourcesRequest{Under: path, Cursor: cursor, Limit: limit})
		return slices.DeleteFunc(res.GetResources(), func(r *pb.ClaimResource) bool { return r.Path == path }), res.GetCursor(), err
	}
}

// addResource adds what is known about the resource itself.
func (p *claimsPage) addResource(v *visit) (err error) {
	if p.Quotas, err = fetchQuotas(v, &pb.LimitsRequest{Resource: p.Resource}); err != nil {
		return err
	}
	if p.Prices, err = v.priceListOf(p.Resource); err != nil {
		return err
	}
	if p.Corrections, err = v.pastCorrectionsOf(p.Resource); err != nil && !isHidden(err) {
		return err
	}
	if p.Slurm, err = v.slurmRatesOf(p.Prices); err != nil && !isHidden(err) {
		return err
	}
	if err := p.Prices.markOwn(v); err != nil && !isHidden(err) {
		return err
	}
	if p.Failed, err = fetchOptionalList(v, "failed_cursor", rows, v.failedUsage(p.Resource)); err != nil {
		return err
	}
	if p.Pools, err = v.poolsFor(p.Resource); err != nil {
		return err
	}
	if p.Reads, err = v.can("Read", p.Resource); err != nil {
		return err
	}
	p.Administers, err = v.can("Admin", p.Resource)
	return err
}

// addOffers makes one call for the prices of each resource on the page.
func (p *claimsPage) addOffers(v *visit) (err error) {
	if len(p.Prices.Rows) == 0 && p.Resources.Empty {
		return nil
	}
	if p.Catalogue, err = v.newCatalogue(); err != nil {
		return err
	}
	if len(p.Prices.Rows) > 0 {
		if p.Offer, err = p.Catalogue.offerOf(v, &pb.ClaimResource{Path: p.Resource}, p.Prices); err != nil {
			return err
		}
	}
	for _, resource := range p.Resources.Items {
		prices, err := v.priceListOf(resource.Path)
		if err != nil {
			return err
		}
		offer, err := p.Catalogue.offerOf(v, resource, prices)
		if err != nil {
			return err
		}
		p.Offers = append(p.Offers, offer)
	}
	return nil
}

func claims(v *visit) (err error) {
	page, command := claimsPage{Quotas: list[quota]{Empty: true}}, "acquired claim list"
	if rest := strings.Trim(v.PathValue("path"), "/"); rest != "" {
		page.Resource = "/resource/" + rest
		command += " --resource " + page.Resource
		if err := page.addResource(v); err != nil {
			return err
		}
	}
	page.Claims, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]*pb.PlacedClaim, string, error) {
		res, err := v.claim.Claims(v.Context(), &pb.ClaimsRequest{Resource: page.Resource, Cursor: cursor, Limit: limit})
		return res.GetClaims(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	page.Resources, err = fetchOptionalList(v, "resources_cursor", 2*rows, v.resourcesUnder(page.Resource))
	if err != nil {
		return err
	}
	if err := page.findUnits(v); err != nil {
		return err
	}
	if err := page.addOffers(v); err != nil {
		return err
	}
	who, err := v.audience()
	if err != nil {
		return err
	}
	page.Staff = who.Administers || who.Audits
	if page.Creates, err = v.canAny(need{"Write", "/resource"}); err != nil {
		return err
	}
	return v.show("claims", "Resources", command, page)
}
