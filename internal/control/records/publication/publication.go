// Package publication has the disclosure check, which every text passes before it becomes public: a notice for the
// status page and its feed, a filing for a public database, and the public text of a postmortem.
//
// The check finds only what the records know, so it supports an operator's own review and cannot replace it. Callers
// hold the state's lock.
package publication

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/mention"
	"andon/internal/lib/redact"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxNamed is how many findings a message names.
const maxNamed = 5

// Result is what the check has found in a text.
type Result struct {
	Hazards  []string // clauses such as "it names the caller acme"; each keeps the text from being published
	Warnings []string // sentences
}

// Explain says why a text, which is named by what, cannot be published. It returns "" if there is no hazard.
func (r Result) Explain(what string) string {
	if len(r.Hazards) == 0 {
		return ""
	}
	return what + " cannot be made public, because " + strings.Join(r.Hazards[:min(len(r.Hazards), maxNamed)], " and ") + "."
}

// Refuse returns an error about a field of the request if there is a hazard, and otherwise nil.
func (r Result) Refuse(field, what, hint string) error {
	if len(r.Hazards) == 0 {
		return nil
	}
	p := api.BadField(field, r.Explain(what))
	p.Hint = hint
	return &Refusal{p}
}

// Refusal is the error of a text that has failed the disclosure check. Clients see an invalid field, but unlike a
// typo, it belongs in the postmortem.
type Refusal struct{ problem *api.Problem }

func (r *Refusal) Error() string { return r.problem.Error() }

func (r *Refusal) Unwrap() error { return r.problem }

// List returns all findings as sentences, the hazards first.
func (r Result) List(what string) []string {
	if len(r.Hazards) == 0 {
		return r.Warnings
	}
	return append([]string{r.Explain(what)}, r.Warnings...)
}

// Check checks a text about an incident or a correction. With the subject "", the text may be about any open
// incident or active correction that is not need-to-know. orgs are further customers that are known to be affected.
func Check(s *state.State, subject, text string, orgs []string) Result {
	d := collectDetails(s, subject)
	prepared := mention.NewText(text)
	var r Result
	for _, f := range d.filters {
		if slices.ContainsFunc(f.patterns, prepared.Has) {
			r.Hazards = append(r.Hazards, "it repeats a pattern of the filter "+f.id)
		}
	}
	for _, name := range prepared.Find(slices.Concat(d.orgs, d.individuals, orgs)) {
		r.Hazards = append(r.Hazards, "it names the caller "+name)
	}
	for _, name := range FindInternalModels(s, text) {
		r.Hazards = append(r.Hazards, "it names the model "+name+", which the plan offers only on internal surfaces")
	}
	if d.redactions.Apply(text) != text {
		r.Hazards = append(r.Hazards, "it contains a text that was redacted for all recipients")
	}
	if conflict := describeConflict(s, subject); conflict != "" {
		r.Warnings = append(r.Warnings, conflict)
	}
	if accounts := prepared.Find(listAccounts(s)); len(accounts) > 0 { // Names such as "support" are also ordinary words.
		r.Warnings = append(r.Warnings, "The public text may name an operator's account: "+words.Few(accounts, maxNamed)+".")
	}
	return r
}

// FindInternalModels returns the models in a text that the plan offers only on internal surfaces.
func FindInternalModels(s *state.State, text string) (found []string) {
	p := s.Plan.Current
	for _, name := range p.ListInternalNames() {
		rest := text
		for _, longer := range p.ModelNames() { // An internal model-4 must not keep a text from naming model-4-mini.
			if strings.Contains(longer, name) && !p.IsInternal(longer) {
				rest = strings.ReplaceAll(rest, longer, " ")
			}
		}
		if mention.NewText(rest).Has(name) {
			found = slicesx.AppendUnique(found, p.FindOwner(name).Name)
		}
	}
	return found
}

// ListPrivateNames returns the names that no document for outsiders needs: the accounts of operators, and the end
// users, API keys, sessions and addresses of some incidents.
func ListPrivateNames(s *state.State, incidentIDs []string) []string {
	names := listAccounts(s)
	for _, id := range incidentIDs {
		names = append(names, collectDetails(s, id).individuals...)
	}
	return names
}

func listAccounts(s *state.State) (names []string) {
	for _, op := range s.Operators {
		if api.NameInSentences(op.ID, op.Name) == op.Name { // The name of the account "first" is an ordinary word, and names nobody.
			names = append(names, op.Name)
		}
	}
	return names
}

// describeConflict says so if the recorded decision about a subject is not to publish.
func describeConflict(s *state.State, subject string) string {
	if subject == "" {
		return ""
	}
	d := s.AfterActions.Get(subject).Disclosure
	if d == nil || d.Decision == afteraction.Public {
		return ""
	}
	decision := d.Decision
	if !d.Until.IsZero() {
		decision += " until " + d.Until.UTC().Format(time.DateOnly)
	}
	return "Publishing this contradicts the disclosure decision for " + subject + ", which is: " + decision + "."
}

// details is what the records say about a subject that the public must not learn.
type details struct {
	orgs        []string
	individuals []string
	filters     []filter
	redactions  redact.Set
}

type filter struct {
	id       string
	patterns []string
}

func collectDetails(s *state.State, subject string) *details {
	incidents, corrections := listRecords(s, subject)
	d := &details{}
	threads := slices.Clone(corrections)
	for _, in := range incidents {
		about := &in.Subject
		d.orgs = append(d.orgs, about.Orgs...)
		d.individuals = slices.Concat(d.individuals, about.Users, about.Keys, about.Networks, about.Sessions)
		for _, r := range incident.ListRedactions(s.Book().RedactionSources(in.ID)) {
			if len(r.Recipients) == 0 {
				d.redactions = append(d.redactions, r.Rule)
			}
		}
		threads = append(threads, in.ID)
	}
	for _, id := range threads {
		for _, n := range s.Notices.Of(id) {
			d.orgs = append(d.orgs, n.Orgs...)
		}
	}
	for _, id := range corrections {
		if r := s.Correction(id); r != nil {
			d.addCorrection(s, r)
		}
	}
	return d
}

func (d *details) addCorrection(s *state.State, r *state.Record) {
	scope := s.AppliedTo(r)
	d.orgs = append(d.orgs, scope.Orgs...)
	d.individuals = append(d.individuals, slices.Concat(scope.Users, scope.Keys, scope.IPs, scope.Sessions)...)
	if f := r.Params.Filter; f != nil {
		d.filters = append(d.filters, filter{r.ID, slices.Concat(f.Patterns, f.Regexps)})
	}
}

// listRecords returns the incidents and the IDs of the corrections that a text about a subject could reveal.
func listRecords(s *state.State, subject string) (incidents []*incident.Incident, corrections []string) {
	book := s.Book()
	if subject != "" {
		incidents = book.Family(subject)
		corrections = []string{subject}
	} else { // A refusal must not tell its reader anything about a need-to-know incident.
		incidents = slicesx.Filter(book.OpenSince(s.Last), func(in *incident.Incident) bool {
			return in.Kind == incident.Real && !in.NeedToKnow() && !cmp.Or(book.Root(in.ID), in).NeedToKnow()
		})
		for _, r := range s.Unended {
			if book.IncidentOf(r.ID) == "" {
				corrections = append(corrections, r.ID)
			}
		}
	}
	for _, in := range incidents {
		for _, linked := range in.Corrections {
			corrections = append(corrections, linked.ID)
		}
	}
	return incidents, slicesx.Union(corrections)
}
