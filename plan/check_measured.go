package plan

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// The checks in this file compare a plan with what a control plane has measured. A date that was typed into the
// plan never satisfies one of them.

// declaredNote returns the end of a finding's message that mentions a date typed into the plan, if there is one.
func declaredNote(day string) string {
	if day == "" {
		return ""
	}
	return ". The plan declares a test on " + day + ", but only tests that Andon recorded count"
}

// checkReview checks that no model has changed since the plan was applied. A plan that differs from the active
// one is the result of a review, so the changes are not held against it.
func (g *gate) checkReview() {
	changes := g.seen.ReviewDue
	if len(changes) > 0 {
		if digest, err := g.p.Digest(); err == nil && digest != g.seen.PlanDigest {
			changes = nil
		}
	}
	texts := slicesx.Map(changes, func(c ModelChange) string { return c.Text })
	g.ask(ruleReviewReopened, "plan", "models", len(changes) > 0, "The plan is due for review, because %s", words.Few(texts, shownNames))
}

// checkSurfaceProbe checks what probes have found at the public address of a surface that goes through gateways.
func (g *gate) checkSurfaceProbe(i int) {
	s := &g.p.Surfaces[i]
	subject, path := "surface/"+s.Name, ref("surfaces", i, "url")
	probe := slicesx.Find(g.seen.Surfaces, func(p SurfaceProbe) bool { return p.Surface == s.Name })
	g.ask(ruleBypassed, subject, path, probe.Bypassed, "Test requests to surface %s bypassed the gateways, so corrections do not apply there: %s", s.Name, probe.Why)
	if probe.Bypassed {
		return
	}
	why := "no test request to its url has confirmed that a gateway responds there"
	if s.URL == "" {
		why = "it has no url to which Andon can send a test request"
	}
	g.ask(ruleUnprobed, subject, path, !probe.Confirmed || probe.URL != s.URL, "Surface %s might bypass the gateways, because %s", s.Name, why)
}

// checkFallbackDrill checks that the last drill of a fallback's model has sustained the capacity in the plan.
func (g *gate) checkFallbackDrill(i int) {
	f := &g.p.Fallbacks[i]
	subject, path := "fallback/"+f.Name, ref("fallbacks", i, "tested_at")
	drill := slicesx.Find(g.seen.FallbackDrills, func(d FallbackDrill) bool { return d.Model == f.Model })
	why := ""
	switch {
	case drill.ID == "":
		why = "The fallback model " + f.Model + " has never been load tested in a drill" + declaredNote(f.TestedAt.String())
	case !drill.Passed:
		why = "The last drill of the fallback model " + f.Model + " failed (" + drill.ID + ")"
	case !drill.IsSustained():
		why = fmt.Sprintf("Drill %s of the fallback model %s measured %s, but a load test must sustain %g requests per second for %s", drill.ID, f.Model, drill.DescribeLoad(), f.Capacity, words.Span(MinLoadTest))
	case drill.PerSecond < f.Capacity:
		why = fmt.Sprintf("The plan says that fallback %s handles %g requests per second, but drill %s measured only %.1f", f.Name, f.Capacity, drill.ID, drill.PerSecond)
	}
	g.askWithCause(g.findModelCause(f.Model), ruleNeverTested, subject, path, why != "", "%s", why)
	if why == "" {
		last := Date{drill.At}
		g.ask(ruleTestOld, subject, path, g.old(last, testAge), "Fallback %s was last tested on %s, more than 180 days ago", f.Name, last)
	}
}

// peakWithoutDrill returns a model's peak, less the rate of a fallback drill that is among the recorded requests.
// A drill has to exceed the capacity in the plan, so its own requests would always look like an overload.
func (g *gate) peakWithoutDrill(p Peak) int64 {
	drilled := 0.0
	for _, d := range g.seen.FallbackDrills {
		if d.Model == p.Model && d.Passed && !d.At.Before(g.seen.Traffic.Since) {
			drilled = max(drilled, d.PerSecond*min(d.Seconds, 1)) // A shorter drill sent fewer requests than its rate.
		}
	}
	return max(0, p.Second-int64(math.Ceil(drilled)))
}

// checkContactAnswer checks that a contact has answered a test message recently.
func (g *gate) checkContactAnswer(i int) {
	c := &g.p.Contacts[i]
	subject, path := "contact/"+c.Name, ref("contacts", i, "verified_at")
	last := Date{g.seen.Verified[c.Name]}
	g.askWithCause(g.findContactCause(c.Name), ruleUnverified, subject, path, last.IsZero(), "Contact %s has not acknowledged a test message yet%s", c.Name, declaredNote(c.VerifiedAt.String()))
	if !last.IsZero() {
		g.ask(ruleExpired, subject, path, g.old(last, time.Duration(c.TestEvery())), "Contact %s was last verified on %s, but must be verified every %s", c.Name, last, c.TestEvery())
	}
}

// checkReceiver checks that a test message has recently reached a critical dependent system.
func (g *gate) checkReceiver(i int) {
	d := &g.p.Dependants[i]
	subject, path := "dependant/"+d.Name, ref("dependants", i, "receiver_tested_at")
	var last Date
	for _, contact := range d.Contacts {
		last.Time = timex.Later(last.Time, g.seen.Received[contact])
	}
	g.askWithCause(g.findContactCause(d.Contacts...), ruleUntested, subject, path, last.IsZero(), "Dependent system %s has criticality %s, but none of its contacts has followed the link in a test message%s",
		d.Name, d.Criticality, declaredNote(d.ReceiverTestedAt.String()))
	if !last.IsZero() {
		g.ask(ruleReceiverOld, subject, path, g.old(last, testAge), "Dependent system %s last acknowledged a test message on %s, more than 180 days ago", d.Name, last)
	}
}

// checkExampleAddresses checks that the addresses of the example plans were replaced. It needs no control plane.
// A contact that has answered a test is left out, because a test mail server accepts such addresses.
func (g *gate) checkExampleAddresses() {
	var names []string
	for _, c := range g.p.Contacts {
		if g.seen.Verified[c.Name].IsZero() && slices.ContainsFunc(c.Channels, hasExampleAddress) {
			names = append(names, c.Name)
		}
	}
	g.ask(ruleExampleAddress, "contacts", "contacts", len(names) > 0, "These contacts still have example addresses, which cannot receive messages: %s", words.Few(names, shownNames))
}

// hasExampleAddress reports whether a channel's URL or mail address is in a domain that is reserved for examples.
func hasExampleAddress(ch Channel) bool {
	if ch.Kind == "email" {
		return egress.Example(ch.Address[strings.LastIndexByte(ch.Address, '@')+1:])
	}
	u, err := url.Parse(ch.Address)
	return err == nil && egress.Example(u.Hostname())
}
