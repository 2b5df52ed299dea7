package console

import (
	"cmp"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// driveSizeKind is a number of bytes, typed with a unit.
var driveSizeKind = &kind{
	read: func(_ *visit, _ values, typed string) (string, error) {
		bytes, err := unit.Bytes.Parse(typed)
		return strconv.FormatUint(bytes, 10), err
	},
}

// prepayInputs returns the inputs of a form that can prepay a drive, after the one for its path.
func prepayInputs(path input, optional bool) []input {
	return []input{
		path,
		{field: "settings.size_bytes", label: "Fixed size", help: "Such as 2 TiB. It is billed in full, and prepaying requires it.", kind: driveSizeKind, optional: true},
		{field: "settings.paid_until_unix_nanos", label: "Last prepaid day", help: "In UTC. Reserves the whole term at today's price.", inclusive: true, optional: optional},
		{field: "settings.payer", label: "Prepay from account", help: "Without one, the project's funds pay.", under: "/account", optional: true},
	}
}

// confirmPrepayment is the answer of those forms.
func confirmPrepayment(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	return describePrepayment(res.(*pb.DriveResponse).Drive), nil
}

// describePrepayment returns "" for a drive without a prepaid term.
func describePrepayment(d *pb.DriveInfo) string {
	s := d.GetSettings()
	if s.GetPaidUntilUnixNanos() == 0 {
		return ""
	}
	return fmt.Sprintf("%s is prepaid for %s until %s. The term costs %s, and %s is reserved from %s.",
		d.Path, textfile.FormatSize(s.GetSizeBytes()), timeText(s.PaidUntilUnixNanos),
		unit.Amount(d.PrepaidAmount, d.Asset), unit.Amount(d.ReservedAmount, d.Asset), cmp.Or(s.Payer, "the project's funds"))
}

// Prepayment describes the drive's prepaid term, if it has one.
func (p folderPage) Prepayment() string { return describePrepayment(p.Drive) }
