package draft

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/lib/yamlfile"
	"andon/plan"
	"andon/playbook"
	"andon/signaltype"
	"andon/trigger"
)

// The control plane has the plan, but not its files. Because the lists in a plan's files are concatenated, a patch is
// one additional file, which works however the others are organized. All operators can read the plan, so the file
// contains no title, reason or caller from the incident.

// plainName matches the signal types and sources that are safe to copy into the plan. Senders choose these names.
var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// maxStepDuration is the longest "for" that a playbook allows in a step.
const maxStepDuration = 90 * 24 * time.Hour

// PatchName returns the name of a postmortem's patch file, and of the threat, trigger and playbook in it.
func PatchName(review string) string { return "after-" + review }

// patcher writes the patch file of a postmortem.
type patcher struct {
	*Facts
	base    *plan.Plan // base is the plan without the entries of an earlier patch from this postmortem.
	name    string
	threats []string
	yaml    strings.Builder
	out     api.PlanPatch
}

// proposePatch returns the changes to the plan that the incident suggests. threats are those that it matched.
func (f *Facts) proposePatch(threats []string) api.PlanPatch {
	if f.Plan == nil {
		return api.PlanPatch{
			Says: "No response plan is active, so Andon cannot propose changes. To create one: " + words.FirstPlan().Command(),
		}
	}
	p := &patcher{Facts: f, name: PatchName(f.Row.ID), threats: threats}
	p.base = removeEntries(f.Plan, p.name)
	p.writeFile()
	for _, n := range f.Notices {
		if n.Totals != nil && n.Totals.Failed > 0 {
			p.out.ByHand = append(p.out.ByHand, "Fix the addresses of the contacts that notice "+n.ID+
				" did not reach: andon notices show "+n.ID)
			break
		}
	}
	switch {
	case p.yaml.Len() > 0:
		p.out.File = p.name + ".yaml"
		p.out.YAML = "# Proposed by the postmortem of " + f.Row.ID + ".\n" + p.yaml.String()
		p.out.Says = "Add " + p.out.File + " to your plan folder, review it, and apply the plan."
		p.out.Problems = p.checkPatch()
		p.out.Applied = isPatchApplied(f.Plan, p.out.YAML)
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

func (p *patcher) writeLine(format string, args ...any) { fmt.Fprintf(&p.yaml, format+"\n", args...) }
func (p *patcher) recordChange(what string)             { p.out.Changes = append(p.out.Changes, what) }

// formatFlowYAML returns a value as JSON, which is also valid YAML.
func formatFlowYAML(v any) string {
	text, _ := json.Marshal(v, json.Deterministic(true)) // Plain data cannot fail to marshal.
	return string(text)
}

func (p *patcher) writeFile() {
	if p.Severity == "" && len(p.Corrections) == 0 { // The postmortem is only about a use of break-glass.
		return
	}
	newThreat := len(p.threats) == 0
	owner := p.base.Owner
	if !newThreat {
		owner = p.base.Threat(p.threats[0]).Owner
	}
	signal := ""
	source := ""
	if len(p.Signals) > 0 && p.Signals[0].Type != trigger.SignalFired && plainName.MatchString(p.Signals[0].Type) {
		signal = p.Signals[0].Type
		if plainName.MatchString(p.Signals[0].Source) {
			source = p.Signals[0].Source
		}
	}
	triggerOwner := p.chooseTriggerOwner(owner)
	newTrigger := signal != "" && len(p.Triggers) == 0 && triggerOwner != "" && !p.hasTrigger(signal, source)
	if signal != "" && len(p.Triggers) == 0 && !newTrigger {
		p.out.ByHand = append(p.out.ByHand, "No trigger opened an incident for signals of type "+signal+
			". Check whether a trigger needs a lower threshold, or a team with an on-call roster: andon plan triggers test")
	}
	reused := p.chooseCorrection(newThreat)
	if _, declared := p.base.SignalType(signal); signal != "" && !declared && (newTrigger || newThreat) {
		p.writeLine("signals:\n  - name: %s\n    description: %s", formatFlowYAML(signal), describeSignalType(p.name))
		p.recordChange("the signal type " + signal)
	}
	if newThreat {
		p.writeThreat(signal, source, owner, newTrigger)
	}
	if newTrigger {
		p.writeLine("triggers:\n  - name: %s\n    signal: %s", p.name, formatFlowYAML(signal))
		if source != "" {
			p.writeLine("    where: {source: %s}", formatFlowYAML(source))
		}
		severity := p.chooseSeverity()
		if p.isPublicSignal(signal) {
			severity = max(severity, 3) // SEV-3 wakes nobody.
		}
		p.writeLine("    count: 1 # choose it with: andon plan triggers test\n    window: 1h\n    severity: %d\n    owner: %s",
			severity, formatFlowYAML(triggerOwner))
		if reused != nil {
			p.writeLine("    playbook: %s", p.name)
		}
		p.recordChange("a trigger for " + signal + ", which opens an incident but applies no corrections")
		if !newThreat && !slices.Contains(p.base.Threat(p.threats[0]).Triggers, p.name) {
			p.out.ByHand = append(p.out.ByHand, "Add "+p.name+" to the triggers of the threat "+p.threats[0]+".")
		}
	}
	if reused != nil {
		p.writePlaybook(reused, owner, newThreat)
	}
}

// chooseSeverity returns the incident's severity as a number, or 2 if it has none.
func (p *patcher) chooseSeverity() int {
	if i := slices.Index(incident.Severities, p.Severity); i >= 0 {
		return i + 1
	}
	return 2
}

// isPublicSignal reports whether anyone can cause a signal of this type. The patch must not let such a sender page an
// operator.
func (p *patcher) isPublicSignal(signal string) bool {
	kind, _ := p.base.SignalType(signal)
	return kind.Public
}

// chooseTriggerOwner returns the team for a new trigger. The team needs an on-call roster, so the result is "" if no
// team has one.
func (p *patcher) chooseTriggerOwner(preferred string) string {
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

// hasTrigger reports whether a trigger already counts all signals of a type and source.
func (p *patcher) hasTrigger(signal, source string) bool {
	return slices.ContainsFunc(p.base.Triggers, func(t plan.Trigger) bool {
		return t.Signal == signal && !t.Absent && t.When == "" &&
			(len(t.Where) == 0 || len(t.Where) == 1 && source != "" && t.Where["source"] == source)
	})
}

// listPlannedModels returns the plan's names for these models, and leaves out those that the plan lacks.
func (p *patcher) listPlannedModels(models []string) (names []string) {
	for _, name := range models {
		if m := p.base.Model(name); m != nil && !slices.Contains(names, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

func (p *patcher) writeThreat(signal, source, owner string, triggered bool) {
	p.writeLine("threats:\n  - name: %s\n    description: Say what went wrong in %s.\n    severity: %d",
		p.name, p.Row.ID, p.chooseSeverity())
	if models := p.listPlannedModels(p.Models); len(models) > 0 {
		p.writeLine("    models: %s", formatFlowYAML(models))
	}
	indicator := "its first signal"
	within := "1h"
	if p.isPublicSignal(signal) {
		within = "24h" // A missed deadline causes a page, so the deadline must come after the morning summary.
	}
	if signal == "" {
		indicator = "an operator notices it"
		signal = signaltype.ConcernRaised
	}
	p.writeLine("    indicators:\n      - name: %s\n        signal: %s", indicator, formatFlowYAML(signal))
	if source != "" {
		p.writeLine("        source: %s", formatFlowYAML(source))
	}
	if triggered {
		p.writeLine("    triggers: [%s]", p.name)
	}
	review := p.Now.AddDate(0, 6, 0)
	review = review.AddDate(0, 0, 1-review.Day()) // The first of the month keeps the file the same from day to day.
	p.writeLine("    playbooks: [%s]\n    detect_within: %s\n    owner: %s\n    review_by: %s",
		p.name, within, formatFlowYAML(owner), review.Format(time.DateOnly))
	p.recordChange("a new threat, because the incident matched none in the plan")
}

// chooseCorrection returns the correction for a new playbook, or nil if no playbook is needed. It chooses the last
// one that an operator applied, that neither failed nor was found unjustified, and whose class the playbooks of the
// threats lack. A new threat always needs a playbook, so it gets a rate limit if nothing can be reused.
func (p *patcher) chooseCorrection(newThreat bool) *Correction {
	for i := range slices.Backward(p.Corrections) {
		c := &p.Corrections[i]
		if c.RollsBack != "" {
			continue // It fits only one change, and may have a customer's text.
		}
		failed := c.Assessed.HasFailed() || slices.Contains(p.Unjustified, c.ID) ||
			slices.ContainsFunc(p.Row.Reasons, func(r api.AfterActionReason) bool {
				return r.Subject == c.ID && (r.Kind == afteraction.Ineffective || r.Kind == afteraction.TooWide)
			})
		if !failed && c.LegalOrder == "" && c.Level() <= 4 && (newThreat || !c.Playbook && !p.hasMitigation(c.Class())) {
			return c
		}
	}
	if !newThreat {
		return nil
	}
	return &Correction{

		Kind:  correction.Rate,
		Scope: correction.Scope{Models: p.Models},
		Params: correction.Params{
			Metric: "requests",
			Limit:  new(int64(30)),
			Window: correction.Window(time.Minute),
			Per:    "key",
		},
	}
}

// hasMitigation reports whether a playbook of the incident's threats has a correction of a class.
func (p *patcher) hasMitigation(class string) bool {
	has := func(c correction.Correction) bool { return c.Class() == class }
	return slices.ContainsFunc(p.base.Playbooks, func(b playbook.Playbook) bool {
		own := slices.ContainsFunc(p.threats, func(t string) bool {
			return slices.Contains(b.Threats, t) || slices.Contains(p.base.Threat(t).Playbooks, b.Name)
		})
		return own && (b.StopGap != nil && slices.ContainsFunc(b.StopGap.Corrections, has) ||
			slices.ContainsFunc(b.Steps, func(s playbook.Step) bool { return s.Correction != nil && has(*s.Correction) }))
	})
}

// identifyingDims are the dimensions whose values identify a caller, and so must not appear in the plan.
const identifyingDims = correction.CallerDims &^ (correction.DimTiers | correction.DimCountries | correction.DimLists)

// generalizeCorrection returns a correction with variables instead of its callers and patterns. It keeps everything
// else that affects callers. Whatever it cannot keep is listed as a manual change.
func (p *patcher) generalizeCorrection(used *Correction) (c correction.Correction, vars []playbook.Var) {
	variable := func(name string, values []string) []string {
		if len(values) == 0 {
			return nil
		}
		vars = append(vars, playbook.Var{Name: name})
		return []string{"__" + name + "__:value"}
	}
	noteOmission := func(omitted bool, what string) {
		if omitted {
			p.out.ByHand = append(p.out.ByHand, "The proposed playbook "+p.name+" copies correction "+used.ID+" without "+
				what+". Add what is missing if future incidents will need it.")
		}
	}
	from := &used.Correction
	s := &used.Scope
	c = from.Without(^correction.EffectField)
	c.Mode = ""
	c.Except = nil
	c.Returned = nil
	c.Reason = "As after " + p.Row.ID + "."
	c.PublicReason = from.PublicReason
	if m := p.base.Model(from.Fallback); m != nil {
		c.Fallback = m.Name
	} else if c.Fallback != "" && c.Fallback != correction.NoFallback {
		c.Fallback = variable("fallback", []string{""})[0]
	}
	c.Scope.Models = p.listPlannedModels(s.Models)
	c.Scope.Versions = nil
	c.Scope.When = ""
	c.Scope.Or = nil
	for d := range identifyingDims.Each() {
		name := d.Flag()
		if d == correction.DimIPs {
			name = "address"
		}
		*c.Scope.Values(d) = variable(name, *s.Values(d))
	}
	if len(c.Scope.Models) == 0 && !s.All && (len(s.Models) > 0 || !s.Has(identifyingDims)) {
		c.Scope.Models = variable("model", []string{""})
	} else {
		noteOmission(used.ID != "" &&
			slices.ContainsFunc(s.Models, func(m string) bool {
				return p.base.Model(m) == nil
			}), "the models that are not in the plan")
	}
	c.Params.AcknowledgeBy = time.Time{}
	if f := from.Params.Filter; f != nil {
		c.Params.Filter = new(*f)
		_, regexps := ready.Split(&from.Params) // Built-in rules stay in the step.
		c.Params.Filter.Patterns = variable("pattern", slices.Concat(f.Patterns, regexps))
		c.Params.Filter.Regexps = nil
		if own := c.Params.Filter; f.UsesFingerprint() {
			own.Detector = correction.DetectorPatterns
			own.Like = ""
			own.Fingerprint = ""
			own.Patterns = variable("pattern", []string{""})
		}
		noteOmission(f.UsesFingerprint(), "the prompt's fingerprint (its pattern variable matches literal text)")
		noteOmission(len(regexps) > 0, "the regular expressions (its pattern variable matches literal text)")
	}
	noteOmission(len(s.Versions) > 0, "the model versions")
	noteOmission(s.When != "", "the condition")
	noteOmission(!from.Params.AcknowledgeBy.IsZero(), "the acknowledgment deadline")
	noteOmission(used.hasOwnExceptions(), "the exceptions")
	return c, vars
}

// hasOwnExceptions reports whether a correction exempts callers other than the dependent systems that got their own
// stop. Those exceptions need no copy, because a playbook's stop is split for dependent systems in the same way.
func (c *Correction) hasOwnExceptions() bool {
	if c.Except == nil {
		return false
	}
	rest := *c.Except
	for _, d := range c.Dependants {
		rest.Orgs = slices.DeleteFunc(slices.Clone(rest.Orgs), func(org string) bool {
			return slices.Contains(d.Scope.Orgs, org)
		})
	}
	return formatFlowYAML(rest) != formatFlowYAML(correction.Scope{})
}

func (p *patcher) writePlaybook(from *Correction, owner string, newThreat bool) {
	c, vars := p.generalizeCorrection(from)
	threats := p.threats
	if newThreat {
		threats = []string{p.name}
	}
	p.writeLine("playbooks:\n  - name: %s\n    threats: %s\n    owner: %s",
		p.name, formatFlowYAML(threats), formatFlowYAML(owner))
	if len(vars) > 0 {
		p.writeLine("    vars:")
	}
	for _, v := range vars {
		p.writeLine("      - name: %s", v.Name)
	}
	p.writeLine("    steps:\n      - name: take evidence\n        evidence: {}\n      - name: restrict\n        confirm: true")
	if !from.ExpiresAt.IsZero() {
		r := p.Measured.Restrictions[slices.IndexFunc(p.Corrections, func(c Correction) bool { return c.ID == from.ID })]
		duration := max(from.ExpiresAt.Sub(r.From).Round(time.Minute), time.Minute)
		p.writeLine("        for: %s", correction.Duration(min(duration, maxStepDuration)))
	}
	p.writeLine("        correction:")
	p.writeLine("          kind: %s\n          params: %s\n          scope: %s\n          reason: %s",
		c.Kind, formatFlowYAML(c.Params), formatFlowYAML(c.Scope), c.Reason)
	var members map[string]jsontext.Value
	_ = json.Unmarshal([]byte(formatFlowYAML(c)), &members) // This cannot fail, because the input is valid JSON.
	for f := range correction.Fields() {
		if value := members[f.Name]; value != nil &&
			!slices.Contains([]string{"kind", "params", "scope", "reason"}, f.Name) {
			p.writeLine("          %s: %s", f.Name, string(value))
		}
	}
	p.writeLine("    exit:\n      - the cause is known and removed")
	if from.ID == "" {
		p.recordChange("a playbook with a rate limit, because none of the incident's corrections can be reused")
	} else if len(p.Corrections) > 1 {
		p.recordChange("a playbook that repeats " + from.ID +
			", the incident's last reusable correction (edit the file if a different correction contained the incident)")
	} else {
		p.recordChange("a playbook that repeats correction " + from.ID)
	}
}

// removeEntries returns a copy of a plan without the entries that the patch with this name added.
func removeEntries(p *plan.Plan, name string) *plan.Plan {
	q := *p
	q.Signals = slices.DeleteFunc(slices.Clone(p.Signals), func(s plan.SignalType) bool {
		return s.Description == describeSignalType(name)
	})
	q.Threats = slices.DeleteFunc(slices.Clone(p.Threats), func(t plan.Threat) bool { return t.Name == name })
	q.Triggers = slices.DeleteFunc(slices.Clone(p.Triggers), func(t plan.Trigger) bool { return t.Name == name })
	q.Playbooks = slices.DeleteFunc(slices.Clone(p.Playbooks), func(b playbook.Playbook) bool { return b.Name == name })
	return &q
}

// describeSignalType returns the description of the signal type that a patch declares.
func describeSignalType(name string) string {
	return "The first signal of " + strings.TrimPrefix(name, "after-") + "."
}

// parsePatch reads a patch file in the same way as plan.Load.
func parsePatch(text string) (added plan.Plan, faults []yamlfile.Fault) {
	r := &yamlfile.Reader{Tag: "json", MaxWords: 60_000}
	r.Read("patch", []byte(text), &added)
	return added, r.Faults
}

// isPatchApplied reports whether a plan has all threats, triggers and playbooks of a patch file.
func isPatchApplied(p *plan.Plan, text string) bool {
	if p == nil || text == "" {
		return false
	}
	added, faults := parsePatch(text)
	return len(faults) == 0 && !slices.ContainsFunc(added.Threats, func(t plan.Threat) bool {
		return p.Threat(t.Name) == nil
	}) &&
		!slices.ContainsFunc(added.Triggers, func(t plan.Trigger) bool { return p.Trigger(t.Name) == nil }) &&
		!slices.ContainsFunc(added.Playbooks, func(b playbook.Playbook) bool { return p.Playbook(b.Name) == nil })
}

// checkPatch returns the errors and blocking findings that the patch would add to the plan.
func (p *patcher) checkPatch() (problems []string) {
	added, unread := parsePatch(p.out.YAML)
	problems = slicesx.Map(unread, func(f yamlfile.Fault) string { return f.Path + ": " + f.Detail })
	if len(problems) > 0 {
		return problems
	}
	next := *p.base
	next.Signals = slices.Concat(next.Signals, added.Signals)
	next.Threats = slices.Concat(next.Threats, added.Threats)
	next.Triggers = slices.Concat(next.Triggers, added.Triggers)
	next.Playbooks = slices.Concat(next.Playbooks, added.Playbooks)
	before := listBlockingProblems(p.base, p.Now)
	return slices.DeleteFunc(listBlockingProblems(&next, p.Now), func(text string) bool {
		return slices.Contains(before, text)
	})
}

// listBlockingProblems returns the errors and blocking findings of a plan. A stored plan has no addresses, so each
// contact gets a placeholder first.
func listBlockingProblems(p *plan.Plan, now time.Time) (out []string) {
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
