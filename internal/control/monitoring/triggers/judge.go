package triggers

import (
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/trigger"
)

// judge finds out what people made of the events for which a trigger would have fired.
type judge struct {
	c      *Service
	reader incident.Reader
	fired  map[firedFor][]outcome // the firings that took place
	about  map[about][]outcome    // the incidents that were closed with a verdict
}

type firedFor struct {
	trigger string
	who     trigger.Subject
}

// about is a model, org, user or key that an incident names.
type about struct{ field, value string }

// outcome is an incident, and the time that it is about.
type outcome struct {
	incident, closing string
	from, to          time.Time
}

// judge returns a judge that knows the incidents which a reader may see.
func (c *Service) judge(reader incident.Reader) *judge {
	j := &judge{c: c, reader: reader, fired: map[firedFor][]outcome{}, about: map[about][]outcome{}}
	return core.Read(c.Core, func(s *state.State) *judge {
		book := s.Book()
		for _, r := range s.Triggers.All() {
			if in := book.Root(r.Incident); !r.Group && book.Sees(reader, in) {
				key := firedFor{r.Trigger, r.Subject}
				j.fired[key] = append(j.fired[key], outcome{in.ID, closing(in), r.At, r.At})
			}
		}
		for i := range book.CountIncidents() {
			c.YieldReadLock()
			in := book.IncidentAt(i)
			if verdict(closing(in)) == "" || in.Kind == incident.Exercise || !book.Sees(reader, in) {
				continue
			}
			x := &in.Subject
			for field, values := range map[string][]string{"model": x.Models, "org": x.Orgs, "user": x.Users, "key": x.Keys} {
				if (field == "model" || field == "org") && len(x.Users)+len(x.Keys) > 0 {
					continue // the verdict on one caller says nothing about a whole model or org
				}
				for _, v := range values {
					j.about[about{field, v}] = append(j.about[about{field, v}], outcome{in.ID, in.Closing, in.OpenedAt, in.ClosedAt})
				}
			}
		}
		return j
	})
}

// find returns the incident that belongs to a firing, and the reason for which it was closed; either can be "".
// It is the incident of the same firing, if that took place; else that of its last signal's case; else a closed
// one that names its subject, and was open within a window or an hour of it.
func (j *judge) find(f *trigger.Firing, window time.Duration) (id, reason string) {
	if o := around(j.fired[firedFor{f.Trigger, f.Subject}], f.At, window); o != nil {
		return o.incident, o.closing
	}
	if id, reason = j.byCase(f.Signal); reason != "" {
		return id, reason
	}
	for _, field := range []string{"user", "key", "org", "model"} {
		if v := f.Subject.Value(field); v != "" {
			if o := around(j.about[about{field, v}], f.At, max(window, hour)); o != nil {
				return o.incident, o.closing
			}
			break
		}
	}
	return id, ""
}

func (j *judge) byCase(s *trigger.Signal) (id, reason string) {
	return core.ReadPair(j.c.Core, func(st *state.State) (id, reason string) {
		book, k := st.Book(), caseOf(st, s)
		if k == nil || !book.SeesCase(j.reader, k) {
			return "", ""
		}
		if in := book.Root(k.Incident); in != nil && book.Sees(j.reader, in) {
			return in.ID, closing(in)
		}
		return "", k.Closing
	})
}

// around returns the outcome that is nearest to a time, if it is within reach of it.
func around(all []outcome, at time.Time, reach time.Duration) (nearest *outcome) {
	for i := range all {
		if away := max(all[i].from.Sub(at), at.Sub(all[i].to), 0); away <= reach {
			nearest, reach = &all[i], away
		}
	}
	return nearest
}
