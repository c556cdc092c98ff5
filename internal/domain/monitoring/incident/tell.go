package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// Told is the text of a ledger entry for a timeline.
type Told struct {
	Text       string
	Refs       []string // ids that the text names
	Commitment string   // of a text that is stored beside the ledger; it replaces Text
	Citation   string   // the commitment of an outsider's text that is stored there too, and follows Text
	Personal   bool
	Free       bool      // all of Text is an operator's own words
	HappenedAt time.Time // if it tells about an earlier time than that of the entry
}

// Line returns the text for a list of entries that does not show their types. An operator's own words
// are marked there, so that they cannot pass for an act.
func (t Told) Line() string {
	switch {
	case !t.Free:
		return t.Text
	case t.HappenedAt.IsZero():
		return "note: " + t.Text
	}
	return "note about " + t.HappenedAt.Format(time.RFC3339) + ": " + t.Text
}

// WithCitation returns Text, followed by the text that Citation stands for. That is empty once it is erased.
func (t Told) WithCitation(text string) string { return told(t.Text, cite(text)).Text }

// verbFirst lists the types of entries, apart from those of incidents and cases, whose text starts with a verb.
var verbFirst = []string{
	"correction.created", "correction.lifted", "correction.ratified", "approval.asked", "authority.glass_broken",
	"decision.opened", "decision.compared", "decision.dissent", "mute.created", "detector.reviewed",
}

// StartsWithVerb reports whether the text of an entry continues the name of its author, as in "ann opened incident
// i-1". Any other text is a sentence of its own.
func StartsWithVerb(entryType string) bool {
	family, _, _ := strings.Cut(entryType, ".")
	return family == "incident" || slices.Contains(caseActs, entryType) || slices.Contains(verbFirst, entryType)
}

var caseActs = []string{
	"triage.opened", "triage.grouped", "triage.assessed", "triage.closed", "triage.reopened", "triage.joined", "triage.finding",
}

func told(text, more string) Told {
	if more != "" {
		text += ": " + more
	}
	return Told{Text: text}
}

func isLineEnd(r rune) bool { return r == '\n' || r == '\r' }

// cite puts a text that an outsider may have written in quotation marks, so that it cannot pass for Andon's words.
func cite(text string) string {
	if text == "" {
		return ""
	}
	return strconv.Quote(strings.Join(strings.FieldsFunc(text, isLineEnd), " "))
}

// CiteSource names the source of a signal in a sentence. It needs no quotation marks if it is one word.
func CiteSource(source string) string {
	if strings.ContainsAny(source, ` "`) {
		return cite(source)
	}
	return signaltype.DescribeSource(source)
}

func (e *SignalReceived) Tell() Told {
	text := "signal " + e.Signal + " arrived from " + CiteSource(e.Source)
	t := told(text+": "+cmp.Or(cite(e.Title), signaltype.One(e.SignalSpec.Type)), cite(e.Text))
	t.Citation = e.Erasable.Commitment
	return t
}

func (e *SignalRepeated) Tell() Told {
	if e.Title == "" {
		return told("signal "+e.Signal+" was received again", "")
	}
	t := told("signal "+e.Signal+" was received again: "+cite(e.Title), cite(e.Text))
	t.Citation = e.Erasable.Commitment
	return t
}

func (e *SignalEnded) Tell() Told { return told("signal "+e.Signal+" ended", "") }

func (e *CaseOpened) Tell() Told {
	return told("opened case "+e.Case+": "+cite(e.Title), cite(e.Text))
}

func (e *CaseGrouped) Tell() Told {
	return told("moved "+strings.Join(e.Signals, ", ")+" into case "+e.Case, "")
}

func (e *CaseAssessed) Tell() Told {
	s := "assessed case " + e.Case
	if e.Severity != "" {
		s += " as " + string(e.Severity)
	}
	return told(s, e.Text)
}

func (e *CaseClosed) Tell() Told {
	return told("closed case "+e.Case+" as "+words.Spaced(e.Reason)+of(e.Of), e.Text)
}

func (e *CaseReopened) Tell() Told { return told("reopened case "+e.Case, e.Reason) }

func (e *CaseJoined) Tell() Told {
	return told("added case "+e.Case+" to incident "+e.Incident, e.Reason)
}

func (e *Opened) Tell() Told {
	from := ""
	if len(e.Cases) > 0 {
		from = " from " + strings.Join(e.Cases, ", ")
	}
	if e.Kind == Exercise {
		from += " as an exercise"
	}
	return told("opened incident "+e.Incident+from+": "+cite(e.Title)+factsTold(e.Harm), e.Text)
}

func (e *Merged) Tell() Told { return told("merged incident "+e.Incident+" into "+e.Into, e.Reason) }

func (e *Split) Tell() Told {
	return told("split incident "+e.Incident+" from "+e.From+": "+e.Title, e.Reason)
}

// Tell describes what was done to the incident.
func (o *On[S]) Tell() Told { return o.Step.describeForTimeline() }

func (x Note) describeForTimeline() Told {
	t := Told{Text: x.Text, Refs: x.Refs, Commitment: x.Commitment, Personal: x.Personal, Free: x.Commitment == "", HappenedAt: x.HappenedAt.UTC()}
	if x.Commitment != "" {
		t.Text = "a note with personal data"
	}
	return t
}

func (x StatusChange) describeForTimeline() Told {
	return told("changed the status to "+string(x.To), x.Reason)
}

func (x SeverityChange) describeForTimeline() Told {
	s := "assessed the harm"
	if x.Severity != "" {
		s = "set the severity to " + string(x.Severity)
	}
	return told(s+factsTold(x.Harm), x.Reason)
}

func (x RoleChange) describeForTimeline() Told {
	if x.End {
		return told("removed "+x.Operator+" as the incident's "+x.Role.describe(), x.Text)
	}
	return told("made "+x.Operator+" the incident's "+x.Role.describe(), x.Text)
}

func (x TimeChange) describeForTimeline() Told {
	v := x.Value
	if v == "" {
		v = "unknown"
	} else if x.Status == "estimated" {
		v += ", estimated"
	}
	return told("recorded "+words.IncidentTime(x.Name)+" as "+v, x.Reason)
}

func (x TaskChange) describeForTimeline() Told {
	s := describeRecording("task", x.ID, x.Status)
	if x.Owner != "" {
		s += ", assigned to " + x.Owner
	}
	return told(told(s, x.Text).Text, x.Reason)
}

func (x Attached) describeForTimeline() Told {
	return told("attached "+x.Name+" ("+words.Plural(x.Size, "byte")+")", x.Text)
}

func (x Detached) describeForTimeline() Told {
	return told("deleted attachment "+x.Attachment, x.Reason)
}

func (x Marked) describeForTimeline() Told {
	s := "set the visibility to TLP:" + string(x.Marking.Label())
	if x.Entry != nil {
		s = fmt.Sprintf("set the visibility of entry %d to TLP:%s", *x.Entry, x.Marking.Label())
	}
	if x.Marking != nil && x.Marking.Need != nil {
		s += ", need to know"
	}
	return told(s, x.Reason)
}

func (x Described) describeForTimeline() Told {
	text := "updated the incident's description"
	if len(x.Corrections) > 0 {
		text = "added " + strings.Join(x.Corrections, ", ") + " to the incident"
	}
	if x.InternalUse != nil {
		mark := "marked the incident as internal use"
		if !*x.InternalUse {
			mark = "removed the incident's mark for internal use"
		}
		if changesOnlyInternalUse(x) {
			return Told{Text: mark}
		}
		text += ", and " + mark
	}
	return told(text, x.Title)
}

func (x NearMiss) describeForTimeline() Told {
	return told("recorded a near miss: "+x.Pattern+"; harm prevented by "+x.Barrier, x.Text)
}

func (x Closed) describeForTimeline() Told {
	return told("closed the incident as "+words.Spaced(x.Reason)+of(x.Of), x.Text)
}

func (x Reopened) describeForTimeline() Told { return told("reopened the incident", x.Reason) }

func (x HypothesisChange) describeForTimeline() Told {
	s := describeRecording("hypothesis", x.ID, x.Status)
	if x.Confidence != nil {
		s += fmt.Sprintf(" (%.2f, %s)", *x.Confidence, Words(*x.Confidence))
	}
	out := told(told(s, x.Text).Text, x.Reason)
	for _, l := range []struct {
		word string
		list []Evidence
	}{{"for", x.For}, {"against", x.Against}} {
		for _, e := range l.list {
			out.Text += "; " + l.word + " it: " + e.Text
			if e.Ref != "" {
				out.Refs = append(out.Refs, e.Ref)
			}
		}
	}
	return out
}

// describeRecording begins the text about a task or a hypothesis. The ID and the status may be empty.
func describeRecording(noun, id, status string) string {
	text := "recorded a " + noun
	if id != "" {
		text = "recorded " + noun + " " + id
	}
	return words.Join(" as ", text, words.Spaced(status))
}

func of(id string) string {
	if id == "" {
		return ""
	}
	return " of " + id
}

func factsTold(facts []Fact) string {
	var out []string
	for _, f := range facts {
		s := strings.ReplaceAll(string(f.Harm), "_", " ")
		if f.Status != "" && f.Status != FactKnown {
			s += " " + strings.ReplaceAll(f.Status, "_", " ")
		}
		out = append(out, told(s, f.Text).Text)
	}
	if len(out) == 0 {
		return ""
	}
	return " (" + strings.Join(out, ", ") + ")"
}

// Names holds the incidents, the triage case and the signal that an event is about, and the
// corrections that it adds to the first incident.
type Names struct {
	Incidents    []string
	Case, Signal string
	Corrections  []string
}

func (e *SignalReceived) Names() Names { return Names{Signal: e.Signal} }
func (e *SignalRepeated) Names() Names { return Names{Signal: e.Signal} }
func (e *SignalEnded) Names() Names    { return Names{Signal: e.Signal} }
func (e *CaseOpened) Names() Names     { return Names{Case: e.Case} }
func (e *CaseGrouped) Names() Names    { return Names{Case: e.Case} }
func (e *CaseAssessed) Names() Names   { return Names{Case: e.Case} }
func (e *CaseClosed) Names() Names     { return Names{Case: e.Case} }
func (e *CaseReopened) Names() Names   { return Names{Case: e.Case} }
func (e *CaseJoined) Names() Names     { return Names{Case: e.Case, Incidents: []string{e.Incident}} }
func (e *Opened) Names() Names {
	return Names{Incidents: []string{e.Incident}, Corrections: e.Corrections}
}
func (e *Merged) Names() Names { return Names{Incidents: []string{e.Incident, e.Into}} }
func (e *Split) Names() Names {
	return Names{Incidents: []string{e.Incident, e.From}, Corrections: e.Corrections}
}
func (o *On[S]) Names() Names {
	n := Names{Incidents: []string{o.Incident}}
	if x, ok := any(o.Step).(Described); ok {
		n.Corrections = x.Corrections
	}
	return n
}

// MarkExercise marks the text of an entry if it is about a signal or a case of an exercise, or only
// about incidents that are exercises. Ids may be empty or unknown.
func (b *Book) MarkExercise(text, signal, kase string, incidents []string) string {
	s, k := b.Signal(signal), b.Case(kase)
	isReal := func(id string) bool {
		return paged.Get(&b.incidents, id) == nil || paged.Get(&b.incidents, id).Kind != Exercise
	}
	if s != nil && s.Exercise || k != nil && k.Exercise || len(incidents) > 0 && !slices.ContainsFunc(incidents, isReal) {
		return "[exercise] " + text
	}
	return text
}
