package triggers

import (
	"slices"
	"strings"

	"andon/internal/control/monitoring/signallog"
	"andon/trigger"
)

// NewMatcher returns a function that reports whether a trigger of the current plan counts a gateway's signal
// toward an incident. Use it from one goroutine, without the lock of Core.
func (c *Service) NewMatcher() func(*signallog.Record) bool {
	var steps []trigger.Rule
	if p, _, _ := c.planned(); p != nil {
		for i := range p.Triggers {
			if r := p.TriggerRule(&p.Triggers[i]); !r.Absent {
				for _, m := range append(r.Then, r.Match) {
					r.Match, r.Then = m, nil
					steps = append(steps, r)
				}
			}
		}
	}
	engines, reader := make([]*trigger.Engine, len(steps)), reader{users: c.users()}
	return func(record *signallog.Record) bool {
		s := reader.signal(record.ID(), record)
		org := strings.Join(s.Orgs, "") // A gateway names at most one of each.
		subjects := []trigger.Subject{{}, {Org: org}, {Org: org, User: strings.Join(s.Users, "")}, {Key: strings.Join(s.Keys, "")}, {Model: strings.Join(s.Models, "")}}
		for i := range steps {
			if engines[i] == nil && steps[i].Signal == s.Type {
				engines[i], _ = reader.users.newEngine(c.besideLive(), steps[i:i+1]) // An invalid trigger counts nothing.
			}
			if engines[i] != nil && slices.ContainsFunc(subjects, func(who trigger.Subject) bool { return engines[i].Counts(&steps[i], s, who) }) {
				return true
			}
		}
		return false
	}
}
