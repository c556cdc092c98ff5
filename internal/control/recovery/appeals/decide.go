package appeals

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/field"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) decisionRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.DecideAppeal, c.decideAppeal),
	}
}

// maxOrigins bounds the detectors and triggers for which one appeal counts.
const maxOrigins = 16

// byTrigger precedes the name of a trigger that is the actor of an entry or the source of a signal.
const byTrigger = "trigger:"

func (c *Service) decideAppeal(cl *core.Call, x api.AppealDecision) (api.Appeal, error) {
	if x.Outcome != appeal.Upheld && x.Outcome != appeal.Overturned {
		return api.Appeal{}, api.BadField("outcome",
			"The outcome of an appeal must be \"upheld\" (the restriction was right) or \"overturned\" (it was wrong).", appeal.Upheld, appeal.Overturned)
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.Appeal{}, err
	}
	if wrong := field.Text(x.Answer, appeal.MaxAnswer); wrong != "" {
		return api.Appeal{}, api.BadField("answer", wrong)
	}
	ctx := cl.R.Context()
	id := cl.R.PathValue("id")
	for _, a := range c.pending() {
		if a.ID == id {
			c.lookUp(ctx, &a)
		}
	}
	_, err := c.Execute(ctx, cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		a := s.Appeals.Get(id)
		if a == nil {
			return nil, notFound(id)
		}
		b := appeal.Decided{
			ID:          id,
			Outcome:     x.Outcome,
			Reason:      x.Reason,
			Answer:      strings.TrimSpace(x.Answer),
			Corrections: a.Corrections(),
		}
		switch {
		case x.Correction != "" && s.Correction(x.Correction) == nil:
			return nil, api.BadField("correction", "There is no correction with the ID "+words.QuoteInput(x.Correction)+".")
		case x.Correction != "":
			b.Corrections = []string{x.Correction}
		case len(b.Corrections) == 0 && x.Outcome == appeal.Overturned:
			p := api.BadField("correction", "Andon cannot tell which correction affected the request in appeal "+id+". Name the correction that you are overturning.")
			p.Hint = "andon corrections --all"
			return nil, p
		}
		b.Origins = origins(s, b.Corrections)
		return []core.Draft{{Kind: appeal.TypeDecided, Body: b}}, nil
	})
	if err != nil {
		return api.Appeal{}, err
	}
	return c.getAppeal(cl)
}

// origins returns what led to corrections: their own detectors, the triggers that applied them or
// opened their incidents, and the sources of those incidents' signals. All who read appeals see the
// result, so marked incidents, cases and signals add nothing.
func origins(s *state.State, corrections []string) (out []api.AppealedOrigin) {
	add := func(kind, name string) {
		if o := (api.AppealedOrigin{Kind: kind, Name: name}); name != "" && len(out) < maxOrigins && !slices.Contains(out, o) {
			out = append(out, o)
		}
	}
	book := s.Book()
	for _, id := range corrections {
		r := s.Correction(id)
		if f := r.Params.Filter; f != nil && f.Detector == correction.DetectorPatterns {
			add("detector", "patterns of "+id) // each filter has its own
		} else if f.UsesFingerprint() {
			add("detector", "fingerprint of "+id)
		} else if f != nil {
			add("detector", f.Detector)
		}
		add("detector", r.Params.Detector)
		if name, automatic := strings.CutPrefix(r.CreatedBy, byTrigger); automatic {
			add("trigger", name)
		}
		in := book.Incident(book.IncidentOf(id))
		if in == nil || in.Marking != nil {
			continue
		}
		for _, fired := range s.Triggers.All() {
			if fired.Incident == in.ID {
				add("trigger", fired.Trigger)
			}
		}
		for _, caseID := range in.Cases {
			k := book.Case(caseID)
			for _, signal := range k.Signals {
				if x := book.Signal(signal); k.Marking == nil && x != nil && x.Marking == nil && !strings.HasPrefix(x.Source, byTrigger) {
					add("detector", x.Source)
				}
			}
		}
	}
	return out
}
