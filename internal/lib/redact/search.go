package redact

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// span is a range of bytes.
type span struct{ start, end int }

// dottedI makes the Turkish forms of the letter i equal, which Unicode's case folding keeps apart.
var dottedI = strings.NewReplacer("\u0131", "i", "\u0307", "")

// fold returns the form in which texts are compared, and for each of its bytes the character that it came from.
func fold(value string) (string, []span) {
	text, origin := make([]byte, 0, len(value)), make([]span, 0, len(value))
	caser := cases.Fold()
	for start, end := 0, 0; start < len(value); start = end {
		end = start + max(1, norm.NFD.NextBoundaryInString(value[start:], true))
		char := value[start:end]
		if len(char) > 1 {
			char = dottedI.Replace(norm.NFKD.String(caser.String(norm.NFKD.String(char))))
		}
		for _, r := range char {
			switch {
			case r == '\\' || unicode.Is(unicode.Cf, r): // Andon's own sentences quote values with backslashes.
			case !unicode.IsSpace(r):
				text = utf8.AppendRune(text, unicode.ToLower(r))
			case len(text) > 0 && text[len(text)-1] != ' ':
				text = append(text, ' ')
			}
		}
		for len(origin) < len(text) {
			origin = append(origin, span{start, end})
		}
	}
	return strings.TrimSuffix(string(text), " "), origin
}

// IsBlank reports whether a text has nothing that could match.
func IsBlank(text string) bool {
	folded, _ := fold(text)
	return folded == ""
}

// search returns every occurrence of the rule's text in a folded text.
func (r *Rule) search(text string) (out []span) {
	if r.Digest != nil {
		return r.Digest.search(text)
	}
	wanted, _ := fold(r.Text)
	for start := 0; wanted != ""; start++ {
		skip := strings.Index(text[start:], wanted)
		if skip < 0 {
			break
		}
		start += skip
		out = append(out, span{start, start + len(wanted)})
	}
	return out
}

// Digest finds a text without holding it. A personal text must not be in the ledger, where it could never be erased,
// but its redaction has to outlast an erasure. Whoever has a Digest can test a guess of the text.
type Digest struct {
	Salt     string `json:"salt"`
	SHA256   string `json:"sha256"`
	Bytes    int    `json:"bytes"`
	Checksum uint8  `json:"checksum"` // the sum of the bytes, which spares most positions the hash
}

// NewDigest returns the digest of a text. The salt should be random.
func NewDigest(text, salt string) *Digest {
	folded, _ := fold(text)
	d := &Digest{Salt: salt, Bytes: len(folded)}
	d.SHA256 = d.hash(folded)
	for i := range len(folded) {
		d.Checksum += folded[i]
	}
	return d
}

func (d *Digest) hash(text string) string {
	sum := sha256.Sum256([]byte(d.Salt + text))
	return hex.EncodeToString(sum[:])
}

func (d *Digest) search(text string) (out []span) {
	var checksum uint8
	for end := 1; end <= len(text) && d.Bytes > 0; end++ {
		checksum += text[end-1]
		if start := end - d.Bytes; start >= 0 {
			if checksum == d.Checksum && d.hash(text[start:end]) == d.SHA256 {
				out = append(out, span{start, end})
			}
			checksum -= text[start]
		}
	}
	return out
}
