package term

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Outcome is what Settle prints about an accepted command.
type Outcome struct {
	Result   string // the first line, in complete sentences; if it is empty, the ID and the state are printed with What
	Details  func() // prints further details, before the warnings; may be nil
	What     string // description
	Told     bool   // what was done is printed already
	Undo     string // the command that undoes it; "" if there is none
	Warn     []api.Warning
	Named    []api.NamedModel
	Instead  []api.Instead
	Together bool // the stop that it was made with, if any, is printed too, and counts what both have cut
}

// Settle waits until every gateway enforces an accepted change, and prints the state of each. If
// that takes longer than wait, it returns an error with exit code 4; the change stays valid.
func (c *Command) Settle(ctx context.Context, cl *Client, id string, sent time.Time, wait time.Duration, o Outcome) error {
	var v api.Correction
	pending, _, err := Await(ctx, cl, "/corrections/"+url.PathEscape(id), sent.Add(wait), func() (any, func() *api.Effect) {
		v = api.Correction{}
		return &v, func() *api.Effect { return &v.Effect }
	})
	if err != nil {
		if c.Output != "json" {
			c.Printf("The control plane accepted the command for correction %s: %s\n", id, o.What)
		}
		return Uncertain(fmt.Errorf("the command for correction %s was accepted, but Andon cannot check which gateways enforce it: %w", id, err), o.Undo)
	}
	if !o.Told && !slices.ContainsFunc(o.Warn, StandIn) { // not every answer to a command has the correction's warnings
		o.Warn = slices.Concat(o.Warn, slices.DeleteFunc(v.Warnings, func(w api.Warning) bool { return !StandIn(w) }))
	}
	v.Warnings, v.Named, v.Instead = o.Warn, o.Named, o.Instead
	return c.settled(&v, pending, wait, o)
}

// StandIn reports whether a warning says that a gateway enforces a stricter form.
func StandIn(w api.Warning) bool { return w.Code == "stand_in" }

// Await polls path until every gateway enforces the change, waiting for the others is pointless, or
// the deadline has passed. fresh returns a new value to decode each answer into, and a function that
// returns the effect in it.
func Await(ctx context.Context, cl *Client, path string, deadline time.Time, fresh func() (any, func() *api.Effect)) (pending []string, hope bool, err error) {
	pause := 2 * time.Millisecond
	for {
		v, e := fresh()
		if err := cl.Do(ctx, http.MethodGet, path, nil, nil, v); err != nil {
			return nil, false, err
		}
		pending, hope = Pending(e())
		if !hope || !time.Now().Before(deadline) {
			return pending, hope, nil
		}
		if err := timex.Sleep(ctx, min(pause, time.Until(deadline))); err != nil {
			return nil, false, err
		}
		pause = min(2*pause, 100*time.Millisecond)
	}
}

// Everywhere waits until every gateway has an accepted change, and prints those that do not. The
// change stays valid in either case. what describes it in errors.
func (c *Command) Everywhere(ctx context.Context, cl *Client, what string, sent time.Time, wait time.Duration) (pending []string, err error) {
	now := &api.Effect{}
	pending, hope, err := Await(ctx, cl, "/points", sent.Add(wait), func() (any, func() *api.Effect) {
		now = &api.Effect{}
		return now, func() *api.Effect { return now }
	})
	if err != nil {
		return nil, Uncertain(fmt.Errorf("%s was accepted, but Andon cannot check whether every gateway has received it: %w", what, err), "")
	}
	if len(now.Points) == 0 { // gateways that join later get it with their first order
		return nil, nil
	}
	if len(pending) > 0 && c.Output != "json" {
		c.Missing(pending, hope, wait)
	}
	if len(pending) > 0 && wait > 0 {
		err = Exits(ExitPending, "not every gateway has confirmed the change yet")
	}
	return pending, err
}

// Pending returns the gateways that do not enforce a change yet, with their state, and whether
// waiting can help. It does not help for a gateway whose lease has run out: it follows its on_stale
// setting, which may be to keep its last order, and it is unknown when it will be back. Nor does it
// help for a limited gateway, which already enforces as much as it can.
func Pending(e *api.Effect) (points []string, hope bool) {
	if e == nil {
		return []string{"no effect is reported"}, true
	}
	for _, p := range e.Points {
		if p.State == "synced" {
			continue
		}
		text := p.Name + " (" + p.State
		if p.Error != "" {
			text += ": " + p.Error
		}
		points = append(points, text+")")
		hope = hope || p.State != "stale" && !isLimited(p)
	}
	if len(e.Points) == 0 {
		return []string{"no gateway is connected"}, true
	}
	return points, hope
}

func (c *Command) settled(v *api.Correction, pending []string, wait time.Duration, o Outcome) error {
	var result error
	if FallsShort(&v.Effect, pending, wait) {
		result = NotEnforced(&v.Effect)
	}
	if c.Output == "json" {
		if err := c.JSON(struct {
			*api.Correction
			Pending []string `json:"pending,omitempty"`
			Undo    string   `json:"undo,omitempty"`
		}{v, pending, o.Undo}); err != nil {
			return err
		}
		return result
	}
	if o.Result != "" {
		c.Printf("%s\n", o.Result)
	} else if !o.Told {
		c.Printf("%s  %s  %s\n", v.ID, v.State, o.What)
	}
	c.printEnforcement(v, len(pending) == 0, o.Together && v.With != "")
	for _, m := range Meant(o.Named) {
		c.Printf("%s\n", m)
	}
	if o.Details != nil {
		o.Details()
	}
	if left := ToRatify(v.Ratification, v.ID, c.Now()); left != "" && v.Ratification.Approvals > 0 && v.LiftedAt.IsZero() {
		c.Printf("%s\n", left)
	}
	if v.Level() >= 3 && v.CurrentStatus.Active() && o.Undo != "" {
		c.Printf("%s\n", authority.GoodFaith)
	}
	c.PrintUnconfirmed(&v.Effect, wait)
	for _, w := range v.Warnings {
		if !slices.Contains(v.Effect.Gaps(), w.Detail) {
			c.Printf("warning: %s\n", w.Detail)
		}
	}
	c.printOtherDoubts(v)
	if o.Undo != "" {
		c.PrintfFor(Runner(len(v.LiftedBy) > 0), "undo%s: %s\n", liftNeeds(v), o.Undo)
	}
	return result
}

// printOtherDoubts prints the doubts about an active correction that the command's other lines have not explained.
func (c *Command) printOtherDoubts(v *api.Correction) {
	if v.CurrentStatus.Ended() {
		return
	}
	explained := v.Effect.Gaps()
	for _, w := range v.Warnings {
		explained = append(explained, w.Detail)
	}
	for _, doubt := range v.Assessment.ListDoubts() {
		switch {
		case doubt.Code == api.DoubtGatewayUnconfirmed:
		case doubt.Code == api.DoubtNeverMatched && len(v.Warnings) > 0:
		case slices.Contains(explained, doubt.Text):
		default:
			c.Printf("warning: %s\n", Tidy(doubt.Text))
		}
	}
}

// printEnforcement prints how many gateways have a change, the running requests that it ended, and a line for each
// gateway that is behind. If countedElsewhere is set, the ended requests are printed with another stop.
func (c *Command) printEnforcement(v *api.Correction, everywhere, countedElsewhere bool) {
	points, latency := v.Effect.Points, ""
	if v.First != nil && v.First.Revision == v.Revision { // with what the stops of dependent systems have cut
		points = v.First.Points
	}
	if everywhere && v.TimeToEffect != nil {
		latency = " in " + words.Span(time.Duration(*v.TimeToEffect*float64(time.Millisecond)))
	}
	var cut int64
	for _, p := range points {
		cut += int64(p.Cut)
		everywhere = everywhere && !p.EnforcingAt.IsZero() // otherwise its count is unknown
	}
	text := c.Took(v, latency)
	switch {
	case countedElsewhere:
	case cut > 0:
		text += " Ended " + words.Plural(cut, "running request") + "."
	case everywhere && v.Level() >= 3 && v.CurrentStatus.Phase == api.PhaseEnforced && !v.Revised():
		text += " No requests were running."
	}
	c.Printf("%s\n", text)
	c.PrintGaps(&v.Effect)
	c.Points(&api.Effect{Points: slices.DeleteFunc(slices.Clone(v.Effect.Points), func(p api.PointEffect) bool { return (p.State == "synced" || isLimited(p)) && p.Error == "" })})
}

// liftNeeds says what it takes to lift a correction, such as " (needs the role commander)"; "" if the user can do it alone.
func liftNeeds(v *api.Correction) string {
	approvals := "approval from " + words.Plural(int64(v.LiftTakes), "other operator")
	switch {
	case !v.UndoAlone.IsZero():
		return byRole(v.LiftedBy) + " (no approval needed until " + v.UndoAlone.Format("15:04:05") + " UTC)"
	case v.LiftTakes == 0:
		return byRole(v.LiftedBy)
	case len(v.LiftedBy) == 0:
		return " (needs " + approvals + ")"
	}
	return " (needs the role " + words.Either(v.LiftedBy) + " and " + approvals + ")"
}

// byRole says which role a command needs; "" if the user has it.
func byRole(roles []string) string {
	if len(roles) == 0 {
		return ""
	}
	return " (needs the role " + words.Either(roles) + ")"
}

// Points prints the state of a change on each gateway.
func (c *Command) Points(e *api.Effect) {
	if e == nil {
		return
	}
	for _, p := range e.Points {
		line := "  " + p.Name + "  " + p.State
		if p.Cut > 0 {
			line += ", ended " + words.Plural(int64(p.Cut), "running request")
		}
		if p.State != "stale" && p.Error != "" {
			line += "  " + p.Error
		}
		if p.State == "stale" {
			line += "  This gateway is disconnected and keeps its last policy, without this change. Models with on_stale set to refuse or fallback follow that setting. If the gateway is gone permanently, run: andon gateways delete " + p.Name
		}
		c.Printf("%s\n", line)
	}
}

// Missing prints the gateways that do not have a change.
func (c *Command) Missing(pending []string, hope bool, wait time.Duration) {
	names := strings.Join(pending, ", ")
	switch {
	case wait == 0:
		c.Printf("Did not wait for the gateways to confirm the change. Pending: %s.\n", names)
	case hope:
		c.Printf("warning: Not every gateway has confirmed the change after %s. Pending: %s.\n", words.Span(wait), names)
	default:
		c.Printf("warning: Disconnected gateways do not have the change: %s.\n", names)
	}
}
