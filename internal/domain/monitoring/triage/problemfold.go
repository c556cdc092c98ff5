package triage

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/signaltype"
)

// This file moves a Problem through its states as the ledger is folded.

// Harm says how Andon can observe the end of a problem.
type Harm int

// These are the kinds of harm. A case whose signals differ in their kind has HarmUnobservable.
const (
	HarmUnobservable Harm = iota // Only a person can tell, as with a user's report.
	HarmAgent
	HarmOutage
	HarmAlert    // A monitoring system says when its alert is resolved.
	HarmRefusals // Andon refuses requests without intent, and ends the signal when that is over.
)

// classifyHarm returns the kind of harm that a signal reports.
func classifyHarm(sender, kind, dedup string) Harm {
	isBuiltIn := defaultcase.IsCopy(sender, dedup)
	switch {
	case isBuiltIn && defaultcase.IsAboutAgent(kind):
		return HarmAgent
	case isBuiltIn && kind == signaltype.UpstreamFailing:
		return HarmOutage
	case defaultcase.IsAboutRefusals(sender, kind, dedup):
		return HarmRefusals
	case kind == signaltype.AlertFiring && dedup != "":
		return HarmAlert
	}
	return HarmUnobservable
}

// beginEpisode makes the problem open, and forgets what was done about it before.
func (p *Problem) beginEpisode(why string, severity incident.Severity, m incident.Meta) {
	*p = Problem{
		Case:       p.Case,
		Harm:       p.Harm,
		Severity:   severity,
		Episode:    p.Episode + 1,
		Began:      why,
		BeganAt:    m.At,
		BeganEntry: m.Seq,
	}
	p.setState(ProblemOpen, m)
}

// setState records a change of the state.
func (p *Problem) setState(state string, m incident.Meta) {
	p.State = state
	p.ChangedAt = m.At
	p.ChangedEntry = m.Seq
}

// acknowledge records who has responded to an open problem.
func (p *Problem) acknowledge(actor string, m incident.Meta) {
	if p.State == ProblemOpen {
		p.By = actor
		p.setState(ProblemAcknowledged, m)
	}
}

// recordResponse acknowledges the problem, and ends it if Andon could not observe any other end.
func (p *Problem) recordResponse(actor string, m incident.Meta) {
	p.acknowledge(actor, m)
	if p.Harm == HarmUnobservable {
		p.recordEnd(EndAssessed, m)
	}
}

// recordEnd ends the problem. If it is over already, only a final reason replaces the earlier one.
func (p *Problem) recordEnd(why string, m incident.Meta) {
	isFinal := why == EndRecovered || why == EndFixed || why == EndClosed
	if p.End == "" || isFinal && p.End != why && p.End != EndClosed {
		p.End = why
		p.setState(ProblemOver, m)
	}
}

// recordClosing ends the problem because its case or its incident was closed.
func (p *Problem) recordClosing(m incident.Meta) {
	if p.End != EndClosed {
		p.By = m.Actor
		p.recordEnd(EndClosed, m)
	}
}

// followEvent updates the problem after an event about its case, other than the arrival of a signal.
func (cs *caseState) followEvent(b *incident.Book, k *incident.Case, m incident.Meta, e incident.Event) {
	p := &cs.problem
	switch e := e.(type) {
	case *incident.CaseOpened:
		p.beginEpisode(BeganOpened, cs.level, m)
	case *incident.SignalEnded:
		if p.Harm != HarmOutage && haveSignalsEnded(b, k, m.At) && len(k.Signals) < EntriesPerCase {
			p.recordEnd(EndResolved, m) // A fuller case may have ongoing signals in the signal log.
		}
	case *incident.CaseAssessed:
		p.Severity = cmp.Or(e.Severity, p.Severity)
		p.recordResponse(m.Actor, m)
	case *incident.CaseJoined:
		if m.ByOperator() {
			p.acknowledge(m.Actor, m)
		}
	case *incident.CaseReopened:
		why := BeganReopened
		if k.Status == incident.CaseNew {
			why = BeganRelapse
		}
		p.beginEpisode(why, cs.level, m)
	case *incident.CaseClosed:
		switch {
		case k.HasClosedItself() && isAboutEval(k):
			p.recordEnd(EndFixed, m)
		case k.HasClosedItself():
			p.recordEnd(EndRecovered, m)
		case p.End != EndRecovered && p.End != EndFixed: // A verdict after such an end is no news.
			p.recordClosing(m)
		}
	}
}

// isAboutEval reports whether a case collects the failures of an eval.
func isAboutEval(k *incident.Case) bool { return k.Key.Type == signaltype.EvaluationFailed }

// haveSignalsEnded reports whether the ledger has an end for all signals of a case.
func haveSignalsEnded(b *incident.Book, k *incident.Case, now time.Time) bool {
	return !slices.ContainsFunc(k.Signals, func(id string) bool { return isOngoing(b.Signal(id).EndedAt, now) })
}

// isOngoing reports whether a signal with this end, which may be zero, still lasts.
func isOngoing(end, now time.Time) bool { return end.IsZero() || end.After(now) }

// followIncident updates the problem after an entry on the timeline of its incident.
func (p *Problem) followIncident(in *incident.Incident, m incident.Meta) {
	switch {
	case in.Status == incident.StatusClosed:
		if p.State != ProblemOver {
			p.recordClosing(m)
		}
	case p.State == ProblemOpen && m.ByOperator():
		p.recordResponse(m.Actor, m)
	case p.State == ProblemAcknowledged && p.Harm == HarmUnobservable && in.Status.Contained():
		p.recordEnd(EndContained, m)
	}
}

// followSeverity begins an episode if a signal has opened its case, or has raised the case's level.
func (s *State) followSeverity(b *incident.Book, k *incident.Case, cs *caseState, before incident.Severity, m incident.Meta) {
	in := b.Root(k.Incident)
	switch {
	case cs.problem.Episode == 0:
		cs.problem.beginEpisode(BeganOpened, cs.level, m)
		cs.problem.IsMuted = s.Muted(m.Seq)
	case cs.level.Worse(before) && (in == nil || cs.level.Worse(in.Severity)):
		cs.problem.beginEpisode(BeganWorse, cs.level, m)
	}
}

// renewProblem makes a case new again, and has its roster paged. signalID names the new finding, if there is one.
func (s *State) renewProblem(k *incident.Case, cs *caseState, signalID string, severity incident.Severity, m incident.Meta) {
	k.Renew(signalID)
	if cs.problem.BeganEntry == m.Seq {
		return // The same signal has raised the severity.
	}
	cs.problem.beginEpisode(cs.nameRecurrence(), severity, m)
	if mute := s.findMute(k, cs, cs.subject, m.At); mute != nil && !severity.Worse(mute.Level) {
		cs.problem.IsMuted = true
		paged.Set(&s.mutedEntries, m.Seq, new(true))
		mute.countSuppressed(k.ID)
		return
	}
	cs.pendingReason = WhyOpened
	cs.lastReceived = m.At
}

// nameRecurrence returns the reason for an episode that begins because the problem has recurred.
func (cs *caseState) nameRecurrence() string {
	if cs.problem.Harm == HarmOutage || cs.problem.Harm == HarmRefusals {
		return BeganRelapse
	}
	return BeganFinding
}

// EndOutage ends the problem of an outage's case. Without a recovery, the model no longer gets requests.
func (s *State) EndOutage(caseID string, hasRecovered bool, m incident.Meta) {
	cs := paged.Get(&s.cases, caseID)
	switch {
	case cs == nil || cs.problem.Harm != HarmOutage:
	case hasRecovered:
		cs.problem.recordEnd(EndRecovered, m)
	default:
		cs.problem.recordEnd(EndIdle, m)
	}
}
