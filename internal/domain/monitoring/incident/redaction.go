package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/redact"
)

// Limits of redactions.
const (
	MaxRedactedText = 4096 // bytes
	maxRedactions   = 200  // of one incident
	maxRecipients   = 50
)

// Redacted removes a text or a field from what outsiders get to read about an incident.
type Redacted struct {
	redact.Rule
	Reason string `json:"reason"`
}

// Redaction is a recorded redaction.
type Redaction struct {
	Redacted
	Entry uint64    `json:"entry"` // number of the ledger entry
	At    time.Time `json:"at"`
	By    string    `json:"by"`
}

func (Redacted) kind() string { return "incident.redacted" }

// Check validates a redaction.
func (x Redacted) Check() error {
	if (x.Text == "" && x.Digest == nil) == (x.Field == "") {
		return wrong("text", "A redaction names either a text or a field. Pass exactly one of them.")
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxRedactedText); err != nil {
			return err
		}
	}
	if err := optional("field", x.Field, MaxName); err != nil {
		return err
	}
	if err := oneOf("category", x.Category, redact.Categories); err != nil {
		return err
	}
	if err := lines("recipients", x.Recipients, maxRecipients, MaxName); err != nil {
		return err
	}
	return text("reason", x.Reason, MaxReason)
}

func (x Redacted) step(b *Book, in *Incident, m Meta) (func(), error) {
	if err := x.Check(); err != nil {
		return nil, err
	}
	if len(in.Redactions) >= maxRedactions {
		return nil, &Error{Code: CodeFull, Detail: fmt.Sprintf("Incident %s already has %d redactions, which is the limit.", in.ID, maxRedactions)}
	}
	return func() {
		for _, member := range b.family(in) { // Each keeps the redaction if the merge is undone.
			member.Redactions = append(member.Redactions, Redaction{Redacted: x, Entry: m.Seq, At: m.At, By: m.Actor})
		}
	}, nil
}

// describeForTimeline leaves out the text and the reason, because filings quote the timeline.
func (x Redacted) describeForTimeline() Told {
	what := "a text"
	if x.Field != "" {
		what = "the field " + x.Field
	}
	return Told{Text: "redacted " + what + " (" + x.Category + ")"}
}

// DescribeTarget says what is redacted, for operators.
func (x Redacted) DescribeTarget() string {
	switch {
	case x.Field != "":
		return "Field " + x.Field
	case x.Digest != nil:
		return "A personal text (not stored)"
	}
	return fmt.Sprintf("%q", x.Text)
}

// DescribeRecipients says to whom the redaction applies.
func (x Redacted) DescribeRecipients() string {
	return cmp.Or(strings.Join(x.Recipients, ", "), "all recipients")
}

// RedactionSources returns the incidents whose redactions apply to an incident: itself, those merged with it, and
// those that any of them was split from.
func (b *Book) RedactionSources(id string) (out []*Incident) {
	for next := []string{id}; len(next) > 0; next = next[1:] {
		if root := b.Root(next[0]); root != nil && !slices.Contains(out, root) {
			for _, member := range b.family(root) {
				out, next = append(out, member), append(next, member.SplitFrom)
			}
		}
	}
	return out
}

// ListRedactions returns the redactions of incidents, each once, oldest first.
func ListRedactions(incidents []*Incident) (out []Redaction) {
	for _, in := range incidents {
		out = append(out, in.Redactions...)
	}
	slices.SortFunc(out, func(a, b Redaction) int { return cmp.Compare(a.Entry, b.Entry) })
	return slices.CompactFunc(out, func(a, b Redaction) bool { return a.Entry == b.Entry })
}

// Redactions returns the rules that apply to an incident, for any recipient. If the field title or models is
// redacted, so is its value wherever another field repeats it.
func (b *Book) Redactions(id string) (set redact.Set) {
	sources := b.RedactionSources(id)
	for _, r := range ListRedactions(sources) {
		set = append(set, r.Rule)
	}
	for _, in := range sources {
		set = set.WithValues("title", in.Title).WithValues("models", in.Subject.Models...)
	}
	return set
}
