package cli

import (
	"cmp"
	"fmt"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// This file describes the prepaid term of a drive, for the verbs that can start one.

// DescribePrepaid returns a phrase such as "reserved 9.00 USD from /account/grant for 2.0 TiB until ...", or "" for a
// drive without a term.
func DescribePrepaid(d *pb.DriveInfo) string {
	s := d.GetSettings()
	if s.GetPaidUntilUnixNanos() == 0 {
		return ""
	}
	payer := cmp.Or(s.Payer, "the funds of "+d.Project)
	until := time.Unix(0, s.PaidUntilUnixNanos).UTC().Format(time.RFC3339)
	return fmt.Sprintf("reserved %s %s from %s for %s until %s", d.ReservedAmount, d.Asset, payer, textfile.FormatSize(s.GetSizeBytes()), until)
}
