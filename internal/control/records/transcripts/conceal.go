package transcripts

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/order"
)

// A session belongs to a need-to-know incident if the incident's subject, corrections or evidence snapshots name the
// session or one that has started it. Whoever may not see the incident gets none of its text, whichever incident they
// give. Which sessions these are is hidden too, so a hidden session looks like one that was not recorded.

// HiddenGap stands for all the sessions that were left out of a result.
var HiddenGap = api.MissingRecord{Why: "sessions of need-to-know incidents are left out; ask an auditor or an administrator"}

// Hidden is the sessions whose transcripts an operator may not see. An empty Org stands for any.
type Hidden map[correction.Session]bool

// Has reports whether an organization's session is hidden.
func (h Hidden) Has(org, id string) bool {
	return h[correction.Session{Org: org, ID: id}] || h[correction.Session{ID: id}]
}

// FindHidden returns the sessions of the incidents that an operator may not see.
func (c *Service) FindHidden(op *state.Operator) Hidden {
	hidden := Hidden{}
	for _, session := range core.Read(c.Core, func(s *state.State) []correction.Session { return listNamedInHidden(s, op) }) {
		if hidden[session] {
			continue
		}
		hidden[session] = true
		for _, subagent := range c.sessions.FindFamily(session.Org, session.ID).Subagents {
			hidden[subagent] = true
		}
	}
	return hidden
}

// listNamedInHidden returns the sessions that the records of hidden incidents name.
func listNamedInHidden(s *state.State, op *state.Operator) (sessions []correction.Session) {
	isAnyHidden := false
	for _, in := range s.Book().Incidents() {
		if !s.HiddenFrom(op, in.ID) {
			continue
		}
		isAnyHidden = true
		for _, id := range in.Subject.Sessions {
			sessions = append(sessions, correction.Session{ID: id})
		}
		for _, linked := range in.Corrections {
			if r := s.Correction(linked.ID); r != nil {
				sessions = append(sessions, listInScope(&r.Scope)...)
				sessions = append(sessions, r.Reached...)
			}
		}
	}
	if !isAnyHidden {
		return nil // No snapshot can be hidden either, so none has to be loaded.
	}
	for x := range s.Evidence.WithTranscripts() {
		if !s.HiddenFrom(op, s.IncidentOfEvidence(x)) {
			continue
		}
		for _, file := range x.Transcripts {
			if !file.SystemPrompts {
				sessions = append(sessions, correction.Session{Org: file.Org, ID: file.Session})
			}
		}
	}
	return sessions
}

func listInScope(scope *correction.Scope) (sessions []correction.Session) {
	orgs := scope.Orgs
	if len(orgs) == 0 {
		orgs = []string{""}
	}
	for _, org := range orgs {
		for _, id := range scope.Sessions {
			sessions = append(sessions, correction.Session{Org: org, ID: id})
		}
	}
	for i := range scope.Or {
		sessions = append(sessions, listInScope(&scope.Or[i])...)
	}
	return sessions
}

// conceal removes the steps of hidden sessions. If the session that was asked for is hidden, it also removes those of
// its subagents, of which gateways may know more than the control plane. It adds a gap unless nothing is left.
func (all *Collected) conceal(hidden Hidden, session string) {
	before := len(all.Steps)
	all.Steps = slices.DeleteFunc(all.Steps, func(step order.TranscriptStep) bool {
		return hidden.Has(step.Org, step.Session) || hidden.Has(step.Org, session)
	})
	for i := range all.Steps {
		if step := &all.Steps[i]; hidden.Has(step.Org, step.Parent) {
			step.Parent = ""
		}
	}
	if len(all.Steps) > 0 && len(all.Steps) < before {
		all.Missing = append(all.Missing, HiddenGap)
	}
}
