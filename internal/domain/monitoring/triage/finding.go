package triage

import (
	"slices"

	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// isNewFinding reports whether a signal that is about to join a case needs attention again. The rule is the same inside
// and outside incidents. Its result is stored with the signal, so the signals of earlier releases reopen nothing.
func (s *State) isNewFinding(target *batchCase, spec *incident.SignalSpec, m incident.Meta) bool {
	cs := paged.Get(&s.cases, target.id)
	if cs == nil || !isOngoing(spec.EndedAt, m.At) {
		return false
	}
	p := &cs.problem
	if p.State == ProblemOpen {
		// A minor finding must not hide a severe one that follows it.
		isHiddenByMinor := p.Began == BeganFinding && Level(spec.Severity).Worse(p.Severity)
		if !isHiddenByMinor {
			return false
		}
	}
	switch classifyHarm(m.Actor, spec.Type, spec.Dedup) {
	case HarmAlert, HarmOutage, HarmRefusals: // Each firing, outage or period of refusals is one signal.
		return true
	case HarmAgent:
		return cs.isNewConduct(spec)
	}
	return target.Quiet(m.At)
}

// isNewConduct reports whether a signal shows another agent, another kind of command, or an agent that has resumed.
func (cs *caseState) isNewConduct(spec *incident.SignalSpec) bool {
	p := &cs.problem
	if p.End == EndIdle || p.End == EndStopped && spec.ObservedAt.After(p.ChangedAt) {
		return true
	}
	if p.End == EndStopped && !defaultcase.IsSharedGroup(spec.Group) {
		return false // The call was made before the stop, and its signal was still on its way.
	}
	return !slices.Contains(cs.findings, defaultcase.IdentifyFinding(spec))
}

// followFinding updates a case after a new signal has joined it.
func (s *State) followFinding(k *incident.Case, cs *caseState, e *incident.SignalReceived, m incident.Meta) {
	harm := classifyHarm(m.Actor, e.SignalSpec.Type, e.Dedup)
	if harm == HarmAgent {
		cs.findings = slicesx.AppendUnique(cs.findings, defaultcase.IdentifyFinding(&e.SignalSpec))
	}
	if k.Incident != "" {
		if e.Again && harm != HarmUnobservable && cs.problem.BeganEntry != m.Seq {
			cs.recurrence.since = m.At // The alert is due unless the incident's corrections cover the finding.
			k.Renew(e.Signal)
		}
		return
	}
	// Earlier releases did not mark such a signal, but their page stayed open because nobody had assessed the case.
	resumesUnseen := k.Status == incident.CaseNew && cs.problem.End == EndResolved && isOngoing(e.EndedAt, m.At)
	if !e.Again && !resumesUnseen {
		return
	}
	if k.Status == incident.CaseTriaged && harm != HarmOutage && harm != HarmRefusals { // An outage's own entry alerts about its relapse.
		paged.Set(&s.renewals, m.Seq, new(true))
	}
	pending := cs.pendingReason
	s.renewProblem(k, cs, e.Signal, Level(e.Severity), m)
	if !e.Again {
		cs.pendingReason = pending
	}
}

// followRecurrence begins an episode when the alert is sent that a case in an incident has recurred.
func (cs *caseState) followRecurrence(b *incident.Book, t *Told, m incident.Meta) {
	isPast := cs.problem.Harm != HarmUnobservable && haveSignalsEnded(b, b.Case(cs.id), m.At)
	if cs.problem.State != ProblemOpen && !isPast {
		cs.problem.beginEpisode(cs.nameRecurrence(), cs.level, m)
		cs.problem.IsMuted = t.Mute != ""
	}
}
