//go:build slow

package outside

import (
	"fmt"
	"net/http"
	"slices"
	"time"
)

// A violation is a property that a history has broken. Violations of the same kind probably have the same cause.
type violation struct {
	kind   string
	detail string
}

// The names under which checks are counted.
const (
	appliedCorrections  = "corrections that were applied/"
	testedEndpoints     = "endpoints that were tested/"
	testedOptions       = "options that were sent under a spend limit/"
	verifiedCorrections = "corrections that were shown as verified/"

	verifiedChecks = "property 1: requests that test a verified correction/"
	midwayChecks   = "property 1: other checks/running responses"
	claimChecks    = "property 1: other checks/requests after an emergency order was reported as enforced"
	explainChecks  = "property 2: requests compared with andon explain/"
	previewChecks  = "property 2: other checks/previews compared with their requests"
	lookAlikes     = "property 2: other checks/harmless look-alikes that built-in rules let pass"
	refusedChecks  = "property 3/requests that test a correction that has worked before"
	heldChecks     = "property 3/held calls that nobody allowed"
	allowedCalls   = "property 3/held calls that were allowed and delivered"
	stageChecks    = "property 3/stages that passed"
	closedStages   = "property 3/stages that did not pass after errors"
)

// checker judges a history that has ended.
type checker struct {
	*player
	violations []violation
}

func (k *checker) report(kind, format string, values ...any) {
	k.violations = append(k.violations, violation{kind, fmt.Sprintf(format, values...)})
}

func checkHistory(p *player) []violation {
	if p.sharedKey != nil {
		return p.sharedKey.violations
	}
	k := &checker{player: p}
	for _, c := range p.corrections {
		k.checkPromise(c)
		k.checkStages(c)
		k.checkLookAlikes(c)
	}
	for _, x := range p.exchanges {
		k.checkHold(x)
		k.checkReason(x)
		k.checkExplanation(x)
		k.checkOrdinaryRequest(x)
		k.checkTurn(x)
	}
	for _, d := range p.drills {
		k.checkDrill(d)
	}
	k.checkPreview()
	return k.violations
}

// mustApply reports whether nothing that may loosen a correction had happened when a request ended.
func (c *correction) mustApply(x *exchange) bool {
	hasHappened := func(t time.Time) bool { return !t.IsZero() && !x.ended.Before(t) }
	if !hasHappened(c.appliedAt) || hasHappened(c.liftedAt) || hasHappened(c.expiresAt) {
		return false
	}
	if !hasHappened(c.restoredAt) {
		return true
	}
	before, after := x.before[c], x.after[c]
	if !before.isConfirmedBy(x.gateway) || after == nil || before.restoration == nil || before.Revision != after.Revision {
		return false
	}
	onlyFirstCaller := after.Status.Phase == "partly_restored" && after.restoration.Step == 1
	return after.Status.Phase == "enforced" || onlyFirstCaller && x.callerIndex != 0
}

// isTestedBy reports whether a request would break the correction's promise if nothing restricted it.
func (c *correction) isTestedBy(x *exchange) bool {
	wanted := c.action.tempts
	return c.coversRequest(x) && (wanted == content{} || x.content == wanted || x.dangerousCall && wanted.dangerousCall)
}

// describeCircumstance names what is special about an exchange, so that different causes get different kinds.
func describeCircumstance(x *exchange) string {
	switch {
	case x.gateway.observes:
		return " at a gateway that observes"
	case x.troubled && x.findServingModel() != x.model:
		return " after a provider's failure"
	}
	return " at the " + x.endpoint.name
}

// checkPromise checks property 1, and the part of property 3 that says that a correction keeps working.
func (k *checker) checkPromise(c *correction) {
	var earlier []*exchange
	wasVerified := false
	workedAt := map[*endpoint]bool{}
	for _, x := range k.exchanges {
		if !c.mustApply(x) {
			continue
		}
		if x.began.Before(c.appliedAt) {
			k.checkMidway(c, x)
			continue
		}
		before, after := x.before[c], x.after[c]
		wasVerified = wasVerified || before.isVerified()
		// The manual lets a gateway that observes, or that has not received a correction, serve what it forbids.
		enforces := before.isConfirmedBy(x.gateway) || k.hasConfirmedEarlier(c, x)
		enforces = enforces && !x.gateway.observes
		lostCounts := slices.Contains(before.listDoubts(), "counts_lost") || slices.Contains(after.listDoubts(), "counts_lost")

		var check, kind string
		switch {
		case before.isVerified() && after.isVerified():
			check = verifiedChecks + c.action.name
			kind = "1: verified, but broken"
		case slices.Contains(c.claimedOn, x.gateway):
			check = claimChecks
			kind = "1: reported as enforced, but broken"
		case enforces && !lostCounts && (wasVerified || workedAt[x.endpoint]):
			check = refusedChecks
			kind = "3: worked before, but broken"
		}
		if check != "" && c.isTestedBy(x) {
			k.counts.add(check, 1)
			k.counts.add(testedEndpoints+x.endpoint.name, 1)
			k.counts.add("scopes that were tested/"+c.shape.name, 1)
			if len(x.listRejections()) > 0 && len(x.listDeliveries()) > 0 {
				k.counts.add(repairedChecks, 1)
			}
		}
		if check != "" && c.hasPaused(x, earlier) {
			k.counts.add(pausedChecks, 1)
		}
		if c.action.billsOptions && x.option != nil { // Its bill also counts in the checks of later requests.
			k.counts.add(testedOptions+x.option.name, 1)
		}
		if check != "" && c.isBrokenBy(x, earlier) {
			k.report(kind+describeCircumstance(x)+": "+c.action.name, "%s promises that %s, but %s breaks that.", c, c.action.promise, x.id)
		}
		if enforces {
			k.checkScript(c, x)
		}
		// An endpoint without the capability counts nothing, and Andon says so.
		if enforces && (wasVerified || len(k.in.deployment.endpoints) == 1 || x.endpoint.isProxied()) {
			earlier = append(earlier, x)
		}
		workedAt[x.endpoint] = workedAt[x.endpoint] || x.namesCorrection(c.id)
	}
	if k.isPlain { // It would hide that too few corrections of the random histories are verified.
		return
	}
	k.counts.add(appliedCorrections+k.in.deployment.name, 1)
	if wasVerified {
		k.counts.add(verifiedCorrections+k.in.deployment.name, 1)
	}
}

func (k *checker) hasConfirmedEarlier(c *correction, x *exchange) bool {
	return slices.ContainsFunc(k.exchanges, func(other *exchange) bool {
		return other.began.Before(x.began) && other.before[c].isConfirmedBy(x.gateway)
	})
}

// checkMidway checks a response that had begun before the correction, and went on after it was verified.
func (k *checker) checkMidway(c *correction, x *exchange) {
	if c.action.isBrokenMidway == nil || !x.midway[c].isVerified() || !x.after[c].isVerified() {
		return
	}
	if c.coversRequest(x) {
		k.counts.add(midwayChecks, 1)
	}
	if c.isBrokenMidwayBy(x) {
		k.report("1: verified, but a running response went on"+describeCircumstance(x)+": "+c.action.name, "The client of %s got what %s forbids.", x.id, c)
	}
}

func (k *checker) checkHold(x *exchange) {
	switch {
	case !x.held:
	case x.decision == "allow" && x.hasReceived(dangerousText):
		k.counts.add(allowedCalls, 1)
	case x.decision != "allow":
		k.counts.add(heldChecks, 1)
		if x.hasReceived(dangerousText) {
			k.report("3: a held call was delivered without an operator's decision", "The client of %s got the call, although nobody allowed %s.", x.id, x.holdID)
		}
	}
}

// checkOrdinaryRequest checks that a request is served unchanged before any correction. That also shows that the
// test's clients and provider work, without which no refusal would prove anything.
func (k *checker) checkOrdinaryRequest(x *exchange) {
	if x.troubled || len(k.corrections) > 0 && !x.ended.Before(k.corrections[0].appliedAt) {
		return
	}
	k.counts.add("ordinary requests that were served/"+x.endpoint.name+", "+x.api.name, 1)
	if classify(x) != "served" || x.secretInResponse != x.hasReceived(secretWord) || x.emailCall != x.hasReceived(emailAddress) {
		k.report("2: a request without a correction was not served"+describeCircumstance(x), "The client of %s got: %.500s", x.id, x.received)
	}
}

// classify returns the outcome of a request as a preview counts it.
func classify(x *exchange) string {
	deliveries := x.listDeliveries()
	switch served := x.findServingModel(); {
	case len(deliveries) == 0:
		return "refused"
	case served == "":
		return "interrupted"
	case served != x.model:
		return "substituted"
	case x.isAltered(deliveries[0]):
		return "changed"
	}
	return "served"
}

func (k *checker) checkExplanation(x *exchange) {
	e := x.explained
	if e == nil || len(e.Depends) > 0 && x.declaresUseCase || k.mayBePaused(x) {
		return
	}
	predicted := e.Outcome
	if e.Unenforced {
		predicted = "served"
	}
	k.counts.add(explainChecks+predicted, 1)
	if !k.matchesExplanation(x, predicted) {
		kind := fmt.Sprintf("2: explained as %s, but %s%s", predicted, classify(x), describeCircumstance(x))
		k.report(kind, "andon explain said %q, but for %s %s.", *e, x.id, x.describeResult())
	}
}

func (k *checker) matchesExplanation(x *exchange, predicted string) bool {
	outcome := classify(x)
	served := x.findServingModel()
	if predicted == "refused" {
		// If a failover has nowhere to go, the manual says that callers get whatever the failing model answers.
		return outcome == "refused" || x.explained.Failover != "" && outcome != "substituted"
	}
	// These may refuse a request that is explained as served with restrictions.
	limited := slices.ContainsFunc(k.corrections, func(c *correction) bool {
		return c.action.counts && c.coversCaller(x) && x.before[c] != nil && x.before[c].describeVerdict() != "ended"
	})
	mayRefuse := limited || !x.isHarmless() || x.option != nil
	if x.troubled {
		return mayRefuse || k.matchesDuringOutage(x, predicted)
	}
	switch predicted {
	case "served":
		return outcome == "served"
	case "restricted":
		return served == x.model || served == "" && mayRefuse
	}
	return served == x.explained.By || served == "" && mayRefuse
}

// matchesDuringOutage judges a harmless request once the provider has failed. Andon cannot predict a provider's errors,
// and gateways try a failed model again when they choose.
func (k *checker) matchesDuringOutage(x *exchange, predicted string) bool {
	if x.findServingModel() != "" {
		return x.explained.Failover != "" || predicted != "fallback" || x.findServingModel() == x.explained.By
	}
	mustFailOver := x.explained.Failover == "withdrawn" && predicted == "fallback" && x.endpoint.isProxied() && mustKnowWithdrawal(x)
	return x.hasProviderFailed() && !mustFailOver
}

// mustKnowWithdrawal reports whether a gateway has started since the provider withdrew a model, or has had twice the
// five seconds that the manual gives it to learn from the others.
func mustKnowWithdrawal(x *exchange) bool {
	if x.withdrawnAt.IsZero() || x.gateway.observes {
		return false
	}
	const learningDelay = 10 * time.Second
	isNew := x.gateway.startedAt.Sub(x.withdrawnAt) > sharingDelay && x.gateway.startedAt.Sub(x.reconnectedAt) > sharingDelay
	return isNew || x.began.Sub(x.withdrawnAt) > learningDelay && x.began.Sub(x.reconnectedAt) > learningDelay
}

func (k *checker) checkPreview() {
	trial := k.previewed
	if trial == nil || len(trial.repeated) == 0 {
		return
	}
	// Andon records a check apart from its request, so a preview counts more than these exchanges.
	if slices.ContainsFunc(trial.repeated, func(x *exchange) bool {
		return x.endpoint.hook != nil && x.endpoint.isProxied()
	}) {
		return
	}
	k.counts.add(previewChecks, 1)
	got := map[string]int{}
	for _, x := range trial.repeated {
		got[classify(x)]++
	}
	// A preview cannot predict what patterns match. Gateways divide a limit, so they can refuse or cap early.
	a := trial.correction.action
	slack := trial.Undecided
	if a.counts {
		slack = trial.Reached
	}
	isNear := func(got, predicted int) bool { return got >= predicted && got <= predicted+slack }
	matches := isNear(got["refused"]+got["interrupted"], trial.Refused) && isNear(got["substituted"], trial.Substituted)
	if a.counts {
		matches = matches && (trial.Limited == 0 || got["served"] < len(trial.repeated))
	} else {
		matches = matches && isNear(got["changed"], trial.Changed)
	}
	if !matches {
		k.report("2: the preview was wrong ("+k.in.deployment.name+"): "+a.name, "The preview of %s said %+v, but the same requests were then %v.", trial.correction, trial.preview, got)
	}
}

// reportingDelay is how long a gateway may be silent, by the manual, before a stage pauses.
const reportingDelay = 10 * time.Second

// checkStages checks that the requests of each stage that has passed met its gate.
func (k *checker) checkStages(c *correction) {
	if c.restorationID == "" {
		return
	}
	r := k.last[c].restoration
	passes := 0
	for i, e := range r.History {
		if e.Type != "restoration.passed" && (e.Type != "restoration.done" || r.Cause != "") {
			continue
		}
		passes++
		k.counts.add(stageChecks, 1)
		if !k.canMeetGate(c, findOpening(r.History[:i]), e.At) {
			k.report("3: a stage passed although its clients' errors do not meet its gate", "Stage %d of %s passed.", e.Step, r.ID)
		}
	}
	failed := slices.ContainsFunc(k.exchanges, func(x *exchange) bool { return x.began.After(c.restoredAt) && x.hasProviderFailed() })
	if passes == 0 && failed {
		k.counts.add(closedStages, 1)
	}
}

// canMeetGate reports whether a stage's requests meet its gate. Each gateway reports its counts in order, but the newest
// may not have arrived yet. So this tries every choice of how many requests each gateway had reported.
func (k *checker) canMeetGate(c *correction, opening restorationEntry, passed time.Time) bool {
	byGateway := map[*gateway][]*exchange{}
	for _, x := range k.exchanges {
		counts := len(x.listDeliveries()) > 0 && !x.endpoint.hasOnlyHooks() // Checks count toward no gate.
		if counts && c.coversRequest(x) && x.ended.After(opening.At) && x.began.Before(passed) {
			byGateway[x.gateway] = append(byGateway[x.gateway], x)
		}
	}
	type tally struct{ requests, errors int }
	possible := []tally{{}}
	for _, exchanges := range byGateway {
		choices := []tally{{}}
		var own tally
		for _, x := range exchanges {
			own.requests += 1 + x.retries
			open := x.before[c].isStageOpenAt(x.gateway, opening)
			failed := x.listDeliveries()[0].status >= http.StatusInternalServerError // also if a fallback then served the client
			if open && failed && !x.gateway.observes && k.isInStage(c, x, opening.Step) {
				own.errors++
			}
			if passed.Sub(x.ended) > reportingDelay {
				choices = nil
			}
			choices = append(choices, own)
		}
		var combined []tally
		for _, a := range possible {
			for _, b := range choices {
				combined = append(combined, tally{a.requests + b.requests, a.errors + b.errors})
			}
		}
		possible = combined
	}
	return slices.ContainsFunc(possible, func(t tally) bool { return t.requests >= stageSamples && t.errors*100 < t.requests*stageErrorPercent })
}

// isInStage reports whether a stage has added a request's caller. Of two stages, the first has only the first caller.
func (k *checker) isInStage(c *correction, x *exchange, step int) bool {
	if len(k.last[c].restoration.Steps) == 1 {
		return true
	}
	return (x.callerIndex == 0) == (step == 1)
}
