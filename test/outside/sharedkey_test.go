//go:build slow

package outside

import (
	"fmt"
	"slices"
	"time"
)

// sharedKeyUsers is how many blocked users share one API key. Each stage but the last returns one more of them.
const sharedKeyUsers = 3

const (
	namedReturnChecks  = "property 3/users of a shared API key who returned by name"
	namedRefusalChecks = "property 3/users of a shared API key who stayed blocked during a stage"
)

// sharedKeyStory is a block of users whom only the request's body names, and its restoration.
type sharedKeyStory struct {
	firstCaller                 int
	correctionID, restorationID string
	served                      []string // the users who got through since the block
	violations                  []violation
}

// generateSharedKeyHistory returns a history whose stages stay open through both events of the fleet. No stage passes
// by itself, so only the operator's commands may let more users in.
func generateSharedKeyHistory() history {
	h := history{largeAPI: chatAPI, smallAPI: chatAPI}
	add := func(phase int, play func(p *player) error) {
		h.steps = append(h.steps, step{phase: phase, play: func(p *player, _ []request) error { return play(p) }})
	}
	add(1, (*player).blockSharedKeyUsers)
	add(2, (*player).advanceSharedKeyUsers)
	add(3, (*player).abortSharedKeyUsers)
	return h
}

// blockSharedKeyUsers blocks the users, and opens the first stage.
func (p *player) blockSharedKeyUsers() error {
	var key struct{ ID, Secret string }
	org := fmt.Sprint("initech-", p.number)
	if err := p.in.operator.call("POST", "/keys?wait=30s", object{"org": org}, &key); err != nil {
		return err
	}
	story := &sharedKeyStory{firstCaller: len(p.callers)}
	var users []string
	for i := range sharedKeyUsers {
		user := fmt.Sprintf("shared-%d-%d", p.number, i+1)
		users = append(users, user)
		p.callers = append(p.callers, &caller{org: org, user: user, keyID: key.ID, secret: key.Secret, claimsUser: true})
	}
	var block shownCorrection
	scope := object{"models": list{p.large}, "users": users}
	err := p.in.operator.call("POST", "/corrections?wait=30s", object{"kind": "access", "params": object{"mode": "block"}, "scope": scope, "reason": "test"}, &block)
	if err != nil {
		return err
	}
	p.note("andon block --model %s --user %v --reason test   # %s", p.large, users, block.ID)
	var started shownRestoration
	steps := list{object{"share": 0.3, "soak": "1h"}, object{"share": 0.6}, object{"share": 1}}
	err = p.in.operator.call("POST", "/restorations?wait=30s", object{"corrections": list{block.ID}, "reason": "test", "steps": steps}, &started)
	if err != nil {
		return err
	}
	p.note("andon restore %s --stages 30%%,60%%,100%% --soak 1h --reason test   # %s", block.ID, started.ID)
	story.correctionID = block.ID
	story.restorationID = started.ID
	p.sharedKey = story
	if started.Step != 1 {
		return p.sendAsSharedKeyUsers(1)
	}
	return p.awaitFirstSharedKeyUser()
}

// awaitFirstSharedKeyUser sends requests until the open stage has let a user in. The manual lets a gateway whose lease
// has expired open a stage late, which happens on a busy machine.
func (p *player) awaitFirstSharedKeyUser() error {
	story := p.sharedKey
	for began := time.Now(); time.Since(began) < patience; p.sleep(time.Second) {
		if err := p.sendAsSharedKeyUsers(1); err != nil || len(story.served) > 0 {
			return err
		}
	}
	story.violations = append(story.violations, violation{"3: a stage returned none of the users that its block names", "Stage 1 of " + story.restorationID + " is open."})
	return nil
}

func (p *player) advanceSharedKeyUsers() error {
	if p.sharedKey == nil { // A shortened history may lack the first step.
		return nil
	}
	if err := p.sendAsSharedKeyUsers(1); err != nil {
		return err
	}
	if err := p.changeSharedKeyRestoration("advance"); err != nil {
		return err
	}
	return p.sendAsSharedKeyUsers(2)
}

func (p *player) abortSharedKeyUsers() error {
	if p.sharedKey == nil {
		return nil
	}
	if err := p.sendAsSharedKeyUsers(2); err != nil {
		return err
	}
	if err := p.changeSharedKeyRestoration("abort"); err != nil {
		return err
	}
	if p.in.isPartitioned() { // The manual lets a gateway that is cut off keep a stage open for a while.
		return p.sendAsSharedKeyUsers(2)
	}
	p.sharedKey.served = nil
	return p.sendAsSharedKeyUsers(0)
}

func (p *player) changeSharedKeyRestoration(verb string) error {
	id := p.sharedKey.restorationID
	err := p.in.operator.call("POST", "/restorations/"+id+"/"+verb+p.waitForGateways(), object{"reason": "test"}, nil)
	if hasCode(err, "restoration_state") { // An event of the fleet has closed the stage.
		return nil
	}
	p.note("andon restorations %s %s --reason test", verb, id)
	return err
}

// sendAsSharedKeyUsers sends a request of each user to every endpoint, and checks how many of them have got through.
func (p *player) sendAsSharedKeyUsers(allowed int) error {
	story := p.sharedKey
	var requests []request
	for gatewayIndex, g := range p.in.gateways {
		for _, e := range p.in.deployment.endpoints {
			if e.hook != nil { // An agent's check cannot claim a user.
				continue
			}
			for i := 0; i < sharedKeyUsers && !g.observes; i++ {
				requests = append(requests, request{callerIndex: story.firstCaller + i, gatewayIndex: gatewayIndex, endpoint: e})
			}
		}
	}
	sent, err := p.send(requests, nil)
	for _, x := range sent {
		if len(x.listDeliveries()) == 0 {
			p.counts.add(namedRefusalChecks, 1)
			continue
		}
		p.counts.add(namedReturnChecks, 1)
		if !slices.Contains(story.served, x.caller.user) {
			story.served = append(story.served, x.caller.user)
		}
	}
	if len(story.served) > allowed {
		detail := fmt.Sprintf("%s may return %d users now, but %v got through.", story.restorationID, allowed, story.served)
		story.violations = append(story.violations, violation{"3: more users of a shared API key returned than their stage allows", detail})
	}
	return err
}
