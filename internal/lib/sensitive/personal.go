package sensitive

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// separator matches what stands between the groups of a number.
const separator = `[ \x{A0}\x{202F}-]`

// ibanCountries lists the countries by the length of their IBANs.
var ibanCountries = [...]string{
	15: "NO", 16: "BE", 18: "DK|FI|FK|FO|GL|NL|SD", 19: "MK|SI", 20: "AT|BA|EE|KZ|LT|LU|MN|XK", 21: "CH|HR|LI|LV",
	22: "BG|BH|CR|DE|GB|GE|IE|ME|RS|VA", 23: "AE|GI|IL|IQ|OM|SO|TL", 24: "AD|CZ|ES|MD|PK|RO|SA|SE|SK|TN|VG",
	25: "LY|PT|ST", 26: "IS|TR", 27: "BI|DJ|FR|GR|IT|MC|MR|SM", 28: "AL|AZ|BY|CY|DO|GT|HN|HU|LB|NI|PL|SV",
	29: "BR|EG|PS|QA|UA", 30: "JO|KW|MU|YE", 31: "MT|SC", 32: "LC", 33: "RU",
}

// cardIssuers has ranges of a card's first four digits, with the lengths of the numbers in each.
var cardIssuers = []struct {
	from, to int
	lengths  []int
}{
	{4000, 4999, []int{13, 16, 19}},                  // Visa
	{5100, 5599, []int{16}}, {2221, 2720, []int{16}}, // Mastercard
	{3400, 3499, []int{15}}, {3700, 3799, []int{15}}, // American Express
	{3000, 3059, []int{14}}, {3600, 3699, []int{14}}, {3800, 3999, []int{14}}, // Diners Club
	{6011, 6011, []int{16, 19}}, {6440, 6599, []int{16, 19}}, // Discover
	{3528, 3589, []int{16, 19}},         // JCB
	{6200, 6299, []int{16, 17, 18, 19}}, // UnionPay
}

// listPersonalRules gives each layout its own rule, because the scanner checks only the longest of a
// rule's matches that end at the same place.
func listPersonalRules() []Rule {
	rules := []Rule{{Category: "ssn", Regexp: `\b\d{3}-\d\d-\d{4}\b`, Check: checkSSN}}
	for _, layout := range []string{`\d{9,15}`, ` \d{4} \d{4} \d{1,4}`, ` \d{4} \d{4} \d{4} \d{1,3}`, ` \d{6} \d{4,5}`} {
		rules = append(rules, Rule{Category: "card", Regexp: `\b[2-6]\d{3}` + strings.ReplaceAll(layout, " ", separator) + `\b`, Check: checkCard})
	}
	for length, countries := range ibanCountries {
		if countries != "" {
			rules = append(rules, Rule{Category: "iban", Regexp: fmt.Sprintf(`\b(?:%s)\d\d(?:%s?[A-Z0-9]){%d}\b`, countries, separator, length-4), Check: checkIBAN})
		}
	}
	return rules
}

// isInLongerNumber reports whether a point or a dash joins the match to more digits, or whether a
// match in groups has a further group of four digits beside it.
func isInLongerNumber(before, match, after []byte) bool {
	continues := func(text []byte, at, step int) bool {
		digits := 0
		for digits < Context-1 && isDigit(byteAt(text, at+step*(digits+1))) {
			digits++
		}
		c := byteAt(text, at)
		return digits > 0 && (c == '.' || c == '-') || digits == 4 && c == ' ' && bytes.IndexByte(match, ' ') >= 0
	}
	return continues(before, -1, -1) || continues(after, 0, 1)
}

// checkSSN rejects the numbers that are never issued.
func checkSSN(before, match, after []byte) bool {
	area := string(match[:3])
	return area != "000" && area != "666" && area < "900" && string(match[4:6]) != "00" && string(match[7:]) != "0000" && !isInLongerNumber(before, match, after)
}

// barcodeLength is that of an EAN. Few cards have so many digits, and one barcode in ten passes the Luhn check.
const barcodeLength = 13

var cardWord = regexp.MustCompile(`(?i)card|visa|credit|debit|karte|carte|tarjeta|\b(cc|pan)\b`)

// checkCard verifies the issuer's prefix, the length and the Luhn digit.
func checkCard(before, match, after []byte) bool {
	prefix, length, sum := 0, 0, 0
	for _, c := range match[:4] {
		prefix = 10*prefix + int(c-'0')
	}
	for _, c := range slices.Backward(match) {
		if isDigit(c) {
			n := int(c-'0') << (length % 2)
			sum, length = sum+n/10+n%10, length+1
		}
	}
	if len(match) == barcodeLength && !cardWord.Match(before) {
		return false
	}
	for _, issuer := range cardIssuers {
		if issuer.from <= prefix && prefix <= issuer.to {
			return sum%10 == 0 && slices.Contains(issuer.lengths, length) && !isInLongerNumber(before, match, after)
		}
	}
	return false
}

// checkIBAN verifies the check digits (mod 97).
func checkIBAN(_, match, _ []byte) bool {
	rest := 0
	for i := range match {
		if c := match[(i+4)%len(match)]; isDigit(c) {
			rest = (10*rest + int(c-'0')) % 97
		} else if isAlphanumeric(c) {
			rest = (100*rest + int(c-'A') + 10) % 97
		}
	}
	return rest == 1
}
