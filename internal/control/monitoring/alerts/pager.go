package alerts

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file chooses when PagerDuty triggers, acknowledges and resolves.

// rosterPatience is how long an urgent problem waits for a roster's page before it pages by itself.
const rosterPatience = time.Minute

// reconcilePager returns the next event about a problem, or nil.
func (c *Service) reconcilePager(e *destination, p *comparison, check queued) *queued {
	k := c.findNewEpisode(e, p, &check)
	if k != nil && e.awaitsIncidentPage(k) {
		return nil
	}
	if k != nil && c.pagesByItself(e, p, k) && !e.open.sharePage(p, k, k.Incident) {
		p.noteAlert(k)
		message := c.describeEpisode(e, p, k, check)
		if k.Episode > 1 { // PagerDuty notifies nobody of a further trigger with an open key.
			message.what.Data.Key += "/" + strconv.Itoa(k.Episode)
		}
		p.told.addKey(message.what.Data.Key)
		return message
	}
	if p.isOver() {
		return e.open.resolvePages(p, check)
	}
	if !p.told.isLive() {
		return nil
	}
	if p.canAcknowledgePage() {
		p.told.State = triage.ProblemAcknowledged
		check.acknowledges = true
		check.keys = p.told.Keys
		return &check
	}
	return e.open.joinIncidentPage(p, check)
}

// awaitsIncidentPage reports whether a new case can share the page that its incident is about to get. A case does not
// wait for a page that PagerDuty has refused.
func (e *destination) awaitsIncidentPage(k *caseProblem) bool {
	check := e.findCheck(nameIncidentKey(k.Incident))
	return check != nil && check.refusals == 0 && k.isLessSevere && k.Episode == 1 && k.State == triage.ProblemOpen
}

// joinIncidentPage replaces a problem's pages by another page of its incident, and returns the event that resolves
// them, or nil. When the problem joins the incident, an equally severe page is enough. Later it takes a more severe one.
func (o *openAlerts) joinIncidentPage(p *comparison, check queued) *queued {
	k := slicesx.FindPointer(p.cases, func(k *caseProblem) bool { return k.Incident != "" })
	if k == nil {
		return nil
	}
	hasJustJoined := p.told.Incident == ""
	p.told.Incident = k.Incident
	shared := o.findPage(p.id, func(other toldProblem) bool {
		if other.Incident != k.Incident {
			return false
		}
		if hasJustJoined {
			return !p.told.Severity.Worse(other.Severity)
		}
		hidesFinding := k.Episode > 1 && other.Entry < p.told.Entry // Someone may have acknowledged the older page.
		return other.Severity.Worse(p.told.Severity) && !hidesFinding
	})
	isShared := o.findPage(p.id, func(other toldProblem) bool {
		return other.Severity.Worse(p.told.Severity) && slicesx.Overlap(other.Keys, p.told.Keys)
	}) != ""
	if shared == "" || isShared && !hasJustJoined {
		return nil
	}
	return o.replacePages(p.id, &p.told, []string{shared}, check)
}

// canAcknowledgePage reports whether a problem's page should stop escalating now. An assessment is about the whole
// problem, but a correction helps only its own model.
func (p *comparison) canAcknowledgePage() bool {
	if p.findAcknowledged() == nil {
		return false
	}
	isAssessed := func(k caseProblem) bool { return p.isNewlyAcknowledged(&k) && k.Correction == "" }
	return slices.ContainsFunc(p.cases, isAssessed) || !p.hasUnhandledModel()
}

// pagesByItself reports whether a case's episode pages without a roster. Where a roster has someone to page, its page
// replaces that of the case.
func (c *Service) pagesByItself(e *destination, p *comparison, k *caseProblem) bool {
	kind := problem.Case
	if k.model != "" {
		kind = problem.Outage
	}
	if !kind.Pages || !e.followsEpisode(k) || incident.Sev3.Worse(k.Severity) {
		return false
	}
	hasRoster := slices.Contains(e.Events, alertevent.Page) &&
		core.Read(c.Core, func(s *state.State) bool { return len(ListDuties(s, p.now)) > 0 })
	if !hasRoster {
		return true
	}
	isUrgent := !incident.Sev2.Worse(k.Severity) // A roster never postpones these.
	return isUrgent && p.told.State != triage.ProblemOpen && !e.open.IsBehind && p.now.Sub(k.BeganAt) >= rosterPatience
}

// addKey notes an open page.
func (t *toldProblem) addKey(key string) { t.Keys = slicesx.AppendUnique(slices.Clone(t.Keys), key) }

// findPage returns the key of the latest open page of a matching problem other than id, or "".
func (o *openAlerts) findPage(id string, matches func(toldProblem) bool) string {
	for _, otherID := range slices.Sorted(maps.Keys(o.Problems)) {
		other := o.Problems[otherID]
		if otherID != id && len(other.Keys) > 0 && matches(other) {
			return other.Keys[len(other.Keys)-1]
		}
	}
	return ""
}

// sharePage lets a new case use the open page of an incident or of its automatic failover, and a relapse that of its
// failing fallback. It reports whether there is such a page.
func (o *openAlerts) sharePage(p *comparison, k *caseProblem, incidentID string) bool {
	shared := o.findPage(p.id, func(other toldProblem) bool {
		if k.Episode > 1 || p.told.isLive() {
			isSameRelapse := k.Began == triage.BeganRelapse && other.IsRelapse && other.Entry > p.told.Entry
			return isSameRelapse && p.upstream != nil && other.Upstream == p.upstream.Name
		}
		if p.upstream != nil && other.Upstream == p.upstream.Name {
			return true
		}
		return incidentID != "" && other.Incident == incidentID && !k.Severity.Worse(other.Severity)
	})
	if shared == "" {
		return false
	}
	p.noteAlert(k)
	p.told.State = k.State // An earlier assessment must not silence the other page.
	p.told.addKey(shared)
	return true
}

// resolvePages notes that a problem is over. It returns the event that resolves its pages, or nil if it has none of
// its own.
func (o *openAlerts) resolvePages(p *comparison, check queued) *queued {
	if p.told.isLive() {
		p.told.State = triage.ProblemOver
	}
	p.told.Keys = slices.Concat(p.told.Keys, o.listUnconfirmed(p, &check))
	return o.replacePages(p.id, &p.told, nil, check)
}

// replacePages gives a problem other keys. It returns the event that resolves the pages that no problem needs any
// longer, or nil if there are none.
func (o *openAlerts) replacePages(id string, told *toldProblem, keys []string, q queued) *queued {
	q.keys = slicesx.Filter(told.Keys, func(key string) bool {
		return o.findPage(id, func(other toldProblem) bool { return slices.Contains(other.Keys, key) }) == ""
	})
	told.Keys = keys
	if len(q.keys) == 0 {
		return nil
	}
	q.what.Type = nameType(q.event, true)
	q.what.Data.Over = true
	return &q
}

// choosePagerEvent returns what a pager gets for an alert of the ledger, or nil.
func (c *Service) choosePagerEvent(e *destination, q queued) *queued {
	data := &q.what.Data
	told, isKnown := e.open.Problems[data.Key]
	switch {
	case q.checked.Model != "": // The fallback serves the callers, so a test's result wakes nobody.
		return nil
	case q.event == alertevent.Incident && len(told.Keys) > 0: // News adds a line to the page that the state has opened.
		c.describeSubject(e, &q)
		data.Key = told.Keys[len(told.Keys)-1]
		return &q
	case q.event == alertevent.Incident:
		return nil
	case q.caseID != "":
		return c.chooseCasePage(e, q)
	case data.Over && isKnown:
		return e.attachProblem(e.open.replacePages(data.Key, &told, nil, q), data.Key, toldProblem{})
	case data.Over && e.open.mayHave(data.Key):
		return &q
	case data.Over, !q.canEnd, incident.Sev3.Worse(data.Severity), e.hasEndedUnsent(&q):
		return nil
	}
	c.describeSubject(e, &q)
	return c.choosePage(e, q, told)
}

// hasEndedUnsent reports whether an alert's problem began and ended while the destination was failing.
func (e *destination) hasEndedUnsent(q *queued) bool {
	mayHaveArrived := q.attempts > q.refusals
	if mayHaveArrived || q.what.Timestamp.After(e.failedAt) {
		return false
	}
	return slices.ContainsFunc(e.queue, func(later queued) bool {
		return later.seq > q.seq && later.what.Data.Over && later.what.Data.Key == q.what.Data.Key
	})
}

// choosePage returns the trigger for a problem without a case, such as an incident. It returns nil if another page
// stands for that problem.
func (c *Service) choosePage(e *destination, q queued, told toldProblem) *queued {
	data := &q.what.Data
	id := data.Key
	var cases []string
	c.View(func(s *state.State) {
		if q.event == alertevent.Failover && data.Cause == order.CauseFailing {
			told.Upstream = c.registry.ModelNamesLocked().Models[data.Model].Upstream
		}
		if r := s.Correction(data.Correction); q.event == alertevent.Probe && s.Alert.FailingFallbacks[data.Correction] && r != nil && len(r.Scope.Models) > 0 {
			told.Upstream = c.registry.ModelNamesLocked().Models[r.Scope.Models[0]].Upstream
			told.IsRelapse = true
			told.Entry = q.seq
		}
		if in := s.Book().Incident(q.incidentID); in != nil {
			told.Incident = in.ID
			cases = slices.Clone(in.Cases)
			if in.Assumed { // Nobody has chosen its severity, so it must not outrank an outage.
				data.Severity = incident.Sev3
			}
		}
	})
	if len(told.Keys) > 0 && !data.Severity.Worse(told.Severity) {
		data.Key = told.Keys[len(told.Keys)-1] // This adds a line to the open page.
		return e.attachProblem(&q, id, told)
	}
	if told.isLive() {
		data.Key += "/" + string(data.Severity)
	}
	told.State = triage.ProblemOpen
	told.Severity = data.Severity
	shared := e.open.findPage(id, func(other toldProblem) bool {
		if told.IsRelapse {
			return other.IsRelapse && other.Case != "" && other.State == triage.ProblemOpen && other.Upstream == told.Upstream
		}
		hasCase := slices.ContainsFunc(cases, func(caseID string) bool { return other.Episodes[caseID] > 0 })
		return (hasCase || told.Upstream != "" && other.Upstream == told.Upstream) && !told.Severity.Worse(other.Severity)
	})
	data.Key = cmp.Or(shared, data.Key)
	told.addKey(data.Key)
	if shared != "" && !told.IsRelapse { // Why a fallback fails is worth a line on the open page.
		return e.attachProblem(nil, id, told)
	}
	return e.attachProblem(&q, id, told)
}

// chooseCasePage returns the trigger for a roster's page, or for news that belongs on a case's open page, or nil.
func (c *Service) chooseCasePage(e *destination, q queued) *queued {
	p := c.compareProblem(e, q.caseID)
	k := p.findCase(q.caseID)
	if k == nil || !k.isLive() || q.what.Data.Over { // The page stays open for as long as the problem does.
		return nil
	}
	message := c.describeCase(e, q)
	data := &message.what.Data
	switch {
	case data.Page == nil && len(p.told.Keys) > 0 && k.Episode <= p.told.Episodes[k.Case]:
		data.Key = p.told.Keys[len(p.told.Keys)-1]
	case data.Page == nil, incident.Sev3.Worse(data.Severity) && !data.Page.Wakes: // The plan can make a minor case urgent.
		return nil
	case e.open.sharePage(p, k, ""):
		message = nil
	default:
		c.addUpstreamAdvice(e, p, message)
		isShared := e.open.sharePage(p, k, k.Incident)
		if isShared && q.source.IsOpening { // The incident's page gets a line that says whom to call.
			data.Key = p.told.Keys[len(p.told.Keys)-1]
			break
		}
		p.noteAlert(k)
		p.told.addKey(data.Key)
	}
	return e.attachProblem(message, p.id, p.told)
}

// notePossiblePage stores the key of a trigger for a case or an incident before it is sent. If the response is lost or
// the process dies, and the problem ends before the next attempt, the page is still resolved.
func (c *Service) notePossiblePage(e *destination, q *queued) {
	isKnown := e.open.Unconfirmed[q.what.Data.Key] != "" || slices.Contains(e.open.Problems[q.problemID].Keys, q.what.Data.Key)
	if !e.isPager() || q.told.Case == "" && q.incidentID == "" || len(q.keys) > 0 || isKnown {
		return
	}
	if e.open.Unconfirmed == nil {
		e.open.Unconfirmed = map[string]string{}
	}
	e.open.Unconfirmed[q.what.Data.Key] = cmp.Or(q.caseID, q.incidentID)
	e.open.hasChanged = true
	c.saveOpenAlerts(e)
}

// listUnconfirmed returns the keys of a problem's triggers that may have arrived.
func (o *openAlerts) listUnconfirmed(p *comparison, check *queued) []string {
	return slicesx.Filter(slices.Sorted(maps.Keys(o.Unconfirmed)), func(key string) bool {
		return o.Unconfirmed[key] == cmp.Or(check.caseID, check.incidentID) || p.findCase(o.Unconfirmed[key]) != nil
	})
}
