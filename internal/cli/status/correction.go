package status

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// oneCorrection is andon corrections ID.
func (c *command) oneCorrection(ctx context.Context, cl *term.Client, id string) error {
	var raw jsontext.Value // as it came: a newer control plane may say more
	if err := cl.Do(ctx, http.MethodGet, "/corrections/"+url.PathEscape(id), nil, nil, &raw); err != nil {
		if p, ok := err.(*term.Problem); ok && p.Code == "not_found" && !strings.HasPrefix(id, "c-") && !term.OtherID(id) {
			p.Hint = term.QuoteAll([]string{"explain", words.Condition("model", id)}) + ", or " + words.Quote(words.Condition("user", id)) + ", says what reaches it"
			if name, _, is := strings.Cut(id, "="); is && term.IsDimension(name) {
				p.Hint = term.QuoteAll([]string{"corrections", "--search", id[len(name)+1:]}) + " lists those that name it"
				var who correction.Scope
				if ok, _ := term.Pair(id, &who); ok && len(who.Tools)+len(who.Lists)+len(who.Versions) == 0 {
					p.Hint = term.QuoteAll([]string{"explain", id}) + " says what reaches it; " + p.Hint
				}
			}
		}
		return err
	}
	if c.Output == "json" {
		return c.JSON(raw)
	}
	var v api.Correction
	if err := term.Unmarshal(raw, &v); err != nil {
		return fmt.Errorf("read correction %s: %w", id, err)
	}
	p := correctionPage{c.Command, &v, c.Now()}
	p.terms()
	p.times()
	p.justified(ctx, cl)
	p.hits()
	p.effect()
	for _, w := range v.Warnings {
		p.row("warning", w.Detail)
	}
	p.probes()
	p.history()
	return nil
}

// correctionPage prints one correction in full, a fact in each row.
type correctionPage struct {
	*term.Command
	v   *api.Correction
	now time.Time
}

func (p correctionPage) row(name, value string) { term.Row(p.Command, name, value) }

// terms prints what the correction does, to whom, and on whose authority.
func (p correctionPage) terms() {
	v := p.v
	p.row("id", v.ID)
	p.row("state", v.State)
	if v.Exercise {
		p.row("exercise", "it belongs to an exercise, and changes nothing for callers")
	}
	p.row("does", v.Does())
	if f := v.Params.Filter; f != nil {
		p.filterTexts("pattern", f.Patterns)
		p.filterTexts("regexp", f.Regexps)
	}
	p.row("reaches", v.Reaches())
	if len(v.Held) > 0 {
		p.row("made with", strings.Join(v.Held, ", ")+": for dependent systems, which get their fallback; lifted with this one")
	} else if v.With != "" {
		p.row("made with", v.With+": this one is for a dependent system, and is lifted with it")
	}
	p.row("sessions", term.Sessions(v.Reached, v.ReachedMore))
	p.row("by", p.Person(v.CreatedBy))
	for f, text := range v.Texts() {
		p.row(f.Label, *text)
	}
	if v.Fallback == "" && v.CurrentStatus.Phase != api.PhaseSuspended {
		for _, text := range term.Fallen(v.Instead) {
			p.row("fallback", "callers of "+text)
		}
	}
	if !v.CurrentStatus.Ended() {
		p.row("ratification", term.ToRatify(v.Ratification, v.ID, p.now))
	}
	if v.Ratification != nil {
		for _, note := range v.Ratification.Notes {
			p.row("ratified by", note)
		}
	}
}

func (p correctionPage) filterTexts(name string, texts []string) {
	for _, text := range texts[:min(len(texts), mostTexts)] {
		p.row(name, strconv.Quote(term.Shorten(text, 100)))
	}
	if more := len(texts) - mostTexts; more > 0 {
		p.row(name, fmt.Sprintf("and %d more: -o json shows all", more))
	}
}

func (p correctionPage) times() {
	at := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return t.Format(time.RFC3339) + " (" + term.Until(t, p.now) + ")"
	}
	v := p.v
	p.row("applied", at(v.AppliedAt))
	p.row("starts", at(v.StartsAt))
	if !v.CurrentStatus.Ended() && !v.ReviewBy.IsZero() {
		p.row("still needed?", at(v.ReviewBy)+": its review date, by which its owner extends or lifts it; it stays in force")
	}
	expires := at(v.ExpiresAt)
	if !v.DecideBy.IsZero() {
		p.row("decision due", at(v.DecideBy)+": it is a temporary containment, and stays in force if no one decides")
		expires += ", only if the control plane is down"
	}
	p.row("expires", expires)
	p.row("lifted", at(v.LiftedAt))
}

// justified prints the open reviews of the decision to apply the correction, and of uses of
// break-glass on it. Their dates are not its review date.
func (p correctionPage) justified(ctx context.Context, cl *term.Client) {
	var open api.ReviewList
	if cl.Do(ctx, http.MethodGet, "/reviews?state=open", nil, nil, &open) != nil {
		return // not every role may read them
	}
	for _, r := range open.Reviews {
		if r.Subject == p.v.ID && r.Finding == "" {
			what, when := "the decision to apply it", ", even after a lift"
			if r.Of == "break-glass" {
				what, when = "the use of break-glass to "+r.Says, ""
			}
			if r.NoReviewer {
				p.row("justified?", what+" stays without a review, since no other operator can review it ("+r.ID+")")
				continue
			}
			p.row("justified?", r.Due.Format(time.RFC3339)+" ("+term.Until(r.Due, p.now)+"): by then another operator reviews "+what+when+" ("+r.ID+"): andon approvals reviews")
		}
	}
}

// hits prints how many calls the correction has reached.
func (p correctionPage) hits() {
	h := p.v.Hits
	if h == nil {
		return
	}
	text := "none"
	if h.Calls > 0 {
		text = term.Plural(h.Calls, "call") + ", the last " + term.Until(h.Last, p.now)
	}
	if h.Users > 0 && p.v.Effect.Desired == 1 {
		text += ", of about " + term.Plural(h.Users, "end user")
	} else if h.Users > 0 {
		text += ", of up to about " + term.Plural(h.Users, "end user") + " (each gateway counts them anew)"
	}
	if h.Partial {
		text += "; counted " + h.Period()
	}
	p.row("hits", text)
	if h.LastMinute != nil && h.Calls > 0 {
		text = term.Plural(*h.LastMinute, "call")
		if h.Unheard > 0 {
			text += ", without " + term.Plural(int64(h.Unheard), "gateway")
		}
		p.row("last minute", text)
	}
}

// effect prints what gateways report about the correction.
func (p correctionPage) effect() {
	v := p.v
	if v.Displaced > 0 {
		p.row("came back", term.Plural(int64(v.Displaced), "new caller")+" with a rare trait of the blocked: "+term.QuoteAll([]string{"requests", "--like", v.ID}))
	}
	p.row("revision", strconv.FormatUint(v.Revision, 10))
	after := func(ms float64) string { return "after " + term.Span(time.Duration(ms*float64(time.Millisecond))) }
	if took := v.TimeToFirstEffect(); took != nil {
		p.row("in effect", after(*took))
	}
	if first := v.First; first != nil {
		var cut int64
		for _, g := range first.Points {
			cut += int64(g.Cut)
		}
		if cut > 0 {
			text := term.Plural(cut, "running request") + " when it was applied"
			if len(v.Held) > 0 {
				text += ", including those of " + strings.Join(v.Held, ", ")
			}
			p.row("cut", text)
		} else if v.Level() == 2 { // gateways count only what a new order cuts at once
			p.row("cut", "requests that outlast the drain are not counted here: "+term.QuoteAll([]string{"requests", "--correction", v.ID}))
		}
	}
	switch {
	case v.TimeToEffect == nil, !v.Revised():
	case v.CurrentStatus.Lifted:
		p.row("gone", after(*v.TimeToEffect))
	default:
		p.row("last change", "enforced "+after(*v.TimeToEffect))
	}
	for _, g := range v.Effect.Points {
		p.row("gateway", strings.TrimSpace(g.Name+" "+g.State+" "+g.Error))
	}
}

func (p correctionPage) probes() {
	found := p.v.Verified
	if found == nil {
		return
	}
	name := "probe"
	if p.v.CurrentStatus.Ended() { // the verdict is the last one from before its end
		name = "probe then"
		p.row("probes", "while it was in force: "+verifiedWords(found, time.Time{}))
	} else {
		p.row("probes", verifiedWords(found, p.now))
	}
	for _, g := range found.Points {
		parts := []string{g.Name, g.Wire, strings.TrimSuffix(term.Verdict(g.State)+": "+cmp.Or(g.Affected, g.Why), ": ")}
		if g.Via == "itself" {
			parts = append(parts, "(it called itself)")
		}
		p.row(name, strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " "))
	}
	if found.Next != nil {
		p.row("next", found.Next.Says+": "+found.Next.Action.CommandOr(found.Next.Command))
	}
}

func (p correctionPage) history() {
	for _, h := range p.v.History {
		text := h.At.Format(time.RFC3339) + " " + h.Verb() + " by " + p.Person(h.By)
		if h.Reason != "" {
			text += ": " + h.Reason
		}
		p.row("history", text)
	}
}
