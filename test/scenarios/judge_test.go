package scenarios

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// rules has the checks for the rules in the package comment.
var rules = []struct {
	number int
	fault  string
	check  func(*record, reporter)
}{
	{1, "untold outage", checkOutagesAreTold},
	{2, "wrong recommendation", checkRecommendations},
	{2, "refused advice", checkAdviceIsAccepted},
	{2, "harmful advice", checkAdviceDoesNoHarm},
	{2, "untold failing fallback", checkFailingFallbacksAreTold},
	{2, "untold failing automatic fallback", checkAutomaticFallbacksAreTold},
	{2, "useless automatic failover", checkHangingFallbacksAreAvoided},
	{2, "unused deployment", checkWorkingDeploymentsAreUsed},
	{3, "false verdict", checkVerdicts},
	{3, "false recovery", checkRecoveries},
	{4, "false alert", checkAlertsHaveCauses},
	{4, "false page", checkPagesHaveCauses},
	{4, "needless move", checkMovesHaveCauses},
	{5, "separate pages", checkAccountsPageOnce},
}

// reporter takes a finding of a check.
type reporter func(at time.Duration, format string, args ...any)

// finding is a breach of a rule.
type finding struct {
	at    time.Duration
	fault string
	text  string
}

// judgeRecord applies all rules.
func judgeRecord(r *record) (findings []finding) {
	for _, rule := range rules {
		rule.check(r, func(at time.Duration, format string, args ...any) {
			text := fmt.Sprintf("Rule %d, %s: %s", rule.number, rule.fault, fmt.Sprintf(format, args...))
			findings = append(findings, finding{at: at, fault: rule.fault, text: text})
		})
	}
	return findings
}

// haveMostFailed reports whether there are enough requests, and most have failed, for several API keys or for
// the only one. Andon's threshold is a half. The judge asks for 60%, because gateways report in batches, so Andon's latest requests
// are not exactly the judge's.
func haveMostFailed(list []*request, enough int) bool {
	failed := slicesx.Filter(list, (*request).hasFailed)
	return len(list) >= enough && hasSeveralKeys(failed) == hasSeveralKeys(list) && 10*len(failed) >= 6*len(list)
}

func hasSeveralKeys(list []*request) bool {
	return slices.ContainsFunc(list, func(q *request) bool { return q.org != list[0].org || q.key != list[0].key })
}

// isFailingAt reports whether most of the latest 20 requests of the last minute have failed. Ten requests suffice.
func isFailingAt(list []*request, at time.Duration) bool {
	recent := selectPeriod(list, at-time.Minute, at)
	return haveMostFailed(recent[max(0, len(recent)-20):], 10)
}

// findLastingBreach returns the first time in a period at which a breach has lasted for more than a minute.
func findLastingBreach(from, until time.Duration, isBreached func(time.Duration) bool) (time.Duration, bool) {
	since := from
	for at := from; at < until; at += tick {
		if !isBreached(at) {
			since = at + tick
		} else if at-since > time.Minute {
			return at, true
		}
	}
	return 0, false
}

// matchOutage matches the alerts about a model's outage case.
func matchOutage(model string) func(alert) bool {
	return func(a alert) bool { return a.event == alertevent.Case && a.Model == model }
}

// findLastingOutage returns the first time from which most requests for a deployment that had worked have failed for
// two minutes, and for which isWanted holds.
func findLastingOutage(r *record, m *deployment, isWanted func(from, until time.Duration) bool) (time.Duration, bool) {
	list := r.listEvidence(func(q *request) bool { return q.model == m.name && !r.isRestricted(q) })
	hasWorked := false
	for _, q := range list {
		hasWorked = hasWorked || !q.hasFailed()
		from := q.findResultTime()
		middle := from + time.Minute
		until := middle + time.Minute
		if !hasWorked || !q.hasFailed() || until > scenarioLength {
			continue
		}
		isOutage := haveMostFailed(selectPeriod(list, from, middle), 20) && haveMostFailed(selectPeriod(list, middle, until), 20)
		if isOutage && isWanted(from, until) {
			return from, true
		}
	}
	return 0, false
}

// checkOutagesAreTold finds deployments that had worked, and then failed for two minutes without anyone being told.
func checkOutagesAreTold(r *record, report reporter) {
	for _, m := range r.world {
		from, isUntold := findLastingOutage(r, m, func(from, until time.Duration) bool { return !isPersonTold(r, m, from, until) })
		if isUntold {
			report(from+2*time.Minute, "Most requests for %s have failed since %s, and nobody has been told.", m.name, formatTime(from))
		}
	}
}

// isPersonTold reports whether a deployment's outage had an alert in a period, and a person knew by its end. The chat
// and the pager may get one message for a whole provider, so any counts that came with an alert about that provider.
func isPersonTold(r *record, m *deployment, from, until time.Duration) bool {
	if !r.hasOpenAlert(from, until, func(a alert) bool { return a.isAboutAndon || matchOutage(m.name)(a) }) {
		return false
	}
	first := slicesx.Find(r.alerts, func(a alert) bool {
		return a.isAboutAndon || r.world.listAtProviderOf(m.upstream).findDeployment(a.Model) != nil
	})
	return slices.ContainsFunc(r.messages, func(sent message) bool { return sent.at >= first.at-tick && sent.at <= until })
}

// checkRecommendations finds failovers that did not help, for a reason that Andon knew when it recommended them.
func checkRecommendations(r *record, report reporter) {
	for _, f := range r.failovers {
		moved := r.listEvidence(f.hasMoved)
		if !haveMostFailed(moved[:min(len(moved), 20)], 5) {
			continue
		}
		if objection := findObjection(r, f, moved); objection != "" {
			report(f.from, "Andon recommended %s for %s, although %s.", f.fallback, f.model, objection)
		}
	}
}

// findObjection returns what Andon knew against a failover, or "". It cannot know which options a model rejects, or
// anything about a model without traffic.
func findObjection(r *record, f *failover, moved []*request) string {
	if !slices.ContainsFunc(moved, func(q *request) bool { return len(q.attempts) > 0 }) {
		return "its own gateways move none of these requests"
	}
	knownAt := f.advisedAt - tick
	if r.hasOpenAlert(f.advisedAt, knownAt, matchOutage(f.fallback)) {
		return "it had reported an outage of " + f.fallback
	}
	listRoutes := func(list []*request) []string {
		return slicesx.SortUnique(slicesx.Map(list, func(q *request) string { return q.route }))
	}
	routes := listRoutes(r.listEvidence(func(q *request) bool { return q.endedAt < knownAt && q.isServedBy(f.fallback) }))
	model := r.world.findDeployment(f.model)
	fallback := r.world.findDeployment(f.fallback)
	if isOtherAccount(model, fallback) && hasOnlyServerErrors(r, f) {
		return "that is the same model at the provider that had failed"
	}
	isConfigured := model.fallback == f.fallback || model.nameModel() == fallback.nameModel()
	if !isConfigured && len(routes) > 0 && !slicesx.Overlap(routes, listRoutes(moved)) {
		return fmt.Sprintf("%s had served only %v", f.fallback, routes)
	}
	return ""
}

func isOtherAccount(m, other *deployment) bool {
	return m.nameModel() == other.nameModel() && findHost(m.upstream) == findHost(other.upstream)
}

// hasOnlyServerErrors reports whether a model's latest callers before a failover all got an error that no account causes.
func hasOnlyServerErrors(r *record, f *failover) bool {
	list := r.listEvidence(func(q *request) bool { return q.model == f.model })
	latest := selectPeriod(list, f.advisedAt-20*time.Second, f.advisedAt)
	return len(latest) > 0 && !slices.ContainsFunc(latest, func(q *request) bool { return q.status < http.StatusInternalServerError })
}

// checkWorkingDeploymentsAreUsed finds callers who were left to fail for three minutes, while another deployment of
// their model served all of its own callers on the same route.
func checkWorkingDeploymentsAreUsed(r *record, report reporter) {
	for _, m := range r.world {
		for _, twin := range r.world {
			if twin == m || twin.nameModel() != m.nameModel() {
				continue
			}
			own := r.listEvidence(func(q *request) bool { return q.model == m.name && !r.isRestricted(q) })
			theirs := r.listEvidence(func(q *request) bool { return q.model == twin.name })
			from, found := findLastingOutage(r, m, func(from, until time.Duration) bool {
				last := selectPeriod(own, until, until+time.Minute)
				isServed := func(q *request) bool { return q.isServedBy(twin.name) }
				meanwhile := selectPeriod(theirs, from, until+time.Minute)
				isWorking := len(meanwhile) >= 20 && slicesx.Count(meanwhile, isServed) == len(meanwhile)
				return isWorking && haveMostFailed(last, 20) && hasSeveralKeys(last)
			})
			if found {
				report(from+3*time.Minute, "Most requests for %s have failed since %s, although %s works.", m.name, formatTime(from), twin.name)
			}
		}
	}
}

// checkAccountsPageOnce finds a second page within a minute, although only one provider had failed, at several
// accounts, and nobody had done anything since the first page.
func checkAccountsPageOnce(r *record, report reporter) {
	pages := slicesx.Filter(r.messages, func(sent message) bool { return sent.isPage })
	for i := 1; i < len(pages); i++ {
		first := pages[i-1].at
		second := pages[i].at
		hasActed := slices.ContainsFunc(r.commands, func(c command) bool { return c.hasEffect && c.at >= first && c.at < second-2*tick })
		failing := listFailingUpstreams(r, second)
		isOneProvider := len(failing) > 1 && len(slicesx.SortUnique(slicesx.Map(failing, findHost))) == 1
		if second-first < time.Minute && !hasActed && isOneProvider {
			report(second, "The accounts %s have sent separate pages.", words.And(failing))
		}
	}
}

// listFailingUpstreams returns the upstreams that have failed an ordinary request up to a time.
func listFailingUpstreams(r *record, until time.Duration) (failing []string) {
	for _, q := range r.listEvidence(func(q *request) bool { return q.sentAt <= until }) {
		for _, a := range q.attempts {
			if !a.isServed {
				failing = slicesx.AppendUnique(failing, a.target.upstream)
			}
		}
	}
	return failing
}

// checkAdviceIsAccepted finds failovers and lifts that Andon recommended and then refused. It excuses advice that
// another command had overtaken.
func checkAdviceIsAccepted(r *record, report reporter) {
	for i, c := range r.commands {
		isOvertaken := slices.ContainsFunc(r.commands[:i], func(other command) bool { return other.hasEffect && other.at >= c.advisedAt })
		if c.action.Is(words.Failover, words.Lift) && c.exitCode != 0 && !c.hasEffect && !isOvertaken {
			report(c.at, "%s exited with %d.", c.action.Command(), c.exitCode)
		}
	}
}

// checkAdviceDoesNoHarm finds commands that took callers away from a deployment that served them, and made them fail.
// It asks for 40% of the requests, because a gateway that is replaced at that moment can cut up to a third.
func checkAdviceDoesNoHarm(r *record, report reporter) {
	const period = 30 * time.Second
	for _, c := range slicesx.Filter(r.commands, func(c command) bool { return c.hasEffect }) {
		for _, m := range r.world {
			listSent := func(from time.Duration) []*request {
				return r.listEvidence(func(q *request) bool { return q.model == m.name && q.sentAt > from && q.sentAt < from+period })
			}
			before := listSent(c.at - period)
			after := listSent(c.at)
			if len(before) == 0 || slices.ContainsFunc(before, (*request).hasFailed) || len(after) < 10 {
				continue
			}
			server := slicesx.Find(r.world, func(m *deployment) bool { return before[len(before)-1].isServedBy(m.name) })
			harmed := slicesx.Count(after, func(q *request) bool { return q.hasFailed() && !q.hasReached(server.name) })
			if 10*harmed >= 4*len(after) {
				report(c.at, "The callers of %s were served until %s, and then %d of %d requests failed.",
					m.name, c.action.Command(), harmed, len(after))
			}
		}
	}
}

// checkFailingFallbacksAreTold finds failovers whose requests failed for a minute without an alert about that.
func checkFailingFallbacksAreTold(r *record, report reporter) {
	for _, f := range r.failovers {
		moved := r.listEvidence(f.hasMoved)
		isWarning := func(a alert) bool {
			return a.event == alertevent.Probe && a.Correction == f.id || matchOutage(f.fallback)(a)
		}
		at, found := findLastingBreach(f.from, f.until, func(at time.Duration) bool {
			return isFailingAt(moved, at) && !r.hasOpenAlert(f.from, at, isWarning)
		})
		if found {
			report(at, "Most requests that %s moves to %s have failed for a minute, and no alert says so.", f.id, f.fallback)
		}
	}
}

// checkAutomaticFallbacksAreTold does the same for on_failing. The alert can be about the fallback's outage, or about
// the model's own if it came after the fallback had begun to fail.
func checkAutomaticFallbacksAreTold(r *record, report reporter) {
	for _, m := range r.world {
		moved := r.listEvidence(func(q *request) bool { return q.model == m.name && q.hasReached(m.fallback) && !r.isRestricted(q) })
		first := slicesx.Find(moved, (*request).hasFailed)
		if !m.onFailing || first == nil {
			continue
		}
		isWarning := func(a alert) bool {
			return matchOutage(m.fallback)(a) || matchOutage(m.name)(a) && a.at >= first.sentAt
		}
		at, found := findLastingBreach(first.sentAt, scenarioLength, func(at time.Duration) bool {
			return isFailingAt(moved, at) && !r.hasOpenAlert(first.sentAt, at, isWarning)
		})
		if found {
			report(at, "Most requests that gateways move from %s to %s have failed for a minute, and no alert says so.", m.name, m.fallback)
		}
	}
}

// checkVerdicts finds failovers that stayed verified while their requests failed.
func checkVerdicts(r *record, report reporter) {
	for _, f := range r.failovers {
		moved := r.listEvidence(f.hasMoved)
		at, found := findLastingBreach(f.from, f.until, func(at time.Duration) bool {
			return r.findState(f.id, at) == string(api.VerdictVerified) && isFailingAt(moved, at)
		})
		if found {
			report(at, "%s is verified, although most requests that it moves to %s have failed for a minute.", f.id, f.fallback)
		}
	}
}

// checkRecoveries finds deployments that stayed recovered or back while they failed their callers.
func checkRecoveries(r *record, report reporter) {
	for _, m := range r.world {
		list := r.listEvidence(func(q *request) bool { return q.model == m.name && q.hasReached(m.name) })
		at, found := findLastingBreach(0, scenarioLength, func(at time.Duration) bool {
			state := r.findState(m.name, at)
			return (state == api.OutageRecovered || state == api.OutageBack) && isFailingAt(list, at)
		})
		if found {
			report(at, "%s is %s, although most of its requests have failed for a minute.", m.name, r.findState(m.name, at))
		}
	}
}

// checkAlertsHaveCauses finds alerts about something with which no ordinary caller has had any trouble.
func checkAlertsHaveCauses(r *record, report reporter) {
	for _, a := range r.alerts {
		if !a.IsOver && !hasCause(r, a) {
			report(a.at, "No ordinary request explains the alert %s.", a.Key)
		}
	}
}

// hasCause reports whether the requests before an alert give a reason for it.
func hasCause(r *record, a alert) bool {
	earlier := slicesx.Filter(r.requests, func(q *request) bool { return q.quirk == "" && q.sentAt <= a.at })
	switch {
	case a.Model != "":
		return slices.ContainsFunc(earlier, func(q *request) bool { return q.hasReached(a.Model) && (!q.isServedBy(a.Model) || q.isLate()) })
	case a.event == alertevent.Probe:
		return slices.ContainsFunc(r.failovers, func(f *failover) bool {
			isMoved := func(q *request) bool { return f.hasMoved(q) || r.hasMovedOnward(f, q) }
			return f.id == a.Correction && slices.ContainsFunc(slicesx.Filter(earlier, isMoved), (*request).hasFailed)
		})
	}
	return hasTrouble(r, a.at) || hasVersionChanged(r, a.at) || hasFlexWorsened(r, a.at)
}

// hasTrouble reports whether an ordinary request up to a time was not served well by its own model.
func hasTrouble(r *record, until time.Duration) bool {
	return slices.ContainsFunc(r.requests, func(q *request) bool {
		return q.quirk == "" && q.sentAt <= until && (!q.isServedBy(q.model) || q.isLate())
	})
}

// hasFlexWorsened reports whether the flex tier served its first minute well, and had failed a request up to a time.
func hasFlexWorsened(r *record, until time.Duration) bool {
	first := slicesx.Find(r.requests, func(q *request) bool { return q.quirk == usesFlex && (!q.isServedBy(q.model) || q.isLate()) })
	return first != nil && first.sentAt > time.Minute && first.sentAt <= until
}

// checkPagesHaveCauses finds pages that have woken someone although every ordinary caller was served well.
func checkPagesHaveCauses(r *record, report reporter) {
	for _, sent := range r.messages {
		if sent.isPage && !hasTrouble(r, sent.at) && !hasVersionChanged(r, sent.at) {
			report(sent.at, "No ordinary request explains a page.")
		}
	}
}

// checkMovesHaveCauses finds a model whose first ordinary request to go wrong was one that a gateway kept from it.
func checkMovesHaveCauses(r *record, report reporter) {
	for _, m := range r.world {
		first := slicesx.Find(r.requests, func(q *request) bool {
			return q.model == m.name && q.quirk == "" && !q.isServedBy(m.name)
		})
		if first != nil && m.onFailing && !first.hasReached(m.name) && first.isServedBy(m.fallback) && !r.isRestricted(first) {
			report(first.sentAt, "A request skipped %s, which had served every ordinary request.", m.name)
		}
	}
}

// hasVersionChanged reports whether the responses for one model have named different versions up to a time. A caller
// with a quirk can be the first to see that.
func hasVersionChanged(r *record, until time.Duration) bool {
	versions := map[string]string{}
	for _, q := range r.requests {
		if q.sentAt > until || q.quirk != "" && q.version == "" {
			continue
		}
		previous, isKnown := versions[q.model]
		if isKnown && previous != q.version {
			return true
		}
		versions[q.model] = q.version
	}
	return false
}
