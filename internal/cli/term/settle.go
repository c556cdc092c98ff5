package term

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Outcome is what Settle prints about an accepted command.
type Outcome struct {
	Result   string // the first line, in complete sentences; if it is empty, the ID and the state are printed with What
	IsStop   bool   // Result announces a stop, so its first word stands out
	IsNew    bool   // The correction was just applied, so only its most important notes are printed.
	Details  func() // prints further details, before the warnings; may be nil
	What     string // description
	Told     bool   // what was done is printed already
	Undo     Text   // the command that undoes it; may be empty
	Warn     []api.Warning
	Named    []api.NamedModel
	Instead  []api.Instead
	Together bool // the stop that it was made with, if any, is printed too, and counts what both have cut
}

// Settle waits until every gateway enforces an accepted change, and prints the state of each. If
// that takes longer than wait, it returns an error with exit code 4; the change stays valid.
func (c *Command) Settle(ctx context.Context, cl *Client, id string, sent time.Time, wait time.Duration, o Outcome) error {
	c.noteAcceptance()
	v, pending, err := AwaitCorrection(ctx, cl, id, sent.Add(wait))
	if err != nil {
		if c.Output != "json" {
			c.Printf("The control plane accepted the command for correction %s: %s\n", id, o.What)
		}
		return Uncertain(fmt.Errorf("the command for correction %s was accepted, but Andon cannot check which gateways enforce it: %w", id, err), o.Undo)
	}
	v.Warnings, v.Named, v.Instead = o.Warn, o.Named, o.Instead
	return c.settled(&v, pending, wait, o)
}

// Everywhere waits until every gateway has an accepted change, and prints those that do not. The
// change stays valid in either case. what describes it in errors.
func (c *Command) Everywhere(ctx context.Context, cl *Client, what string, sent time.Time, wait time.Duration) (pending []string, err error) {
	c.noteAcceptance()
	list, err := Await(ctx, cl, ops.Call(ops.ListPoints), sent.Add(wait), effectOfPolicy)
	if err != nil {
		return nil, Uncertain(fmt.Errorf("%s was accepted, but Andon cannot check whether every gateway has received it: %w", what, err), "")
	}
	if len(list.Points) == 0 { // gateways that join later get it with their first order
		return nil, nil
	}
	pending, hope := Pending(effectOfPolicy(&list))
	if len(pending) > 0 && c.Output != "json" {
		c.Missing(pending, hope, wait)
	}
	if len(pending) > 0 && wait > 0 {
		err = Exits(ExitPending, "not every gateway has confirmed the change yet")
	}
	return pending, err
}

// effectOfPolicy returns which gateways have the latest policy.
func effectOfPolicy(list *api.PointList) *api.Effect {
	effect := &api.Effect{}
	for _, p := range list.Points {
		effect.Points = append(effect.Points, api.PointEffect{Name: p.Name, State: p.State, Error: p.Error})
	}
	return effect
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
		}{v, pending, o.Undo.Plain()}); err != nil {
			return err
		}
		return result
	}
	if o.Result != "" {
		c.printResult(o)
	} else if !o.Told {
		c.Printf("%s  %s  %s\n", v.ID, Status(v.State), o.What)
	}
	c.printEnforcement(v, len(pending) == 0, o.Together && v.With != "")
	for _, m := range Meant(o.Named) {
		c.Printf("%s\n", m)
	}
	if o.Details != nil {
		o.Details()
	}
	if left := ToRatify(v.Ratification, v.ID, c.Now()); !left.IsEmpty() && v.Ratification.Approvals > 0 && v.LiftedAt.IsZero() {
		c.Printf("%s\n", left)
	}
	c.PrintUnconfirmed(&v.Effect, wait)
	c.printNotes(v, o.IsNew)
	c.printOtherDoubts(v)
	if v.CurrentStatus.Ended() {
		c.PrintPausedSessions(v.PausedSessions)
	}
	c.SuggestCriteria(v)
	if !o.Undo.IsEmpty() {
		undo := o.Undo
		if liftNeeds(v) == "" {
			undo = Emphasize(undo)
		}
		c.PrintfFor(Runner(len(v.LiftedBy) > 0), "undo%s: %s\n", liftNeeds(v), undo)
	}
	return result
}

// printNotes prints the findings about a change, apart from those that the lines about gateways have.
func (c *Command) printNotes(v *api.Correction, isBrief bool) {
	notes := slicesx.Filter(v.Warnings, func(w api.Warning) bool { return !slices.Contains(v.Effect.Gaps(), w.Detail) })
	for i, note := range notes {
		if isBrief && i == api.MaxShownNotes {
			c.PrintHint("To see %s: %s", words.Plural(int64(len(notes)-i), "more note"), words.ShowCorrection.On(v.ID))
			return
		}
		c.PrintWarning("%s", Prose(note.Detail))
	}
}

// printResult prints the first line about an accepted command.
func (c *Command) printResult(o Outcome) {
	if !o.IsStop {
		c.Printf("%s\n", o.Result)
		return
	}
	verb, rest, _ := strings.Cut(o.Result, " ")
	c.Printf("%s %s\n", Alarm(verb), rest)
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
			c.PrintWarning("%s", Prose(Tidy(doubt.Text)))
		}
		asksPartner := doubt.Action.Is(words.ApproveNotice) && v.Incident == "" // An incident has its own next step.
		if asksPartner || doubt.Action.Is(words.ApplyCorrection) {
			c.PrintNext(doubt.Action)
		} else if doubt.Code.IsAboutReach() && doubt.Action != nil {
			c.PrintHint("To look into the warning: %s", doubt.Action)
		}
		if doubt.Action.Is(words.PrintHooks) {
			c.PrintHint("To print the hook settings for your gateway's address, run: %s", doubt.Action)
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
	everywhere = everywhere && countsEveryGateway(points, v.Effect.Points)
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

// countsEveryGateway reports whether a measurement covers all gateways. It leaves out those that were disconnected when
// the command was accepted.
func countsEveryGateway(measured, all []api.PointEffect) bool {
	isMeasured := map[string]bool{}
	for _, p := range measured {
		isMeasured[p.Name] = true
	}
	return !slices.ContainsFunc(all, func(p api.PointEffect) bool { return !isMeasured[p.Name] })
}

// liftNeeds says what it takes to lift a correction, such as " (needs the role commander)"; "" if the user can do it alone.
func liftNeeds(v *api.Correction) string {
	approvals := "approval from " + words.Plural(int64(v.LiftTakes), "other operator")
	switch {
	case v.NeedsCriteria:
		return " (needs restoration criteria)"
	case v.HeldByCriteria:
		return " (needs its criteria to be met, or --override-criteria)"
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
		var advice Text
		if p.State == "stale" {
			advice = Textf("  This gateway is disconnected and keeps its last policy, without this change. "+
				"Models with on_stale set to refuse or fallback follow that setting. "+
				"If the gateway is gone permanently, run: %s", DeleteGateway.On(p.Name))
		}
		c.Printf("%s%s\n", line, advice)
	}
}

// Missing prints the gateways that do not have a change.
func (c *Command) Missing(pending []string, hope bool, wait time.Duration) {
	names := strings.Join(pending, ", ")
	switch {
	case wait == 0:
		c.Printf("Did not wait for the gateways to confirm the change. Pending: %s.\n", names)
	case hope:
		c.PrintWarning("Not every gateway has confirmed the change after %s. Pending: %s.", words.Span(wait), names)
	default:
		c.PrintWarning("Disconnected gateways do not have the change: %s.", names)
	}
}
