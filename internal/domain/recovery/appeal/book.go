package appeal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/report"
	"andon/ledger"
	"andon/order"
)

// Types of ledger entries. An appellant causes at most two: the first and the second.
const (
	TypeReceived = "appeal.received"
	TypeLookedUp = "appeal.looked_up"
	TypeDecided  = "appeal.decided"
)

// What gateways say about the request of an appeal.
const (
	Pending    = "pending"    // they have not all answered yet
	Restricted = "restricted" // a correction refused or changed it
	Served     = "served"     // no correction affected it; see NotServed
	Unknown    = "unknown"    // none of them remembers it
)

// Received is the body of TypeReceived.
type Received struct {
	ID        string `json:"id"`
	Reference string `json:"reference"`         // see report.Receipt.Hash
	Words     string `json:"words"`             // commitment to the Words, as JSON
	Contact   string `json:"contact,omitempty"` // commitment
}

// Text describes the entry.
func (b Received) Text() string { return "appeal " + b.ID + " was received" }

// LookedUp is the body of TypeLookedUp. It keeps what gateways forget after a while.
type LookedUp struct {
	ID          string            `json:"id"`
	Call        *api.AppealedCall `json:"call,omitempty"`        // nil: no gateway remembers the request
	Corrections []string          `json:"corrections,omitempty"` // that affected it
}

// Text describes the entry.
func (b LookedUp) Text() string {
	switch {
	case b.Call == nil:
		return "appeal " + b.ID + " refers to a request that no gateway has a record of"
	case len(b.Corrections) == 0:
		return "appeal " + b.ID + " refers to a request that no correction affected"
	}
	return "appeal " + b.ID + " disputes " + strings.Join(b.Corrections, ", ")
}

// Decided is the body of TypeDecided. A later one replaces an earlier one.
type Decided struct {
	ID          string               `json:"id"`
	Outcome     string               `json:"outcome"` // Upheld or Overturned
	Reason      string               `json:"reason"`
	Answer      string               `json:"answer,omitempty"`
	Corrections []string             `json:"corrections,omitempty"` // that were judged
	Origins     []api.AppealedOrigin `json:"origins,omitempty"`     // of these corrections
}

// Text describes the entry.
func (b Decided) Text() string {
	what := "the restriction"
	if len(b.Corrections) > 0 {
		what = strings.Join(b.Corrections, ", ")
	}
	return fmt.Sprintf("appeal %s was decided, with %s %s for this caller: %s", b.ID, what, b.Outcome, b.Reason)
}

// Appeal is an appeal without its personal values.
type Appeal struct {
	Received
	At    time.Time
	Entry uint64
	Found *LookedUp // nil: the look-up is pending

	Decision  *Decided // nil: it waits
	DecidedBy string
	DecidedAt time.Time
	decidedIn uint64 // number of the entry
}

// Status returns Waiting, Upheld or Overturned.
func (a *Appeal) Status() string {
	if a.Decision == nil {
		return Waiting
	}
	return a.Decision.Outcome
}

// Lookup returns Pending, Restricted, Served or Unknown.
func (a *Appeal) Lookup() string {
	switch {
	case a.Found == nil:
		return Pending
	case a.Found.Call == nil:
		return Unknown
	case len(a.Found.Corrections) == 0:
		return Served
	}
	return Restricted
}

// NotServed reports whether the request of an appeal was refused, cut or failed although no correction
// affected it. Its look-up is Served all the same.
func NotServed(v *api.Appeal) bool {
	return v.Lookup == Served && v.Call != nil &&
		slices.Contains([]string{order.ActionRefused, order.ActionLimited, order.ActionCut, order.OutcomeFailed}, v.Call.Action)
}

// Call returns the request as its gateway has recorded it, or nil.
func (a *Appeal) Call() *api.AppealedCall {
	if a.Found == nil {
		return nil
	}
	return a.Found.Call
}

// Corrections returns the ids of the corrections that the appeal is about.
func (a *Appeal) Corrections() []string {
	switch {
	case a.Decision != nil && len(a.Decision.Corrections) > 0:
		return a.Decision.Corrections
	case a.Found != nil:
		return a.Found.Corrections
	}
	return nil
}

// Book has all appeals. The zero value is empty. Each fold checks an entry, and returns the
// function that applies it.
type Book struct {
	list    []*Appeal
	byID    map[string]*Appeal
	waiting int
}

// FoldReceived adds an appeal.
func (k *Book) FoldReceived(e ledger.Entry, b Received) (apply func(), err error) {
	if b.ID == "" || b.Reference == "" || k.byID[b.ID] != nil {
		return nil, fmt.Errorf("cannot record appeal %q, because it already exists or has no ID or reference", b.ID)
	}
	return func() {
		if k.byID == nil {
			k.byID = map[string]*Appeal{}
		}
		a := &Appeal{Received: b, At: e.At.UTC(), Entry: e.Seq}
		k.list, k.byID[b.ID] = append(k.list, a), a
		k.waiting++
	}, nil
}

// FoldLookedUp adds what gateways know of an appeal's request.
func (k *Book) FoldLookedUp(_ ledger.Entry, b LookedUp) (apply func(), err error) {
	a := k.byID[b.ID]
	if a == nil || a.Found != nil {
		return nil, fmt.Errorf("cannot record the request of appeal %q, because the appeal does not exist or already has one", b.ID)
	}
	return func() { a.Found = &b }, nil
}

// FoldDecided sets the outcome of an appeal.
func (k *Book) FoldDecided(e ledger.Entry, b Decided) (apply func(), err error) {
	a := k.byID[b.ID]
	if a == nil || b.Outcome != Upheld && b.Outcome != Overturned {
		return nil, fmt.Errorf("cannot record the decision, because appeal %q does not exist or %q is not a valid outcome", b.ID, b.Outcome)
	}
	return func() {
		if a.Decision == nil {
			k.waiting--
		}
		a.Decision, a.DecidedBy, a.DecidedAt, a.decidedIn = &b, e.Actor, e.At.UTC(), e.Seq
	}, nil
}

// All returns the appeals, the oldest first. They must not be changed.
func (k *Book) All() []*Appeal { return k.list }

// Get returns the appeal with an id, or nil.
func (k *Book) Get(id string) *Appeal { return k.byID[id] }

// Find returns the appeal of a reference, or nil.
func (k *Book) Find(reference report.Receipt) *Appeal {
	if a := k.byID[ID(reference)]; a != nil && a.Reference == reference.Hash() {
		return a
	}
	return nil
}

// Waiting returns how many appeals have no outcome.
func (k *Book) Waiting() int { return k.waiting }
