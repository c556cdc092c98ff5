// Package subjects defines which requests a case or an incident is about. Searches, advice, the status and the watch
// over a contained incident all use this definition.
//
// Guarantees:
//   - An organization is never a subject, and neither is an API key that named users or a prompt's senders share.
//   - Anyone can send a report, so its request counts only once the case has an incident or a saved search.
//   - The prompt of a victim is never a subject.
//   - Nothing is guessed from the matches of filters.
package subjects

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Subject describes some requests. It has a prompt, an agent, callers, a change, a model, or the reports of victims.
type Subject struct {
	Like     string    // the ID of the case, the signal or the request that leads to a prompt
	Requests []string  // that had the prompt; none: only a filter's fingerprint has it
	Case     string    // that has the prompt, if any
	Since    time.Time // when the case got it

	WasDeclined bool // The model has declined this prompt, or another one of its case.

	Reported []string // the requests of victims, newest first; they only lead to a change that they share

	Agent   *api.CaseAgent
	Callers incident.Subject // either users with their organizations, or API keys
	Change  string

	Surge *defaultcase.Surge // when the usage of the one API key in Callers has become unusual

	AreAffected bool // The callers suffer from the problem and do not cause it, so a block is no remedy.

	Model   string
	Version string   // "": every version of the model
	Stops   []string // that have withdrawn the model or the version
}

// IsPrompt reports whether the subject is a prompt, whoever sends it.
func (s *Subject) IsPrompt() bool { return s.Like != "" }

// IsFilteredBy reports whether a correction is a filter for the subject's prompt. A filter that names a case or an
// incident has only the prompts that those had at the time.
func (s *Subject) IsFilteredBy(r *state.Record) bool {
	if !s.IsPrompt() || !r.Params.Filter.UsesFingerprint() {
		return false
	}
	like := r.Params.Filter.Like
	if like == s.Case || strings.HasPrefix(like, "i-") && like == r.Incident && s.Case != "" {
		return !r.Created().Before(s.Since)
	}
	return like == s.Like || slices.Contains(s.Requests, like)
}

// IsWatched reports whether a person must be told if the subject's requests are served after its containment.
func (s *Subject) IsWatched() bool { return s.IsPrompt() || len(s.Stops) > 0 }

// Reader finds subjects. Its methods take the state's lock, so the caller must not hold it.
type Reader struct {
	*core.Core
	Signals *signallog.Service
}

// List returns the subjects of a case or an incident, the narrowest kinds first.
func (r Reader) List(ctx context.Context, id string) ([]Subject, error) {
	var cases []caseSources
	r.View(func(s *state.State) {
		if k := s.Book().Case(id); k != nil {
			cases = append(cases, readCase(s, k))
			return
		}
		for _, part := range s.Book().Family(id) {
			for _, caseID := range part.Cases {
				cases = append(cases, readCase(s, s.Book().Case(caseID)))
			}
		}
	})
	var all []Subject
	for _, sources := range cases {
		ofCase, err := r.completeCase(ctx, &sources)
		if err != nil {
			return nil, err
		}
		all = append(all, ofCase...)
	}
	all = core.Read(r.Core, func(s *state.State) []Subject { return addSubjects(s, id, all) })
	slices.SortStableFunc(all, func(a, b Subject) int { return a.RankWidth() - b.RankWidth() })
	return all[:min(len(all), order.MaxMatchingSubjects)], nil
}

// addSubjects adds what operators have added to the subjects of an incident's cases.
func addSubjects(s *state.State, id string, all []Subject) []Subject {
	in := s.Book().Root(id)
	if in == nil {
		return all
	}
	named := s.Book().FindAdded(in)
	named.Orgs = in.Subject.Orgs
	all = append(all, groupCallers([]incident.Subject{named})...)
	for _, finding := range s.Book().ListFindings(nil, in.ID) {
		isKnown := slices.ContainsFunc(all, func(other Subject) bool {
			return slices.Contains(other.Requests, finding.Source) || slices.Contains(other.Reported, finding.Source)
		})
		if api.IsRequestID(finding.Source) && !isKnown {
			all = append(all, Subject{Like: finding.Source, Requests: []string{finding.Source}})
		}
	}
	for _, r := range ListCorrections(s, in) {
		isKnown := slices.ContainsFunc(all, func(other Subject) bool { return other.IsFilteredBy(r) })
		switch {
		case r.Params.Filter.UsesFingerprint() && !isKnown:
			all = append(all, Subject{Like: r.Params.Filter.Like})
		case effect.WithdrawsModels(&r.Correction):
			all = addWithdrawn(all, r)
		case r.RollsBack != "" && !slices.ContainsFunc(all, func(other Subject) bool { return other.Change == r.RollsBack }):
			all = append(all, Subject{Change: r.RollsBack})
		}
	}
	if !slices.ContainsFunc(all, func(other Subject) bool { return other.Reported == nil }) {
		return append(all, listNamedModels(s, in)...)
	}
	return all
}

// RankWidth orders the kinds of subjects from narrow to wide. A prompt comes before callers, because a request
// belongs to its first subject, and only a prompt is watched.
func (s *Subject) RankWidth() int {
	return slices.Index([]bool{s.Agent != nil, s.IsPrompt(), len(s.Callers.Users) > 0, len(s.Callers.Keys) > 0, s.Change != "" || s.Reported != nil, s.Version != "", true}, true)
}

// addWithdrawn adds the models or versions of a stop.
func addWithdrawn(all []Subject, stop *state.Record) []Subject {
	versions := stop.Scope.Versions
	if len(versions) == 0 {
		versions = []string{""}
	}
	for _, model := range stop.Scope.Models {
		for _, version := range versions {
			same := slices.IndexFunc(all, func(other Subject) bool { return other.Model == model && other.Version == version })
			if same < 0 {
				same = len(all)
				all = append(all, Subject{Model: model, Version: version})
			}
			all[same].Stops = append(all[same].Stops, stop.ID)
		}
	}
	return all
}

// listNamedModels returns the models of an incident that has no other subject. Below SEV-1, a model that comes from a
// signal, or whose incident restricts certain callers, only says where the problem was seen.
func listNamedModels(s *state.State, in *incident.Incident) []Subject {
	if IsOutage(s, in) {
		return nil
	}
	names := in.Subject.Models
	if in.Severity != incident.Sev1 {
		names = s.Book().FindAdded(in).Models
		restrictsCallers := func(r *state.Record) bool { return r.Scope.Has(correction.CallerDims) }
		if len(in.Subject.Orgs) > 0 || slices.ContainsFunc(ListCorrections(s, in), restrictsCallers) {
			return nil
		}
	}
	return slicesx.Map(names, func(name string) Subject { return Subject{Model: name} })
}

// IsOutage reports whether an incident began as an outage. Outages have their own rule for advice and for their end.
func IsOutage(s *state.State, in *incident.Incident) bool {
	return len(in.Cases) > 0 && s.FindOutageOfCase(in.Cases[0]).Case != ""
}

// ListCorrections returns the corrections of an incident and of those that were merged into it, without those in shadow
// mode.
func ListCorrections(s *state.State, in *incident.Incident) (records []*state.Record) {
	for _, part := range s.Book().Family(in.ID) {
		for _, link := range part.Corrections {
			if r := s.Correction(link.ID); r != nil && !effect.OnlyCounts(&r.Correction) {
				records = append(records, r)
			}
		}
	}
	return records
}

// groupCallers returns the narrowest callers that some signals or operators have named: their sessions, else their
// users, else their API keys.
func groupCallers(named []incident.Subject) (grouped []Subject) {
	var users []incident.Subject
	var keys []string
	for _, about := range named {
		switch {
		case len(about.Sessions) > 0:
			grouped = addAgents(grouped, &about)
		case len(about.Users) > 0:
			users = append(users, incident.Subject{Users: about.Users, Orgs: about.Orgs})
		default:
			keys = slicesx.AppendUnique(keys, about.Keys...)
		}
	}
	if len(users) > 0 {
		for _, callers := range incident.JoinByOrg(users) {
			grouped = append(grouped, Subject{Callers: callers})
		}
	}
	if len(keys) > 0 {
		grouped = append(grouped, Subject{Callers: incident.Subject{Keys: keys}})
	}
	return grouped
}

func addAgents(all []Subject, about *incident.Subject) []Subject {
	for _, session := range about.Sessions {
		agent := api.CaseAgent{ID: session, Org: pickOnly(about.Orgs), Key: pickOnly(about.Keys)}
		isSame := func(other Subject) bool { return other.Agent.ID == agent.ID && other.Agent.Org == agent.Org }
		if !slices.ContainsFunc(all, isSame) {
			all = append(all, Subject{Agent: &agent})
		}
	}
	return all
}

// pickOnly returns the only value of a list, or "".
func pickOnly(values []string) string {
	if len(values) != 1 {
		return ""
	}
	return values[0]
}

// AreVisible reports whether an operator may see everything from which the subjects of a case or an incident come.
func AreVisible(s *state.State, op *state.Operator, id string) bool {
	b := s.Book()
	reader := s.ReaderOf(op)
	seesCase := func(id string) bool {
		k := b.Case(id)
		return b.SeesCase(reader, k) && !slices.ContainsFunc(k.Signals, func(id string) bool { return !b.SeesSignal(reader, b.Signal(id)) })
	}
	if b.Case(id) != nil {
		return seesCase(id)
	}
	for _, part := range b.Family(id) {
		if !b.Sees(reader, part) || slices.ContainsFunc(part.Cases, func(id string) bool { return !seesCase(id) }) {
			return false
		}
	}
	return true
}
