package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func lendCommand(g *cli.Globals) *cobra.Command {
	req := &pb.LendRequest{}
	var lifetime time.Duration
	var profile string
	var process bool
	cmd := &cobra.Command{
		Use:   "lend PATH",
		Short: "Get a temporary S3 key for a dataset",
		Long: `lend prints a temporary key as shell commands. The key works only under the dataset's prefix, and
expires no later than your permissions or your login. Read allows getting and listing, Write allows
uploading, and Admin allows deleting.

With --profile, it adds a profile to your AWS config file instead. aws, rclone and boto3 then run
acquired whenever they need a key, and get the same one until it is about to expire.`,
		Example: `  acquired drive lend /data/sky --profile sky
  eval "$(acquired drive lend /data/sky --operation Read --operation Write)"`,
		Args: cli.Arguments(1, 1, "PATH"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.LifetimeSeconds, err = seconds(cmd, "lifetime", lifetime); err != nil {
				return err
			}
			req.Path = args[0]
			if process {
				return printCachedKey(cmd, g, req)
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				key, err := lend(ctx, c, req)
				switch {
				case err != nil:
					return nil, err
				case cmd.Flags().Changed("profile"):
					return saveProfile(ctx, cmd.ErrOrStderr(), g, profile, req, key)
				}
				warnIfShortened(cmd, lifetime, key.ExpiresUnixNanos)
				return cli.Answer{Message: key.ProtoReflect(), Print: printExports}, nil
			})
		},
	}
	argtype.Declare(cmd, argtype.Dataset)
	f := cmd.Flags()
	f.StringSliceVar(&req.Operations, "operation", []string{"Read"}, "Read, Write or Admin; may be repeated")
	cli.DurationVar(f, &lifetime, "lifetime", 0, "how long the key is valid, from 15m to 12h (default 1h)")
	f.StringVar(&profile, "profile", "", "add this profile to $AWS_CONFIG_FILE or ~/.aws/config")
	f.BoolVar(&process, "credential-process", false, "print the key in the format of AWS's credential_process, and reuse it until it is about to expire")
	cli.Check(cmd, func(*cobra.Command, []string) error {
		if f.Changed("profile") && (process || !profileName().MatchString(profile)) {
			return cli.Usage("--profile must be a name of letters, digits, dots, hyphens and underscores, and cannot be combined with --credential-process")
		}
		return nil
	})
	return cmd
}

// lend asks for a key, and waits for up to about 20 seconds while STS is throttling.
func lend(ctx context.Context, c *client.Client, req *pb.LendRequest) (*pb.LendResponse, error) {
	const longestPause = 8 * time.Second
	for pause := time.Second; ; pause *= 2 {
		key, err := c.Bucket.Lend(ctx, req)
		if refused, ok := errors.AsType[*fault.Fault](err); !ok || refused.Details["throttled"] == "" || pause > longestPause {
			return key, err
		}
		select {
		case <-time.After(pause/2 + rand.N(pause)):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// printCachedKey connects to the cluster only if it needs a new key.
func printCachedKey(cmd *cobra.Command, g *cli.Globals, req *pb.LendRequest) error {
	ctx := cmd.Context()
	cache, err := openKeyCache(ctx, g, req)
	if err != nil {
		return err
	}
	credentials, err := cache.get(ctx, cmd.ErrOrStderr(), func() (*pb.LendResponse, error) {
		c, err := g.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return lend(ctx, c, req)
	})
	if err != nil {
		return err
	}
	return cli.WriteJSON(cmd.OutOrStdout(), credentials)
}

// warnIfShortened says so if a credential expires clearly sooner than --lifetime asked for.
func warnIfShortened(cmd *cobra.Command, asked time.Duration, expiresUnixNanos int64) {
	if left := time.Until(time.Unix(0, expiresUnixNanos)); asked > 0 && left < asked-time.Minute {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: valid for %s instead of %s, because your login or your permissions expire then\n", left.Round(time.Second), asked)
	}
}

func expiry(key *pb.LendResponse) string {
	return time.Unix(0, key.ExpiresUnixNanos).UTC().Format(time.RFC3339)
}

func printExports(w io.Writer, answer proto.Message) {
	key := answer.(*pb.LendResponse)
	fmt.Fprintf(w, "# s3://%s/%s until %s\n", key.Bucket, key.Prefix, expiry(key))
	for _, variable := range [][2]string{
		{"ENDPOINT_URL", key.Endpoint}, {"DEFAULT_REGION", key.Region},
		{"ACCESS_KEY_ID", key.AccessKeyId}, {"SECRET_ACCESS_KEY", key.SecretAccessKey}, {"SESSION_TOKEN", key.SessionToken},
	} {
		fmt.Fprintf(w, "export AWS_%s=%s\n", variable[0], shellescape.Quote(variable[1]))
	}
}

// processCredentials is the output of a credential_process.
type processCredentials struct {
	Version         int
	AccessKeyID     string `json:"AccessKeyId"`
	SecretAccessKey string
	SessionToken    string
	Expiration      string
}

func signCommand(g *cli.Globals) *cobra.Command {
	req := &pb.SignObjectsRequest{}
	var lifetime time.Duration
	cmd := &cobra.Command{
		Use:   "sign PATH NAME...",
		Short: "Get signed URLs for objects of a dataset",
		Long: `sign prints a presigned URL for each object, named relative to the dataset's prefix. It works with
every S3 store, including those that issue no temporary keys. GET requires Read on the dataset, PUT
requires Write, and DELETE requires Admin.`,
		Example: `  curl -o a.csv "$(acquired drive sign /data/sky a.csv)"
  curl -T b.csv "$(acquired drive sign /data/sky b.csv --method PUT)"`,
		Args: cli.Arguments(2, 1+command.MaxLines, "PATH and 1 to 1000 names"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if req.LifetimeSeconds, err = seconds(cmd, "lifetime", lifetime); err != nil {
				return err
			}
			req.Path, req.Names = args[0], args[1:]
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				res, err := c.Bucket.SignObjects(ctx, req)
				if err == nil {
					warnIfShortened(cmd, lifetime, res.ExpiresUnixNanos)
				}
				return cli.Answer{Message: res.ProtoReflect(), Print: func(w io.Writer, _ proto.Message) {
					for _, url := range res.Urls {
						fmt.Fprintln(w, url)
					}
				}}, err
			})
		},
	}
	argtype.Declare(cmd, argtype.Dataset, argtype.Repeated(argtype.Text))
	cmd.Flags().StringVar(&req.Method, "method", "GET", "GET, PUT or DELETE")
	cli.DurationVar(cmd.Flags(), &lifetime, "lifetime", 0, "how long the URLs are valid, up to 12h (default 15m)")
	return cmd
}
