package custody

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// A leak is a copy of a model that is out of control, recorded without a case. Recording it does not stop the model,
// because a stop at the gateways does nothing about the copy.

// The types of ledger entries for leaks.
const (
	TypeLeakRecorded  = "custody.leak_recorded"
	TypeLeakWithdrawn = "custody.leak_withdrawn"
)

// NotCorrectable is what operators are told about every leak.
const NotCorrectable = "Andon cannot restrict this copy of the model, because its requests do not pass through your gateways"

// LeakSpec describes a copy of a model that was published, leaked or not given back.
type LeakSpec struct {
	Model    string    `json:"model"`
	Kind     string    `json:"kind,omitempty"`   // weights (default), checkpoint, replica, backup or partner
	Location string    `json:"location"`         // where it is, as far as known
	Holder   string    `json:"holder,omitempty"` // who has it; default: unknown
	Digest   string    `json:"digest,omitempty"` // of its content, if known: "sha256:…"
	Since    time.Time `json:"since"`            // since when it is out of control, as far as known
	Known    string    `json:"known"`            // how that is known
}

// AsCopy returns the step that lists the leak in a case.
func (l *LeakSpec) AsCopy() *CopyStep {
	return &CopyStep{Kind: l.Kind, Location: l.Location, Holder: l.Holder, Digest: l.Digest, Since: l.Since, Known: l.Known}
}

// Check sets defaults and validates the leak.
func (l *LeakSpec) Check(now time.Time) error {
	l.Kind, l.Holder, l.Since = cmp.Or(l.Kind, "weights"), cmp.Or(l.Holder, "unknown"), l.Since.UTC()
	return cmp.Or(line("model", l.Model), line("known", l.Known), l.AsCopy().check(now))
}

// LeakRecorded is the body of the entry that records a leak.
type LeakRecorded struct {
	ID string `json:"id"`
	LeakSpec
}

// LeakWithdrawn is the body of the entry that withdraws the record of a leak.
type LeakWithdrawn struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// Leak is a recorded leak, as the API returns it.
type Leak struct {
	LeakRecorded
	Correctable bool      `json:"correctable"` // always false: no correction applies to the copy
	RecordedBy  string    `json:"recorded_by"`
	RecordedAt  time.Time `json:"recorded_at"`
	Withdrawn   string    `json:"withdrawn,omitempty"` // why the record was withdrawn
}

// LeakList is the response with all leaks.
type LeakList struct {
	Leaks []Leak `json:"leaks"`
}

// Leaks has all leaks, oldest first. The zero value is ready to use.
type Leaks struct {
	All     []Leak
	Numbers incident.Numbering
}

// NextID returns the id of the next leak.
func (b *Leaks) NextID() string { return "leak-" + strconv.Itoa(b.Numbers.Number(len(b.All)+1)) }

// Get returns a leak, or nil.
func (b *Leaks) Get(id string) *Leak {
	return slicesx.FindPointer(b.All, func(l *Leak) bool { return l.ID == id })
}

// Record is the fold of TypeLeakRecorded.
func (b *Leaks) Record(e ledger.Entry, body LeakRecorded) (apply func(), err error) {
	if body.ID == "" || b.Get(body.ID) != nil {
		return nil, fmt.Errorf("the leak record ID %q is empty or already in use: %w", body.ID, api.ErrInconsistent)
	}
	return func() { b.All = append(b.All, Leak{LeakRecorded: body, RecordedBy: e.Actor, RecordedAt: e.At.UTC()}) }, nil
}

// Withdraw is the fold of TypeLeakWithdrawn.
func (b *Leaks) Withdraw(_ ledger.Entry, body LeakWithdrawn) (apply func(), err error) {
	l := b.Get(body.ID)
	if l == nil {
		return nil, api.NewProblem("not_found", "There is no leak record "+strconv.Quote(api.Short(body.ID))+". To list leaked model copies, run: andon corrections custody leaks")
	}
	if l.Withdrawn != "" {
		return nil, OutOfOrder("Leak record "+l.ID+" was already withdrawn.", "You do not need to do anything.")
	}
	return func() { l.Withdrawn = body.Reason }, api.ReasonGiven(body.Reason)
}

// Of returns the leaks of these models whose record was not withdrawn.
func (b *Leaks) Of(models []string) []Leak {
	return slicesx.Filter(b.All, func(l Leak) bool { return l.Withdrawn == "" && slices.Contains(models, l.Model) })
}

// Warnings tells an operator who restricts these models which copies the correction does not apply to.
func (b *Leaks) Warnings(models []string) []api.Warning {
	return slicesx.Map(b.Of(models), func(l Leak) api.Warning {
		return api.Warning{Code: "copy_out_of_control", Detail: fmt.Sprintf("A copy of %s has been outside your control since %s (%s). %s.",
			l.Model, l.Since.Format(time.DateOnly), l.ID, NotCorrectable)}
	})
}
