// Package filing has the records and rules of regulatory reports.
//
// The ledger holds only decisions, texts, approvals and receipts, each with the version of its regime. States and
// deadlines are computed from these and from the incident on every read, so a corrected time or a merge counts at
// once. The package does no I/O.
package filing

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// Answers to whether a regime applies.
const (
	Undecided = "undecided"
	Yes       = "yes"
	No        = "no"
)

// NoIncident takes the place of an incident's ID for periodic reports.
const NoIncident = "none"

// Actions that need approval. The subject of each begins with the ID of a filing or an incident.
const (
	ActFinalize = "finalize_filing"
	ActRuleOut  = "rule_out_regime"
)

// Filing is what the ledger says about one filing.
type Filing struct {
	Opened
	Entry    uint64            // that opened it
	Texts    map[string]string // commitments by field; "" means that the record fills the field again
	Revision int               // how many texts were written
	Approved *Approved         // the last approval, which may be outdated
	Receipt  api.FilingReceipt

	Confirmed *Written // the last text that confirmed counts, or nil

	alerts     alertHistory
	taskStatus string // what Andon last set, so that an operator's change of the task stays
}

// IsSent reports whether the filing was submitted.
func (f *Filing) IsSent() bool { return !f.Receipt.At.IsZero() }

func (f *Filing) findReport() plan.RegimeReport {
	return slicesx.Find(f.Regime.Reports, func(r plan.RegimeReport) bool { return r.Name == f.Report })
}

// Dossier has the decisions and filings that were recorded for one incident.
type Dossier struct {
	Incident  string
	Decisions []*Decided // the last one for each regime
	Filings   []*Filing
	version   int
}

// Change says that an incident may need new filings.
type Change struct {
	Incident string
	Harms    []string // that it had then, if it was open
	Plan     int      // the version that was active then
}

// Book has all filings. Its zero value is empty.
type Book struct {
	Changes   paged.List[Change]
	Incidents paged.List[string] // that have a dossier

	dossiers     paged.Map[string, Dossier]
	incidentOf   paged.Map[string, string]
	filingOfText paged.Map[string, string] // by commitment, also for texts that were replaced
	unfinished   []*Dossier                // these pointers keep them in memory
	count        int
	numbers      incident.Numbering
}

// NextID returns the ID of the new filing that follows n other new ones.
func (b *Book) NextID(n int) string { return "f-" + strconv.Itoa(b.numbers.Number(b.count+n+1)) }

// Reserve skips the IDs that a restored backup may have lost.
func (b *Book) Reserve() { b.numbers.Reserve(b.count) }

// IncidentOf returns the incident for which a filing was opened, or "" if there is no such filing.
func (b *Book) IncidentOf(id string) string { return paged.Value(&b.incidentOf, id) }

// IncidentOfText returns the incident for whose filing a text was written, or "" if it is no such text.
func (b *Book) IncidentOfText(commitment string) string {
	return b.IncidentOf(paged.Value(&b.filingOfText, commitment))
}

// Find returns a filing, or nil.
func (b *Book) Find(id string) *Filing {
	return slicesx.Find(paged.Value(&b.dossiers, b.IncidentOf(id)).Filings, func(f *Filing) bool { return f.ID == id })
}

// ListUnfinished returns the incidents with a filing that still needs a sending, a reference or the end of an alert.
func (b *Book) ListUnfinished() []string {
	return slicesx.Map(b.unfinished, func(d *Dossier) string { return d.Incident })
}

// Follow updates what depends on an incident, after an entry has changed the incident or its filings.
func (b *Book) Follow(incidents *incident.Book, id string, p *plan.Plan, planVersion int) {
	hasRegimes := p != nil && len(p.Regimes) > 0
	if !hasRegimes && paged.Len(&b.Incidents) == 0 {
		return
	}
	g := b.Group(incidents, id)
	if harms := g.listSuggestingHarms(); len(g.dossiers) > 0 || hasRegimes && len(harms) > 0 {
		paged.Append(&b.Changes, Change{g.ID, harms, planVersion})
	}
	for _, d := range g.dossiers {
		for _, x := range d.Decisions {
			if x.Answer == No && g.HasNewHarm(x) {
				x.Answer = Undecided
			}
		}
	}
	for _, d := range g.dossiers {
		d.version++
		b.settleDossier(g, d)
	}
}

// settleDossier updates the tasks of a dossier's filings, and its place among the unfinished ones.
func (b *Book) settleDossier(g *Group, d *Dossier) {
	unfinished := false
	for _, f := range d.Filings {
		status := incident.TaskOpen
		if f.IsSent() {
			status = incident.TaskDone
		} else if !g.isRequired(f) {
			status = incident.TaskDropped
		}
		if in := g.incidents.Incident(d.Incident); in != nil && status != f.taskStatus {
			in.SetFilingTask(incident.Task{Filing: f.ID, Status: status})
			f.taskStatus = status
		}
		// A replaced filing stays, because undoing the merge brings it back.
		unfinished = unfinished || status == incident.TaskOpen || f.alerts.active || f.IsSent() && f.Receipt.Reference == "" || g.findReplacement(f) != nil
	}
	if g.isExercise() && g.Root.Status == incident.StatusClosed {
		unfinished = false
	}
	if i := slices.Index(b.unfinished, d); i < 0 && unfinished {
		b.unfinished = append(b.unfinished, d)
	} else if i >= 0 && !unfinished {
		b.unfinished = slices.Delete(b.unfinished, i, i+1)
	}
}
