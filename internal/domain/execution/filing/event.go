package filing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/plan"
)

// Event is the body of a ledger entry about the filings of one incident.
type Event interface {
	Type() string
	Text() string
	About() Ref
	// Fold checks the event, and returns the function that records it. Call Book.Follow afterward.
	Fold(b *Book, incidents *incident.Book, m incident.Meta) (func(), error)
}

// Ref says what an event is about.
type Ref struct {
	ID       string `json:"id,omitempty"` // of the filing
	Incident string `json:"incident"`     // or NoIncident
}

// About returns r.
func (r Ref) About() Ref { return r }

func (b *Book) prepareChange(id string, change func(*Filing)) (func(), error) {
	f := b.Find(id)
	if f == nil {
		return nil, fmt.Errorf("there is no filing %q: %w", id, api.ErrInconsistent)
	}
	return func() { change(f) }, nil
}

func (b *Book) ensureDossier(id string) *Dossier {
	if paged.Get(&b.dossiers, id) == nil {
		paged.Set(&b.dossiers, id, &Dossier{Incident: id})
		paged.Append(&b.Incidents, id)
	}
	return paged.Get(&b.dossiers, id)
}

// Decided suggests a regime for an incident, or says whether it applies.
type Decided struct {
	Ref
	Regime plan.Regime `json:"regime"`
	Answer string      `json:"answer"`
	Reason string      `json:"reason,omitempty"`
	Harms  []string    `json:"harms,omitempty"` // that the incident had
}

func (Decided) Type() string { return "filing.decided" }

func (x Decided) Text() string {
	verb := map[string]string{Undecided: " may apply", Yes: " applies", No: " does not apply"}[x.Answer]
	return words.Join(": ", "the duty to report under "+NameLaw(x.Regime.Name)+verb, x.Reason)
}

func (x Decided) Fold(b *Book, incidents *incident.Book, _ incident.Meta) (func(), error) {
	return func() {
		own := b.ensureDossier(x.Incident)
		for _, d := range b.Group(incidents, x.Incident).dossiers {
			if i := slices.IndexFunc(d.Decisions, func(old *Decided) bool { return old.Regime.Name == x.Regime.Name }); i >= 0 {
				d.Decisions[i] = new(x)
			} else if d == own {
				d.Decisions = append(d.Decisions, new(x))
			}
		}
	}, nil
}

// Opened creates a filing.
type Opened struct {
	Ref
	Regime   plan.Regime `json:"regime"`
	Report   string      `json:"report"`
	Round    int         `json:"round,omitzero"` // how often a repeated report was sent before
	Amends   string      `json:"amends,omitempty"`
	Since    time.Time   `json:"since,omitzero"`    // when the period of a repeated report began
	Deadline Deadline    `json:"deadline,omitzero"` // at creation
}

func (Opened) Type() string { return "filing.opened" }

func (x Opened) Text() string {
	if x.Amends != "" {
		return "filing " + x.ID + " was drafted to amend " + x.Amends
	}
	return "filing " + x.ID + " was drafted for " + x.Describe()
}

// Describe names the report and its regime.
func (x Opened) Describe() string {
	return "the " + x.Report + " report under " + NameLaw(x.Regime.Name)
}

func (x Opened) Fold(b *Book, incidents *incident.Book, m incident.Meta) (func(), error) {
	if x.ID != b.NextID(0) {
		return nil, fmt.Errorf("a filing has the ID %q, but %s was expected: %w", x.ID, b.NextID(0), api.ErrInconsistent)
	}
	return func() {
		d := b.ensureDossier(x.Incident)
		alerts := alertHistory{active: !b.Group(incidents, x.Incident).isExercise(), at: m.At, due: x.Deadline.At}
		d.Filings = append(d.Filings, &Filing{Opened: x, Entry: m.Seq, Texts: map[string]string{}, alerts: alerts})
		paged.Set(&b.incidentOf, x.ID, new(x.Incident))
		b.count++
		if in := incidents.Incident(x.Incident); in != nil {
			in.SetFilingTask(incident.Task{Filing: x.ID, Text: "Submit filing " + x.ID + ", " + x.Describe(), Owner: x.Regime.Owner, By: m.Actor, At: m.At})
		}
	}, nil
}

// TypeWritten is the type of Written.
const TypeWritten = "filing.written"

// Written sets the text of a field. The text is stored beside the ledger, so that it can be erased.
type Written struct {
	Ref
	Field      string `json:"field"`
	Commitment string `json:"commitment,omitempty"`

	Served *api.Served `json:"served,omitzero"` // the counts that the text confirms
}

func (Written) Type() string { return TypeWritten }

func (x Written) Text() string {
	return "the field “" + words.Spaced(x.Field) + "” of filing " + x.ID + " was edited"
}

func (x Written) Fold(b *Book, _ *incident.Book, _ incident.Meta) (func(), error) {
	return b.prepareChange(x.ID, func(f *Filing) {
		f.Texts[x.Field] = x.Commitment
		f.Revision++
		if x.Served != nil {
			f.Confirmed = &x
		}
		if x.Commitment != "" {
			paged.Set(&b.filingOfText, x.Commitment, new(x.ID))
		}
	})
}

// Approved freezes a document. Without Evidence, it is the request to do so.
type Approved struct {
	Ref
	Evidence   string   `json:"evidence,omitempty"`
	SHA256     string   `json:"sha256"`
	Size       int64    `json:"size"`
	Revision   int      `json:"revision"`
	Sources    []string `json:"sources,omitempty"`    // the incidents that the document describes
	Redactions []uint64 `json:"redactions,omitempty"` // the entries of their redactions that it follows
}

func (Approved) Type() string { return "filing.approved" }

func (x Approved) Text() string {
	return "filing " + x.ID + " was finalized and stored as evidence " + x.Evidence
}

func (x Approved) Fold(b *Book, _ *incident.Book, _ incident.Meta) (func(), error) {
	return b.prepareChange(x.ID, func(f *Filing) { f.Approved = &x })
}

// Sent records that a filing was submitted, or adds to its receipt.
type Sent struct {
	Ref
	api.FilingReceipt
}

func (Sent) Type() string { return "filing.sent" }

func (x Sent) Text() string {
	return "filing " + x.ID + " was submitted at " + FormatTime(x.At) + " (reference: " + cmp.Or(x.Reference, "none yet") + ")"
}

func (x Sent) Fold(b *Book, _ *incident.Book, _ incident.Meta) (func(), error) {
	return b.prepareChange(x.ID, func(f *Filing) { f.Receipt = x.FilingReceipt })
}

// FormatTime formats a time to the minute.
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
