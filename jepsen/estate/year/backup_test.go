package year

import (
	"errors"
	"path/filepath"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"

	"acquired/jepsen/internal/testutil"
)

// backUp follows docs/start/set-up-a-centre.md, and downloads the first scheduled backup.
func (y *year) backUp() {
	y.t.Log("a scheduled backup is saved")
	identity := testutil.Must(age.GenerateX25519Identity())
	y.write("backup.key", identity.String())
	y.run("acquired acl create /role/backup")
	y.run("acquired acl clause / --op Backup --to /role/backup")
	y.run("acquired identity create /workload/backup --role /role/backup")
	y.run("acquired identity certificate /workload/backup --files %s --context-file backup.context", y.cluster.Dir)
	stop := y.start("acquired --context backup.context cluster backup s3://backups/centre --s3 %s --key-file s3.key --recipient %s --every 1h",
		y.Store.Getenv("S3"), identity.Recipient())
	poll.Await(y.t, func() error {
		for object := range y.S3.ListObjectsIter(y.t.Context(), "backups", minio.ListObjectsOptions{Prefix: "centre/acquired-"}) {
			return y.S3.FGetObject(y.t.Context(), "backups", object.Key, y.path("backup.tar.age"), minio.GetObjectOptions{})
		}
		return errors.New("there is no backup")
	})
	stop()
	y.backedUp = time.Now()
	y.run("acquired cluster snapshot inspect backup.tar.age --identity backup.key")
}

const restore = "acquired cluster snapshot restore backup.tar.age --identity backup.key --sealing-key %s --yes"

func (s *site) sealingKey() string {
	return filepath.Join(s.cluster.Node("node1").Folder(), "sealing.key")
}

// rehearseRestore follows docs/operate/backups.md while the centre is in use. The copy has the same books and
// files, and acts on neither the store, the directory nor Slurm.
func (y *year) rehearseRestore(data driveContent) {
	y.t.Log("a drill restores it beside the running cluster")
	drill := *y.site
	drill.startCluster("node1")
	defer drill.killNodes()
	drill.run(restore+" --drill", y.sealingKey())
	drill.run("acquired ledger verify")
	drill.run("acquired usage verify")
	drill.wantOutput(`^Checked 3 objects: 0 damaged, 0 unknown`, "acquired drive scrub --read")
	for n := 1; n <= y.months; n++ {
		const statement = "acquired usage statement /project/biology --month %s -o csv"
		y.wantEqual("a statement in the drill", drill.run(statement, monthOf(y.month(n))), y.run(statement, monthOf(y.month(n))))
	}
	drill.login("rosa")
	drill.wantFiles(data)

	drill.wantRefused("drill", "acquired --context rosa drive put ca.pem /drive/physics/data")
	drill.wantRefused("drill", "acquired identity source sync uni")
	drill.wantRefused("drill", "acquired slurm run /resource/hpc --once")
	drill.wantRefused("drill", "acquired slurm release /resource/hpc")
	y.awaitBlock("news", "chemistry")
}

// workAfterBackup shows that the drill has left the centre working. The backup has none of this work.
func (y *year) workAfterBackup(refunded slurmJob) {
	y.upload("notes.txt", "newer than the backup")
	y.awaitCharge(y.runJob("games", "physics"))
	y.refund(refunded)
	y.books.charge(refunded.bill(), -refunded.billingSeconds)
}

// rebuildFromBackup follows docs/runbooks/restore-a-backup.md after all nodes are lost.
func (y *year) rebuildFromBackup() {
	y.t.Log("the cluster is lost, and rebuilt from the backup")
	sealingKey := y.sealingKey()
	y.startCluster(threeNodes...)
	y.run(restore, sealingKey)
	y.run("acquired cluster resume --take-over")
	y.run("acquired identity source sync uni")
	y.cluster.WantSameHash(y.nodes...)
	y.wantNamesakesApart()
}

// recoverLostWork has the connector charge its job again, and the staff repeat the refund and salvage the file.
func (y *year) recoverLostWork(refunded slurmJob) {
	y.t.Log("the work since the backup is recovered")
	poll.Await(y.t, func() error { // the backup has the lease of the lost connector
		_, err := testutil.Try(y.command("acquired slurm run /resource/hpc --once"))
		return err
	})
	y.login("omar")
	y.refund(refunded)
	y.run("acquired drive salvage")
	y.wantEqual("the salvaged file", y.run("acquired drive get /drive/physics/data/salvaged/notes.txt -"), "newer than the backup")
}
