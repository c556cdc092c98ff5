package filing

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/mention"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
	"andon/signaltype"
)

// How certain a time or a count is.
const (
	known     = "known"
	estimated = "estimated"
	unknown   = "unknown"
)

// Fill is what the record says for one field.
type Fill struct {
	Text      string      // for the recipient; empty if nothing is known
	Confirmed string      // the text after a person has confirmed its counts; empty if it has none
	Served    *api.Served // those counts
	Certainty string      // of a time or of counts
	Notes     []string    // for operators
}

// Fills are by the names in plan.RegimeField.Fill.
type Fills map[string]Fill

// addLine appends a text as one line, so that no part of it can pass for another line.
func (x Fills) addLine(name, text string) {
	fill := x[name]
	fill.Text = words.Join("\n", fill.Text, document.Plain(text))
	x[name] = fill
}

func (x Fills) addNote(name, note string) {
	fill := x[name]
	fill.Notes = slicesx.AppendUnique(fill.Notes, note)
	x[name] = fill
}

// Header is a copy of what the state says about a filing's incident, so that texts can be written without a lock.
type Header struct {
	org           string
	applicability string
	plan          *plan.Plan

	id          string // "" for a periodic report
	title       string
	severity    incident.Severity
	assumed     bool
	status      incident.Status
	openedAt    time.Time
	times       map[string]incident.TimeSet // those that have a value
	harms       []incident.Fact
	surfaces    []string
	nearMiss    *incident.NearMiss
	internalUse bool
}

// ReadHeader copies what the incident and the plan, which may be nil, say for a regime.
func (g *Group) ReadHeader(regime string, p *plan.Plan) Header {
	h := Header{plan: p, times: map[string]incident.TimeSet{}}
	if p != nil {
		h.org = p.Org
	}
	if d := g.FindDecision(regime); d.Answer == Yes {
		h.applicability = d.Reason
	}
	in := g.Root
	if in == nil {
		return h
	}
	h.id, h.title, h.status, h.openedAt = in.ID, in.Title, in.Status, in.OpenedAt
	h.severity, h.assumed = in.Severity, in.Assumed
	for _, status := range []string{incident.FactKnown, incident.FactSuspected, incident.FactRuledOut} {
		h.harms = append(h.harms, slicesx.Filter(in.Harm, func(f incident.Fact) bool { return f.Status == status })...)
	}
	h.surfaces = slices.Clone(in.Subject.Surfaces)
	h.nearMiss = in.NearMiss
	h.internalUse = isInternalUse(g.Family)
	h.times = g.ListTimes()
	return h
}

// ListTimes returns the incident's times that have a value. Among merged incidents, the earliest value counts.
func (g *Group) ListTimes() map[string]incident.TimeSet {
	times := map[string]incident.TimeSet{}
	for _, name := range incident.TimeNames {
		if t := g.findTime(name); !t.Value.IsZero() {
			times[name] = t
		}
	}
	return times
}

// Record has everything from which Andon fills the fields of one filing.
type Record struct {
	Header
	Regime   plan.Regime
	Facts    *draft.Facts // nil for a periodic report
	Exposure Exposure
	Internal InternalIncidents
	Private  []string // the names of accounts and end users, which no filled text may have
}

// writer writes the texts of a Record. It builds its own sentences, and quotes operators only through quote.
type writer struct {
	*Record
	fills   Fills
	account account.Account // as far as the recipient may read it
}

// Fill returns the texts for the recipient, and the notes for operators. It leaves out paperwork, so that one
// recipient does not learn what was decided about another.
func (r *Record) Fill() Fills {
	w := writer{Record: r, fills: Fills{}}
	w.fills.addLine("org", r.org)
	if r.org == "" {
		w.fills.addNote("org", "Give your organization's legal name. Andon fills it in if your plan has org.")
	}
	w.quote("applicability", "", r.applicability)
	w.writeInternalIncidents()
	w.writeInternalUse()
	if r.Facts == nil {
		return w.fills
	}
	w.account = w.selectAccount()
	w.quote("title", "", r.title)
	w.fills.addLine("models", strings.Join(r.Facts.Models, ", "))
	w.writeSeverity()
	w.writeTimes()
	w.writeHarms()
	w.writeExposure()
	w.writeEvents()
	w.writeSummary()
	w.writeCauses()
	w.writePatterns()
	return w.fills
}

// selectAccount returns the account of the incident for the recipient. A text that gets published must not tell
// everyone which version to ask for, so it has no tests while a faulty version can be requested.
func (w writer) selectAccount() account.Account {
	a := w.Facts.Account
	if w.Regime.Public && len(a.Exposed) > 0 {
		a.Tests = nil
		a.Serving = nil
		a.Exposed = nil
		w.fills.addNote("summary", "Andon left out the tests and their versions, because this text becomes public and callers can still request a faulty version.")
	}
	return a
}

// mayQuote reports whether a text of an operator is fit for the recipient. If it is not, the field gets a note.
func (w writer) mayQuote(name, text string) bool {
	found := mention.FindInternal(text, w.Private...)
	if len(found) > 0 {
		w.fills.addNote(name, "Andon left out “"+words.Clip(document.Plain(text), 200)+"”, because it names "+words.Few(found, 5)+
			". If the recipient needs it, write the field yourself.")
	}
	return text != "" && len(found) == 0
}

// quote adds a text of an operator as a line that begins with prefix.
func (w writer) quote(name, prefix, text string) {
	if w.mayQuote(name, text) {
		w.fills.addLine(name, prefix+text)
	}
}

func (w writer) writeSeverity() {
	text := string(w.severity) + " on our own scale from SEV-1 (most severe) to SEV-4."
	if w.assumed {
		text += " This rating is provisional."
	}
	w.fills.addLine("severity", text)
}

var harmWords = map[incident.Harm]string{
	"serious_health": "serious harm to health", "critical_infrastructure": "disruption of critical infrastructure", "rights": "infringement of fundamental rights",
	"serious_property": "serious harm to property", "serious_environment": "serious harm to the environment", "weight_exfiltration": "exfiltration of model weights",
	"deceptive_subversion": "deceptive subversion of controls", "personal_data": "personal data breach", "cyber_breach": "cybersecurity breach",
	"serious_outage": "serious outage of a service",
}

func (w writer) writeTimes() {
	for _, name := range incident.TimeNames {
		t, isSet := w.times[name]
		fill := Fill{Certainty: unknown}
		if isSet {
			fill = Fill{Text: draft.FormatTimeSet(t), Certainty: t.Status}
		}
		if isSet && t.Status != known {
			fill.Text += " (" + t.Status + ")"
		}
		if fill.Certainty != known {
			fill.Notes = []string{"If you know the time, record it: " + w.suggestTime(name)}
		}
		w.fills[name] = fill
	}
}

// suggestTime returns the command that records one of the incident's times.
func (w writer) suggestTime(name string) string {
	return document.Command(w.id, name)
}

func nameHarm(harm incident.Harm) string { return cmp.Or(harmWords[harm], words.Spaced(string(harm))) }

func (w writer) writeHarms() {
	for _, fact := range w.harms {
		w.fills.addLine("harms", words.Capital(nameHarm(fact.Harm))+" ("+words.Spaced(fact.Status)+")")
	}
}

// writeSummary says in one paragraph what was found, what was done about it, and what is served now.
// Only a person can say what really happened.
func (w writer) writeSummary() {
	var sentences []string
	if w.mayQuote("summary", w.title) {
		sentences = append(sentences, words.EndSentence("We are reporting the incident “"+w.title+"”"))
	}
	findings := &w.Facts.Review.Findings
	quote := func(text string) {
		if w.mayQuote("summary", text) {
			sentences = append(sentences, words.EndSentence(text))
		}
	}
	quote(findings.Description)
	if found := w.account.DescribeFinding(); !w.Regime.Public && w.mayQuote("summary", found) {
		sentences = append(sentences, found)
	}
	if len(w.Facts.Models) > 0 {
		sentences = append(sentences, "The incident involved "+account.NameModels(w.Facts.Models)+".")
	}
	if t, isSet := w.times["started_at"]; isSet {
		sentences = append(sentences, "It began "+draft.FormatWhen(t)+".")
	}
	if t, isSet := w.times["ended_at"]; isSet {
		sentences = append(sentences, "It ended "+draft.FormatWhen(t)+".")
	}
	if slices.ContainsFunc(w.harms, func(f incident.Fact) bool { return f.Status != incident.FactRuledOut }) {
		sentences = append(sentences, draft.DescribeHarms("The incident", w.harms))
	}
	if !w.hasField("affected") {
		quote(findings.Affected)
	}
	if !w.hasField("root_cause") {
		quote(findings.Cause)
	}
	sentences = append(sentences, w.describeStatus(), w.account.DescribeExposed())
	w.fills.addLine("summary", words.Join(" ", sentences...))
	if !w.hasField("response") {
		w.fills.addLine("summary", words.Join(" ", w.account.SummarizeMeasures(), w.account.Tests.Describe()))
	}
	w.fills.addLine("summary", words.Join(" ", w.account.DescribeRestrictions(), w.account.DescribeServing()))
	if findings.Description == "" {
		w.fills.addNote("summary", "Andon knows only these facts. Describe in your own words what happened, and to whom.")
	}
}

// hasField reports whether any report of the regime has a field for a part of the record.
func (w writer) hasField(fill string) bool {
	return slices.ContainsFunc(w.Regime.Fields, func(x plan.RegimeField) bool { return x.Fill == fill })
}

func (h *Header) describeStatus() string {
	switch h.status {
	case incident.StatusContained:
		return "We have contained the incident."
	case incident.StatusRecovering:
		return "We have contained the incident, and are restoring service."
	case incident.StatusResolved:
		return "We have resolved the incident."
	case incident.StatusClosed:
		return "We have closed the incident."
	}
	return "We are still responding to the incident."
}

func (w writer) writeCauses() {
	for _, cause := range draft.ListCauses(&w.Facts.Review.Findings, w.Facts.Hypotheses) {
		w.quote("root_cause", "", cause)
	}
	findings := &w.Facts.Review.Findings
	if len(findings.Origins) > 0 {
		w.fills.addLine("root_cause", "The incident was caused by "+words.And(slicesx.Map(findings.Origins, afteraction.Origins.Says))+".")
	}
	for _, cause := range findings.LetThrough {
		if cause != afteraction.NoCause {
			w.fills.addLine("root_cause", "Contributing factor: "+afteraction.LetThrough.Says(cause)+".")
		}
	}
}

func (w writer) writePatterns() {
	if miss := w.nearMiss; miss != nil {
		w.quote("patterns", "This was a near miss: ", words.EndSentence(miss.Pattern)+" Harm was prevented by: "+words.EndSentence(miss.Barrier))
	}
	counts := map[string]int64{}
	for _, s := range w.Facts.Signals {
		counts[s.Type]++
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		what := "at least " + words.Number(counts[kind]) + " " + signaltype.Many(kind)
		if counts[kind] == 1 {
			what = signaltype.One(kind)
		}
		w.fills.addLine("patterns", "We recorded "+what+" for this incident.")
	}
}
