package released

import (
	"path/filepath"
	"strings"
)

// corrected returns a recorded answer as an upgraded cluster gives it, where a later format has corrected a result.
func corrected(session string, e exchange) string {
	release := filepath.Base(filepath.Dir(session))
	inGoOn := filepath.Base(session) == goOnFile
	switch {
	case e.command == checkDisabledUser && !strings.Contains(e.answer, "status 1\n"):
		return strings.ReplaceAll(e.answer, "true", "false") + "status 1\n" + `{"error":{"kind":"denied"}}` + "\n"
	case hasPartialRefund(session) && inGoOn && (e.command == undoImport || e.command == rollUpLab):
		return afterUndoneRefund(e.answer)
	case release == "format3":
		return leftWithoutAllowance.Replace(e.answer)
	case release == "format4":
		return creditStaysWithItsItem.Replace(e.answer)
	case release == "format5" && inGoOn && e.command == settleLateSale:
		return `{"settled": 0, "due": 0}`
	case release == "format5" && inGoOn && e.command == voidSharedRecord:
		return oddCentOfRefund.Replace(e.answer)
	}
	return e.answer
}

const (
	// Some releases wrongly allowed a disabled user.
	checkDisabledUser = "acquired acl check View / --principal /user/left -o json"
	// Format 5 collected the cost of an expired sale here. From format 6, it is paid when it finishes.
	settleLateSale = "acquired usage settle /project/pulsar -o json"

	voidSharedRecord = "acquired usage void /resource/lab --id comet-6 --reason 'booked but not used' -o json"
)

var (
	// Format 3 did not count the 18.00 that the connector had reserved ahead as left, although its slurm balance did.
	leftWithoutAllowance = strings.NewReplacer(
		`"reserved": "21.75"`, `"reserved": "3.75"`, `"left": "1076.45"`, `"left": "1094.45"`, `"left": "1086.45"`, `"left": "1104.45"`)
	// From format 5, a credit stays with its records. One of 12.34 covers comet-7, which was counted last, and 6.09
	// of comet-6, whose void refunds that much less.
	creditStaysWithItsItem = strings.NewReplacer(`"8388.83"`, `"8382.74"`, `"8384.33"`, `"8378.24"`)
	// From format 6, the shares of 70% and 30% even out an odd cent. The refund is 63.91 as before.
	oddCentOfRefund = strings.NewReplacer(`"-44.73"`, `"-44.74"`, `"-19.18"`, `"-19.17"`)
)
