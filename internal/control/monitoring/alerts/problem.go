package alerts

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
)

// This file compares a problem with what a chat or a pager has been told about it.

// maxQuietProblemAge is how long a chat can still hear the final end of a problem that no longer does harm.
const maxQuietProblemAge = 7 * 24 * time.Hour

// toldProblem is what one destination has accepted about one problem. A stored value is replaced, and never changed.
type toldProblem struct {
	Case     string            `json:"case,omitempty"`     // the case that the latest alert named; "" for an incident or an automatic failover
	Episodes map[string]int    `json:"episodes,omitempty"` // the latest known episode of each case
	Entry    uint64            `json:"entry,omitzero"`     // the entry that began the episode or transition of the latest alert
	State    string            `json:"state,omitempty"`
	End      string            `json:"end,omitempty"`
	Severity incident.Severity `json:"severity,omitempty"`
	Incident string            `json:"incident,omitempty"`

	Correction string `json:"correction,omitempty"` // the correction that has carried out the case's action in this episode

	// Keys are those of the open pages, oldest first. Problems can share a page, which ends with the last of them.
	Keys []string `json:"keys,omitempty"`

	Upstream string   `json:"upstream,omitempty"`
	Models   []string `json:"models,omitempty"` // those that the latest advice covered
	Moved    int      `json:"moved,omitzero"`   // how many models had a failover then

	IsRelapse bool `json:"relapse,omitzero"` // the latest page says that callers get errors despite a response
}

// isLive reports whether the destination has heard of the problem, and not of its end.
func (t *toldProblem) isLive() bool { return t.State != "" && t.State != triage.ProblemOver }

// noteEpisode records that the destination needs no further alert about a case's current episode.
func (t *toldProblem) noteEpisode(k *caseProblem) {
	episodes := map[string]int{}
	maps.Copy(episodes, t.Episodes)
	episodes[k.Case] = k.Episode
	t.Episodes = episodes
}

// caseProblem is the state of one case.
type caseProblem struct {
	triage.Problem
	model           string // the failing model, if the case is about an outage
	fallbackFails   bool
	isSilent        bool // a mute or the alert about its incident replaces the episode's alert
	isLessSevere    bool // than its incident
	worsensIncident bool // the episode is also news about the case's incident
}

// followsEpisode reports whether the destination has subscribed to the alert about a case's current episode.
func (r *receiver) followsEpisode(k *caseProblem) bool {
	return slices.Contains(r.Events, alertevent.Case) || k.worsensIncident && slices.Contains(r.Events, alertevent.Incident)
}

// isLive reports whether the harm may be going on.
func (k caseProblem) isLive() bool { return k.State != triage.ProblemOver }

// comparison holds a problem as it is now, and what a destination knows. The problem is one case, or all outages of
// one upstream.
type comparison struct {
	id       string
	cases    []caseProblem       // those that are not over first, and then the most severe first
	upstream *failovers.Upstream // nil for a single case
	told     toldProblem         // a copy, which becomes what the destination knows after the next message
	now      time.Time
}

// identifyProblem returns the ID of a case's problem, and its upstream if it has one.
func (o *openAlerts) identifyProblem(s *state.State, caseID string) (id, upstream string) {
	if _, isKnown := o.Problems[nameCaseKey(caseID)]; isKnown {
		return nameCaseKey(caseID), ""
	}
	for id, told := range o.Problems {
		if told.Upstream != "" && told.Episodes[caseID] > 0 {
			return id, told.Upstream
		}
	}
	upstream = findUpstreamOfCase(s, caseID)
	if upstream == "" {
		return nameCaseKey(caseID), ""
	}
	return nameUpstreamProblem(upstream), upstream
}

// compareProblem reads the problem of a case. It has no cases in an exercise, or if a restored backup lacks them.
func (c *Service) compareProblem(e *destination, caseID string) *comparison {
	p := &comparison{now: c.Cfg.Now()}
	c.View(func(s *state.State) {
		id, upstream := e.open.identifyProblem(s, caseID)
		p.id = id
		p.told = e.open.Problems[id]
		ids := append(slices.Collect(maps.Keys(p.told.Episodes)), caseID)
		if upstream != "" {
			p.upstream = c.Failovers.SurveyProvider(s, nil, upstream)
			for _, record := range p.upstream.Outages {
				if other, _ := e.open.identifyProblem(s, record.Case); other == id {
					ids = append(ids, record.Case)
				}
			}
		}
		for _, id := range slicesx.SortUnique(ids) {
			found, exists := s.Triage().FindProblem(s.Book(), id)
			if !exists {
				continue
			}
			record := s.FindOutageOfCase(id)
			in := s.Book().Incident(found.Incident)
			p.cases = append(p.cases, caseProblem{
				Problem:         found,
				model:           record.Model,
				fallbackFails:   record.FallbackFails,
				isSilent:        found.IsMuted || found.Episode == 1 && triage.NeverAlerts(s.Book(), s.Book().Case(id)),
				isLessSevere:    in != nil && in.Severity.Worse(found.Severity),
				worsensIncident: in != nil && found.Episode > 1 && (in.IsSevere() || found.Began == triage.BeganWorse),
			})
		}
	})
	slices.SortFunc(p.cases, func(a, b caseProblem) int {
		return cmp.Or(cmp.Compare(rankEnd(a.End), rankEnd(b.End)), cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.BeganEntry, b.BeganEntry))
	})
	return p
}

// rankEnd orders problems from those that go on to those of which nothing is left.
func rankEnd(end string) int {
	switch {
	case end == "":
		return 0
	case !isFinalEnd(end):
		return 1
	}
	return 2
}

// isFinalEnd reports whether people may call a problem resolved. After other ends, its cause may remain.
func isFinalEnd(end string) bool {
	return slices.Contains([]string{triage.EndRecovered, triage.EndStopped, triage.EndResolved, triage.EndFixed, triage.EndClosed}, end)
}

// findCase returns one of the problem's cases, or nil.
func (p *comparison) findCase(id string) *caseProblem {
	return slicesx.FindPointer(p.cases, func(k *caseProblem) bool { return k.Case == id })
}

// isOver reports whether the harm has ended.
func (p *comparison) isOver() bool {
	return !slices.ContainsFunc(p.cases, caseProblem.isLive) && !p.hasModelLeftBehind()
}

// findAcknowledged returns a case that someone has taken since the latest alert, if the destination does not know.
func (p *comparison) findAcknowledged() *caseProblem {
	if p.told.State != triage.ProblemOpen {
		return nil
	}
	return slicesx.FindPointer(p.cases, p.isNewlyAcknowledged)
}

// isNewlyAcknowledged reports whether someone has taken a case since the latest alert.
func (p *comparison) isNewlyAcknowledged(k *caseProblem) bool {
	return k.State == triage.ProblemAcknowledged && k.ChangedEntry >= p.told.Entry
}

// findNewIncident returns a case whose incident the destination has not heard of, or nil.
func (p *comparison) findNewIncident() *caseProblem {
	if p.told.Incident != "" {
		return nil
	}
	return slicesx.FindPointer(p.cases, func(k *caseProblem) bool { return k.Incident != "" })
}

// findNewEpisode returns a case that needs an alert, or nil. It notes the episodes that an earlier alert covers.
func (c *Service) findNewEpisode(e *destination, p *comparison, check *queued) *caseProblem {
	isOnTime := check.isRecent && p.now.Sub(check.what.Timestamp) < time.Minute || len(e.open.listUnconfirmed(p, check)) > 0
	for i := range p.cases {
		k := &p.cases[i]
		switch {
		case !k.isLive(), k.isSilent, k.Episode <= p.told.Episodes[k.Case]:
		case k.State == triage.ProblemAcknowledged && !isOnTime: // Nobody is woken late for what someone has taken.
		case !c.isCoveredByUpstream(e, p, k):
			return k
		case p.told.isLive():
			p.told.noteEpisode(k)
		}
	}
	return nil
}

// noteAlert records that the destination gets an alert about a case's episode.
func (p *comparison) noteAlert(k *caseProblem) {
	if !p.told.isLive() || k.Severity.Worse(p.told.Severity) {
		p.told.Severity = k.Severity
	}
	p.told.noteEpisode(k)
	p.told.Case = k.Case
	p.told.Entry = k.BeganEntry
	p.told.State = triage.ProblemOpen
	p.told.End = ""
	p.told.Correction = ""
	p.told.IsRelapse = k.Began == triage.BeganRelapse
	p.told.Incident = k.Incident
	if p.upstream != nil {
		p.told.Upstream = p.upstream.Name
		p.told.Models = p.upstream.ListModelsToMove()
		p.told.Moved = len(p.upstream.Moved)
	}
}

// canBeForgotten reports whether a destination has heard all that it needs to.
func (p *comparison) canBeForgotten(e *destination) bool {
	switch {
	case p.told.isLive(), p.upstream != nil && len(p.upstream.Outages) > 0:
		return false
	case len(p.cases) == 0:
		return true
	}
	return p.isOver() && (!e.IsChat() || isFinalEnd(p.told.End) || p.now.Sub(p.cases[0].ChangedAt) > maxQuietProblemAge)
}

// adoptCaseAlerts converts what release 0.5 has stored. Its pages keep their keys, and its cases do not alert again.
func (c *Service) adoptCaseAlerts(e *destination) {
	keysOfCase := map[string][]string{}
	for _, key := range e.open.Keys {
		event, subject, _ := strings.Cut(key, ":")
		subject, _, _ = strings.Cut(subject, "/")
		if event == triage.EventCase || event == triage.EventPage && e.isPager() {
			keysOfCase[subject] = append(keysOfCase[subject], key)
		}
	}
	ids := slices.Collect(maps.Keys(keysOfCase))
	for _, found := range core.Read(c.Core, listProblems) {
		if found.BeganEntry < e.read {
			ids = append(ids, found.Case)
		}
	}
	for _, id := range slicesx.SortUnique(ids) {
		p := c.compareProblem(e, id)
		k := cmp.Or(p.findCase(id), &caseProblem{Case: id})
		if k.BeganEntry >= e.read {
			k.Episode-- // The alert about this episode is still due.
		}
		keys := keysOfCase[id]
		if e.isPager() && len(keys) > 0 && len(p.cases) > 1 { // The page names only one model, so it follows only that case.
			p = &comparison{id: nameCaseKey(id)}
		}
		isOpen := p.told.isLive() || len(keys) > 0
		p.noteAlert(k)
		switch {
		case !isOpen:
			p.told.State = triage.ProblemOver
		case e.isPager():
			p.told.Keys = slices.Concat(p.told.Keys, keys)
		case k.State != "" && k.ChangedEntry < e.read:
			p.told.State = k.State
			p.told.End = k.End
		}
		e.open.recordProblem(p.id, p.told)
		e.open.Keys = slices.DeleteFunc(e.open.Keys, func(key string) bool { return slices.Contains(keys, key) })
	}
}

// listProblems returns the cases' problems that are not over.
func listProblems(s *state.State) []triage.Problem { return s.Triage().ListProblems(s.Book()) }
