package alerts

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
)

// This file chooses what a chat hears about a problem.

// reconcileChat returns the next message about a problem, or nil.
func (c *Service) reconcileChat(e *destination, p *comparison, check queued) *queued {
	if len(p.cases) == 0 {
		p.told = toldProblem{}
		return nil
	}
	if k := cmp.Or(c.findNewEpisode(e, p, &check), p.findMissedEpisode(&check)); k != nil && e.followsEpisode(k) {
		p.noteAlert(k)
		return c.describeEpisode(e, p, k, check)
	}
	if !p.told.isLive() && (p.told.End == "" || isFinalEnd(p.told.End)) {
		return nil
	}
	if k := p.findNewIncident(); k != nil {
		p.told.Incident = k.Incident
		if p.isOver() && !isFinalEnd(p.cases[0].End) {
			p.told.State = triage.ProblemOver
			p.told.End = p.cases[0].End
		} else if p.findAcknowledged() != nil {
			p.told.State = triage.ProblemAcknowledged
		}
		return c.describeProgress(e, p, k, check, "Now an incident: ", "Case "+k.Case+" became part of incident "+k.Incident+".")
	}
	if k := &p.cases[0]; p.isOver() && (p.told.isLive() || isFinalEnd(k.End)) {
		return c.describeEnd(e, p, k, check)
	}
	k := p.findAcknowledged()
	if k == nil {
		return c.describeLateAction(e, p, check)
	}
	p.told.State = triage.ProblemAcknowledged
	if k.Correction == "" { // A button assesses the case a moment before the problem names the correction.
		summary, _ := c.SummarizeCase(k.Case)
		k.Correction = summary.Stop
	}
	p.told.Correction = k.Correction
	if e.board == nil && c.isAnnounced(e, k.Correction) {
		return nil
	}
	return c.describeProgress(e, p, k, check, handledLabel, c.describeResponse(e, k))
}

// maxActionAge is how long it is still news that someone has applied a case's action.
const maxActionAge = 10 * time.Minute

// describeLateAction returns the message that someone has applied a case's action after the chat heard of the case's
// assessment, or nil.
func (c *Service) describeLateAction(e *destination, p *comparison, check queued) *queued {
	k := p.findCase(p.told.Case)
	if k == nil || k.Correction == "" || p.told.Correction != "" || p.upstream != nil || p.now.Sub(k.RespondedAt) > maxActionAge {
		return nil
	}
	p.told.Correction = k.Correction
	switch {
	case e.board != nil: // The app's message has a line for the correction.
		e.board.noteCorrection(k.Case, k.Correction)
		return nil
	case c.isAnnounced(e, k.Correction):
		return nil
	}
	return c.describeProgress(e, p, k, check, handledLabel, c.describeResponse(e, k))
}

// isAnnounced reports whether a chat hears of a correction through the event access. One act is one message.
func (c *Service) isAnnounced(e *destination, correctionID string) bool {
	return slices.Contains(e.Events, alertevent.Access) && core.Read(c.Core, func(s *state.State) bool {
		r := s.Correction(correctionID)
		return r != nil && isModelStop(&r.Correction)
	})
}

// findMissedEpisode returns the case of a check if its episode was over before the chat could hear of it. People still
// need to know, for example of an agent that a playbook has stopped.
func (p *comparison) findMissedEpisode(check *queued) *caseProblem {
	k := p.findCase(check.caseID)
	if k == nil || !check.isRecent || k.isSilent || k.End == triage.EndClosed || p.told.State != "" {
		return nil
	}
	return k
}

// chooseChatEvent returns what a chat gets for an alert of the ledger, or nil. People are not told of the end of a
// problem that they have never heard of.
func (c *Service) chooseChatEvent(e *destination, q queued) *queued {
	data := &q.what.Data
	if data.Over && !e.open.mayHave(data.Key) {
		return nil
	}
	message := c.describeCase(e, q)
	if q.checked.IsBack && !c.selectReturn(e, message) {
		return nil
	}
	return message
}

// episodeReasons complete the sentence "Case t-1 needs attention again, because".
var episodeReasons = map[string]string{
	triage.BeganWorse:    "its severity has risen",
	triage.BeganFinding:  "it has a new finding",
	triage.BeganRelapse:  "callers are getting errors",
	triage.BeganReopened: "it was reopened",
	triage.BeganUnhelped: triage.NotHelped,
	triage.BeganWording:  triage.NewWording,
	triage.BeganServed:   triage.StillServed,
}

// describeEpisode returns the alert with which an episode begins, for a chat or a pager.
func (c *Service) describeEpisode(e *destination, p *comparison, k *caseProblem, check queued) *queued {
	message := c.describeCase(e, c.addressToCase(check, k.Case))
	message.what.Data.Severity = k.Severity
	if reason := episodeReasons[k.Began]; reason != "" {
		if k.fallbackFails {
			reason = "the failover is not helping"
		}
		message.remark = "Case " + k.Case + " needs attention again, because " + reason + "."
	}
	if k.Incident != "" {
		message.remark += "\nIt is part of incident " + k.Incident + "."
	}
	c.addUpstreamAdvice(e, p, message)
	return message
}

// addressToCase returns a check with the key and the link of a case.
func (c *Service) addressToCase(check queued, caseID string) queued {
	alert := state.Alert{Event: alertevent.Case, Key: caseID}
	check.caseID = caseID
	check.what.Data.Key = nameCaseKey(caseID)
	check.what.Data.Link = c.LinkTo(&alert, min(check.seq, core.Read(c.Core, func(s *state.State) uint64 { return s.Size - 1 })))
	return check
}

// These labels precede a headline.
const (
	handledLabel  = "Being handled: "
	resolvedLabel = "Resolved: "
	endedLabel    = "Alert ended: "
)

// labelProblemEnd returns what precedes the headline of a problem that is over.
func labelProblemEnd(p *triage.Problem, summary *triage.Summary) string {
	switch {
	case p.End == triage.EndAssessed:
		return handledLabel
	case p.End == triage.EndIdle:
		return endedLabel
	case !isFinalEnd(p.End), p.Incident != "" && p.End != triage.EndClosed:
		return "Contained: "
	}
	return labelEnd(summary)
}

// describeEnd returns the message that a problem is over, and notes that.
func (c *Service) describeEnd(e *destination, p *comparison, k *caseProblem, check queued) *queued {
	text := words.Capital(k.DescribeEnd()) + "."
	switch {
	case k.End == triage.EndAssessed, k.End == triage.EndClosed:
		text = cmp.Or(c.describeResponse(e, k), text)
	case p.told.State == triage.ProblemOpen, p.upstream == nil && k.Correction != "" && p.told.Correction == "":
		text = words.Join(" ", c.describeResponse(e, k), text)
	}
	p.told.Correction = cmp.Or(k.Correction, p.told.Correction)
	if e.board != nil && k.Correction != "" {
		e.board.noteCorrection(k.Case, k.Correction)
	}
	p.told.State = triage.ProblemOver
	p.told.End = k.End
	summary, _ := c.SummarizeCase(k.Case)
	label := labelProblemEnd(&k.Problem, &summary)
	message := c.describeProgress(e, p, k, check, label, text)
	message.isHandled = label == handledLabel
	switch {
	case p.upstream == nil:
	case k.End == triage.EndServed:
		message.headline = label + "callers are served despite the outage of " + p.upstream.Describe(p.upstream.ListAffected()...)
	case len(p.upstream.Outages) == 0 && max(len(p.told.Models), len(p.cases)) > 1:
		message.headline = label + "the outage of " + p.upstream.Describe(p.told.Models...) + " is over"
	}
	return message
}

// describeProgress returns a message that asks for nothing. The Slack app edits the case's message instead.
func (c *Service) describeProgress(e *destination, p *comparison, k *caseProblem, check queued, label, text string) *queued {
	summary, _ := c.summarizeProblem(k.Case)
	message := c.addressToCase(check, p.told.Case)
	message.what.Type = nameType(alertevent.Case, true)
	message.what.Data.Over = true
	message.what.Data.Severity = k.Severity
	message.isMarked = summary.Marked
	message.isHandled = true
	message.headline = label + e.chooseHeadline(&summary)
	message.label = label
	message.remark = text
	return &message
}

// describeResponse says who has done what about a case, or returns "" if nobody has done anything.
func (c *Service) describeResponse(e *destination, k *caseProblem) string {
	return core.Read(c.Core, func(s *state.State) string {
		name := "Andon"
		if k.By != core.System {
			name = s.NameOf(k.By)
		}
		r := s.Correction(k.Correction)
		switch {
		case k.By == "":
			return ""
		case k.End == triage.EndClosed:
			return name + " closed " + cmp.Or(k.Incident, "case "+k.Case) + "."
		case r == nil, s.RestrictedIncidents(r.ID) != nil, e.board != nil: // The app's message has a line for the correction.
			return name + " acknowledged case " + k.Case + "."
		}
		return words.Join(" ", c.describeActLocked(s, r)+".", r.DescribeConfirmation()) + c.describeDoubts(s, r)
	})
}
