package identity

import (
	"strings"
	"testing"

	"rsc.io/qr"
)

func TestQRCodeHasEverySquareAndAMargin(t *testing.T) {
	code, err := qr.Encode("otpauth://totp/acquired:rosa?issuer=acquired&secret=JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP", qr.L)
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	upper := strings.NewReplacer("█", "#", "▀", "#", "▄", " ")
	lower := strings.NewReplacer("█", "#", "▀", " ", "▄", "#")
	for line := range strings.Lines(drawQRCode(code)) {
		line = line[len(blackOnWhite) : len(line)-len(resetColours+"\n")]
		rows = append(rows, upper.Replace(line), lower.Replace(line))
	}
	const margin = 4 // as the standard requires
	size := code.Size + 2*margin
	if len(rows) < size || len(rows[0]) != size {
		t.Fatalf("got %d rows of %d squares, want %d", len(rows), len(rows[0]), size)
	}
	for y, row := range rows {
		for x, square := range row {
			if got, want := square == '#', code.Black(x-margin, y-margin); got != want {
				t.Fatalf("square %d of row %d is black: got %t, want %t", x, y, got, want)
			}
		}
	}
}
