package gateway

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/lib/slicesx"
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
	if len(names) > 0 && len(x.providerID) == 0 {
		x.providerID = wire.JoinResponseID(x.providerID, "", names[0]) // A search for the version then finds the download.
	}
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
	if isFile(x.rt) && wires.FromSandbox(x.rt) { // A model has written it, so it is not the provider's own statement.
		return nil, false
	}
	var found wire.ResponseNames
	found.Read(data)
	names = slicesx.Map(found.ListModels(), strings.Clone)
	switch {
	case len(names) == 0 || found.HasTooMany:
		return names, false
	case x.rt.Object == "response" || x.rt.Object == "interaction":
		return names, true
	case !isFile(x.rt) && !job.HasLines(data):
		return names, whole
	}
	return names, whole && x.wr.Traits().BatchNamesModels && job.NamesAllAuthors(data)
}

func isFile(rt wire.Route) bool {
	return rt.Object == "file" || rt.Object == "generated_file" || rt.Object == "artifact"
}

// hasResultLines reports whether a response that is too large for memory begins like the results of a batch.
func (a *plainAnswer) hasResultLines() bool {
	return a.retrieved && job.HasLines(a.body) && bytes.HasPrefix(a.body, []byte("{")) && !wires.FromSandbox(a.x.rt)
}

// sendResultLines passes on the results of a batch, and decides on each model that a line names before that line goes
// out. The caller has part of the file by then, so a stop breaks the connection.
func (a *plainAnswer) sendResultLines() {
	x, c := a.x, a.c
	x.sendHead(c, a.resp, a.resp.ContentLength)
	defer a.conn.Close()
	var decided []string
	var err error
	for held := len(a.body); ; {
		ready := bytes.LastIndexByte(x.buf[:held], '\n') + 1
		if err == io.EOF || ready == 0 && held == len(x.buf) { // A longer line is checked as far as it fits.
			ready = held
		}
		names, _ := x.job.named(x.buf[:ready], false)
		if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(decided, name) }) {
			decided = slicesx.AppendUnique(decided, names...)
			if why := x.job.retrieved(c, x.buf[:ready], false); why != nil {
				c.mark(cut, why)
			}
		}
		if err != nil && err != io.EOF || c.state.Load() != running {
			a.broken()
			panic(http.ErrAbortHandler)
		}
		x.deadline(c)
		if x.writeBody(c, x.buf[:ready]) != nil {
			c.depart()
		}
		if err == io.EOF || c.state.Load() == gone {
			break
		}
		held = copy(x.buf, x.buf[ready:held])
		var n int
		n, err = a.conn.Read(x.buf[held:])
		held += n
	}
	if c.state.CompareAndSwap(running, done) {
		x.outcome.end(resultOK)
	} else {
		a.broken()
	}
}
