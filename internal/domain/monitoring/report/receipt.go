package report

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// Receipt lets a reporter ask for the status of a report: 120 bits, written as six groups of
// four letters and digits. Only the reporter has it.
type Receipt string

// receiptLetters is Crockford's alphabet, which has no I, L, O and U.
var receiptLetters = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ")

// minNonce is the length of a nonce with 128 random bits, in base32.
const minNonce = 26

// NewNonce returns a random value for Submission.Receipt.
func NewNonce() string { return rand.Text() }

// Receipt returns the receipt of a checked submission. The same submission with the same nonce
// has the same receipt, so that a form that is sent twice is one report. A nonce that is too short
// to be unguessable is replaced by a random one.
func (s *Submission) Receipt(nonce string) Receipt {
	if len(nonce) < minNonce {
		nonce = NewNonce()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []string{nonce, s.Kind, s.Topic, s.Text, s.Model, s.Request, s.Contact}))
	text := receiptLetters.EncodeToString(sum[:15])
	var groups []string
	for ; text != ""; text = text[4:] {
		groups = append(groups, text[:4])
	}
	return Receipt(strings.Join(groups, "-"))
}

// typed undoes the usual slips of copying a receipt by hand.
var typed = strings.NewReplacer("-", "", "O", "0", "I", "1", "L", "1")

// Hash returns what the ledger stores of a receipt. Case, white space and hyphens do not matter.
func (r Receipt) Hash() string {
	sum := sha256.Sum256([]byte(typed.Replace(strings.ToUpper(strings.Join(strings.Fields(string(r)), "")))))
	return hex.EncodeToString(sum[:])
}

// ID returns the id under which operators know the report. The receipt cannot be derived from it,
// and a restored backup never leads to an id being used twice.
func (r Receipt) ID() string {
	n, _ := strconv.ParseUint(r.Hash()[:15], 16, 64) // hex digits, so this cannot fail
	return fmt.Sprint("rp-", 1e11+n%9e11)
}
