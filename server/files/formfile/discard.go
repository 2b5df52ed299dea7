package formfile

import (
	"io"
	"net/http"
	"time"
)

const (
	// maxDiscardTime limits how long the rest of a form is read, and discardStallTimeout how long one piece may take.
	maxDiscardTime      = 10 * time.Minute
	discardStallTimeout = time.Minute
	discardPieceBytes   = 32 << 10
)

// Discard reads the rest of a form's body. Call it before answering a refused upload: a browser that is still sending
// does not read the answer, and reports that the connection was reset.
func Discard(w http.ResponseWriter, body io.Reader) {
	control := http.NewResponseController(w)
	for start := time.Now(); time.Since(start) < maxDiscardTime; {
		// A failure to set a deadline leaves the earlier one in force.
		deadline := time.Now().Add(discardStallTimeout)
		_ = control.SetReadDeadline(deadline)
		_ = control.SetWriteDeadline(deadline)
		if _, err := io.CopyN(io.Discard, body, discardPieceBytes); err != nil {
			return
		}
	}
}
