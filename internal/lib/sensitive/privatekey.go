package sensitive

import (
	"bytes"
	"regexp"
)

// PrivateKey is the category of PEM private keys. Their rule matches only the beginning of a key.
const PrivateKey = "private-key"

const (
	keyLabel = `[A-Z0-9 ]{0,20}PRIVATE KEY(?: BLOCK)?-----`
	// keyGap allows for headers, for quotes in source code, and for the line numbers of tools that print files.
	keyGap      = `[\t\n\r -~→│]{0,160}`
	minMaterial = 40 // characters
	pemLine     = 64
)

// The label alone is common in code that parses keys, so key material must follow it.
var privateKeyRule = Rule{Category: PrivateKey, Regexp: `-----BEGIN ` + keyLabel + keyGap + `[A-Za-z0-9+/]{40}`, Check: checkPrivateKey}

var (
	// keyStart matches the Base64 of the first bytes of a key in DER, OpenSSH's format or OpenPGP.
	keyStart = regexp.MustCompile(`^(?:MI[GH].(?:AgE|ME|MF)|MII..(?:[AQgw]IBA|[DTjz][BC].Bg)|M[C-H].[CA]AQ|b3BlbnNzaC1rZXk|(?:lQ|xc)..B[F-H]|[lx][FHIV].E[W-Za-f])`)
	// keyHeader matches the lines between the label and the material of an encrypted key.
	keyHeader  = regexp.MustCompile(`Proc-Type:|Version:|Comment:`)
	wordInText = regexp.MustCompile(`[A-Za-z]{2}`)
)

// checkPrivateKey accepts a label that is followed by key material, and not by a path, a hash or a long name.
func checkPrivateKey(_, match, after []byte) bool {
	start := base64.findLastRun(match)
	length := len(match) - start
	if length != minMaterial && length != pemLine && base64.Continues(after) {
		return false // The same run is checked at these lengths, and where it ends.
	}
	if match[start-1] == '\\' {
		start++ // the n of \n
	}
	material := bytes.TrimLeft(match[start:], "+/") // the margin of a diff or a comment
	if len(material) < minMaterial-2 || isPlaceholder(material) {
		return false
	}
	label := match[bytes.LastIndex(match, []byte("-----BEGIN "))+len("-----") : start]
	label, gap, _ := bytes.Cut(label, []byte("-----"))
	switch {
	case !bytes.Contains(label, []byte("PRIVATE KEY")) || bytes.Contains(gap, []byte("-----END")):
		return false
	case keyStart.Match(material):
		return true
	case wordInText.Match(gap) && !keyHeader.Match(gap):
		return false
	}
	isPEMLine := len(material) >= pemLine && len(bytes.TrimSpace(gap)) == 0 && !bytes.ContainsAny(material, "/0123456789")
	return isPEMLine || hasBothCases(material) && looksRandom(material)
}

// hasBothCases reports whether capitals and small letters each make up a fifth of a text.
func hasBothCases(text []byte) bool {
	upper, lower := 0, 0
	for _, c := range text {
		if isUpper(c) {
			upper++
		} else if isLower(c) {
			lower++
		}
	}
	return 5*min(upper, lower) >= len(text)
}
