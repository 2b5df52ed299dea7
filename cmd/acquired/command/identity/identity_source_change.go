package identity

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
)

// sourceChangeFlags holds the flags of "source change". They are those of "source put", but only the ones that are
// given take effect.
type sourceChangeFlags struct {
	sourceFlags
	config   pb.SourceConfig
	settings *pflag.FlagSet
	cleared  []string
}

func sourceChangeCommand(g *cli.Globals) *cobra.Command {
	request := cli.RequestFlag{Alone: true}
	var f sourceChangeFlags
	cmd := &cobra.Command{
		Use:         "change NAME",
		Short:       "Change some settings of an identity source, or its secret",
		Annotations: help.Everyday(),
		Long: `change sets what you give and keeps everything else. Like put, it contacts the source first, and changes
nothing if that fails.

A flag that may be repeated replaces its whole list. Turn a switch off with =false, as in --create=false, and
return any other setting to its default with --clear. A new URL, CA, bind DN or client requires --secret-file
again, so that the stored secret is never sent anywhere new.`,
		Example: `  acquired identity source change uni --secret-file bind.txt
  acquired identity source change uni --require-group hpc-users --require-two-factor
  acquired identity source change uni --clear require-group`,
		Args: cli.Arguments(1, 1, "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req, err := f.changeRequest(cmd, args[0])
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, cluster *client.Client) (cli.Shape, error) {
				answer, err := cluster.Source.Change(client.WithRequestID(ctx, request.Resolve()), req)
				if err != nil {
					return nil, request.Explain(err)
				}
				return reportChangedSource(ctx, cmd, cluster, args[0], answer), nil
			})
		},
	}
	request.Register(cmd.Flags())
	f.registerChange(cmd.Flags())
	return waitLonger(g, cmd)
}

func (f *sourceChangeFlags) registerChange(flags *pflag.FlagSet) {
	f.settings = pflag.NewFlagSet("settings", pflag.ContinueOnError)
	f.register(f.settings, &f.config)
	f.settings.VisitAll(func(flag *pflag.Flag) {
		flag.Usage, _, _ = strings.Cut(flag.Usage, " (default") // defaults do not apply to a change
	})
	flags.AddFlagSet(f.settings)
	flags.StringArrayVar(&f.cleared, "clear", nil, "name of a flag, such as require-group, whose setting is removed; may be repeated")
}

func (f *sourceChangeFlags) changeRequest(cmd *cobra.Command, name string) (*pb.ChangeSourceRequest, error) {
	fields, err := f.givenFields()
	if err != nil {
		return nil, err
	}
	f.config.Name = name
	put, err := f.buildRequest(cmd, &f.config)
	if err != nil {
		return nil, err
	}
	if len(fields) == 0 && put.Secret == "" {
		return nil, cli.Usage("nothing to change: give a setting, --clear or --secret-file")
	}
	return &pb.ChangeSourceRequest{Source: put.Source, Fields: fields, Secret: put.Secret}, nil
}

// givenFields returns the fields of the settings that the flags set or clear.
func (f *sourceChangeFlags) givenFields() ([]string, error) {
	// --guests and --end-local-passwords only turn another setting off, so they cannot be false.
	switch given := f.settings.Changed; {
	case given("guests") && !f.guests:
		return nil, cli.Usage("--guests cannot be false: use --no-guests")
	case given("guests") && given("no-guests"):
		return nil, cli.Usage("--guests cannot be combined with --no-guests")
	case given("end-local-passwords") && !f.rules.endLocalPasswords:
		return nil, cli.Usage("--end-local-passwords cannot be false: use --local-passwords")
	case given("end-local-passwords") && given("local-passwords"):
		return nil, cli.Usage("--end-local-passwords cannot be combined with --local-passwords")
	}
	var fields []string
	f.settings.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			fields = append(fields, fieldsOfSourceFlag(flag.Name)...)
		}
	})
	given := slices.Clone(fields)
	for _, name := range f.cleared {
		switch {
		case f.settings.Lookup(name) == nil:
			return nil, cli.Usage("--clear %q is not a setting: give the name of a flag, such as require-group", name)
		case slices.Contains(unclearableSourceFlags, name):
			return nil, cli.Usage("--clear %s: this flag has no default, so it cannot be cleared", name)
		}
		for _, field := range fieldsOfSourceFlag(name) {
			if slices.Contains(given, field) {
				return nil, cli.Usage("--clear %s cannot be combined with a new value for it", name)
			}
			fields = append(fields, field)
		}
	}
	return fields, nil
}

// reportChangedSource prints the warnings about the source as it is now, and returns what has changed.
func reportChangedSource(ctx context.Context, cmd *cobra.Command, cluster *client.Client, name string, answer *pb.PutSourceResponse) cli.Shape {
	listed, _ := cluster.Source.List(ctx, &pb.SourcesRequest{}) // the change has succeeded, with or without warnings
	for _, status := range listed.GetSources() {
		if status.Source.Name != name {
			continue
		}
		for _, warning := range sourceWarnings(ctx, cluster, status.Source, "") {
			cli.Warn(cmd, warning)
		}
		if status.Source.Kind == "ldap" && len(answer.Changed) > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: preview the next sync with: acquired identity source sync %s --dry-run\n", name)
		}
	}
	data := cli.Answer{Message: answer.ProtoReflect()}
	if len(answer.Changed) == 0 {
		return cli.Say(data, "Source %s already has these settings", name)
	}
	return cli.Say(data, "Changed source %s:%s", name, describeChangedSettings(answer.Changed))
}
