package slurm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/grantflag"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/importer/portal"
	"acquired/cmd/acquired/slurm/accountmap"
	"acquired/cmd/acquired/slurm/connector"
	"acquired/cmd/acquired/slurm/unixname"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements "slurm import". An account is bound when acquired has recorded which project pays for it. The
// connector is the service that charges Slurm's jobs, and its top account (--top) is the parent of the accounts that it
// creates.

// importer turns Slurm's accounts into projects.
type importer struct {
	into, users, manager, top string
	grants                    balanceGrants
	client                    *client.Client
	warnings                  io.Writer
	cluster                   string
	existing                  *accountmap.Map
	// bound maps each bound account to its project.
	bound map[string]string
	// boundTo is the reverse of bound. It also includes the accounts that this import has processed.
	boundTo map[string]string
	// managed has the accounts whose limits the connector sets. Those limits are not balances to import.
	managed   map[string]bool
	names     *unixname.Index
	namesakes accountmap.Namesakes
	// accessInSlurm is the users' present access in Slurm, and accessHere their access once the connector enforces the
	// imported projects.
	accessInSlurm, accessHere imported.Access
	// known has the principals that exist.
	known   map[string]bool
	leavers imported.Leavers

	associations connector.AssociationIDs
	// allAccounts has the accounts of all clusters, with their resources.
	allAccounts *accountmap.Map
	// noJobs has the members of each project who are kept off a cluster.
	noJobs map[string]imported.Lists
	// confined counts the new members of projects that are also on other clusters.
	confined int

	DryRun   bool              `json:"dry_run"`
	Accounts []importedAccount `json:"accounts" csv:"rows"`
	// Access has the users whose access changes once the projects are enforced.
	Access []imported.AccessChange `json:"access,omitempty"`
}

type importedAccount struct {
	Account string `json:"account"`
	Project string `json:"project"`
	// Created says that the project is new.
	Created      bool   `json:"created"`
	AddedMembers int    `json:"added_members"`
	Problem      string `json:"problem,omitempty"`
	// Balance is what the account has left of its billing limit, in billing minutes.
	Balance *int64 `json:"balance_minutes,omitempty"`
	// Granted is the allocation that this import has given for it.
	Granted string `json:"granted,omitempty"`
	// Difference is the change that gives existing allocations the balance. Only --update makes it.
	Difference string `json:"difference,omitempty"`
	// KeptOff has the members whom this import confines to another cluster, because the account lacks them.
	KeptOff []string `json:"kept_off,omitempty" csv:"-"`

	// addedUsers has the Unix names of the added members.
	addedUsers []string
}

func newImporter() *importer {
	return &importer{
		known: make(map[string]bool), bound: make(map[string]string), boundTo: make(map[string]string),
		managed: make(map[string]bool), accessInSlurm: imported.Access{}, accessHere: imported.Access{}, Accounts: []importedAccount{},
		noJobs: make(map[string]imported.Lists),
	}
}

func importCommand(g *cli.Globals) *cobra.Command {
	im := newImporter()
	cmd := &cobra.Command{
		Use:         "import",
		Short:       "Create projects and members from Slurm's accounts and users",
		Annotations: help.Everyday(),
		Long: `import creates a project for each account of the Slurm cluster, nested as the accounts are, and a
principal for each Unix name that has none yet. It binds each account to its project, which requires
Admin on the cluster's resource. An account's own coordinators become the manager and deputies of its new
project. Coordinators that it inherits from an account above do not.
Running it again adds what is missing, except former members. It gives no access to other clusters.
It removes nothing, sends no welcome mail, and does not change Slurm. It lists the users who
would gain or lose access once the projects are enforced.

BALANCE is what an account has left of its GrpTRESMins=billing limit, less the balances below it. With
--allocations, its project gets that as an allocation, once, at the plan's price and rounded down.
If an earlier import or "project import" has funded the project, it lists the difference instead, and
--update applies that. Other limits are not imported: "slurm check" lists them.`,
		Example: `  acquired slurm import --into /project --dry-run
  acquired slurm import --users /user/uni --manager /user/uni/ada
  acquired slurm import --allocations /resource/hpc --end 2040-12-31`,
		Args: cli.Arguments(0, 0, ""),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			im.warnings = cmd.ErrOrStderr()
			if im.users, err = parseUsers(im.users); err != nil {
				return err
			}
			for _, p := range []*string{&im.into, &im.manager} {
				if *p, err = cli.ParsePath(*p); err != nil {
					return err
				}
			}
			if err := im.grants.checkFlags(); err != nil {
				return err
			}
			if !strings.HasPrefix(im.into+"/", "/project/") {
				return cli.Usage("--into %s: it must be /project or a project", im.into)
			}
			err = g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				im.client = c
				return im, im.run(ctx)
			})
			if err == nil && slices.ContainsFunc(im.Accounts, func(a importedAccount) bool { return a.Problem != "" }) {
				err = fault.Conflict.New("some accounts could not be imported")
			}
			return err
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&im.into, "into", "/project", "where to create the projects")
	argtype.DeclareFlag(flags, "into", argtype.Project)
	flags.StringVar(&im.users, "users", defaultUsers, "the directory of the users' principals")
	flags.StringVar(&im.manager, "manager", portal.PlaceholderManager, "the manager of projects whose account has no coordinator; created if missing")
	flags.StringVar(&im.top, "top", defaultTop, "the connector's own account, which gets no project")
	flags.BoolVar(&im.DryRun, "dry-run", false, "show what would be created, and change nothing")
	flags.StringVar(&im.grants.resource, "allocations", "", "grant the accounts' balances as allocations for this resource, until --end")
	argtype.DeclareFlag(flags, "allocations", argtype.Resource)
	flags.StringVar(&im.grants.from, "from", "", "the account that funds the allocations (default: the pool of \"slurm init\")")
	argtype.DeclareFlag(flags, "from", argtype.Account)
	flags.StringVar(&im.grants.plan, "plan", defaultPlan, "the plan whose price converts the balances")
	flags.BoolVar(&im.grants.update, "update", false, "also change existing allocations, so that they have the balances")
	return grantflag.AddEnd(cmd, &im.grants.end)
}

func (im *importer) Table(w io.Writer) {
	cli.Row(w, "ACCOUNT", "PROJECT", "CREATED", "MEMBERS ADDED", "BALANCE", "GRANTED", "PROBLEM")
	hasBalances := false
	for _, a := range im.Accounts {
		balance := "-"
		if a.Balance != nil {
			balance, hasBalances = cli.Number(uint64(*a.Balance))+" min", true
		}
		cli.Row(w, cli.Printable(a.Account), cli.Printable(a.Project), cli.YesNo(a.Created), cli.Number(uint64(a.AddedMembers)),
			balance, cli.OrDash(a.Granted), cli.OrDash(cli.Printable(a.Problem)))
	}
	im.printAddedMembers(w)
	im.printConfined(w)
	imported.PrintAccess(w, im.Access)
	im.printDifferences(w)
	if hasBalances && im.grants.resource == "" {
		fmt.Fprintln(w, "To grant the balances as allocations, add: --allocations RESOURCE --end DATE (not if they come from a portal)")
	}
	if im.DryRun {
		fmt.Fprintln(w, "Dry run: nothing was changed")
	}
}

// printAddedMembers names the new members of existing projects.
func (im *importer) printAddedMembers(w io.Writer) {
	for _, a := range im.Accounts {
		if !a.Created && len(a.addedUsers) > 0 {
			fmt.Fprintf(w, "New members of %s: %s\n", cli.Printable(a.Project), cli.Printable(strings.Join(a.addedUsers, ", ")))
		}
	}
}

func (im *importer) printDifferences(w io.Writer) {
	count := 0
	for _, a := range im.Accounts {
		if a.Difference != "" {
			fmt.Fprintf(w, "%s: %s\n", a.Account, a.Difference)
			count++
		}
	}
	if count > 0 && !im.grants.update {
		fmt.Fprintf(w, "To apply %s, add --update\n", cli.Count(count, "difference"))
	} else if count > 0 && !im.DryRun {
		fmt.Fprintf(w, "Applied %s\n", cli.Count(count, "difference"))
	}
}

func (im *importer) run(ctx context.Context) error {
	cluster, accounts, err := connector.ListAccounts(ctx, im.readOriginals)
	if err != nil {
		return err
	}
	if im.associations, err = connector.ReadAssociationIDs(ctx, cluster); err != nil {
		return err
	}
	if err := im.grants.readBalances(ctx, im.client, cluster, accounts, im.warnings); err != nil {
		return err
	}
	if err := im.prepareFirstRound(ctx, cluster); err != nil {
		return err
	}
	if err := im.importAccounts(ctx, cluster, accounts); err != nil {
		return err
	}
	im.adviseOnFirstRound()
	return nil
}

func (im *importer) importAccounts(ctx context.Context, cluster string, accounts []connector.Account) (err error) {
	im.cluster = cluster
	if err := im.readExisting(ctx); err != nil {
		return err
	}
	balances := connector.OwnBalances(accounts)
	belowTop := make(map[string]bool)
	// paths maps each account that has been visited to its project.
	paths := map[string]string{"root": im.into, im.top: im.into}
	for _, a := range accounts {
		name := a.Name
		if paths[name] != "" {
			continue
		}
		owners := im.existing.Projects(cluster, name)
		if len(owners) > 0 && im.bound[name] == "" { // a former account, whose jobs its project still pays for
			paths[name] = owners[0]
			for _, user := range a.Users {
				im.accessInSlurm.Add(user, owners[0])
			}
			im.Accounts = append(im.Accounts, importedAccount{Account: name, Project: owners[0]})
			continue
		}
		defaultPath := paths[a.Parent] + "/" + strings.TrimPrefix(name, a.Parent+".")
		paths[name], err = im.findProject(ctx, a, defaultPath)
		if err != nil {
			return err
		}
		result := importedAccount{Account: name, Project: paths[name]}
		// Import a balance only if the limit is the site's own. An unbound account below the top account can have a
		// limit that a connector set before format 4.
		isChildOfTop := a.Parent == im.top && im.top != "root"
		belowTop[name] = isChildOfTop || belowTop[a.Parent]
		isBound := im.bound[name] != ""
		limitIsFromConnector := im.managed[name] || (belowTop[name] && !isBound)
		if minutes, ok := balances[name]; ok && !limitIsFromConnector {
			result.Balance = &minutes
		}
		if err := im.importAccount(ctx, &result, a); err != nil {
			// A refusal affects only this account. Any other error ends the import.
			_, refused := errors.AsType[*fault.Fault](err)
			if !refused || errors.Is(err, fault.Unavailable) {
				return err
			}
			result.Problem = fault.Message(err)
		}
		im.Accounts = append(im.Accounts, result)
	}
	im.Access = imported.CompareAccess(im.accessInSlurm, im.accessHere)
	return nil
}

// readOriginals reads the billing limits that a connector has replaced. If the caller lacks permission, or the
// cluster's name is invalid, it warns and returns no limits.
func (im *importer) readOriginals(ctx context.Context, cluster string) (connector.OriginalLimits, error) {
	originals, err := connector.ReadOriginalLimits(ctx, im.client, cluster)
	if errors.Is(err, fault.Invalid) || errors.Is(err, fault.Denied) {
		fmt.Fprintf(im.warnings, "warning: cannot read the limits that a connector has replaced, so the balance of an account above an enforced one may be wrong: %v\n", err)
		return originals, nil
	}
	return originals, err
}

// readExisting reads the accounts and Unix names that are already taken.
func (im *importer) readExisting(ctx context.Context) error {
	existing, err := accountmap.Read(ctx, im.client, im.cluster)
	if err != nil {
		return err
	}
	im.existing = existing
	if im.allAccounts, err = accountmap.Read(ctx, im.client, accountmap.AllClusters); err != nil {
		return err
	}
	if im.leavers, err = imported.ReadLeavers(ctx, im.client); err != nil {
		return err
	}
	for _, a := range existing.Accounts {
		im.bound[a.Account] = a.Project
		im.boundTo[a.Project] = a.Account
		im.managed[a.Account] = a.Managed
	}
	if im.names, err = unixname.Read(ctx, im.client, im.users); err != nil {
		return err
	}
	if im.namesakes, err = accountmap.ReadNamesakes(ctx, im.client); err != nil {
		return err
	}
	return nil
}

// importAccount creates an account's project if it is missing, imports its users and balance, and binds the account.
func (im *importer) importAccount(ctx context.Context, result *importedAccount, a connector.Account) error {
	if !connector.IsValidAccount(result.Account) {
		return fault.Invalid.New("the connector supports account names of up to 42 characters a-z, 0-9 and _.-")
	}
	node, err := im.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: result.Project})
	if err != nil && !errors.Is(err, fault.NotFound) {
		return err
	}
	currentAccount := im.boundTo[result.Project]
	for _, annotation := range node.GetAnnotations() {
		if annotation.Tag == accountmap.Tag && currentAccount == "" {
			currentAccount = strings.ToLower(annotation.GetText())
		}
	}
	if currentAccount != "" && currentAccount != result.Account {
		return fault.Conflict.New("the project already exists, and is bound to another Slurm account, %s", currentAccount)
	}
	projectExists := err == nil
	members := &roster{}
	if projectExists {
		members, err = im.readRoster(ctx, result.Project, node)
	} else {
		err = im.createProject(ctx, result.Project, a.Coordinators)
		result.Created = err == nil
	}
	if err != nil {
		return err
	}
	members.associations = imported.ParseLists(members.annotations, imported.AssociationsTag)
	if err := im.confineMembers(ctx, result, a.Users, members); err != nil {
		return err
	}
	failures := im.importUsers(ctx, result, a, members)
	if result.Balance != nil && im.grants.resource != "" && !members.isArchived() {
		failures = append(failures, im.importBalance(ctx, result))
	}
	if result.Balance != nil && members.isArchived() {
		fmt.Fprintf(im.warnings, "warning: the balance of %s is not imported, because %s is archived\n", result.Account, result.Project)
	}
	// Bind the account last, because a running connector would then block the users who are not members yet.
	if im.bound[result.Account] == "" && !im.DryRun {
		failures = append(failures, im.bind(ctx, result.Project, result.Account))
	}
	im.boundTo[result.Project] = result.Account
	return errors.Join(failures...)
}

// createProject makes the first coordinator the manager, and the others deputies.
func (im *importer) createProject(ctx context.Context, project string, coordinators []string) (err error) {
	manager := im.manager
	var deputies []string
	if len(coordinators) > 0 {
		deputies = coordinators[1:]
		manager, err = im.principalOf(coordinators[0])
		if err != nil {
			return err
		}
	}
	err = im.ensurePrincipal(ctx, manager)
	if err == nil && !im.DryRun {
		err = imported.CreateProject(ctx, im.client.Project, &pb.CreateProjectRequest{Path: project, Manager: manager})
	}
	if err != nil {
		return err
	}
	if err := im.confineProject(ctx, project); err != nil {
		return err
	}
	im.recordAccess(manager, project)
	for _, user := range deputies {
		if err := im.addDeputy(ctx, project, user); err != nil {
			fmt.Fprintf(im.warnings, "warning: the coordinator %s does not become a deputy of %s: %v\n", cli.Printable(user), project, err)
		}
	}
	return nil
}

func (im *importer) addDeputy(ctx context.Context, project, user string) error {
	principal, err := im.principalOf(user)
	if err != nil {
		return err
	}
	err = im.addMember(ctx, project, principal)
	if err != nil || im.DryRun {
		return err
	}
	_, err = im.client.Project.ChangeMember(ctx, &pb.ChangeMemberRequest{Project: project, Principal: principal, Deputy: new(true)})
	return err
}

func (im *importer) bind(ctx context.Context, project, account string) error {
	_, err := im.client.Usage.BindAccount(ctx, &pb.BindAccountRequest{Project: project, Account: account, Cluster: im.cluster})
	return err
}

func (im *importer) ensurePrincipal(ctx context.Context, principal string) error {
	if im.known[principal] {
		return nil
	}
	if im.DryRun {
		_, err := path.Parse(principal)
		return err
	}
	err := imported.EnsurePrincipal(ctx, im.client, principal)
	im.known[principal] = err == nil
	return err
}
