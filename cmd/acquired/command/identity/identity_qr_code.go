package identity

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
	"rsc.io/qr"

	pb "acquired/proto/acquired/v1"
)

const (
	// qrMargin is the blank border that scanners need, in squares.
	qrMargin = 4
	// blackOnWhite overrides the terminal's theme, because some scanners cannot read an inverted code.
	blackOnWhite = "\x1b[38;5;16;48;5;231m"
	resetColours = "\x1b[0m"
)

// showTOTPSecret prints the secret as text, and at a terminal also as a QR code.
func showTOTPSecret(w io.Writer, codes *pb.NewCodesResponse) error {
	fmt.Fprintf(w, "Add this secret to an authenticator app (TOTP):\n  %s\n", codes.Secret)
	if file, ok := w.(*os.File); !ok || !term.IsTerminal(int(file.Fd())) {
		return nil
	}
	code, err := qr.Encode(codes.Address, qr.L) // the smallest code, so that it fits in 24 lines
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "Or scan this QR code with the app:\n%s", drawQRCode(code))
	return err
}

// drawQRCode draws two rows of squares in each line, because a character is twice as high as it is wide.
func drawQRCode(code *qr.Code) string {
	var drawing strings.Builder
	for y := -qrMargin; y < code.Size+qrMargin; y += 2 {
		drawing.WriteString(blackOnWhite)
		for x := -qrMargin; x < code.Size+qrMargin; x++ {
			drawing.WriteRune(halfBlocks(code.Black(x, y), code.Black(x, y+1)))
		}
		drawing.WriteString(resetColours + "\n")
	}
	return drawing.String()
}

func halfBlocks(upper, lower bool) rune {
	switch {
	case upper && lower:
		return '█'
	case upper:
		return '▀'
	case lower:
		return '▄'
	}
	return ' '
}
