package casework

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
	"andon/signaltype"
)

const (
	maxSignals      = 10_000 // in one request
	maxTypeWarnings = 10     // in one answer

	// From these differences on, the answer warns about the sender's clock.
	warnEarly = time.Minute
	warnLate  = 30 * time.Minute
)

func (c *Service) sendingRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.SendSignal, c.sendSignal),
	}
}

// sendSignal accepts one signal, or several. The response for several has another type.
func (c *Service) sendSignal(cl *core.Call, x ops.NewSignals) (api.SignalTaken, error) {
	switch {
	case x.Signals == nil:
		return c.Inbox.acceptSignal(cl, x.SignalSpec)
	case !reflect.ValueOf(x.SignalSpec).IsZero():
		return api.SignalTaken{}, api.BadField("signals", "The request has both the fields of a single signal and a list of signals. Send one or the other.")
	}
	taken, err := c.Inbox.acceptSignals(cl, x.Signals)
	if err != nil {
		return api.SignalTaken{}, err
	}
	return api.SignalTaken{}, &core.OtherResponse{Status: http.StatusOK, Body: taken}
}

// acceptSignals stores the valid signals, and names the others in its result.
func (c *Inbox) acceptSignals(cl *core.Call, signals []ops.JSON) (api.SignalsTaken, error) {
	if len(signals) == 0 || len(signals) > maxSignals {
		return api.SignalsTaken{}, api.BadField("signals", fmt.Sprintf("The request has %d signals. Send between 1 and %d at a time.", len(signals), maxSignals))
	}
	done, err := c.bulk.take(cl.R.Context())
	if err != nil {
		return api.SignalsTaken{}, err
	}
	defer done()
	all := make([]Incoming, len(signals))
	for i, raw := range signals {
		all[i].Err = core.CheckBatchItem(raw)
		if all[i].Err == nil {
			all[i].SignalSpec, all[i].Err = core.Parse[incident.SignalSpec](raw)
		}
		if all[i].Err == nil {
			all[i].Err = c.fleet.CheckKeys("subject.keys", all[i].Subject.Keys)
		}
	}
	got, err := c.Receive(cl.R.Context(), cl.Op.ID, all, nil)
	if err != nil {
		return api.SignalsTaken{}, err
	}
	return c.Answer(all, got), nil
}

func (c *Inbox) acceptSignal(cl *core.Call, x incident.SignalSpec) (api.SignalTaken, error) {
	all := []Incoming{{SignalSpec: x, Err: c.fleet.CheckKeys("subject.keys", x.Subject.Keys)}}
	got, err := c.Receive(cl.R.Context(), cl.Op.ID, all, nil)
	if err != nil {
		return api.SignalTaken{}, err
	}
	if got[0].Err != nil {
		return api.SignalTaken{}, got[0].Err
	}
	answer := c.Answer(all, got)
	v := api.SignalTaken{Repeated: got[0].Repeated, Warnings: answer.Warnings, Timing: answer.Timing}
	c.View(func(s *state.State) {
		signal := c.Counts.Current(s.Book().Signal(got[0].ID))
		if signal == nil { // it is in the signal log
			e := incident.SignalReceived{Signal: got[0].ID, Case: got[0].Case, SignalSpec: all[0].SignalSpec}
			signal = e.Header(incident.Meta{At: c.Cfg.Now().UTC(), Actor: cl.Op.ID})
		}
		v.Signal = viewSignal(s, s.ReaderOf(cl.Op), signal)
		if k := s.Book().Case(v.Case); k != nil {
			v.Step = nextOf(s, cl.Op, k, c.EarliestNow())
			v.NextStep = v.Step.Line()
		}
	})
	cl.SetLocation(ops.GetSignal.Spec, v.ID)
	if !v.Repeated {
		cl.Status = http.StatusCreated
	}
	return v, nil
}

// Answer sums up for their sender what Receive made of signals.
func (c *Inbox) Answer(all []Incoming, got []Received) api.SignalsTaken {
	planned := core.Read(c.Core, func(s *state.State) *plan.Plan {
		return core.Planned(s)
	})
	expected := expectedTypes(planned)
	known := signaltype.Names(expected...)
	v := api.SignalsTaken{Refused: []api.SignalRefused{}}
	var unknown []string
	var late, early time.Duration
	now := c.Cfg.Now()
	for i := range got {
		if got[i].Err != nil {
			p := api.AsProblem(got[i].Err)
			v.Refused = append(v.Refused, api.SignalRefused{Index: i, Field: p.Field, Detail: p.Detail})
			continue
		}
		v.Accepted++
		x := &all[i]
		if got[i].Repeated {
			v.Repeated++
		} else if !x.ObservedAt.IsZero() { // a repetition has the time of the first observation
			late, early = max(late, now.Sub(x.ObservedAt)), max(early, x.ObservedAt.Sub(now))
		}
		if !x.Ends && len(unknown) < maxTypeWarnings && !slices.Contains(unknown, x.Type) && !slices.Contains(known, x.Type) {
			unknown = append(unknown, x.Type)
			v.Warnings = append(v.Warnings, unknownType(x.Type, expected))
		}
	}
	v.LateMS, v.EarlyMS = late.Milliseconds(), early.Milliseconds()
	if early >= warnEarly {
		v.Warnings = append(v.Warnings, api.Warning{Code: "clock", Field: "observed_at",
			Detail: "The signal's timestamp is " + words.Span(early) + " ahead of the control plane's clock, so Andon used the current time. Check the sender's clock and time zone."})
	}
	if late >= warnLate {
		v.Warnings = append(v.Warnings, api.Warning{Code: "clock", Field: "observed_at",
			Detail: "The signal arrived " + words.Span(late) + " after it was observed. If it was sent immediately, check the sender's clock and time zone."})
	}
	return v
}

// expectedTypes returns the types of signals that a plan names, sorted.
func expectedTypes(p *plan.Plan) []string {
	if p == nil {
		return nil
	}
	types := p.SignalNames()
	for i := range p.Threats {
		for _, x := range p.Threats[i].Indicators {
			types = append(types, x.Signal)
		}
	}
	for i := range p.Triggers {
		types = append(types, p.Triggers[i].Signal)
	}
	return slicesx.SortUnique(types)
}

// unknownType is the warning about a type that is neither built in nor expected. The signal counts all
// the same, since monitors may know more than the plan.
func unknownType(kind string, expected []string) api.Warning {
	text := "The signal was accepted, but its type " + strconv.Quote(api.Short(kind)) + " is unknown"
	if len(expected) > 0 {
		text = "The signal was accepted, but no threat or trigger in the plan uses its type " + strconv.Quote(api.Short(kind))
	}
	switch near := signaltype.Nearest(kind, expected...); {
	case near != "":
		text += ". Did you mean " + strconv.Quote(near) + "?"
	case len(expected) > 0:
		text += ". The plan uses these types: " + strings.Join(words.FewItems(expected, 20), ", ") + "."
	default:
		text += ". To list the known types: andon signals types"
	}
	return api.Warning{Code: "unknown_type", Field: "type", Detail: text}
}
