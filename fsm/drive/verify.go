package drive

import (
	"fmt"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// Verify recomputes the counters of a drive, and checks that every version has a live object.
var Verify = command.Exhaustive(command.DefineQuery(&Commands, "drive.verify", needsOnDrive[*pb.DrivePathRequest](command.Admin), verify))

const maxProblems = 100

// verifier collects the problems that Verify finds in one drive.
type verifier struct {
	r   kv.Reader
	res *pb.VerifyDriveResponse
}

func (v verifier) report(format string, args ...any) {
	if len(v.res.Problems) < maxProblems {
		v.res.Problems = append(v.res.Problems, fmt.Sprintf(format, args...))
	}
}

func (v verifier) compare(what string, recorded, counted tally) {
	if !recorded.equal(counted) {
		v.report("%s: the stored counters are %+v, but recounting gives %+v", what, recorded, counted)
	}
}

func verify(r *command.ReadView, req *pb.DrivePathRequest) (*pb.VerifyDriveResponse, error) {
	d, err := findDrive(r, req.Path)
	if err != nil {
		return nil, err
	}
	v := verifier{r, &pb.VerifyDriveResponse{}}
	v.res.Files = v.checkItem(string(d.path)+"/", mustItem(r, d.root)).files
	v.checkItem("trash/", mustItem(r, d.trash))
	var incoming tally
	var open uint64
	for upload := range uploadsByDrive.Scan(r, d.root, nil, false) {
		incoming = incoming.plus(storageTally(upload.Tier, upload.Size))
		if upload.moves == none {
			open++
		}
	}
	v.compare("uploads", d.incoming, incoming)
	need, _ := d.neededClaims(r)
	v.compare("claims", d.claimed, need)
	shared := len(firstN(sharesByDrive.Scan(r, d.root, nil, false), maxShares+1))
	if open != d.uploads || uint64(shared) != d.shares {
		v.report("the drive's counters show %d uploads and %d shares, but it has %d uploads and %d shares", d.uploads, d.shares, open, shared)
	}
	return v.res, nil
}

// checkItem verifies an item and its descendants, and returns their recomputed tally.
func (v verifier) checkItem(path string, it item) (sum tally) {
	if it.folder {
		if it.parent != none {
			sum.rows = 1
		}
		for child := range children(v.r, it.id, "") {
			sum = sum.plus(v.checkItem(path+child.name, child))
		}
	} else {
		if recorded, _ := versions.Get(v.r, it.current.id); recorded != it.current {
			v.report("%s: the file's entry for version %s does not match the stored version record", path, it.current.id)
		}
		sum = v.checkVersion(path, it.current).plus(tally{files: 1, bytes: it.current.size})
		for older := range olderVersionsOf(v.r, it.id, none) {
			sum = sum.plus(v.checkVersion(path, mustVersion(v.r, older.version)))
		}
	}
	v.compare(path, it.tally, sum)
	return sum
}

func (v verifier) checkVersion(path string, ver version) tally {
	v.res.Versions++
	o, _ := objects.Get(v.r, kv.Uint64Key(ver.object))
	switch {
	case o.State != Live || o.Tier != ver.tier || o.Size != ver.size || o.SHA256 != ver.sha256:
		v.report("%s: the stored object of version %s is missing or does not match", path, ver.id)
	case o.Damage != "":
		v.report("%s: version %s is damaged: %s", path, ver.id, o.Damage)
	}
	return storageTally(ver.tier, ver.size)
}
