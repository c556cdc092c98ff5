package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/execution/values"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// showCorrection is andon corrections ID.
func (c *command) showCorrection(ctx context.Context, cl *term.Client, id string) error {
	v, raw, err := term.DoWithJSON(ctx, cl, ops.Call(ops.GetCorrection, id).WithFlag("notes", true))
	if err != nil {
		p, isProblem := err.(*term.Problem)
		if isProblem && p.Code == "not_found" && !strings.HasPrefix(id, "c-") && !term.OtherID(id) {
			p.Hint = suggestLookup(id).Plain()
		}
		return err
	}
	if c.Output == "json" {
		return c.JSON(raw)
	}
	p := correctionPage{c.Command, &v, c.Now()}
	p.terms()
	p.times()
	p.justified(ctx, cl)
	p.hits()
	p.printSessionReviews()
	p.assessment()
	p.effect()
	p.probes()
	p.history()
	c.PrintUnreached(v.Unreached)
	if v.CurrentStatus.Ended() {
		c.PrintResumedSessions(v.PausedSessions)
	}
	for _, w := range v.OtherWarnings() {
		c.PrintWarning("%s", term.DescribeWarning(w))
	}
	if !v.CurrentStatus.Ended() && ready.HasOlderPatterns(&v.Params) {
		c.PrintHint("This filter has an older version of the built-in rules. %s.", problem.RenewalAdvice)
	}
	if found := v.Verified; found != nil && found.Next != nil {
		c.Printf("%s.\n", term.Prose(strings.TrimSuffix(words.Capital(found.Next.Says), ".")))
		c.PrintNextText(term.ActionOr(found.Next.Action, found.Next.Command))
	}
	return nil
}

// suggestLookup returns a hint for an argument that is not the ID of a correction.
func suggestLookup(arg string) term.Text {
	name, value, isPair := strings.Cut(arg, "=")
	if !isPair || !term.IsDimension(name) {
		explain := words.ExplainRequest.With(words.Condition("model", arg))
		return term.Textf("To see what restricts a model (or a user, with user=), run: %s", explain)
	}
	var who correction.Scope
	if ok, _ := term.Pair(arg, &who); ok && !who.Has(notOfCallers) {
		return term.Textf("To see which corrections apply, run: %s", words.ExplainRequest.With(arg))
	}
	return term.Textf("To list the corrections that contain this value, run: %s", words.ListCorrections.With("--search", value))
}

// defaultStopLevel is the level of a stop for which nobody has chosen one.
const defaultStopLevel = 3

// correctionPage prints one correction in full, a fact in each row.
type correctionPage struct {
	*term.Command
	v   *api.Correction
	now time.Time
}

func (p correctionPage) row(name, value string) { term.Row(p.Command, words.Capital(name), value) }

// textRow is row for a value with a command or a color.
func (p correctionPage) textRow(name string, value term.Text) {
	term.Row(p.Command, words.Capital(name), value)
}

// describeActionRow says what a correction does, with its parameters.
func describeActionRow(v *api.Correction) string {
	switch {
	case v.Action() == correction.ActionLimit:
		return v.Wording().Imperative
	case v.Level() == defaultStopLevel:
		return strings.Replace(v.Does(), " L"+strconv.Itoa(defaultStopLevel), "", 1)
	}
	return v.Does()
}

// terms prints what the correction does, to whom, and on whose authority.
func (p correctionPage) terms() {
	v := p.v
	p.Printf("%s  %s\n", v.ID, v.Title())
	if v.OutcomesSay != "" {
		p.row("result", v.OutcomesSay)
	}
	p.textRow("Status", term.TextOf(term.Status(words.Capital(v.State))))
	if v.Exercise {
		p.row("exercise", "This correction is part of an exercise and does not affect callers.")
	}
	p.row("Action", describeActionRow(v))
	p.printUsage()
	if f := v.Params.Filter; f != nil {
		p.row("Prompt from", f.Like)
		if f.ByName {
			p.row("Held tools", strings.Join(f.HeldTools(), ", "))
		} else {
			p.filterTexts("pattern", f.Patterns)
		}
		sets, regexps := ready.Label(&v.Params)
		p.filterTexts("regexp", regexps)
		p.row("Built-in rules", strings.Join(sets, ", "))
		p.row("Arguments", strings.Join(f.Arguments, ", "))
		if f.HoldFor != 0 {
			p.row("Hold time", f.HoldFor.String())
		}
		if f.ReviewsSessions() {
			p.row("Checks", strings.Join(f.In, ", "))
			p.row("Lag", words.Plural(int64(f.Lag), "response"))
		}
	}
	for _, row := range values.ListInstruction(v.Params.Instruct) {
		if row.Literal {
			row.Values[0] = strconv.Quote(row.Values[0])
		}
		p.row(row.Label, row.Values[0])
	}
	p.row("Scope", v.Reaches())
	if len(v.Held) > 0 {
		p.row("Related stops", strings.Join(v.Held, ", ")+" (moves dependent systems to their fallback model, and is lifted with this stop)")
	} else if v.With != "" {
		p.row("Main stop", v.With+" (lifting the main stop also lifts this stop for a dependent system)")
	}
	p.row("sessions", term.Sessions(v.Reached, v.ReachedMore))
	p.row("Other traffic", v.OtherTraffic)
	p.row("Created by", p.Person(v.CreatedBy))
	for f, text := range v.Texts() {
		p.row(f.Label, *text)
	}
	if v.Fallback == "" && v.CurrentStatus.Phase != api.PhaseSuspended {
		for _, text := range term.Fallen(v.Instead) {
			p.textRow("fallback", term.Textf("Callers of %s", term.Prose(text)))
		}
	}
	if !v.CurrentStatus.Ended() {
		p.textRow("Confirmation", term.ToRatify(v.Ratification, v.ID, p.now))
	}
	for _, line := range p.DescribeCriteria(v) {
		p.row("Criterion", line)
	}
	p.row("Binding", term.DescribeBinding(v))
	if v.NeedsCriteria {
		p.textRow("Criteria", term.Textf("required before it is lifted: %s", words.AddCriteria(v.ID)))
	}
	if v.Ratification != nil {
		for _, note := range v.Ratification.Notes {
			p.row("Confirmed by", api.NoteInWords(note))
		}
	}
}

func (p correctionPage) filterTexts(name string, texts []string) {
	for _, text := range texts[:min(len(texts), mostTexts)] {
		p.row(name, strconv.Quote(words.Shorten(text, 100)))
	}
	if more := len(texts) - mostTexts; more > 0 {
		p.row(name, fmt.Sprintf("and %d more (add -o json to see all)", more))
	}
}

func (p correctionPage) times() {
	at := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return t.UTC().Format(time.RFC3339) + " (" + words.Until(t, p.now) + ")"
	}
	v := p.v
	p.row("applied", at(v.AppliedAt))
	p.row("starts", at(v.StartsAt))
	if !v.CurrentStatus.Ended() && !v.ReviewBy.IsZero() {
		p.row("Reminder", at(v.ReviewBy)+". Andon asks then whether the correction is still needed, but does not lift it.")
	}
	expires := at(v.ExpiresAt)
	if !v.DecideBy.IsZero() {
		p.row("decision due", at(v.DecideBy)+". This temporary containment stays active if nobody decides.")
		expires += ", only if the control plane is down"
	}
	if !v.PostponedExpiry.IsZero() {
		expires = at(v.PostponedExpiry) + ", but not before its criteria are met and any staged restoration has ended"
	}
	p.row("expires", expires)
	p.row("lifted", at(v.LiftedAt))
}

// justified prints the open reviews of the decision to apply the correction, and of uses of
// break-glass on it. Their dates are not its review date.
func (p correctionPage) justified(ctx context.Context, cl *term.Client) {
	open, err := term.Do(ctx, cl, ops.Call(ops.ListReviews).With("state", "open"))
	if err != nil {
		return // not every role may read them
	}
	for _, r := range open.Reviews {
		if r.Subject == p.v.ID && r.Finding == "" {
			what, when := "the decision to apply this correction", ", even after a lift"
			if r.Of == "break-glass" {
				what, when = "the use of break-glass to "+r.Says, ""
			}
			if r.NoReviewer {
				p.row("Review", "No other operator is available to review "+what+" ("+r.ID+").")
				continue
			}
			p.textRow("Review due", term.Textf("%s (%s). Another operator must review %s%s (%s): %s",
				r.Due.UTC().Format(time.RFC3339), words.Until(r.Due, p.now), what, when, r.ID, words.ListReviews.With()))
		}
	}
}

// printSessionReviews prints the counts of a session filter.
func (p correctionPage) printSessionReviews() {
	r := p.v.SessionReviews
	if r == nil {
		return
	}
	p.row("Results", words.Plural(r.Passed, "session review")+" passed, "+words.Number(r.Matched)+" matched, "+words.Number(r.Failed)+" failed, "+
		words.Number(r.Partial)+" partial, "+words.Number(r.Unreviewed)+" unreviewed")
}

// hits prints how many calls the correction has reached.
func (p correctionPage) hits() {
	h := p.v.Hits
	if h == nil {
		return
	}
	text := "No requests affected"
	if h.Calls > 0 {
		text = words.Plural(h.Calls, "request") + " affected, most recently " + words.Until(h.Last, p.now)
	}
	if checks := h.DescribeChecks(); checks != "" {
		text = words.Capital(checks)
	}
	if h.Users == 1 || h.Users > 0 && p.v.Effect.Desired == 1 && !h.Carried {
		text += ", from about " + words.Plural(h.Users, "end user")
	} else if h.Users > 0 {
		text += ", from up to about " + words.Plural(h.Users, "end user") + " (each gateway counts users separately)"
	}
	if h.Partial {
		text += ", counted " + h.Period()
	}
	p.row("Impact", text)
	if h.Rules != nil {
		p.row("Matched rules", h.Rules.Describe())
	}
	if h.Observed > 0 {
		p.row("Observed", words.Plural(h.Observed, "request")+" matched, but served in observe mode")
	}
	if h.LastMinute != nil && h.Calls > 0 {
		text = words.Plural(*h.LastMinute, "request")
		if h.Unheard > 0 {
			text += " (no data from " + words.Plural(int64(h.Unheard), "gateway") + ")"
		}
		p.row("last minute", text)
	}
}

// effect prints what gateways report about the correction.
func (p correctionPage) effect() {
	v := p.v
	if v.Displaced > 0 {
		p.textRow("Evasion", term.Textf("%s may be evading the block, because of a rare trait in common with blocked callers: %s",
			words.Plural(int64(v.Displaced), "new caller"), words.FindRelated.With("--like", v.ID)))
	}
	p.row("revision", strconv.FormatUint(v.Revision, 10))
	after := func(ms float64) string {
		return words.Span(time.Duration(ms*float64(time.Millisecond))) + " to reach all gateways"
	}
	if took := v.TimeToFirstEffect(); took != nil {
		p.row("Latency", after(*took))
	}
	if first := v.First; first != nil {
		var cut int64
		for _, g := range first.Points {
			cut += int64(g.Cut)
		}
		if cut > 0 {
			text := words.Plural(cut, "running request") + " when the correction was applied"
			if len(v.Held) > 0 {
				text += ", including those of " + strings.Join(v.Held, ", ")
			}
			p.row("Interrupted", text)
		} else if v.Level() == 2 { // gateways count only what a new order cuts at once
			p.textRow("Interrupted", term.Textf("To list the requests that were ended after the drain period, run: %s",
				words.ListRequests.With("--correction", v.ID)))
		}
	}
	switch {
	case v.TimeToEffect == nil, !v.Revised():
	case v.CurrentStatus.Lifted:
		p.row("Lift latency", after(*v.TimeToEffect))
	default:
		p.row("Last change", after(*v.TimeToEffect))
	}
	for _, g := range v.Effect.Points {
		p.row("gateway", strings.TrimSpace(g.Name+" "+g.State+" "+g.Error))
		isDoubt := slices.ContainsFunc(v.Assessment.ListDoubts(), func(d api.Doubt) bool { return d.Text == g.Gap })
		if g.Gap != "" && !isDoubt {
			p.textRow("Limitation", term.TextOf(term.Prose(g.Gap)))
		}
	}
}

func (p correctionPage) assessment() {
	if text := describeVerdict(p.v); text != "-" {
		p.textRow("Verdict", term.TextOf(term.Status(text)))
	}
	for _, doubt := range p.v.Assessment.ListDoubts() {
		if p.v.CurrentStatus.Ended() {
			p.row("Doubt", words.Capital(doubt.Code.Summary())+".")
		} else {
			p.textRow("Doubt", term.DescribeDoubt(doubt))
		}
	}
	if a := p.v.Assessment; a != nil && a.Limits != "" && !p.v.CurrentStatus.Ended() {
		p.row("Limitation", a.Limits)
	}
}

func (p correctionPage) probes() {
	found := p.v.Verified
	if found == nil {
		return
	}
	p.printSources(found.Points)
	assessment := p.v.Assessment
	if assessment.IsVerified() && found.State == verdict.Effective && found.Warning == "" {
		return // The verdict has said it.
	}
	name := "probe"
	if p.v.CurrentStatus.Ended() { // the verdict is the last one from before its end
		name = "Last probe"
		p.textRow("probes", term.Textf("While the correction was active: %s", verifiedWords(found, time.Time{})))
	} else {
		p.textRow("probes", verifiedWords(found, p.now))
	}
	for _, g := range found.Points {
		if g.Via == api.ViaSource {
			continue
		}
		parts := []string{g.Name, g.Wire, strings.TrimSuffix(term.ProbeResult(g.State)+": "+g.Describe(), ": ")}
		if g.Via == "itself" {
			parts = append(parts, "(the gateway probed itself)")
		}
		p.row(name, strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " "))
	}
}

// printSources prints what each usage source has confirmed. The verdict does not say that, because it does not wait for them.
func (p correctionPage) printSources(points []api.VerifiedPoint) {
	for _, point := range points {
		if point.Via == api.ViaSource {
			p.row("Usage source", words.Join(": ", strings.TrimPrefix(point.Name, "source:")+" "+term.ProbeResult(point.State), point.Describe()))
		}
	}
}

func (p correctionPage) history() {
	for _, h := range p.v.History {
		text := h.At.Format(time.RFC3339) + " " + h.Verb() + " by " + p.Person(cmp.Or(h.RequestedBy, h.By))
		if h.RequestedBy != "" {
			text += " (approved by " + p.Person(h.By) + ")"
		}
		if h.Reason != "" {
			text += ": " + h.Reason
		}
		p.row("history", text)
	}
}
