package drills

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/probes"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/preparation/drill/halt"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/hook"
	"andon/internal/wire/sample"
	"andon/order"
)

// client is the halt.Fleet of one drill.
type client struct {
	*Service
	run      *haltRun
	routes   map[string]*probes.Route      // by gateway; set by targets
	models   map[string][]order.ModelNames // by gateway; set by targets
	revision uint64                        // of the last order; set while no other method runs
}

// targets returns all gateways by name, and finds the ways to them.
func (c *client) targets(ctx context.Context) []halt.Target {
	var all []halt.Target
	c.View(func(*state.State) {
		c.models = map[string][]order.ModelNames{}
		for _, name := range slices.Sorted(maps.Keys(c.registry.Points)) {
			p := c.registry.Points[name]
			c.models[name] = p.Names()
			target := halt.Target{Name: name, Hooks: listHookWires(p)}
			if getsModelRequests(p) {
				target.Models = modelsByWire(c.models[name])
			}
			all = append(all, target)
		}
	})
	c.routes = map[string]*probes.Route{}
	var mu sync.Mutex
	for some := range slices.Chunk(all, 4*halt.AtOnce) {
		var wg sync.WaitGroup
		for i := range some {
			wg.Go(func() {
				t := &some[i]
				r, err := c.probes.Route(ctx, t.Name)
				if err != nil {
					t.Problem = err.Error()
					return
				}
				mu.Lock()
				defer mu.Unlock()
				c.routes[t.Name] = r
				t.Via = r.Via
			})
		}
		wg.Wait()
	}
	return all
}

func modelsByWire(models []order.ModelNames) map[string][]string {
	out := map[string][]string{}
	for _, m := range models {
		for _, wire := range sample.Wires(m.Wire) {
			if _, ok := sample.Make(wire, sample.Spec{Model: m.Name, SameAs: m.SameAs, Text: "sim:", Stream: true}); ok {
				out[wire] = append(out[wire], m.Name)
			}
		}
	}
	return out
}

func listHookWires(p *registry.Point) (wires []string) {
	for _, e := range p.Endpoints {
		wires = append(wires, slicesx.Map(probe.ListHooks(e), probe.HookWire)...)
	}
	return wires
}

// checkHook is halt.Drill.CheckHook.
func (c *client) checkHook(ctx context.Context, x halt.Call) (halt.HookAnswer, error) {
	name := hook.Name(path.Base(x.Wire))
	caller := order.ProbeCaller{Org: x.Org, User: x.User, Continues: true} // A stop L1 lets it pass.
	check, err := probe.HookCheck{Hook: name, Caller: caller, Session: x.User, Tool: "andon-drill"}.BuildCall()
	if err != nil {
		return halt.HookAnswer{}, err
	}
	answer, err := c.probes.Send(ctx, c.routes[x.Gateway], check)
	if err != nil {
		return halt.HookAnswer{}, err
	}
	if answer.Status == 0 {
		return halt.HookAnswer{}, fmt.Errorf("%w (%s)", halt.ErrNoAnswer, answer.Error)
	}
	reading, err := probe.ReadHookAnswer(name, true, &answer)
	if reading.Fault != "" {
		err = errors.New(reading.Fault)
	}
	return halt.HookAnswer{IsRefused: reading.IsRefused, Corrections: answer.Corrections}, err
}

// Open implements halt.Fleet.
func (c *client) Open(ctx context.Context, x halt.Call) (int, io.ReadCloser, error) {
	model := slicesx.Find(c.models[x.Gateway], func(m order.ModelNames) bool { return m.Name == x.Model })
	r, ok := sample.Make(x.Wire, sample.Spec{Model: x.Model, SameAs: model.SameAs, Text: x.Prompt, Stream: true})
	if !ok {
		return 0, nil, fmt.Errorf("the drill cannot build a request for model %s in the %s API format", x.Model, x.Wire)
	}
	probe := call.Call{Path: r.Path, Header: r.Header, Body: r.Body, Caller: order.ProbeCaller{Org: x.Org, User: x.User, Continues: true}} // a stop L1 lets it pass
	if x.Spent != "" {
		probe.Used = map[string]int64{x.Spent: 1}
	}
	resp, err := c.probes.Open(ctx, c.routes[x.Gateway], probe)
	if err != nil {
		return 0, nil, err
	}
	return resp.StatusCode, resp.Body, nil
}

// Order implements halt.Fleet.
func (c *client) Order(ctx context.Context, kind, id string) error {
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if why := c.run.givesWay(s); why != nil {
			return nil, why
		}
		b := drill.Ordered{ID: c.run.id, Correction: drill.Correction(kind, id, now)}
		b.Correction.ID, c.revision = id, s.Revision+1
		return []core.Draft{{Kind: drill.TypeOrdered, Body: b}}, nil
	})
	return err
}

// Acknowledged implements halt.Fleet.
func (c *client) Acknowledged(ctx context.Context, gateway string) error {
	w := c.Hub.Watch()
	defer c.Hub.Leave(w)
	for {
		var done bool
		c.View(func(*state.State) {
			p := c.registry.Points[gateway]
			done = p != nil && p.Revision >= c.revision
		})
		if done {
			return nil
		}
		select {
		case <-w.Messages:
		case <-time.After(20 * time.Millisecond): // a watcher that falls behind gets no more messages
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
