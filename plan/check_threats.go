package plan

import (
	"slices"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/signaltype"
)

const (
	reviewNear = 30 * 24 * time.Hour
	drillAge   = 365 * 24 * time.Hour
	testAge    = 180 * 24 * time.Hour
)

// head checks the plan as a whole.
func (g *gate) head() {
	p := g.p
	g.ask(ruleReviewPast, "plan", "review_by", p.ReviewBy.IsZero() || g.over(p.ReviewBy), "The plan's review was due by %s", p.ReviewBy)
	if !p.ReviewBy.IsZero() && !g.over(p.ReviewBy) {
		g.ask(ruleReviewNear, "plan", "review_by", p.ReviewBy.Sub(g.now) < reviewNear, "The plan's review is due by %s", p.ReviewBy)
	}
	g.checkReview()
	g.ask(ruleNoAssurance, "plan", "assurance", p.Assurance == "", "No independent team is assigned to audit the plan")
	if p.Assurance == "" {
		return
	}
	g.ask(ruleOwnerChecks, "plan", "assurance", p.Assurance == p.Owner, "Team %s both owns and audits the plan", p.Owner)
	if a, b := g.teams[p.Owner], g.teams[p.Assurance]; a != nil && b != nil && a != b {
		both := slicesx.Filter(a.Members, func(m string) bool { return slices.Contains(b.Members, m) })
		g.ask(ruleSharedPeople, "plan", "assurance", len(both) > 0, "These people are in both the team that owns the plan and the team that audits it: %s", words.Few(both, shownNames))
	}
}

// threats checks that each threat would be detected and answered.
func (g *gate) threats() {
	for i := range g.p.Threats {
		t, row, subject := &g.p.Threats[i], &g.matrix.Rows[i], "threat/"+g.p.Threats[i].Name
		path := func(field string) string { return ref("threats", i, field) }
		books := slices.ContainsFunc(t.Playbooks, func(n string) bool { return g.p.Playbook(n) != nil })
		for j := range g.p.Playbooks {
			books = books || slices.Contains(g.p.Playbooks[j].Threats, t.Name)
		}
		g.ask(ruleNoPlaybook, subject, path("playbooks"), !books, "Threat %s has no playbook that tells responders what to do", t.Name)
		if books {
			why := "its playbooks contain no corrections"
			cause := ""
			if len(row.Rungs) > 0 {
				cause = g.findCorrectionCause(row.Rungs[0].cor)
				why = "none of its corrections can be enforced: " + row.Rungs[0].Lacks0()
			}
			g.askWithCause(cause, ruleEmptyRow, subject, path("playbooks"), !row.Covered, "Threat %s cannot be mitigated, because %s", t.Name, why)
		}
		if row.Covered {
			narrow, measured := false, false
			isOutage := slices.ContainsFunc(t.Indicators, func(in Indicator) bool { return in.Signal == signaltype.UpstreamFailing })
			for _, r := range row.Rungs {
				failsOver := isOutage && r.Fallback != "" && r.Fallback != NoFallback      // Nothing narrower helps if the provider fails.
				narrow = narrow || r.Enforced != CanNo && (r.cor.Level() < 2 || failsOver) // running requests are not cut
				measured = measured || r.P99 != nil
			}
			g.ask(ruleOnlyStop, subject, path("playbooks"), !narrow, "The only mitigation for threat %s is to stop the model", t.Name)
			g.askWithCause(ruleNeverDrilled, ruleNotMeasured, subject, path("playbooks"), !measured, "Andon has not measured how fast the corrections for threat %s take effect", t.Name)
		}
		g.ask(ruleNoIndicator, subject, path("indicators"), len(t.Indicators) == 0, "Threat %s has no indicators that say how to detect it", t.Name)
		g.ask(ruleNoTrigger, subject, path("triggers"), len(t.Triggers) == 0, "Threat %s has no trigger, so Andon cannot open an incident for it automatically", t.Name)
		g.ask(ruleThreatReview, subject, path("review_by"), t.ReviewBy.IsZero() || g.over(t.ReviewBy), "The review of threat %s was due by %s", t.Name, t.ReviewBy)
		g.ask(ruleNoDetectTime, subject, path("detect_within"), t.Detect == 0, "The plan does not say how quickly threat %s should be detected", t.Name)
	}
}

// Lacks0 returns the first reason why a correction cannot be enforced.
func (r *Rung) Lacks0() string {
	if len(r.Lacks) == 0 {
		return "the reason is unknown"
	}
	return r.Lacks[0]
}

// triggers checks that someone responds when a trigger fires.
func (g *gate) triggers() {
	for i := range g.p.Triggers {
		t, subject := &g.p.Triggers[i], "trigger/"+g.p.Triggers[i].Name
		path := func(field string) string { return ref("triggers", i, field) }
		team := g.teams[t.Owner]
		why := "it has no owner"
		if t.Owner != "" {
			why = "its owner, team " + t.Owner + ", has no members"
		}
		owned := team != nil && len(team.Members) > 0
		g.ask(ruleTriggerOwner, subject, path("owner"), !owned, "Nobody is responsible for trigger %s, because %s", t.Name, why)
		if owned {
			on := slices.ContainsFunc(g.p.Rosters, func(r Roster) bool { return r.Team == t.Owner })
			g.ask(ruleTriggerRoster, subject, path("owner"), !on, "Team %s owns trigger %s, but has no on-call roster to respond when it fires", t.Owner, t.Name)
		}
		var threats []*Threat
		for j := range g.p.Threats {
			if slices.Contains(g.p.Threats[j].Triggers, t.Name) {
				threats = append(threats, &g.p.Threats[j])
			}
		}
		g.ask(ruleTriggerUnused, subject, path("name"), len(threats) == 0, "Trigger %s is not listed under any threat in the plan", t.Name)
		for _, threat := range threats {
			seen := slices.ContainsFunc(threat.Indicators, func(in Indicator) bool { return in.Signal == t.Signal })
			g.ask(ruleTriggerSignal, subject+"/"+threat.Name, path("signal"), !seen, "Trigger %s counts %s signals, which threat %s does not list as an indicator", t.Name, t.Signal, threat.Name)
		}
		g.ask(ruleTriggerProposes, subject, path("playbook"), t.Playbook == "", "Trigger %s has no playbook to suggest when it fires", t.Name)
		g.triggerWorks(t, subject, path)
	}
}

// playbooksReady checks that playbooks can be carried out and were tested.
func (g *gate) playbooksReady() {
	for i := range g.p.Playbooks {
		b, subject := &g.p.Playbooks[i], "playbook/"+g.p.Playbooks[i].Name
		path := func(field string) string { return ref("playbooks", i, field) }
		for _, r := range g.rungs(i, nil) {
			step := subject + "/" + r.Step
			if n := strings.TrimSuffix(r.path[strings.LastIndexByte(r.path, '[')+1:], "]"); r.Step == stopGapStep && n != "0" {
				step += "/" + n
			}
			if r.Enforced == CanUnknown && g.seen.Made() {
				continue // none of its models' gateways is there, which is a finding of other rules
			}
			g.askWithCause(g.findCorrectionCause(r.cor), ruleNotEnforceable, step, r.path, r.Enforced == CanNo, "Playbook %s has a correction (%s) that cannot be enforced, because %s", b.Name, r.Class, words.Few(r.Lacks, shownNames))
			g.ask(rulePartnerCannot, step, r.path, len(r.Partners) > 0, "Playbook %s has a correction of the kind %q, which partner %s has not agreed to apply", b.Name, r.Kind, words.Few(r.Partners, shownNames))
		}
		drilled := g.drilled(b)
		g.ask(ruleNeverDrilled, subject, path("tested_at"), drilled.IsZero(), "Playbook %s has never been rehearsed in an exercise%s", b.Name, declaredNote(b.TestedAt))
		if !drilled.IsZero() {
			g.ask(ruleDrillOld, subject, path("tested_at"), g.old(drilled, drillAge), "Playbook %s was last rehearsed on %s, more than a year ago", b.Name, drilled)
		}
		first, evidence := -1, -1
		for j := range b.Steps {
			if b.Steps[j].Correction != nil && first < 0 {
				first = j
			}
			if b.Steps[j].Evidence != nil && evidence < 0 {
				evidence = j
			}
		}
		if first >= 0 {
			g.ask(ruleNoEvidence, subject, ref("playbooks", i, "steps")+index(first), evidence < 0 || evidence > first, "Playbook %s applies a correction before it saves evidence", b.Name)
		}
		g.ask(rulePlaybookGap, subject, path("stop_gap"), b.StopGap == nil, "Playbook %s has no temporary containment that responders can apply as a first step", b.Name)
	}
}
