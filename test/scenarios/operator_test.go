package scenarios

import (
	"slices"
	"time"
)

// runOperator reads the new alerts every few seconds, and runs whatever they recommend, until the scenario is over.
func (p *play) runOperator() {
	for p.readClock() < scenarioLength {
		time.Sleep(tick)
		alerts := p.observeAlerts()
		p.observeCorrections(p.readClock())
		for _, a := range alerts {
			if a.Action != nil && !p.hasFollowed(a) {
				p.followAdvice(a)
			}
		}
	}
}

// hasFollowed reports whether the operator has run an alert's command since it was sent. The alerts about one
// upstream's models can all recommend the same command.
func (p *play) hasFollowed(a alert) bool {
	return slices.ContainsFunc(p.record.commands, func(c command) bool {
		return c.at >= a.at && c.action.Command() == a.Action.Command()
	})
}

// followAdvice runs the command of an alert exactly as it is written.
func (p *play) followAdvice(a alert) {
	c := command{action: a.Action, advisedAt: a.at, at: p.readClock()}
	revision := p.revision
	c.output, c.exitCode = p.in.RunCommand(a.Action.ListWords()...)
	p.observeCorrections(a.at)
	c.hasEffect = p.revision != revision
	p.record.commands = append(p.record.commands, c)
}
