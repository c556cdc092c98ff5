package decide

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/runs"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// Bounds of what a comparison stores.
const (
	comparedWords = 20 // entries each of terms, dependent systems and warnings
	comparedEach  = 12 // corrections of a restore that are previewed individually
)

// narrowness returns how much a correction takes away by the catalogue, from 1 (least) to
// 15 (everything), and whether that is reversible.
func narrowness(cor *correction.Correction) (rank int, reversible string) {
	all := correction.Catalogue()
	k := all[slices.IndexFunc(all, func(k correction.KindInfo) bool { return k.Kind == cor.Kind })]
	rank, reversible = k.Narrowness, k.Reversible
	for _, l := range k.Levels {
		if l.Name == cor.Params.Level {
			rank, reversible = l.Narrowness, cmp.Or(l.Reversible, reversible)
		}
	}
	_, what, _ := strings.Cut(cor.Class(), ".")
	for _, p := range k.Params {
		if p.Name == what && p.Narrowness > 0 {
			rank = p.Narrowness
		}
	}
	return rank, reversible
}

// fallbackWords describes what is used instead of what a correction refuses.
func (c *Service) fallbackWords(cor *correction.Correction) string {
	switch {
	case cor.Fallback == correction.NoFallback:
		return "none (requests are refused)"
	case cor.Fallback != "":
		return cor.Fallback
	case cor.Kind != correction.Stop:
		return "none (requests are refused or changed)"
	case len(cor.Scope.Models) == 0:
		return "each model's configured fallback"
	}
	models := c.registry.Catalog()
	var out []string
	for i, m := range cor.Scope.Models {
		if i == 3 {
			out = append(out, "…")
			break
		}
		fallback, _ := models.FirstFallback(m, cor)
		out = append(out, m+": "+cmp.Or(fallback.Name, "none"))
	}
	return strings.Join(out, ", ")
}

// optionSeen is an option as it would be carried out now.
type optionSeen struct {
	cors   []correction.Correction // corrections that it applies, validated and with their final values
	shares []*float64
	back   *entry.RestoredBody
	undone []string // the pins that it undoes
}

// asOption returns a correction of an option as it would be applied at a time.
func asOption(s *state.State, d *incident.DecisionOpened, o *incident.Option, cor correction.Correction, now time.Time) correction.Correction {
	if runs.Within(s, d.Incident, &cor); d.Incident == "" {
		cor.Incident = ""
	}
	if o.For > 0 {
		cor.ExpiresAt = now.Add(time.Duration(o.For))
	}
	return cor
}

// comparer compares the options of one decision. It previews each correction only once.
type comparer struct {
	c    *Service
	d    *incident.DecisionOpened
	now  time.Time
	seen map[string]correct.Prepared
}

// compare returns for each option what it takes away, how fast it works, whom it affects,
// what the terms say, and which approvals it needs. It asks every gateway, so the caller
// must not hold mu.
func (c *Service) compare(ctx context.Context, d *incident.DecisionOpened) []incident.Comparison {
	ctx, cancel := context.WithTimeout(ctx, 2*preview.Time) // for all previews together
	defer cancel()
	m := comparer{c, d, c.Cfg.Now().UTC().Round(0), map[string]correct.Prepared{}}
	out := make([]incident.Comparison, len(d.Options))
	for i := range d.Options {
		out[i] = m.option(ctx, &d.Options[i])
	}
	return out
}

func (m *comparer) option(ctx context.Context, o *incident.Option) incident.Comparison {
	c, v := m.c, incident.Comparison{At: m.now}
	var seen optionSeen
	note := func(err error) {
		if err != nil && v.Unfit == "" {
			v.Unfit = correct.Curtailed(api.AsProblem(err).Error(), "")
		}
	}
	add := func(e incident.Effect, lift bool) {
		v.Each = append(v.Each, e)
		if lift {
			return
		}
		if e.Narrowness >= v.Narrowness {
			v.Narrowness, v.PerMinute = e.Narrowness, e.Reach.PerMinute
		}
	}
	for i := range o.Apply {
		cor := core.Read(c.Core, func(s *state.State) correction.Correction {
			return asOption(s, m.d, o, o.Apply[i], m.now)
		})
		prepared, err := c.correct.Prepare(ctx, nil, cor, correct.PrepareOptions{Validated: true})
		if err != nil {
			note(err)
			continue
		}
		checked := prepared.Correction
		e := m.effect(ctx, checked, false)
		checked.AppliedAt = c.EarliestNow()
		seen.cors, seen.shares = append(seen.cors, checked), append(seen.shares, e.Reach.Share)
		add(e, false)
	}
	lifts := slices.Clone(o.Lift)
	if o.Restore != nil {
		then, err := c.correct.Past(&api.Restore{Revision: o.Restore.Revision, At: o.Restore.At, Before: o.Restore.Before})
		if note(err); err == nil {
			var back entry.RestoredBody
			c.View(func(s *state.State) {
				back, _ = correct.DiffTo(s, then, c.EarliestNow())
			})
			seen.back = &back
			if lifts = back.Lift; len(back.Lift)+len(back.Reinstate)+len(back.Change) == 0 {
				note(api.NewProblem("nothing_to_restore", "There is nothing to revert, because no correction has changed since that point."))
			}
			for _, cor := range append(slices.Clone(back.Reinstate), back.Change...)[:min(comparedEach, len(back.Reinstate)+len(back.Change))] {
				add(m.effect(ctx, cor, false), false)
			}
		}
	}
	for _, id := range lifts[:min(comparedEach, len(lifts))] {
		var r *state.Record
		var err error
		var cor correction.Correction
		c.View(func(s *state.State) {
			r, err = callers.ActiveCorrection(s, id, c.EarliestNow())
			if err == nil {
				cor = asListed(s, r, lifts, c.EarliestNow())
			}
		})
		if note(err); err == nil {
			add(m.effect(ctx, cor, true), true)
		}
	}
	c.View(func(s *state.State) {
		seen.undone = listUndone(c.registry.ModelNamesLocked().Catalog, s, o, seen.cors, seen.back, c.EarliestNow())
		v.Takes = takes(s, m.d, o, &seen)
	})
	return v
}

// effect previews one correction of an option; lift means that the option lifts it.
func (m *comparer) effect(ctx context.Context, cor correction.Correction, lift bool) incident.Effect {
	c := m.c
	rank, reversible := narrowness(&cor)
	e := incident.Effect{Says: says(&cor, c.EarliestNow()), Class: state.Class(&cor), Narrowness: rank, Reversible: reversible, Fallback: c.fallbackWords(&cor)}
	ask := cor
	ask.ID, ask.AppliedAt, ask.Needs, ask.PseudonymKey = "", time.Time{}, nil, ""
	key := fmt.Sprint(lift, string(core.Body(ask)))
	p, ok := m.seen[key]
	if !ok {
		opts := correct.PrepareOptions{Checked: true, Impact: true, Warnings: !lift}
		var err error
		if p, err = c.correct.Prepare(ctx, nil, ask, opts); err != nil {
			opts.Impact = false
			p, _ = c.correct.Prepare(ctx, nil, ask, opts) // only the impact can fail
			p.Impact = &api.Preview{Coverage: api.Coverage{Basis: "no data, because the preview failed"}}
		}
		m.seen[key] = p
	}
	e.Reach = reachOf(p.Impact)
	if lift {
		e.Says, e.Reversible = "lift "+cor.ID+" ("+e.Says+")", "yes, by applying the correction again"
		e.Reach.PerMinute = nil
	} else {
		e.Fallback += c.preview.ButRefused(&ask)
		for _, w := range p.Warnings {
			if w.Code != "terms" && w.Code != "hold_down" { // these have lists of their own
				e.Warnings = append(e.Warnings, w.Detail)
			}
		}
	}
	names := c.registry.ModelNames()
	return core.Read(c.Core, func(s *state.State) incident.Effect {
		if t := fleet.ViewMeasured(s.Effects[e.Class]); t != nil && !lift {
			e.Speed = &incident.Speed{P50: t.P50, P99: t.P99, Count: t.Count}
		}
		if lift {
			if w := correct.UnmetWords(s, cor.ID); w != "" {
				e.Warnings = append(e.Warnings, strings.Trim(w, " []"))
			}
		} else {
			ask.AppliedAt = c.EarliestNow()
			for _, w := range preview.TermsWarnings(names.Catalog, s, &ask, ask.AppliedAt) {
				e.Terms = append(e.Terms, w.Detail)
			}
			for _, w := range callers.HoldWarnings(c.Core, names, s, &ask, nil, false, ask.AppliedAt) {
				e.HoldDown = append(e.HoldDown, w.Detail)
			}
		}
		for _, list := range []*[]string{&e.Terms, &e.HoldDown, &e.Warnings} {
			*list = words.FewItems(*list, comparedWords)
		}
		return e
	})
}

// byOrg keeps one of the keys of each org, with the highest criticality among them.
func byOrg(keys []api.Dependant) (out []api.Dependant) {
	for _, k := range keys {
		at := slices.IndexFunc(out, func(d api.Dependant) bool { return k.Org != "" && d.Org == k.Org })
		if at < 0 {
			out = append(out, k)
		} else if preview.MoreCritical(k.Criticality, out[at].Criticality) {
			out[at].Criticality = k.Criticality
		}
	}
	return out
}

// reachOf returns the part of a preview that is stored.
func reachOf(p *api.Preview) incident.Reach {
	r := incident.Reach{Basis: p.Coverage.Basis, Share: preview.PreviewShareAtMost(p), Users: p.Users, Streams: p.LiveStreams}
	if n := p.Coverage.Points - p.Coverage.Answered; n > 0 && p.Coverage.Answered > 0 {
		r.Basis += fmt.Sprintf(" (%d of %d gateways did not respond)", n, p.Coverage.Points)
	}
	if over := p.Coverage.Until.Sub(p.Coverage.Since); p.Reached != nil && over > 0 {
		served := *p.Reached
		if p.Already != nil {
			served -= *p.Already
		}
		rate := float64(max(0, served)) / max(1, over.Minutes()) // less than a minute of traffic gives no useful rate
		r.PerMinute = &rate
	}
	callers := byOrg(p.Dependants)
	for i, d := range callers {
		if i == comparedWords {
			r.Dependants = append(r.Dependants, fmt.Sprintf("and %d more", len(callers)-i))
			break
		}
		r.Dependants = append(r.Dependants, fmt.Sprintf("%s (%s)", cmp.Or(d.Org, d.Key, "callers without an API key"), d.Criticality))
	}
	for i, u := range p.Unknown {
		if i == comparedWords {
			break
		}
		r.Unknown = append(r.Unknown, api.Short(u))
	}
	return r
}

// choiceQuestions returns the questions to the authority rules for an option: to decide it,
// and each thing that it loosens.
func choiceQuestions(s *state.State, d *incident.DecisionOpened, o *incident.Option, back *entry.RestoredBody, undone []string) []authority.Question {
	out := []authority.Question{{Act: authority.Decide, Severity: core.SeverityOfIncident(s, d.Incident)}}
	for _, id := range o.Lift {
		if r := s.Correction(id); r != nil {
			out = append(out, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
		}
	}
	if back != nil {
		out = append(out, correct.RestoreQuestions(s, back)...)
	}
	return append(out, correct.ListLiftQuestions(s, undone...)...)
}

// takes returns which approvals an option needs now. What only tightens takes effect at
// once.
func takes(s *state.State, d *incident.DecisionOpened, o *incident.Option, seen *optionSeen) incident.Takes {
	before := core.Ask(s, choiceQuestions(s, d, o, seen.back, seen.undone)...)
	if o.Tightens() && !o.Loosens() && len(seen.undone) == 0 {
		before.Approvals = 0
	}
	var after []authority.Answer
	for i := range seen.cors {
		after = append(after, core.Ask(s, core.Question(s, authority.Tighten, &seen.cors[i], seen.shares[i])))
	}
	return incident.NewTakes(before, after...)
}

// cellBytes is how much of a text a cell of the comparison has.
const cellBytes = 300
