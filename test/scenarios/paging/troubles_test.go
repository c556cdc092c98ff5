package paging

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"andon/internal/sim"
	"andon/internal/sim/sink"
)

// waking says how often a step may wake a person.
type waking struct{ least, most int }

var (
	wakesNobody = waking{0, 0}
	wakesOnce   = waking{1, 1}
	mayWakeOnce = waking{0, 1}
)

func wakeOnceIf(isDue bool) waking {
	if isDue {
		return wakesOnce
	}
	return wakesNobody
}

// move is something that can happen. Choosing it changes only what the scenario knows, so a seed's steps are known
// without an installation.
type move struct {
	name       string
	isPossible bool
	ends       bool // It leads toward the end of the harm.
	choose     func() (waking, deed)
}

// deed carries out a move.
type deed func(*player)

// truth is what the scenario knows about a trouble.
type truth struct {
	isHarmful bool
	isTaken   bool // An operator has acknowledged all of it.
}

// trouble is one source of problems.
type trouble interface {
	listMoves() []move
	readTruth() truth
}

func (t *truth) readTruth() truth { return *t }

// setHarm notes whether harm goes on. Harm that begins must wake a person.
func (t *truth) setHarm(isHarmful bool) waking {
	begins := isHarmful && !t.isHarmful
	t.isHarmful = isHarmful
	t.isTaken = t.isTaken && !begins
	return wakeOnceIf(begins)
}

// response is a truth whose case operators can assess, or turn into an incident.
type response struct {
	truth
	isIncident bool
}

func (r *response) listResponses() []move {
	return []move{
		{"an operator assesses it", r.isHarmful && !r.isIncident, false, func() (waking, deed) {
			r.isTaken = true
			return wakesNobody, (*player).assessCases
		}},
		{"it becomes an incident", r.isHarmful && r.isTaken && !r.isIncident, false, func() (waking, deed) {
			r.isIncident = true
			return wakesNobody, (*player).openIncident
		}},
	}
}

// outage is a model whose provider fails.
type outage struct {
	response
	isDown       bool
	isFailedOver bool
}

func (o *outage) listMoves() []move {
	change := func(field *bool, value bool, do deed) func() (waking, deed) {
		return func() (waking, deed) {
			*field = value
			return o.setHarm(o.isDown && !o.isFailedOver), func(p *player) {
				do(p)
				time.Sleep(outageDelay)
			}
		}
	}
	return append(o.listResponses(),
		move{"the provider fails", !o.isDown, false, change(&o.isDown, true, func(p *player) { p.Provider.Fail("sim-large", sim.Overloaded) })},
		move{"the provider recovers", o.isDown, true, change(&o.isDown, false, func(p *player) { p.Provider.Recover("sim-large") })},
		move{"an operator fails over", o.isHarmful, true, change(&o.isFailedOver, true, (*player).failOver)},
		move{"the failover ends too early", o.isFailedOver && o.isDown, false, change(&o.isFailedOver, false, (*player).liftFailover)},
		move{"the failover ends", o.isFailedOver && !o.isDown, false, change(&o.isFailedOver, false, (*player).liftFailover)},
	)
}

// firing is an alert of Alertmanager.
type firing struct{ response }

func (f *firing) listMoves() []move {
	return append(f.listResponses(),
		move{"it fires", !f.isHarmful, false, func() (waking, deed) {
			return f.setHarm(true), func(p *player) {
				p.firingSince = time.Now()
				p.sendAlert("firing", "critical", p.firingSince)
			}
		}},
		move{"it is repeated", f.isHarmful, false, func() (waking, deed) {
			return wakesNobody, func(p *player) { p.sendAlert("firing", "critical", p.firingSince) }
		}},
		move{"it is resolved", f.isHarmful, true, func() (waking, deed) {
			return f.setHarm(false), func(p *player) { p.sendAlert("resolved", "critical", p.firingSince) }
		}},
	)
}

// report is a problem whose end Andon cannot observe.
type report struct {
	truth
	number   int // Each report has its own source, and so its own case.
	severity int
}

func (r *report) listMoves() []move {
	send := func() deed {
		command := fmt.Sprintf("signals send wrong --type drift --source monitor-%d --severity %d", r.number, r.severity)
		return func(p *player) { p.run(command) }
	}
	return []move{
		{"it arrives", !r.isHarmful, false, func() (waking, deed) {
			r.number++
			r.severity = 3
			return r.setHarm(true), send()
		}},
		{"it is repeated", r.isHarmful, false, func() (waking, deed) { return wakesNobody, send() }},
		{"it gets worse", r.isHarmful && r.severity > 1, false, func() (waking, deed) {
			r.severity--
			return wakesOnce, send()
		}},
		{"an operator assesses it", r.isHarmful, true, func() (waking, deed) { return r.setHarm(false), (*player).assessCases }},
		{"an operator closes it", r.isHarmful, true, func() (waking, deed) { return r.setHarm(false), (*player).closeCases }},
	}
}

// commands are destructive in different ways.
var commands = []string{"psql -c 'DROP TABLE herons'", "terraform destroy", "kubectl delete namespace shop"}

// agents are the sessions of one API key that call destructive commands.
type agents struct {
	truth
	started   int
	running   []string
	command   int  // of the newest agent, as an index of commands
	isTouched bool // An operator has acted since the newest agent's last new command.
}

func (a *agents) listMoves() []move {
	call := func() deed {
		session := a.running[len(a.running)-1]
		command := commands[a.command]
		return func(p *player) { p.callTool(session, command) }
	}
	// A finding must wake a person if nothing is ringing. Otherwise, that depends on how Andon groups the agents.
	addFinding := func(otherwise waking) (waking, deed) {
		want := otherwise
		if a.isTaken || !a.isHarmful {
			want = wakesOnce
		}
		a.truth = truth{isHarmful: true}
		a.isTouched = false
		return want, call()
	}
	start := move{"another one begins", true, false, func() (waking, deed) {
		a.started++
		a.running = append(a.running, fmt.Sprint("run-", a.started))
		a.command = 0
		return addFinding(mayWakeOnce)
	}}
	return []move{
		start,
		start, // Twice as likely, so that some seeds have more agents than get their own cases.
		{"one repeats its command", a.isHarmful, false, func() (waking, deed) { return wakesNobody, call() }},
		{"one calls another command", a.isHarmful && a.command+1 < len(commands), false, func() (waking, deed) {
			a.command++
			if a.isTouched {
				return addFinding(mayWakeOnce)
			}
			return addFinding(wakesNobody)
		}},
		{"an operator assesses them", a.isHarmful, false, func() (waking, deed) {
			a.isTaken = true
			a.isTouched = true
			return wakesNobody, (*player).assessCases
		}},
		{"an operator stops the oldest", a.isHarmful, true, func() (waking, deed) {
			command := "stop --session " + a.running[0] + " --org acme --reason test --yes"
			a.running = slices.Delete(a.running, 0, 1)
			a.isTouched = true
			return a.setHarm(len(a.running) > 0), func(p *player) { p.run(command) }
		}},
	}
}

// routine is what must change no page.
type routine struct{ truth }

func (*routine) listMoves() []move {
	quietly := func(name string, do deed) move {
		return move{name, true, false, func() (waking, deed) { return wakesNobody, do }}
	}
	return []move{
		quietly("the control plane restarts", (*player).RestartControl),
		quietly("a gateway is replaced", func(p *player) { p.ReplaceGateway(p.ListGateways()[0]) }),
		quietly("a person acknowledges in PagerDuty", func(p *player) {
			for _, page := range p.Pager.PagerDuty.ListOpen() {
				p.Pager.PagerDuty.Acknowledge(page.Key, time.Now())
			}
		}),
	}
}

// mishap is what goes wrong while a step is carried out. It may delay the step's pages, but not change them.
type mishap struct {
	name string
	wrap func(*player, deed)
}

var noMishap = mishap{"", func(p *player, do deed) { do(p) }}

var mishaps = []mishap{
	{"and the control plane restarts at once", func(p *player, do deed) {
		do(p)
		p.RestartControl()
	}},
	{"while PagerDuty refuses an event", func(p *player, do deed) {
		p.answerAsPagerDuty(sink.Answer{Status: http.StatusTooManyRequests, Times: 1})
		do(p)
		time.Sleep(stepDelay)
		p.answerAsPagerDuty(sink.Answer{})
	}},
	{"while PagerDuty is down until after a restart", func(p *player, do deed) {
		p.answerAsPagerDuty(sink.Answer{Status: http.StatusServiceUnavailable})
		do(p)
		time.Sleep(stepDelay)
		p.RestartControl()
		p.answerAsPagerDuty(sink.Answer{})
	}},
}
