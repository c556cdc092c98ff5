package triggers

import (
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/plan"
	"andon/trigger"
)

// formatTitle returns the title of a firing's signal and incident. The caller holds no lock.
func (c *Service) formatTitle(p *plan.Plan, t *plan.Trigger, fired *trigger.Fired, last *trigger.Signal) string {
	subject := core.Read(c.Core, func(s *state.State) string { return nameSubject(s, fired) })
	return triage.DescribeFiring(p, t, fired, subject, last)
}

// nameSubject names the subject of a firing at the start of a sentence. Names keep their case.
func nameSubject(s *state.State, fired *trigger.Fired) string {
	switch x := fired.Subject; {
	case fired.Group || fired.Shared || x.User != "":
	case x.Key != "" && s.FindApp(x.Key) != "":
		return s.NameKey(x.Key)
	case x.Key == "" && x.Org == "" && x.Model != "":
		return x.Model
	}
	return words.Capital(fired.DescribeSubject())
}
