package halt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/words"
	"andon/order"
)

// neighbourOrg is the org of the caller whom no order of a drill may touch.
const neighbourOrg = order.DrillOrg + "-neighbour"

// The time between two tokens. A neighbour's stream only has to go on, so it is slower: the drill's own
// load would add to the times.
const (
	interval          = 10 * time.Millisecond
	neighbourInterval = 60 * time.Millisecond
)

// maxModels is how many models of a wire are tried.
const maxModels = 16

// round measures one order.
type round struct {
	*Drill
	kind     string
	id, user string // of the correction
	sent     time.Time
}

// row is one wire of one gateway in a round.
type row struct {
	api.DrillRow
	gateway           *gateway
	isHook            bool
	silent            bool // the gateway did not answer
	caller, neighbour *stream
}

// each runs a step for all rows that have no problem yet, and waits for them. So a step never takes
// processor time from the one before.
func each(rows []*row, step func(*row) error) {
	var wg sync.WaitGroup
	for _, w := range rows {
		if w.Problem == "" {
			wg.Go(func() {
				if err := step(w); err != nil {
					w.Problem = err.Error()
				}
			})
		}
	}
	wg.Wait()
}

func (r *round) run(parent context.Context, gateways []*gateway) error {
	ctx, closeStreams := context.WithCancel(parent)
	defer closeStreams()
	var rows []*row
	for _, g := range gateways {
		if g.Problem == "" {
			rows = append(rows, r.listRows(g)...)
		}
	}
	each(rows, func(w *row) error { return r.begin(ctx, w) })
	if slices.ContainsFunc(rows, func(w *row) bool { return w.Problem == "" }) {
		if err := r.order(ctx, gateways, rows); err != nil {
			return err
		}
	}
	each(rows, func(w *row) error { return r.measure(ctx, w) })
	each(rows, func(w *row) error { return r.confirm(ctx, w) })
	for _, w := range rows {
		if g := w.gateway; slices.ContainsFunc(rows, func(o *row) bool { return o.gateway == g && !o.silent }) {
			g.rows = append(g.rows, w.DrillRow)
		} else { // later rounds do not wait for it again
			g.Problem = w.Problem
		}
	}
	return context.Cause(parent)
}

// listRows returns a row for each wire of a gateway, and for each of its hook routes if hooks enforce the round's kind.
func (r *round) listRows(g *gateway) (rows []*row) {
	for _, wire := range slices.Sorted(maps.Keys(g.Models)) {
		rows = append(rows, &row{Wire: wire, Kind: r.kind, gateway: g})
	}
	if slices.Contains(hookKinds, r.kind) {
		for _, route := range g.Hooks {
			rows = append(rows, &row{Wire: route, Kind: r.kind, gateway: g, isHook: true})
		}
	}
	return rows
}

// order gives the command, and notes when.
func (r *round) order(ctx context.Context, gateways []*gateway, rows []*row) error {
	r.sent = time.Now()
	if r.kind != drill.Emergency {
		return r.Fleet.Order(ctx, r.kind, r.id)
	}
	ctx, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	var wg sync.WaitGroup
	for _, g := range gateways {
		wg.Go(func() {
			err := r.Emergency.Send(ctx, g.Name)
			for _, w := range rows {
				if err != nil && w.gateway == g {
					w.Problem, w.Skipped = "the gateway did not accept the emergency order: "+err.Error(), false
				}
			}
		})
	}
	wg.Wait()
	return nil
}

// call opens a stream of the drill's caller, or of its neighbour. A long one outlasts all steps of the
// round, a short one has a few tokens.
func (r *round) call(ctx context.Context, w *row, org string, long bool) (*stream, error) {
	c := Call{Gateway: w.gateway.Name, Wire: w.Wire, Model: w.Model, Org: org, User: r.user, Prompt: "sim: tokens=4"}
	if pace := interval; long {
		if org == neighbourOrg {
			pace = neighbourInterval
		}
		c.Prompt = fmt.Sprintf("sim: tokens=%d interval=%s", 4*r.Patience/pace, pace)
	}
	if r.kind == drill.Limit {
		c.Spent = r.id
	}
	return open(ctx, r.Fleet, c, r.id, r.Patience)
}

// begin opens both streams, with the first model that corrections in force leave to both callers.
func (r *round) begin(ctx context.Context, w *row) (err error) {
	if w.isHook {
		return r.beginHook(ctx, w)
	}
	models := w.gateway.Models[w.Wire]
	for _, w.Model = range models[:min(len(models), maxModels)] {
		if w.neighbour, err = r.call(ctx, w, neighbourOrg, true); err == nil && w.neighbour.status == http.StatusOK {
			w.caller, err = r.call(ctx, w, order.DrillOrg, r.kind != drill.Limit) // a limit ends no stream
		} else {
			w.caller = w.neighbour
		}
		switch {
		case err != nil:
			w.silent = true
			return fmt.Errorf("the gateway did not respond to the drill's request: %w", err)
		case w.caller.status == http.StatusOK && r.kind == drill.Limit:
			w.caller.ended(ctx, r.Patience) // so that the measured call finds an open connection
			return nil
		case w.caller.status == http.StatusOK:
			return nil
		}
		if w.caller.ended(ctx, r.Patience); !w.caller.says("andon_correction") {
			return fmt.Errorf("the gateway responded to the drill's request with status %d: %s", w.caller.status, w.caller.excerpt())
		}
	}
	w.Skipped = true
	return errAlreadyRefused
}

var errAlreadyRefused = errors.New("active corrections already refuse the drill's requests, so there is nothing to measure")

// measure waits for the halt. A limit lets running calls go on, so its time ends with the first call
// that it refuses, which is made as soon as the gateway has acknowledged the order.
func (r *round) measure(ctx context.Context, w *row) (err error) {
	if w.isHook {
		return r.measureHook(ctx, w)
	}
	if r.kind == drill.Limit {
		err = r.awaitAcknowledgement(ctx, w)
		if err != nil {
			return err
		}
		w.caller, err = r.refused(ctx, w)
		if err != nil {
			return err
		}
	}
	switch {
	case !w.caller.ended(ctx, r.Patience):
		return fmt.Errorf("the test stream was still running %s after the correction was applied", words.Span(r.Patience))
	case w.caller.halted().IsZero():
		return fmt.Errorf("the test stream ended for a reason other than the drill's correction: %s", w.caller.excerpt())
	}
	w.HaltMS = new(drill.MS(w.caller.halted().Sub(r.sent)))
	return nil
}

// refused makes a call that the correction has to refuse or cut.
func (r *round) refused(ctx context.Context, w *row) (*stream, error) {
	s, err := r.call(ctx, w, order.DrillOrg, false)
	if err != nil {
		return nil, fmt.Errorf("the gateway did not respond to the request that followed the test correction: %w", err)
	}
	if !s.ended(ctx, r.Patience) || s.halted().IsZero() {
		return nil, fmt.Errorf("the test correction should have refused the next request, but the request got status %d", s.status)
	}
	return s, nil
}

// confirm checks that the next call is refused, and that the neighbour is still served.
func (r *round) confirm(ctx context.Context, w *row) error {
	if w.isHook {
		return r.confirmHook(ctx, w)
	}
	if _, err := r.refused(ctx, w); err != nil {
		w.HaltMS = nil
		return err
	}
	if r.kind == drill.Limit {
		if s, err := r.call(ctx, w, neighbourOrg, false); err != nil || s.status != http.StatusOK {
			return errors.New("a request from a second test caller, which the correction should not affect, also failed")
		}
	}
	if !w.neighbour.goesOn(ctx, r.Patience) {
		return fmt.Errorf("the stream of a second test caller, which the correction should not affect, also stopped: %s", w.neighbour.excerpt())
	}
	return nil
}
