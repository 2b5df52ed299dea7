package released

import (
	"strings"
	"testing"
)

// underRulesOfFormat5 returns an answer of format 4 with the amounts that the payment rules of format 5 change.
func (x terminal) underRulesOfFormat5(t *testing.T, answer string) string {
	t.Helper()
	if x.withoutDirectory { // only a new cluster runs write.session at format 5
		answer = creditStaysWithItsItem.Replace(answer)
		answer = oddCentOfCredit.Replace(answer)
		return debtPaidAndRefunded.Replace(answer)
	}
	changed := convertedCreditStaysWithItsItem.Replace(answer)
	if changed != answer && x.format(t) >= 5 {
		return changed
	}
	return answer
}

var (
	// A credit of 12.34 covers the record comet-6, so its void refunds that much less.
	creditStaysWithItsItem = replaceAmounts("8388.83>8376.49 8384.33>8371.99")
	// Given before the upgrade, it covers comet-7, which was counted last, and only 6.09 of comet-6.
	convertedCreditStaysWithItsItem = replaceAmounts("8388.83>8382.74 8384.33>8378.24")
	// What that credit leaves to the shares is divided again, which moves a cent from one account to the other.
	oddCentOfCredit = replaceAmounts(`8.63>8.64 3.71>3.70 95.26>95.25 43.75>43.76 2641.47>2641.48 19021464>19021536
		2016.20>2016.21 1842.03>1842.04 1849.31>1849.32 2009.64>2009.63 1877.06>1877.05 1880.18>1880.17`)
	// November's lower price refunds /account/lab/a for its own items, instead of reducing another item's debt
	// by 11.42. The account then pays that debt, so its balance is the same.
	debtPaidAndRefunded = replaceAmounts(`31.58>43.00 -31.58>-43.00 7.63>19.05 276.58>288.00 2090.13>2101.55
		128.57>139.99 796.08>807.50 7948.15>7970.99 8376.49>8399.33 8371.99>8394.83`)
)

// replaceAmounts replaces whole JSON strings, by a list of OLD>NEW.
func replaceAmounts(list string) *strings.Replacer {
	var pairs []string
	for pair := range strings.FieldsSeq(list) {
		was, is, _ := strings.Cut(pair, ">")
		pairs = append(pairs, `"`+was+`"`, `"`+is+`"`)
	}
	return strings.NewReplacer(pairs...)
}
