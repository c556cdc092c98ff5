package gateway

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/modellist"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// list answers a model listing with the models that this gateway serves the caller on this API.
func (x *exchange) list(c *call, rl *ruleset.Ruleset) *wire.Problem {
	g := x.g
	x.env.Reset()
	g.describe(&c.req, x, c.caller)
	if why := x.shutOut(c, rl); why != nil && slicesx.Count(why.refused, isQuiet) < len(why.refused) {
		x.refuse(c, why)
		return nil
	}
	now, _ := g.clock.Span()
	world, t := effect.World{Policy: rl.Policy, Models: x.catalog.Evaluated, Now: now}, effect.Trial{Request: c.req}
	limits := c.channel().Constraints()
	limits.API = x.wr.Name()
	limits.Servers = x.rt.Servers
	var names []string
	var serving []*catalog.Model // A fallback may have another context window.
	asked := x.catalog.Resolve(x.rt.Model)
	for _, m := range x.catalog.Models {
		if !x.reaches(m) || x.rt.Op == wire.OpGetModel && (asked == nil || asked.Name != m.Name) {
			continue
		}
		if x.rt.Op == wire.OpGetModel {
			m = asked // The name may be that of a version.
		}
		m.Describe(&c.req)
		if server, ok := findServer(&world, effect.NewRoute(m.Facts(), limits), &t); ok {
			names = append(names, m.Name)
			if server != m.Name {
				m = cmp.Or(x.catalog.ByName[server], m)
			}
			serving = append(serving, m)
		}
	}
	if x.rt.Op == wire.OpGetModel && len(names) == 0 {
		return unknownModel(x.rt.Model)
	}
	x.head = x.wr.AppendModels(x.head[:0], x.rt, x.addWindows(names, serving))
	x.w.Header()["Content-Type"] = contentJSON
	x.w.Write(x.head)
	x.outcome.end(resultOK)
	return nil
}

// findServer returns the model that would serve the trial's request if no correction were quiet.
func findServer(world *effect.World, start effect.Route, t *effect.Trial) (name string, ok bool) {
	for {
		var quiet []string
		route := start
		last := world.Resolve(&route, t, func(step effect.Step) { quiet = append(quiet, listQuietIDs(step.Refused)...) })
		if len(quiet) == 0 {
			return route.Model.Name, last.Kind == effect.Serve
		}
		t.Request.Excepted = slices.Concat(t.Request.Excepted, quiet)
	}
}

// addWindows gives each name the context window of the model that serves it: the one that its provider lists, or else
// the one from the prices file.
func (x *exchange) addWindows(names []string, models []*catalog.Model) []wire.ListedModel {
	start := func(work func()) { go x.g.guard.Do("fetching a provider's list of models", work) }
	_, reachesProviders := x.provider.transport.(upstream.HTTP)
	var fetches []<-chan struct{}
	for _, m := range models {
		_, hasList := wires.FindModelList(m.Endpoint.Wire)
		if e := m.Endpoint; reachesProviders && x.probe == nil && e.Host != nil && hasList {
			fetches = append(fetches, e.Windows.Refresh(start, func(ctx context.Context) ([]byte, error) { return fetchModelList(ctx, e) }))
		}
	}
	for _, fetched := range fetches {
		<-fetched
	}
	listed := make([]wire.ListedModel, len(names))
	for i, m := range models {
		window := cmp.Or(m.Endpoint.Windows.Find(m.UpstreamModel), m.Catalog.Prices.FindWindow(m.Upstream, m.UpstreamModel))
		listed[i] = wire.ListedModel{Name: names[i], Window: window}
	}
	return listed
}

func fetchModelList(ctx context.Context, e *catalog.Endpoint) ([]byte, error) {
	req := upstream.NewOutbound()
	defer req.Free()
	req.Host = e.Host
	req.Credentials = e.Credentials
	req.Method = http.MethodGet
	asked, _ := wires.FindModelList(e.Wire)
	req.Path = append(e.Host.AppendPath(req.Path, asked.Path), asked.Query...)
	req.AddHeader("User-Agent", "andon-gateway")
	for name, value := range asked.Headers {
		req.AddHeader(name, value)
	}
	if e.HasKey() {
		e.AddKey(req, e.ChooseKey(nil), wires.ByName(asked.Wire), asked.Path)
	}
	status, list, err := upstream.Fetch(ctx, upstream.HTTP{}, req, modellist.MaxBytes)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("the provider has answered with the status %d", status)
	}
	return list, err
}
