package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// retrieved decides on an answer that a model gave earlier and that is fetched now: a stored
// or background response, or the results of a batch. It returns why the answer must be
// withheld; nil if it may go out.
//
// The decision covers the models that are known to have been asked, and those that the answer
// names. If neither is known, or the answer names an unknown model or is too long to be read,
// it covers every model of the provider. All of them are added to c.others, so that a later
// order ends the call.
func (j *jobStage) retrieved(c *call, data []byte, whole bool) *reason {
	x := j.x
	g := x.g
	var of []*catalog.Model
	add := func(m *catalog.Model) {
		if !slices.Contains(of, m) {
			of = append(of, m)
		}
	}
	sure := false
	if w := j.about; w != nil && len(w.Facts) > 0 {
		sure = !w.AnyModel
		for i := range w.Facts {
			add(x.catalog.FindForJob(&w.Facts[i]))
		}
	}
	names, told := j.named(data, whole)
	for _, name := range names {
		said := x.catalog.Resolve(name)
		if said == nil || said.Upstream != c.model.Upstream {
			told = false
			continue
		}
		add(said)
		for _, m := range x.catalog.Hosted { // several configured models may be the same one at the provider
			if m.Upstream == said.Upstream && m.UpstreamModel == said.UpstreamModel {
				add(m)
			}
		}
	}
	if !sure && !told {
		for _, m := range x.catalog.Hosted {
			if m.Upstream == c.model.Upstream {
				add(m)
			}
		}
	}
	if len(of) == 0 {
		return nil
	}
	g.live.remove(c)
	c.others = append(c.others, of...)
	c.req.Generates = true
	g.live.add(c)
	rl := g.current.Load()
	now, _ := g.clock.Span()
	x.under = nil // to be decided again, so that filters on these models apply to the answer
	if refused := c.decideOthers(rl, now, true, nil); refused != nil {
		return &reason{ruleset: rl, refused: append([]*correction.Rule(nil), refused...)}
	}
	return nil
}

// named lists the models that an answer names as its authors. told reports whether these are
// all: in the results of a batch, every line with an answer names its model.
func (j *jobStage) named(data []byte, whole bool) (names []string, told bool) {
	x := j.x
	var o wire.Outcome
	switch x.rt.Object {
	case "file", "generated_file", "artifact":
		// Files may be written by a model. Only the results of a batch are the provider's own
		// statement.
		if wires.FromSandbox(x.rt) || !job.HasLines(data) {
			return nil, false
		}
	default:
		x.wr.Outcome(x.rt, data, &o)
	}
	if o.Model != "" {
		return []string{o.Model}, whole || x.rt.Object == "response" || x.rt.Object == "interaction"
	}
	if !whole || !x.wr.Traits().BatchNamesModels {
		return nil, false
	}
	return job.ListAuthors(data)
}
