package year

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"acquired/jepsen/internal/testutil"
)

// storagePlan is for a tier, with the price of a GiB for 30 days. The drive has 100 GiB.
const storagePlan = `resource: /resource/storage/%s
name: storage
metrics: [{name: storage, function: sum, per: 2783138807808000000, prices: {EUR: %s}}]
revenue: [/account/centre/revenue/storage]
without_price: fail
`

// A storagePrice is what the drive costs in 30 days, from when it is in a tier.
type storagePrice struct {
	from  time.Time
	cents int64
}

// driveContent is what the manager has stored.
type driveContent struct {
	spectra string
	// draft is the version of spectra.dat before that.
	draft string
	// link is the path of a public link to spectra.dat.
	link string
}

// addStore registers a bucket as a tier with a price.
func (y *year) addStore(name, bucket, tier string, centsPerGiB int64) {
	y.run("acquired drive store put %s --s3 %s --bucket %s --key-file s3.key --tier %s", name, y.Store.Getenv("S3"), bucket, tier)
	y.run("acquired drive create /drive/biology/%s --tier %[1]s", tier) // the first drive creates the tier's resource
	y.write("storage.yaml", fmt.Sprintf(storagePlan, tier, amount(centsPerGiB)))
	y.run("acquired price put storage.yaml")
}

// storeData follows docs/use/storage.md. The manager fills a drive that her grant pays for.
func (y *year) storeData() driveContent {
	y.t.Log("data goes to S3")
	y.write("s3.key", y.S3Key)
	y.run("acquired ledger create-asset EUR --scale 2")
	y.run("acquired ledger open-account /account/centre/revenue/storage --asset EUR")
	y.run("acquired ledger open-account /account/grant --asset EUR --overdraft 1000")
	y.addStore("main", "drives", "standard", 2)
	y.run("acquired project payer set /project/physics --account /account/grant --resource /resource/storage")
	y.login("rosa")
	y.run("acquired --context rosa drive create /drive/physics/data --size 100GiB")
	y.storage = append(y.storage, storagePrice{y.lastChangeOf("/drive/physics/data"), 100 * 2})

	spectra := make([]byte, 20<<20)
	testutil.Must(rand.NewChaCha8([32]byte{}).Read(spectra))
	data := driveContent{spectra: string(spectra)}
	y.upload("spectra.dat", "a draft")
	data.draft = query[struct{ Files []struct{ Version string } }](y.site, "acquired drive versions /drive/physics/data/spectra.dat").Files[0].Version
	y.upload("spectra.dat", data.spectra)
	y.upload("removed.txt", "removed by mistake")
	y.run("acquired --context rosa drive rm /drive/physics/data/removed.txt")
	data.link = testutil.Must(url.Parse(strings.TrimSpace(y.run("acquired --context rosa drive link /drive/physics/data/spectra.dat")))).Path
	return data
}

func (y *year) upload(name, content string) {
	y.t.Helper()
	y.write(name, content)
	y.run("acquired --context rosa drive put %s /drive/physics/data", name)
}

// lastChangeOf returns the time of the newest audit line of a path.
func (y *year) lastChangeOf(path string) time.Time {
	return query[struct{ Lines []auditLine }](y.site, "acquired audit --path %s --newest-first --limit 1", path).Lines[0].Time
}

// wantFiles has the manager read both versions of her file.
func (s *site) wantFiles(data driveContent) {
	s.t.Helper()
	if s.run("acquired --context rosa drive get /drive/physics/data/spectra.dat -") != data.spectra {
		s.t.Error("spectra.dat has changed")
	}
	s.wantEqual("the older version", s.run("acquired --context rosa drive get /drive/physics/data/spectra.dat - --version %s", data.draft), "a draft")
}

// drainStore follows "Retire a store" in docs/connect/buckets.md. The new tier has another price.
func (y *year) drainStore(data driveContent) {
	y.t.Log("the store is drained into a new one")
	testutil.NoError(y.t, y.S3.MakeBucket(y.t.Context(), "new-drives", minio.MakeBucketOptions{}))
	y.addStore("vault", "new-drives", "fast", 3)
	const drain = "acquired --context omar drive store drain main --to fast"
	y.run(drain)
	y.storage = append(y.storage, storagePrice{y.lastChangeOf("/drive/physics/data"), 100 * 3})
	poll.Await(y.t, func() error {
		y.wantFiles(data)
		if left := y.run(drain); !strings.Contains(left, "No files are left") {
			return fmt.Errorf("the drain says %s", left)
		}
		return nil
	})
	y.run("acquired --context omar drive store garbage main --free")
	poll.Await(y.t, func() error {
		_, err := testutil.Try(y.command("acquired --context omar drive store rm main"))
		return err
	})
	for object := range y.S3.ListObjectsIter(y.t.Context(), "drives", minio.ListObjectsOptions{Recursive: true}) {
		if object.Key != "acquired.json" {
			y.t.Errorf("the drained bucket still has %s (%v)", object.Key, object.Err)
		}
	}

	y.wantFiles(data)
	y.run("acquired --context rosa drive restore /drive/physics/data/removed.txt")
	y.wantEqual("the file from the trash", y.run("acquired --context rosa drive get /drive/physics/data/removed.txt -"), "removed by mistake")
	if visitor := (&http.Client{Timeout: patience}); body(visitor.Get(y.webAddress()+data.link)) != data.spectra {
		y.t.Error("the public link no longer leads to spectra.dat")
	}
}

// storageCost returns the cents that the drive has cost up to the last midnight. Each month of each tier is rounded down.
func (y *year) storageCost() (cents int64) {
	for i, price := range y.storage {
		until := y.now.Truncate(24 * time.Hour)
		if i+1 < len(y.storage) {
			until = y.storage[i+1].from
		}
		for from := price.from.UTC(); from.Before(until); {
			to := time.Date(from.Year(), from.Month()+1, 1, 0, 0, 0, 0, time.UTC)
			if to.After(until) {
				to = until
			}
			cents += to.Sub(from).Milliseconds() * price.cents / (30 * 24 * time.Hour).Milliseconds()
			from = to
		}
	}
	return cents
}

// awaitStorageBills waits until the drives have reported, which they do after midnight, and returns the cents paid.
func (y *year) awaitStorageBills() int64 {
	cents := y.storageCost()
	poll.Await(y.t, func() error {
		y.run("acquired usage settle /project/physics")
		if got := query[struct{ Balance string }](y.site, "acquired ledger balance /account/grant").Balance; got != amount(-cents) {
			return fmt.Errorf("the grant has %s EUR, want %s", got, amount(-cents))
		}
		return nil
	})
	return cents
}
