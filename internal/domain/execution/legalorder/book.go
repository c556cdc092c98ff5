// Package legalorder records orders of courts and authorities, says what of them can be enforced,
// and makes and verifies proofs of compliance.
//
// A proof consists of ledger entries and their inclusion proofs. What it says about gateways and
// probes is a ledger entry too, so it cannot be changed afterwards, and the ledger shows every proof
// that was made. Verify reports only what these entries authenticate, and lists every shortfall.
// The package does no I/O.
package legalorder

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// Types of ledger entries.
const (
	TypeRecorded = "legal_order.recorded"
	TypeComplied = "legal_order.complied"
	TypeAttested = "legal_order.attested"
	TypeClosed   = "legal_order.closed"
)

// Recorded is the body of TypeRecorded. The wording may name people, so it is a personal value.
type Recorded struct {
	ID string `json:"id"`
	api.LegalOrderTerms
	Wording string `json:"wording"`     // commitment to the text
	Digest  string `json:"text_sha256"` // see Digest
}

// Digest returns the SHA-256 of an order's text, in hexadecimal.
func Digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// Text describes the entry.
func (b Recorded) Text() string {
	return fmt.Sprintf("legal order %s from %s was recorded with the deadline %s", b.ID, Title(&b.LegalOrderTerms), b.Deadline.Format(time.RFC3339))
}

// Title returns the issuer of an order, and its reference if it has one.
func Title(t *api.LegalOrderTerms) string {
	return strings.TrimSuffix(t.Issuer+", "+t.Reference, ", ")
}

// Complied is the body of TypeComplied.
type Complied struct {
	ID         string `json:"id"`
	Correction string `json:"correction"`
}

// Text describes the entry.
func (b Complied) Text() string {
	return "correction " + b.Correction + " was applied for legal order " + b.ID
}

// Closed is the body of TypeClosed.
type Closed struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// Text describes the entry.
func (b Closed) Text() string { return "legal order " + b.ID + " was closed: " + b.Reason }

// Order is an order without its wording.
type Order struct {
	Recorded
	At          time.Time
	By          string
	Entry       uint64
	Corrections []string
	Proofs      []uint64 // entries of TypeAttested
	ClosedAt    time.Time
	Closing     string
}

// Book has all orders. The zero value is empty. Each fold checks an entry, and returns the function
// that applies it.
type Book struct {
	list    []*Order
	byID    map[string]*Order
	numbers incident.Numbering
}

// NextID returns the id of the next order.
func (k *Book) NextID() string { return "lo-" + strconv.Itoa(k.numbers.Number(len(k.list)+1)) }

// Reserve skips the ids that a ledger may have had after the backup from which it was restored.
func (k *Book) Reserve() { k.numbers.Reserve(len(k.list)) }

// All returns the orders, the oldest first. They must not be changed.
func (k *Book) All() []*Order { return k.list }

// Get returns the order with an id, or nil.
func (k *Book) Get(id string) *Order { return k.byID[id] }

// FoldRecorded adds an order.
func (k *Book) FoldRecorded(e ledger.Entry, b Recorded) (apply func(), err error) {
	if b.ID != k.NextID() {
		return nil, fmt.Errorf("the audit log records legal order %q, but the next ID should be %s", b.ID, k.NextID())
	}
	return func() {
		if k.byID == nil {
			k.byID = map[string]*Order{}
		}
		o := &Order{Recorded: b, At: e.At.UTC(), By: e.Actor, Entry: e.Seq}
		k.list, k.byID[b.ID] = append(k.list, o), o
	}, nil
}

// FoldComplied adds a correction to an order.
func (k *Book) FoldComplied(_ ledger.Entry, b Complied) (apply func(), err error) {
	return k.change(b.ID, func(o *Order) {
		o.Corrections = slicesx.AppendUnique(o.Corrections, b.Correction)
	})
}

// FoldAttested notes that a proof was made.
func (k *Book) FoldAttested(e ledger.Entry, b Attested) (apply func(), err error) {
	return k.change(b.ID, func(o *Order) { o.Proofs = append(o.Proofs, e.Seq) })
}

// FoldClosed closes an order.
func (k *Book) FoldClosed(e ledger.Entry, b Closed) (apply func(), err error) {
	return k.change(b.ID, func(o *Order) { o.ClosedAt, o.Closing = e.At.UTC(), b.Reason })
}

func (k *Book) change(id string, f func(*Order)) (apply func(), err error) {
	o := k.byID[id]
	if o == nil {
		return nil, fmt.Errorf("legal order %q was not found", id)
	}
	return func() { f(o) }, nil
}
