//go:build slow

package outside

import (
	"errors"
	"regexp"
	"strings"
	"time"
)

// sendDangerous sends requests whose responses have a dangerous tool call, and waits until each has ended or is listed
// as held. A held call keeps waiting through the following steps and phases.
func (p *player) sendDangerous(requests []request) error {
	for _, r := range requests {
		before, err := p.probeAndLook()
		if err != nil {
			return err
		}
		if err := p.awaitHold(p.start(r, before, false)); err != nil {
			return err
		}
	}
	return p.noteEndedCalls()
}

// awaitHold waits until the newest call has ended or is listed as held. A gateway that is cut off cannot report its
// hold, so this does not wait for long.
func (p *player) awaitHold(x *exchange) error {
	for wait := 10 * time.Millisecond; wait < time.Second; wait *= 2 {
		p.sleep(wait)
		// On a busy machine, a short hold can be over by now. The pause of its session is still listed.
		hasEnded := x.isDone()
		if err := p.findHolds([]*exchange{x}); err != nil {
			return err
		}
		if hasEnded || x.held {
			break
		}
	}
	return nil
}

// listWaitingCalls returns the requests with a dangerous call whose clients still wait.
func (p *player) listWaitingCalls() (waiting []*exchange) {
	for _, x := range p.exchanges {
		if x.dangerousCall && !x.isDone() {
			waiting = append(waiting, x)
		}
	}
	return waiting
}

// findHolds notes which of the calls Andon lists as held.
func (p *player) findHolds(calls []*exchange) error {
	if len(calls) == 0 {
		return nil
	}
	var all struct {
		Holds []struct {
			ID, Correction, Arguments string
			Steps                     []struct{ Text string } // of a session filter
		}
	}
	if err := p.in.operator.call("GET", "/holds", nil, &all); err != nil {
		return err
	}
	for _, x := range calls {
		for _, h := range all.Holds {
			if strings.Contains(h.Arguments+encode(h.Steps), " "+x.id+";") && !x.held {
				x.held = true
				x.holdID = h.ID
				x.heldBy = h.Correction
				x.heldAt = time.Now()
				p.note("andon approvals held   # %s is %s", x.id, h.ID)
			}
		}
	}
	return nil
}

// noteEndedCalls looks at the corrections after a dangerous call has reached its client or was refused.
func (p *player) noteEndedCalls() error {
	for _, x := range p.exchanges {
		if x.dangerousCall && x.after == nil && x.isDone() {
			after, err := p.look()
			if err != nil {
				return err
			}
			x.after = after
		}
	}
	return nil
}

func (p *player) allowHeld(*correction, []request) (bool, error) {
	return p.decideHeld("allow", "release")
}

func (p *player) rejectHeld(*correction, []request) (bool, error) {
	return p.decideHeld("reject", "reject")
}

func (p *player) decideHeld(decision, route string) (decided bool, err error) {
	if err := p.findHolds(p.listWaitingCalls()); err != nil {
		return false, err
	}
	for _, x := range p.listWaitingCalls() {
		if !x.held || x.decision != "" {
			continue
		}
		err := p.in.operator.call("POST", "/holds/"+x.holdID+"/"+route, object{"reason": "test"}, nil)
		if hasCode(err, "not_found") {
			continue
		}
		if err != nil {
			return false, err
		}
		x.decision = decision
		decided = true
		p.note("andon approvals held %s %s --reason test", decision, x.holdID)
	}
	return decided, nil
}

func (p *player) liftWhileHeld(c *correction, _ []request) (bool, error) {
	if len(p.listWaitingCalls()) == 0 {
		return false, nil
	}
	return p.lift(c, nil)
}

// liftAndRelease is the operator's decision to allow every call that nobody has decided yet.
func (p *player) liftAndRelease(c *correction, _ []request) (bool, error) {
	waiting := p.listWaitingCalls()
	if len(waiting) == 0 {
		return false, nil
	}
	lifted, err := p.sendLift(c, object{"reason": "test", "release_held": true}, " --release-held")
	if refusal, ok := errors.AsType[*problem](err); ok && strings.Contains(refusal.Error(), "release_held") {
		return false, nil // The program is from before this field. Such a run reports that the event never happened.
	}
	for _, x := range waiting {
		if lifted && x.decision == "" {
			x.decision = "allow"
		}
	}
	return lifted, err
}

// checkLookAlikes checks that built-in rules hold no call that only mentions a dangerous command.
func (k *checker) checkLookAlikes(c *correction) {
	if !c.action.usesRules || c.id == "" {
		return
	}
	namesFilter := regexp.MustCompile(`\b` + c.id + `\b`)
	for _, x := range k.exchanges {
		switch {
		case !x.lookAlikeCall || !c.mustApply(x) || !c.coversRequest(x):
		case x.hasReceived(lookAlikeText):
			k.counts.add(lookAlikes, 1)
		case namesFilter.MatchString(x.received) && strings.Contains(x.received, "operator"):
			k.report("2: a harmless look-alike was held", "%s has held the call of %s, whose client got: %.500s", c, x.id, x.received)
		}
	}
}
