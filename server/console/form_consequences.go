package console

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"

	"google.golang.org/protobuf/proto"
)

// Some forms are harmless with most values and drastic with others, such as a project's form with a new manager. Such a
// form comes back once with the consequences, and makes its call when it is submitted again with the same values.

// confirmedInput is the hidden input that holds form.Confirmed.
const confirmedInput = "confirmed"

// showConsequences shows the form again if its request has consequences that the user has not seen, and reports whether
// it did.
func (f *form) showConsequences(v *visit, req proto.Message) (shown bool, err error) {
	if f.consequences == nil {
		return false, nil
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
	if err != nil {
		return false, err
	}
	sum := sha256.Sum256(encoded)
	digest := hex.EncodeToString(sum[:])
	if v.PostFormValue(confirmedInput) == digest {
		return false, nil
	}
	consequences, err := f.consequences(v, req)
	if isHidden(err) { // the call is then refused too, and says why
		return false, nil
	}
	if err != nil || len(consequences) == 0 {
		return false, err
	}
	f.Consequences, f.Confirmed, f.button = consequences, digest, "Confirm"
	f.Hint = "Nothing has been changed yet. Read what this does, and press Confirm."
	return true, f.show(v, http.StatusOK)
}
