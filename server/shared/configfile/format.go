package configfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
	"acquired/server/shared/usagejson"
)

// A format says which strings a value may be.
type format struct {
	// words are the keywords that it accepts, in any case.
	words []string
	// parse returns the canonical form of any other text. If it is nil, there is none.
	parse func(string) (string, error)
	// isNumber is set if the value may be a YAML number. It is read from its text, and never as a float.
	isNumber bool
	// pattern is a hint for editors, which parse need not follow exactly.
	pattern string
}

const (
	decimalPattern   = `^(0|[1-9][0-9]*)(\.[0-9]+)?$`
	countPattern     = `^(0|[1-9][0-9]*)$`
	quantityPattern  = `^((?:0|[1-9][0-9]*)(?:\.[0-9]+)?)(?: +(\S.*)|([A-Za-z]\D*))?$`
	timePattern      = `^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt ]`
	principalPattern = `^/(user|workload)/`
)

var (
	decimalSyntax  = regexp.MustCompile(decimalPattern)
	countSyntax    = regexp.MustCompile(countPattern)
	quantitySyntax = regexp.MustCompile(quantityPattern)
	// spacedDigits matches the rest of "1 000" or "1 000 GB", but not the unit of "5 1000 calls".
	spacedDigits = regexp.MustCompile(`^[0-9]{3}($|[^0-9])`)
)

var formats = map[string]*format{
	"text":              {parse: func(text string) (string, error) { return text, nil }},
	"name":              {parse: parseName},
	"range":             {parse: parseRange, isNumber: true},
	"fraction":          {parse: parseRange, isNumber: true},
	"count":             {parse: parseCount, isNumber: true, pattern: countPattern},
	"positive count":    {parse: parsePositiveCount, isNumber: true, pattern: countPattern},
	"amount":            {parse: parseAmount, isNumber: true, pattern: decimalPattern},
	"limit":             {parse: parseAmount, isNumber: true, pattern: decimalPattern, words: []string{Unlimited}},
	"factor":            {parse: parseFactor, isNumber: true},
	"quantity":          {parse: parseQuantity, isNumber: true, pattern: quantityPattern},
	"quota":             {parse: parseQuantity, isNumber: true, pattern: quantityPattern, words: []string{Unlimited, None}},
	"time":              {parse: parseTime, pattern: timePattern},
	"end":               {parse: parseTime, pattern: timePattern, words: []string{Never}},
	"account":           {parse: pathBelow(tree.Accounts), pattern: "^/account/"},
	"resource":          {parse: pathBelow(tree.Resources), pattern: "^/resource/"},
	"resource or none":  {parse: pathBelow(tree.Resources), pattern: "^/resource/", words: []string{None}},
	"resources":         {parse: pathBelow(tree.Resources), pattern: "^/resource/", words: []string{string(tree.Resources)}},
	"principal":         {parse: pathBelow(tree.Users, tree.Workloads), pattern: principalPattern},
	"principal or none": {parse: pathBelow(tree.Users, tree.Workloads), pattern: principalPattern, words: []string{None}},
	"role":              {parse: parseRole, pattern: "^/role/"},
	"subject":           {parse: parseSubject, pattern: "^/(role|user|workload|project)/", words: []string{Everyone}},
	"operation":         {words: operationNames()},
	"account kind":      {words: []string{"normal", "transient"}},
	"without price":     {words: []string{"free", "fail"}},
	"function":          {words: []string{"sum", "max", "gauge", "interval"}},
}

func operationNames() (names []string) {
	for _, operation := range command.Operations() {
		names = append(names, operation.String())
	}
	return names
}

// canonical returns the form in which two equal values have the same text.
func (f *format) canonical(text string) (string, error) {
	limit := maxTextBytes
	if f.isNumber {
		limit = maxNumberBytes
	}
	if len(text) > limit {
		return "", fmt.Errorf("the value is too long: it has %d bytes, and the limit is %d", len(text), limit)
	}
	if i := slices.IndexFunc(f.words, func(word string) bool { return strings.EqualFold(word, text) }); i >= 0 {
		return f.words[i], nil
	}
	if f.parse == nil {
		return "", fmt.Errorf("%s is not one of %s", fault.Quote(text), strings.Join(f.words, ", "))
	}
	parsed, err := f.parse(text)
	if err != nil && len(f.words) > 0 {
		return "", fmt.Errorf("%w (it can also be %s)", err, strings.Join(f.words, " or "))
	}
	return parsed, err
}

func parseName(text string) (string, error) {
	if text == "" {
		return "", errors.New("it must not be empty")
	}
	return text, nil
}

// parseRange leaves the syntax to the cluster, except for a number that YAML would read as octal.
func parseRange(text string) (string, error) {
	if len(text) > 1 && text[0] == '0' && strings.Trim(text, "0123456789") == "" {
		return "", fmt.Errorf("%s must not have a leading zero", fault.Quote(text))
	}
	return parseName(text)
}

func parseCount(text string) (string, error) {
	if _, err := strconv.ParseUint(text, 10, 64); err != nil || !countSyntax.MatchString(text) {
		return "", fmt.Errorf("%s is not a whole number below 2^64, written in digits without a leading zero", fault.Quote(text))
	}
	return text, nil
}

func parsePositiveCount(text string) (string, error) {
	if text == "0" {
		return "", errors.New("it must be at least 1")
	}
	return parseCount(text)
}

func parseAmount(text string) (string, error) {
	if err := checkDecimalMark(text); err != nil {
		return "", err
	}
	if !decimalSyntax.MatchString(text) {
		return "", fmt.Errorf("%s is not a number such as 1200.50, without a sign, separators, a leading zero or a unit", fault.Quote(text))
	}
	return Amount(text), nil
}

func checkDecimalMark(text string) error {
	if pricing.CheckDecimalMark(text) != nil {
		return fmt.Errorf("%s can be read in two ways: write thousands without a separator, and decimals after a point without a last 0", fault.Quote(text))
	}
	return nil
}

func parseFactor(text string) (string, error) {
	digits, isNegative := strings.CutPrefix(text, "-")
	amount, err := parseAmount(digits)
	if isNegative && amount != "0" {
		amount = "-" + amount
	}
	return amount, err
}

// parseQuantity reads a number with an optional unit. What the unit means depends on the resource or the metric.
func parseQuantity(text string) (string, error) {
	if err := checkDecimalMark(text); err != nil {
		return "", err
	}
	parts := quantitySyntax.FindStringSubmatch(text)
	if parts == nil || spacedDigits.MatchString(parts[2]) {
		return "", fmt.Errorf("%s is not a quantity such as 64 or 1.5 TiB, without separators or a leading zero", fault.Quote(text))
	}
	return strings.TrimSpace(Amount(parts[1]) + " " + parts[2] + parts[3]), nil
}

// IsQuantity reports whether a text is a number with an optional unit, in its canonical form.
func IsQuantity(text string) bool {
	canonical, err := parseQuantity(text)
	return err == nil && canonical == text
}

func parseTime(text string) (string, error) {
	at, ok := usagejson.ParseTimestamp(text)
	if !ok {
		return "", fmt.Errorf("%s is not a time with a UTC offset, such as 2027-01-31T00:00:00Z", fault.Quote(text))
	}
	if year := at.UTC().Year(); year < 1970 || year > 2261 || at.UnixNano() <= 0 {
		return "", fmt.Errorf("%s must be after 1970 and before 2262", fault.Quote(text))
	}
	return Time(at.UnixNano()), nil
}

// pathBelow returns a parser of the paths below some top-level directories.
func pathBelow(tops ...path.Path) func(string) (string, error) {
	return func(text string) (string, error) {
		p, err := path.Parse(text)
		isBelow := func(top path.Path) bool { return p != top && top.Covers(p) }
		if err == nil && slices.ContainsFunc(tops, isBelow) {
			return string(p), nil
		}
		if err != nil && strings.HasPrefix(text, "/") {
			return "", err
		}
		names := make([]string, len(tops))
		for i, top := range tops {
			names[i] = string(top)
		}
		return "", fmt.Errorf("%s is not a full path below %s", fault.Quote(text), strings.Join(names, " or "))
	}
}

func parseRole(text string) (string, error) {
	role, err := pathBelow(tree.Roles)(text)
	if err == nil && tree.ProjectRoles.Covers(path.Path(role)) {
		return "", fmt.Errorf("%s is a role in a project: list the members of that project instead", role)
	}
	return role, err
}

func parseSubject(text string) (string, error) {
	subject, err := pathBelow(tree.Roles, tree.Users, tree.Workloads, tree.Projects)(text)
	return Subject(subject), err
}

// Subject returns the canonical form of a grant's subject, in which a project stands for the role of its members.
func Subject(name string) string {
	if p := path.Path(name); tree.ProjectRoles.Covers(p) && p.Base() == tree.MemberRole {
		return string(tree.ProjectOf(p))
	}
	return name
}

// Amount returns the canonical form of a decimal number. It returns a word unchanged.
func Amount(text string) string {
	if !strings.Contains(text, ".") {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// Time returns the canonical form of a time in nanoseconds since 1970, or Never for 0.
func Time(nanos int64) string {
	if nanos == 0 {
		return Never
	}
	return time.Unix(0, nanos).UTC().Format(time.RFC3339Nano)
}

// Nanos is the inverse of Time. It also returns 0 for a time that is omitted.
func Nanos(canonical string) int64 {
	at, err := time.Parse(time.RFC3339Nano, canonical)
	if err != nil {
		return 0
	}
	return at.UnixNano()
}

// Count returns the canonical form of a whole number.
func Count(n uint64) string { return strconv.FormatUint(n, 10) }

// Number is the inverse of Count. It returns 0 for a number that is omitted.
func Number(canonical string) uint64 {
	n, _ := strconv.ParseUint(canonical, 10, 64)
	return n
}
