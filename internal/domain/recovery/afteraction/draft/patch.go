package draft

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/yamlfile"
	"andon/plan"
	"andon/playbook"
	"andon/signaltype"
	"andon/trigger"
)

// The control plane has the plan, but not its files. Lists of several files are joined, so a patch is
// one more file, and applies however the others are laid out. All operators can read the plan, so the
// file has no title, no reason and no caller of the incident.

// plainName matches what a sender may have called a signal or its source, if it is to be in the plan.
var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// longestStep is the most that a playbook allows as the "for" of a step.
const longestStep = 90 * 24 * time.Hour

// PatchName returns the name of a review's file, and of the threat, trigger and playbook in it.
func PatchName(review string) string { return "after-" + review }

// patcher writes the file.
type patcher struct {
	*Facts
	base    *plan.Plan // without what an earlier patch of this review has added
	name    string
	threats []string
	yaml    strings.Builder
	out     api.PlanPatch
}

func (f *Facts) patch(threats []string) api.PlanPatch {
	if f.Plan == nil {
		return api.PlanPatch{Says: "No response plan is active, so Andon cannot propose changes. To create one: andon plan init plan"}
	}
	p := &patcher{Facts: f, name: PatchName(f.Row.ID), threats: threats}
	p.base = without(f.Plan, p.name)
	p.write()
	for _, n := range f.Notices {
		if n.Totals != nil && n.Totals.Failed > 0 {
			p.out.ByHand = append(p.out.ByHand, "Fix the addresses of the contacts that notice "+n.ID+" did not reach: andon notices show "+n.ID)
			break
		}
	}
	switch {
	case p.yaml.Len() > 0:
		p.out.File, p.out.YAML = p.name+".yaml", "# Proposed by the postmortem of "+f.Row.ID+".\n"+p.yaml.String()
		p.out.Says = "Add " + p.out.File + " to your plan folder, review it, and apply the plan."
		p.out.Applied, p.out.Problems = applied(f.Plan, p.out.YAML), p.check()
		if p.out.Applied && len(p.out.ByHand) > 0 {
			p.out.Says = "The active plan includes " + p.out.File + ", but you still need to make the manual changes."
		} else if p.out.Applied {
			p.out.Says = "The active plan includes the proposed change."
		}
	case len(p.out.ByHand) > 0:
		p.out.Says = "The plan needs no new entries, only manual changes to existing ones."
	default:
		p.out.Says = "The audit log shows no gaps in the response plan."
	}
	return p.out
}

func (p *patcher) line(format string, args ...any) { fmt.Fprintf(&p.yaml, format+"\n", args...) }
func (p *patcher) adds(what string)                { p.out.Changes = append(p.out.Changes, what) }

// flow returns a value as JSON, which is YAML, too.
func flow(v any) string {
	text, _ := json.Marshal(v, json.Deterministic(true)) // plain data
	return string(text)
}

func (p *patcher) write() {
	if p.Severity == "" && len(p.Corrections) == 0 { // a use of break-glass by itself
		return
	}
	newThreat, owner := len(p.threats) == 0, p.base.Owner
	if !newThreat {
		owner = p.base.Threat(p.threats[0]).Owner
	}
	signal, source := "", ""
	if len(p.Signals) > 0 && p.Signals[0].Type != trigger.SignalFired && plainName.MatchString(p.Signals[0].Type) {
		if signal = p.Signals[0].Type; plainName.MatchString(p.Signals[0].Source) {
			source = p.Signals[0].Source
		}
	}
	watchers := p.watchers(owner)
	newTrigger := signal != "" && len(p.Triggers) == 0 && watchers != "" && !p.counted(signal, source)
	if signal != "" && len(p.Triggers) == 0 && !newTrigger {
		p.out.ByHand = append(p.out.ByHand, "No trigger opened an incident for signals of type "+signal+". Check whether a trigger needs a lower threshold, or a team with an on-call roster: andon plan triggers test")
	}
	rung := p.rung(newThreat)
	if _, declared := p.base.SignalType(signal); signal != "" && !declared && (newTrigger || newThreat) {
		p.line("signals:\n  - name: %s\n    description: %s", flow(signal), declaredBy(p.name))
		p.adds("the signal type " + signal)
	}
	if newThreat {
		p.threat(signal, source, owner, newTrigger)
	}
	if newTrigger {
		p.line("triggers:\n  - name: %s\n    signal: %s", p.name, flow(signal))
		if source != "" {
			p.line("    where: {source: %s}", flow(source))
		}
		severity := p.severity()
		if p.public(signal) {
			severity = max(severity, 3) // wakes no one
		}
		p.line("    count: 1 # choose it with: andon plan triggers test\n    window: 1h\n    severity: %d\n    owner: %s", severity, flow(watchers))
		if rung != nil {
			p.line("    playbook: %s", p.name)
		}
		if p.adds("a trigger for " + signal + ", which opens an incident but applies no corrections"); !newThreat && !slices.Contains(p.base.Threat(p.threats[0]).Triggers, p.name) {
			p.out.ByHand = append(p.out.ByHand, "Add "+p.name+" to the triggers of the threat "+p.threats[0]+".")
		}
	}
	if rung != nil {
		p.playbook(rung, owner, newThreat)
	}
}

func (p *patcher) severity() int {
	if i := slices.Index(incident.Severities, p.Severity); i >= 0 {
		return i + 1
	}
	return 2
}

// public reports whether anyone can cause a signal of this type. The patch must not let such a sender page an operator.
func (p *patcher) public(signal string) bool {
	kind, _ := p.base.SignalType(signal)
	return kind.Public
}

// watchers returns the team for a new trigger, which needs a roster; "" if no team has one.
func (p *patcher) watchers(preferred string) string {
	teams := []string{preferred}
	for _, t := range p.base.Triggers {
		teams = append(teams, t.Owner)
	}
	for _, r := range p.base.Rosters {
		teams = append(teams, r.Team)
	}
	for _, team := range teams {
		if slices.ContainsFunc(p.base.Rosters, func(r plan.Roster) bool { return r.Team == team }) {
			return team
		}
	}
	return ""
}

// counted reports whether a trigger counts all signals of a type and source.
func (p *patcher) counted(signal, source string) bool {
	return slices.ContainsFunc(p.base.Triggers, func(t plan.Trigger) bool {
		return t.Signal == signal && !t.Absent && t.When == "" && (len(t.Where) == 0 || len(t.Where) == 1 && source != "" && t.Where["source"] == source)
	})
}

// planned returns the names in the plan of those models that it has.
func (p *patcher) planned(models []string) (names []string) {
	for _, name := range models {
		if m := p.base.Model(name); m != nil && !slices.Contains(names, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

func (p *patcher) threat(signal, source, owner string, triggered bool) {
	p.line("threats:\n  - name: %s\n    description: Say what went wrong in %s.\n    severity: %d", p.name, p.Row.ID, p.severity())
	if models := p.planned(p.Models); len(models) > 0 {
		p.line("    models: %s", flow(models))
	}
	indicator, within := "its first signal", "1h"
	if p.public(signal) {
		within = "24h" // a missed deadline pages, so it comes after the morning message
	}
	if signal == "" {
		indicator, signal = "an operator notices it", signaltype.ConcernRaised
	}
	if p.line("    indicators:\n      - name: %s\n        signal: %s", indicator, flow(signal)); source != "" {
		p.line("        source: %s", flow(source))
	}
	if triggered {
		p.line("    triggers: [%s]", p.name)
	}
	review := p.Now.AddDate(0, 6, 0)
	review = review.AddDate(0, 0, 1-review.Day()) // the file does not change from day to day
	p.line("    playbooks: [%s]\n    detect_within: %s\n    owner: %s\n    review_by: %s", p.name, within, flow(owner), review.Format(time.DateOnly))
	p.adds("a new threat, because the incident matched none in the plan")
}

// rung returns the correction for a new playbook: the last that an operator applied, that was not found
// to fail or to be unjustified, and of whose class the threats' playbooks have none. A new threat always needs one.
func (p *patcher) rung(newThreat bool) *Correction {
	for i := range slices.Backward(p.Corrections) {
		c := &p.Corrections[i]
		failed := verdict.Failed(c.Verdict) || slices.Contains(p.Unjustified, c.ID) || slices.ContainsFunc(p.Row.Reasons, func(r api.AfterActionReason) bool {
			return r.Subject == c.ID && (r.Kind == afteraction.Ineffective || r.Kind == afteraction.TooWide)
		})
		if !failed && c.LegalOrder == "" && c.Level() <= 4 && (newThreat || !c.Playbook && !p.answers(c.Class())) {
			return c
		}
	}
	if !newThreat {
		return nil
	}
	return &Correction{Correction: correction.Correction{Kind: correction.Rate, Scope: correction.Scope{Models: p.Models},
		Params: correction.Params{Metric: "requests", Limit: new(int64(30)), Window: correction.Duration(time.Minute), Per: "key"}}}
}

// answers reports whether a playbook of the incident's threats has a correction of a class.
func (p *patcher) answers(class string) bool {
	has := func(c correction.Correction) bool { return c.Class() == class }
	return slices.ContainsFunc(p.base.Playbooks, func(b playbook.Playbook) bool {
		own := slices.ContainsFunc(p.threats, func(t string) bool {
			return slices.Contains(b.Threats, t) || slices.Contains(p.base.Threat(t).Playbooks, b.Name)
		})
		return own && (b.StopGap != nil && slices.ContainsFunc(b.StopGap.Corrections, has) ||
			slices.ContainsFunc(b.Steps, func(s playbook.Step) bool { return s.Correction != nil && has(*s.Correction) }))
	})
}

// identifying are the dimensions whose values identify a caller, and so must not get into the plan.
const identifying = correction.CallerDims &^ (correction.DimTiers | correction.DimCountries | correction.DimLists)

// general returns a correction with variables in place of its callers and patterns. It keeps all else that
// decides what callers get, and lists what it cannot keep as to be added by hand.
func (p *patcher) general(used *Correction) (c correction.Correction, vars []playbook.Var) {
	variable := func(name string, values []string) []string {
		if len(values) == 0 {
			return nil
		}
		vars = append(vars, playbook.Var{Name: name})
		return []string{"__" + name + "__:value"}
	}
	lacks := func(is bool, what string) {
		if is {
			p.out.ByHand = append(p.out.ByHand, "The proposed playbook "+p.name+" copies correction "+used.ID+" without "+what+". Add what is missing if future incidents will need it.")
		}
	}
	from, s := &used.Correction, &used.Scope
	c = from.Without(^correction.EffectField)
	c.Mode, c.Except, c.Returned = "", nil, nil
	c.Reason, c.PublicReason = "As after "+p.Row.ID+".", from.PublicReason
	if m := p.base.Model(from.Fallback); m != nil {
		c.Fallback = m.Name
	} else if c.Fallback != "" && c.Fallback != correction.NoFallback {
		c.Fallback = variable("fallback", []string{""})[0]
	}
	c.Scope.Models, c.Scope.Versions, c.Scope.When, c.Scope.Or = p.planned(s.Models), nil, "", nil
	for d := range identifying.Each() {
		name := d.Flag()
		if d == correction.DimIPs {
			name = "address"
		}
		*c.Scope.Values(d) = variable(name, *s.Values(d))
	}
	if len(c.Scope.Models) == 0 && !s.All && (len(s.Models) > 0 || !s.Has(identifying)) {
		c.Scope.Models = variable("model", []string{""})
	} else {
		lacks(used.ID != "" && slices.ContainsFunc(s.Models, func(m string) bool { return p.base.Model(m) == nil }), "the models that are not in the plan")
	}
	c.Params.AcknowledgeBy = time.Time{}
	if f := from.Params.Filter; f != nil {
		c.Params.Filter = new(*f)
		c.Params.Filter.Patterns, c.Params.Filter.Regexps = variable("pattern", slices.Concat(f.Patterns, f.Regexps)), nil
		if own := c.Params.Filter; f.UsesFingerprint() {
			own.Detector, own.Like, own.Fingerprint, own.Patterns = correction.DetectorPatterns, "", "", variable("pattern", []string{""})
		}
		lacks(f.UsesFingerprint(), "the prompt's fingerprint (its pattern variable matches literal text)")
		lacks(len(f.Regexps) > 0, "the regular expressions (its pattern variable matches literal text)")
	}
	lacks(len(s.Versions) > 0, "the model versions")
	lacks(s.When != "", "the condition")
	lacks(!from.Params.AcknowledgeBy.IsZero(), "the acknowledgment deadline")
	lacks(used.excepts(), "the exceptions")
	return c, vars
}

// excepts reports whether a correction spares others than the dependent systems that got a stop of their
// own. A playbook's stop is split for those again.
func (c *Correction) excepts() bool {
	if c.Except == nil {
		return false
	}
	rest := *c.Except
	for _, d := range c.Dependants {
		rest.Orgs = slices.DeleteFunc(slices.Clone(rest.Orgs), func(org string) bool { return slices.Contains(d.Scope.Orgs, org) })
	}
	return flow(rest) != flow(correction.Scope{})
}

func (p *patcher) playbook(from *Correction, owner string, newThreat bool) {
	c, vars := p.general(from)
	threats := p.threats
	if newThreat {
		threats = []string{p.name}
	}
	if p.line("playbooks:\n  - name: %s\n    threats: %s\n    owner: %s", p.name, flow(threats), flow(owner)); len(vars) > 0 {
		p.line("    vars:")
	}
	for _, v := range vars {
		p.line("      - name: %s", v.Name)
	}
	p.line("    steps:\n      - name: take evidence\n        evidence: {}\n      - name: restrict\n        confirm: true")
	if !from.ExpiresAt.IsZero() {
		r := p.Measured.Restrictions[slices.IndexFunc(p.Corrections, func(c Correction) bool { return c.ID == from.ID })]
		p.line("        for: %s", correction.Duration(min(max(from.ExpiresAt.Sub(r.From).Round(time.Minute), time.Minute), longestStep)))
	}
	p.line("        correction:")
	p.line("          kind: %s\n          params: %s\n          scope: %s\n          reason: %s", c.Kind, flow(c.Params), flow(c.Scope), c.Reason)
	var members map[string]jsontext.Value
	_ = json.Unmarshal([]byte(flow(c)), &members) // cannot fail: flow has written it
	for f := range correction.Fields() {
		if value := members[f.Name]; value != nil && !slices.Contains([]string{"kind", "params", "scope", "reason"}, f.Name) {
			p.line("          %s: %s", f.Name, string(value))
		}
	}
	p.line("    exit:\n      - the cause is known and removed")
	if from.ID == "" {
		p.adds("a playbook with a rate limit, because none of the incident's corrections can be reused")
	} else if len(p.Corrections) > 1 {
		p.adds("a playbook that repeats " + from.ID + ", the incident's last reusable correction (edit the file if a different correction contained the incident)")
	} else {
		p.adds("a playbook that repeats correction " + from.ID)
	}
}

// without returns a plan without the entries of this name.
func without(p *plan.Plan, name string) *plan.Plan {
	q := *p
	q.Signals = slices.DeleteFunc(slices.Clone(p.Signals), func(s plan.SignalType) bool { return s.Description == declaredBy(name) })
	q.Threats = slices.DeleteFunc(slices.Clone(p.Threats), func(t plan.Threat) bool { return t.Name == name })
	q.Triggers = slices.DeleteFunc(slices.Clone(p.Triggers), func(t plan.Trigger) bool { return t.Name == name })
	q.Playbooks = slices.DeleteFunc(slices.Clone(p.Playbooks), func(b playbook.Playbook) bool { return b.Name == name })
	return &q
}

// declaredBy is the description of a signal type in a patch.
func declaredBy(name string) string {
	return "The first signal of " + strings.TrimPrefix(name, "after-") + "."
}

// parse reads the file as plan.Load would.
func parse(text string) (added plan.Plan, faults []yamlfile.Fault) {
	r := &yamlfile.Reader{Tag: "json", MaxWords: 60_000}
	r.Read("patch", []byte(text), &added)
	return added, r.Faults
}

// applied reports whether a plan has all threats, triggers and playbooks of a file.
func applied(p *plan.Plan, text string) bool {
	if p == nil || text == "" {
		return false
	}
	added, faults := parse(text)
	return len(faults) == 0 && !slices.ContainsFunc(added.Threats, func(t plan.Threat) bool { return p.Threat(t.Name) == nil }) &&
		!slices.ContainsFunc(added.Triggers, func(t plan.Trigger) bool { return p.Trigger(t.Name) == nil }) &&
		!slices.ContainsFunc(added.Playbooks, func(b playbook.Playbook) bool { return p.Playbook(b.Name) == nil })
}

// check returns the faults and blocking findings that the file adds to the plan.
func (p *patcher) check() (problems []string) {
	added, unread := parse(p.out.YAML)
	problems = slicesx.Map(unread, func(f yamlfile.Fault) string { return f.Path + ": " + f.Detail })
	if len(problems) > 0 || p.out.Applied {
		return problems
	}
	next := *p.base
	next.Signals, next.Threats = slices.Concat(next.Signals, added.Signals), slices.Concat(next.Threats, added.Threats)
	next.Triggers, next.Playbooks = slices.Concat(next.Triggers, added.Triggers), slices.Concat(next.Playbooks, added.Playbooks)
	before := refusals(p.base, p.Now)
	return slices.DeleteFunc(refusals(&next, p.Now), func(text string) bool { return slices.Contains(before, text) })
}

// refusals returns the faults and blocking findings of a plan. A stored plan has no addresses, so each
// contact is given one.
func refusals(p *plan.Plan, now time.Time) (out []string) {
	whole := *p
	whole.Contacts = slices.Clone(p.Contacts)
	for i := range whole.Contacts {
		whole.Contacts[i].Channels = []plan.Channel{{Kind: "email", Address: "contact@example.com"}}
	}
	for _, err := range []error{whole.Validate(), whole.ValidateNew()} {
		faults, _ := err.(plan.Faults)
		for _, f := range faults {
			out = append(out, f.Path+": "+f.Detail)
		}
	}
	for _, f := range plan.Check(&whole, plan.Observed{}, now).Findings {
		if f.Blocks() {
			out = append(out, f.Subject+": "+f.Message)
		}
	}
	return out
}
