package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func snapshotRestoreCommand(g *cli.Globals) *cobra.Command {
	var yes, dryRun, drill, force bool
	var secrets backupSecrets
	cmd := &cobra.Command{
		Use:         "restore FILE",
		Short:       "Replace the state of the whole cluster with a snapshot",
		Annotations: help.Everyday(),
		Example: `  acquired cluster snapshot restore backup.tar --dry-run
  acquired cluster snapshot restore backup.tar`,
		Long: `restore verifies a snapshot and then replaces the state of the whole cluster with it. Everything
written since the snapshot is lost. The cluster keeps its members and keys, revoked credentials stay
revoked, and users log in as before. It lists what it dropped, with the commands that repeat lost links,
shares, denials and revocations. Work that cannot be undone, such as running jobs that may have ended,
waits for acquired cluster resume.

A restore requires --revive-access if it would give back a role, membership or grant, or undo a denial, a change
to a clause or another restriction, such as a move into a restricted folder. The snapshot of a node with a disk
key requires one on every node, or --unencrypted.

--dry-run verifies the snapshot and prints the report, but changes nothing. At a terminal, restore shows
the same preview before it asks for confirmation, so it sends the file twice unless you add --yes.

If you went back too far, first restore the snapshot that you saved just before that restore. A snapshot
from the time in between is refused if access may have been revoked after it.

A snapshot from another cluster contains encrypted secrets. To restore them, give that cluster's
sealing.key with --sealing-key. If the key is lost, --forget-secrets restores without them. You then lose
the files in encrypted folders, external issuers with a shared secret, and all:

` + seededSecrets + `

--drill rehearses a restore on a new cluster. That cluster sends no notifications, hands out no jobs or
keys, syncs no directories and only reads the stores, until you run acquired cluster resume.`,
		Args: cli.Arguments(1, 1, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if force && !drill {
				return cli.Usage("--force requires --drill")
			}
			file, err := os.Open(args[0])
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			defer file.Close()
			saved, err := inspectOpen(file, secrets.identity)
			if err != nil {
				return err
			}
			if err := secrets.read(); err != nil {
				return err
			}
			target, err := g.LoadContext()
			if err != nil {
				return err
			}
			preview := restorePreview{file: file, secrets: &secrets}
			if drill {
				preview.drill = &pb.BeginDrillRequest{Force: force}
			}
			if dryRun {
				return preview.print(g, cmd)
			}
			if !yes {
				if err := confirmRestore(g, cmd, saved, target.Cluster, preview); err != nil {
					return err
				}
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				if drill {
					if _, err := c.Cluster.BeginDrill(ctx, &pb.BeginDrillRequest{Force: force}); err != nil {
						return nil, err
					}
				}
				answer, err := restoreSnapshot(ctx, c, file, &secrets, cmd.ErrOrStderr())
				if err != nil && drill {
					fmt.Fprintln(cmd.ErrOrStderr(), "The cluster stays in the drill until you run: acquired cluster resume")
				}
				if err != nil {
					return nil, err
				}
				// The cluster has the same id as the snapshot's but is a rebuild, so the original's nodes may still
				// exist.
				if answer.Rebuild && !drill && saved.Cluster == target.Cluster {
					fmt.Fprintln(cmd.ErrOrStderr(), "If this cluster replaces a lost one, keep the old nodes from serving again: acquired cluster resume --take-over")
				}
				return cli.Answer{Message: answer.ProtoReflect(), Print: func(w io.Writer, m proto.Message) {
					printWithIssuers("Restored the cluster from "+args[0], "index hash")(w, m)
					printRestoreReport(w, answer)
					printPaused(w, answer.Paused)
				}}, nil
			})
		},
	}
	secrets.identity.register(cmd)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what the restore would drop, end and revive, and change nothing")
	cmd.Flags().BoolVar(&drill, "drill", false, "pause everything that acts outside the cluster")
	cmd.Flags().BoolVar(&force, "force", false, "allow --drill on a cluster that holds data, which is replaced")
	cmd.Flags().StringVar(&secrets.file, "sealing-key", "", "sealing.key file of the cluster that saved the snapshot")
	cmd.Flags().BoolVar(&secrets.forget, "forget-secrets", false, "discard secrets that cannot be decrypted: passwords, the keys of encrypted folders, and the others listed above")
	cmd.Flags().BoolVar(&secrets.forgetRevocations, "forget-revocations", false, "accept a snapshot that an earlier restore dropped, although revoked credentials may work again")
	cmd.Flags().BoolVar(&secrets.reviveAccess, "revive-access", false, "accept that roles, memberships and grants come back, and that later denials, changes to clauses and other restrictions are undone")
	cmd.Flags().BoolVar(&secrets.unencrypted, "unencrypted", false, "accept that nodes without a disk key store the snapshot of an encrypted node in plain text")
	return cmd
}

// backupSecrets holds the flags that control how a restore treats the secrets and access in a snapshot.
type backupSecrets struct {
	// file is the path of the sealing key of the cluster that saved the snapshot, and key is its content. forget
	// discards the secrets that cannot be decrypted.
	file   string
	key    []byte
	forget bool
	// forgetRevocations accepts that revoked credentials may work again.
	forgetRevocations bool
	// reviveAccess accepts that permissions come back, and unencrypted that nodes store the data in plain text.
	reviveAccess, unencrypted bool
	// identity is the age key that decrypts the snapshot file itself.
	identity identityFlag
}

func (s *backupSecrets) read() (err error) {
	if s.file != "" {
		s.key, err = cli.ReadSecret(s.file)
	}
	return err
}

// options returns the first chunk of an upload, without its data.
func (s *backupSecrets) options() *pb.SnapshotChunk {
	return &pb.SnapshotChunk{
		SealingKey: s.key, ForgetSecrets: s.forget, ForgetRevocations: s.forgetRevocations,
		ReviveAccess: s.reviveAccess, Unencrypted: s.unencrypted,
	}
}

// confirmRestore shows a preview and asks for confirmation. It fails if there is no terminal.
func confirmRestore(g *cli.Globals, cmd *cobra.Command, s snapshot, cluster string, preview restorePreview) error {
	in := cmd.InOrStdin()
	if !cli.IsTerminal(in) {
		return cli.Usage("restore replaces the state of cluster %s: confirm with --yes, because there is no terminal to prompt on", cluster)
	}
	// The preview can be long, so it comes before the lines that identify the snapshot.
	report := preview.printBeforePrompt(g, cmd)
	if report.GetRevivesAccess() && !preview.secrets.reviveAccess { // do not ask in vain
		return fault.Conflict.New("nothing was restored: review the access above, and add --revive-access to accept it")
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "This replaces the state of cluster %s by that of cluster %s at index %d, saved %s.\n",
		cluster, s.Cluster, s.Index, s.Time)
	if s.LastWrite != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "Its last write is from %s.\n", cli.TruncateTime(s.LastWrite))
	}
	return cli.Confirm(cmd.Context(), in, cmd.ErrOrStderr(), "nothing was restored")
}

func restoreSnapshot(ctx context.Context, c *client.Client, file *os.File, secrets *backupSecrets, notes io.Writer) (*pb.RestoreSnapshotResponse, error) {
	upload := snapshotUpload{open: pb.ClusterClient.RestoreSnapshot, options: secrets.options(), activity: "checks and restores", notes: notes, replacesState: true}
	return upload.sendToLeader(ctx, c, file, &secrets.identity)
}

type snapshotStream = grpc.ClientStreamingClient[pb.SnapshotChunk, pb.RestoreSnapshotResponse]

// snapshotUpload is a call that receives a snapshot: a restore, or its preview.
type snapshotUpload struct {
	open func(pb.ClusterClient, context.Context, ...grpc.CallOption) (snapshotStream, error)
	// options go with the first chunk.
	options *pb.SnapshotChunk
	// activity is the verb in the progress line, such as "checks". The line is written to notes.
	activity string
	notes    io.Writer
	// replacesState is false for a preview, whose outcome is never in doubt.
	replacesState bool
}

// sendToLeader uploads the file to the leader. A follower refuses the upload and names the leader, and the upload then
// restarts there. It follows up to three such redirects, because leadership may change meanwhile.
func (u snapshotUpload) sendToLeader(ctx context.Context, c *client.Client, file *os.File, identity *identityFlag) (*pb.RestoreSnapshotResponse, error) {
	const redirects = 3
	to := c.Cluster
	for attempt := 0; ; attempt++ {
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return nil, err
		}
		content, err := identity.open(file)
		if err != nil {
			return nil, err
		}
		answer, err := u.send(ctx, to, content)
		leader := leaderAddress(err)
		if leader == "" || attempt == redirects {
			if u.replacesState {
				err = hintRestore(err)
			}
			return answer, err
		}
		to = pb.NewClusterClient(c.Node(leader))
	}
}

func (u snapshotUpload) send(ctx context.Context, to pb.ClusterClient, file io.Reader) (*pb.RestoreSnapshotResponse, error) {
	// Cancelling aborts the stream if the file cannot be read.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := u.open(to, ctx)
	if err != nil {
		return nil, err
	}
	sent := &countingReader{Reader: file}
	stopProgress := showProgress(u.notes, sent, u.activity)
	defer stopProgress()
	if err := sendChunks(stream, sent, u.options); err != nil {
		return nil, err
	}
	return stream.CloseAndRecv()
}

// countingReader counts the bytes that are read through it.
type countingReader struct {
	io.Reader
	bytes atomic.Int64
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

// showProgress prints the bytes sent and the elapsed time every second, until end is called. It prints only to a
// terminal. The cluster sends no progress of its own: it responds only when it has finished.
func showProgress(notes io.Writer, sent *countingReader, activity string) (end func()) {
	if !cli.IsTerminal(notes) {
		return func() {}
	}
	began, stop, ended := time.Now(), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		shown := false
		for {
			select {
			case <-ticker.C:
				shown = true
				fmt.Fprintf(notes, "\r%d MiB sent; the cluster %s them (%s)", sent.bytes.Load()>>20, activity, time.Since(began).Round(time.Second))
			case <-stop:
				if shown {
					fmt.Fprintln(notes)
				}
				return
			}
		}
	}()
	return func() { close(stop); <-ended }
}

// sendChunks streams the file, with the options in the first chunk. If the node closes the stream early, sendChunks
// returns nil, and the caller gets the node's error from CloseAndRecv.
func sendChunks(stream snapshotStream, file io.Reader, options *pb.SnapshotChunk) error {
	next := proto.CloneOf(options)
	chunk := make([]byte, maxChunk)
	for {
		n, err := file.Read(chunk)
		if n > 0 {
			next.Data = chunk[:n]
			sendErr := stream.Send(next)
			if errors.Is(sendErr, io.EOF) {
				return nil
			}
			if sendErr != nil {
				return sendErr
			}
			next = &pb.SnapshotChunk{}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// leaderAddress returns the leader's address if err is a refusal that names the leader, and otherwise "".
func leaderAddress(err error) string {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.Unavailable {
		return ""
	}
	return f.Details["leader_address"]
}

func hintRestore(err error) error {
	if err != nil && fault.OutcomeOf(err) == fault.Unknown {
		return cli.WithHint(err, "the restore may have succeeded: check with acquired cluster hash, or restore the same file again")
	}
	return err
}
