package journal

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
)

// These match the names that the ledger accepts.
var (
	assetCode   = argtype.LazyRegexp(fmt.Sprintf(`^[A-Z][A-Z0-9-]{0,%d}$`, ledger.MaxAssetCode-1))
	stepID      = argtype.LazyRegexp(fmt.Sprintf(`^[A-Za-z0-9._~:/@#+-]{1,%d}$`, ledger.MaxTransferID))
	metadataKey = argtype.LazyRegexp(fmt.Sprintf(`^[a-z0-9._-]{1,%d}$`, ledger.MaxMetadataKey))
)

func (l *assetLine) check() error {
	if err := checkAsset("code", l.Code); err != nil {
		return err
	}
	if l.Scale > ledger.MaxScale {
		return fmt.Errorf("scale: must be 0 to %d, not %d", ledger.MaxScale, l.Scale)
	}
	return nil
}

func (l *accountLine) check() error {
	return firstError(
		checkAccount("path", l.Path),
		checkAsset("asset", l.Asset),
		checkOneOf("kind", l.Kind, "", "normal", "ephemeral", "transient"),
		checkOneOf("state", l.State, "", "open", "frozen", "closed", "gone"),
		checkLimit("overdraft", l.Overdraft, ledger.Unlimited),
		checkLimit("ceiling", l.Ceiling, ""),
		checkLimit("daily_limit", l.DailyLimit, ""),
		checkPrincipal("owner", l.Owner),
		checkMetadata(l.Metadata),
	)
}

func (l *holdLine) check() error {
	if l.Debit == l.Credit {
		return fmt.Errorf("credit: must differ from the debit account, but both are %q", shortened(l.Credit))
	}
	return firstError(
		checkID("id", l.ID),
		checkAccount("debit", l.Debit),
		checkAccount("credit", l.Credit),
		checkAsset("asset", l.Asset),
		checkPositive("remaining", l.Remaining),
		checkPrincipal("delegate", l.Delegate),
		checkReference("document", l.Document),
		checkText("description", l.Description, ledger.MaxDescription),
	)
}

// documentWord matches the kind or state of a document.
var documentWord = argtype.LazyRegexp(`^[a-z]{1,32}$`)

func (l *documentLine) check() error {
	for _, f := range []struct{ name, value string }{{"kind", l.Kind}, {"state", l.State}} {
		if !documentWord().MatchString(f.value) {
			return fmt.Errorf("%s: %q must be 1 to 32 letters a-z", f.name, shortened(f.value))
		}
	}
	if sum := sha256.Sum256([]byte(l.Text)); hex.EncodeToString(sum[:]) != l.Hash {
		return fmt.Errorf("hash: does not match the SHA-256 of the text")
	}
	return checkID("id", l.ID)
}

func (l *entryLine) check() error {
	if _, known := posting[l.Kind]; !known {
		return fmt.Errorf("kind: %q is not a kind of journal entry", shortened(l.Kind))
	}
	if l.Index == 0 {
		return fmt.Errorf("index: is required, and must not be 0")
	}
	if l.Debit == l.Credit {
		return fmt.Errorf("credit: must differ from the debit account, but both are %q", shortened(l.Credit))
	}
	return firstError(
		checkID("id", l.ID),
		checkAccount("debit", l.Debit),
		checkAccount("credit", l.Credit),
		checkAsset("asset", l.Asset),
		checkAmount("amount", l.Amount),
		checkReference("hold", l.Hold),
		checkReference("document", l.Document),
		checkReference("of", l.Of),
		checkText("description", l.Description, ledger.MaxDescription),
	)
}

// firstError returns the first error that is not nil.
func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func checkAsset(field, code string) error {
	if !assetCode().MatchString(code) {
		return fmt.Errorf("%s: %q must be 1 to %d characters of A-Z, 0-9 and -, starting with a letter", field, shortened(code), ledger.MaxAssetCode)
	}
	return nil
}

func checkID(field, id string) error {
	if !stepID().MatchString(id) {
		return fmt.Errorf("%s: %q must be 1 to %d characters of A-Z a-z 0-9 and ._~:/@+-", field, shortened(id), ledger.MaxTransferID)
	}
	return nil
}

func checkReference(field, id string) error {
	if id == "" {
		return nil
	}
	return checkID(field, id)
}

// checkAccount accepts only the canonical spelling of an account's path, because accounts are compared by
// path.
func checkAccount(field, account string) error {
	p, err := path.Parse(account)
	if err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	if !ledger.Accounts.Covers(p) || p == ledger.Accounts || string(p) != account {
		return fmt.Errorf("%s: %q must be a path below %s", field, shortened(account), ledger.Accounts)
	}
	return nil
}

func checkPrincipal(field, principal string) error {
	if principal == "" {
		return nil
	}
	if _, err := identity.ParsePrincipal(principal); err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	return nil
}

func checkAmount(field, amount string) error {
	scale := ScaleOf(amount)
	if scale > ledger.MaxScale {
		return fmt.Errorf("%s: %q has more than %d digits after the point", field, shortened(amount), ledger.MaxScale)
	}
	if _, err := money.Parse(amount, uint8(scale)); err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	return nil
}

// checkPositive accepts an amount above 0.
func checkPositive(field, amount string) error {
	if err := checkAmount(field, amount); err != nil {
		return err
	}
	if strings.Trim(amount, "0.") == "" {
		return fmt.Errorf("%s: must be above 0, not %s", field, shortened(amount))
	}
	return nil
}

// checkLimit accepts an amount, an empty string, or the given word.
func checkLimit(field, limit, word string) error {
	if limit == "" || limit == word {
		return nil
	}
	return checkAmount(field, limit)
}

func checkOneOf(field, value string, allowed ...string) error {
	for _, one := range allowed {
		if value == one {
			return nil
		}
	}
	return fmt.Errorf("%s: must be one of %q, not %q", field, allowed[1:], shortened(value))
}

func checkMetadataKey(key string) error {
	if !metadataKey().MatchString(key) {
		return fmt.Errorf("metadata: key %q must be 1 to %d characters of a-z 0-9 and ._-", shortened(key), ledger.MaxMetadataKey)
	}
	return nil
}

func checkMetadata(metadata map[string]string) error {
	if len(metadata) > ledger.MaxMetadata {
		return fmt.Errorf("metadata: too many keys: %d given, and the limit is %d", len(metadata), ledger.MaxMetadata)
	}
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		if err := selector.CheckKey(selector.PrefixFormat, key, checkMetadataKey); err != nil {
			return err
		}
		if err := checkText("metadata "+key, metadata[key], ledger.MaxMetadataValue); err != nil {
			return err
		}
	}
	return nil
}

func checkText(field, text string, most int) error {
	if len(text) > most {
		return fmt.Errorf("%s: too long: it has %d bytes, and the limit is %d", field, len(text), most)
	}
	if strings.ContainsFunc(text, unicode.IsControl) {
		return fmt.Errorf("%s: %q has a control character", field, shortened(text))
	}
	return nil
}

// parseTime is the inverse of formatTime.
func parseTime(field, text string) (int64, error) {
	instant, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return 0, fmt.Errorf("%s: %q is not a time such as 2026-11-22T15:04:05.123456789Z", field, shortened(text))
	}
	nanos := instant.UnixNano()
	if !time.Unix(0, nanos).Equal(instant) {
		return 0, fmt.Errorf("%s: time %s is out of range", field, shortened(text))
	}
	if nanos < 0 {
		return 0, fmt.Errorf("%s: %s is before 1970", field, shortened(text))
	}
	return nanos, nil
}
