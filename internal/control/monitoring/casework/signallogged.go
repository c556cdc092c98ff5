package casework

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/signaltype"
)

const (
	countedLogged = 1000            // signals of the signal log that a list counts
	searchFor     = 3 * time.Second // how long a list searches the signal log for one page
)

// seesLogged returns a function that reports whether an operator may see a record of the signal log,
// by the rules for other signals. It takes the read lock.
func (c *Service) seesLogged(op *state.Operator) func(*signallog.Record) bool {
	reader := core.Read(c.Core, func(s *state.State) incident.Reader {
		return s.ReaderOf(op)
	})
	cases := map[string]bool{"": true}
	return func(r *signallog.Record) bool {
		if _, known := cases[r.Case]; !known {
			c.View(func(s *state.State) {
				cases[r.Case] = s.Book().SeesCase(reader, s.Book().Case(r.Case))
			})
		}
		return r.Repeats == "" && (r.Via == reader.ID || r.Marking.Allows(reader) && cases[r.Case])
	}
}

// searchLogged returns up to countedLogged signals of the log for a query, newest first. If it has
// not searched the whole log, rest is the number below which it has not.
func (c *Service) searchLogged(ctx context.Context, op *state.Operator, q *signalQuery) (found []signallog.Record, rest uint64, err error) {
	sees := c.seesLogged(op)
	f := signallog.Filter{Source: q.source, Case: q.inCase, Model: q.model, Org: q.org, Key: q.key, Since: q.since, Until: q.until, Before: q.belowLogged,
		Keep: func(r *signallog.Record) bool {
			return q.exercises(r.Exercise) && (q.kind != "" || !r.IsRating()) && namesUser(r.Subject.Users, q.user) && (q.inCase != "" || !r.IsCaseCopy()) && sees(r)
		}}
	if q.kind != "" {
		f.Types = []string{q.kind}
	} else {
		f.Except = signaltype.TrafficCalls // they would hide all others
	}
	ctx, cancel := context.WithTimeout(ctx, searchFor)
	defer cancel()
	return c.Inbox.store.Search(ctx, f, countedLogged)
}

// viewLogged returns a signal of the log. Unless whole is set, one from outside has no text and data.
// It takes the read lock.
func (c *Service) viewLogged(op *state.Operator, r *signallog.Record, whole bool) api.Signal {
	v := api.Signal{ID: r.ID(), Type: r.Type, Source: r.Source, Title: r.Title, Severity: r.Severity, Subject: r.Subject, ObservedAt: r.ObservedAt, Dedup: r.Dedup, TLP: r.Marking.Label(),
		Exercise: r.Exercise, At: r.At, LastAt: r.At, Count: int(r.Count), By: r.Via, Gateway: r.Gateway(), Case: r.Case, Score: r.Score, Request: r.Request, Group: r.Group, EndedAt: r.EndedAt}
	if r.Marking != nil {
		v.Need = r.Marking.Need
	}
	if r.IsBuiltIn() {
		c.View(func(s *state.State) {
			v.Title = cmp.Or(r.Title, titleOf(s, r))
			if x := s.Book().Keyed(state.System, r.Source, r.ID()); s.Book().SeesSignal(s.ReaderOf(op), x) {
				v.Case = x.Case // of its copy in a default case
			}
		})
	}
	if whole || r.IsBuiltIn() {
		v.Text, v.Data, v.Amounts = r.Text, r.Data, map[string]float64{}
		for name, n := range r.Amounts {
			v.Amounts[name] = float64(n) / signaltype.Unit
		}
	}
	return v
}

// titleOf says what a signal from a gateway or a built-in check stands for.
func titleOf(s *state.State, r *signallog.Record) string {
	data := map[string]string{}
	_ = json.Unmarshal(r.Data, &data) // Without its data, the title only says less.
	id, isFilter := strings.CutPrefix(r.Source, "filter:")
	if filter := s.Correction(id); isFilter && filter != nil && filter.Params.Filter.ChecksOnlyToolCalls() {
		return signaltype.TitleOfToolCall(data)
	}
	return signaltype.Title(r.Type, data)
}
