package correction

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// ListSize says what the named list in a scope holds. The zero value means that this is unknown.
type ListSize struct {
	Dimension string `json:"dimension"`
	Entries   int64  `json:"entries"`

	// A list that was made from a search knows whose users it has, until it is edited.
	InScope int64  `json:"in_scope,omitzero"` // the users of the organizations in the scope
	ByOrg   string `json:"by_org,omitempty"`  // if these are several, such as "7 at globex, 4 at initech"
}

// Context holds what a description can say about a correction only with the control plane's help. The zero value
// means that nothing is known.
type Context struct {
	App       string `json:"app,omitempty"`       // the application that all API keys in the scope belong to
	WholeApp  bool   `json:"whole_app,omitzero"`  // the application has no other API key
	ReadyMade bool   `json:"ready_made,omitzero"` // the filter has only built-in patterns for dangerous tool calls
}

// Wording states the effect of a correction in three grammatical forms. Each form has every condition of the scope,
// the exceptions and the share. None says when the correction starts or ends.
type Wording struct {
	Title      string // "3 users of initech blocked"
	Imperative string // "block 3 users of initech"
	Result     string // "Blocked 3 users of initech"
}

// Title states the effect of the correction for operators: "Tool send_email disabled on sim-large". It names callers.
func (c *Correction) Title() string { return c.DescribeEffect(ListSize{}).Title }

// AnonymousTitle is Title without the names of callers, for alerts and other texts that leave Andon.
func (c *Correction) AnonymousTitle() string {
	return describer{Correction: c, anonymous: true}.buildWording().Title
}

// DescribeEffect states the effect of the correction. If the size of its list is known, the entries are counted.
func (c *Correction) DescribeEffect(list ListSize) Wording {
	return c.DescribeInContext(list, Context{})
}

// DescribeInContext is DescribeEffect, but names API keys by their application and built-in patterns by their purpose.
func (c *Correction) DescribeInContext(list ListSize, context Context) Wording {
	return describer{Correction: c, list: list, context: context}.buildWording()
}

type describer struct {
	*Correction
	list      ListSize
	context   Context
	anonymous bool
}

func (d describer) buildWording() Wording {
	d.Correction = nameModelsOfExpression(d.Correction)
	if d.IsFailover() && d.Mode != Shadow && d.BackTo() == BackToAll {
		return d.describeSuspendedFailover()
	}
	w, rest := d.describeAction(), d.describeConditions()
	if d.Mode == Shadow {
		title := "Shadow mode: would " + w.Imperative + rest
		return Wording{title, w.Imperative + rest + " (shadow mode)", title}
	}
	return Wording{w.Title + rest, w.Imperative + rest, w.Result + rest}
}

func conjugateVerb(verb, past, object, rest string) Wording {
	return Wording{words.Capital(object) + " " + past + rest, verb + " " + object + rest, words.Capital(past) + " " + object + rest}
}

// conjugateForModels puts a noun before the models in the title, so that no name is capitalized.
func (d describer) conjugateForModels(verb, past, rest string) Wording {
	w := conjugateVerb(verb, past, cmp.Or(d.describeModels(), "all models"), rest)
	if len(d.Scope.Models) > 0 && len(d.Scope.Versions) == 0 {
		w.Title = nameValues("Model", d.Scope.Models) + " " + past + rest
	}
	return w
}

func (d describer) describeAction() Wording {
	p, models, callers := &d.Params, d.describeModels(), d.describeCallers()
	on, whom := addPrefix(" on ", models), addPrefix(" for ", callers)
	switch d.Action() {
	case ActionStop:
		return d.describeStop(on, whom)
	case ActionBlock:
		linked := addPrefix(", along with callers that have the same ", words.Either(p.Linked))
		if d.startsWithApp() { // A title must not capitalize the name.
			callers = "application " + callers
		}
		if d.list.ByOrg != "" && len(d.Scope.Lists) == 1 && len(d.Scope.Orgs) > 1 && !d.Scope.Has(CallerDims&^(DimLists|DimOrgs)) {
			return conjugateVerb("block", "blocked", words.Plural(d.list.InScope, "user"), on+" ("+d.list.ByOrg+")"+linked)
		}
		return conjugateVerb("block", "blocked", cmp.Or(callers, "all callers"), on+linked)
	case ActionAllowOnly:
		if callers != "" && d.Except == nil { // After "limited to", exempt callers would read as refused.
			return conjugateVerb("limit", "limited", "access"+addPrefix(" to ", models), " to "+callers)
		}
		return conjugateVerb("block", "blocked", "all callers"+addPrefix(" other than ", callers), on)
	case ActionProhibit:
		rest := on + whom + addPrefix(", as detected by ", p.Detector)
		if p.Action == acknowledge {
			rest += ", unless acknowledged"
		}
		if !p.AcknowledgeBy.IsZero() {
			rest += " by " + p.AcknowledgeBy.UTC().Format("2006-01-02 15:04 UTC")
		}
		return conjugateVerb("prohibit", "prohibited", "use case "+p.UseCase, rest)
	case ActionDisable:
		return conjugateVerb("disable", "disabled", describeDisabled(p), on+whom)
	case ActionClamp:
		var first string
		var caps []string
		for i, name := range slices.Sorted(maps.Keys(p.Clamp)) {
			noun := strings.ReplaceAll(name, "_", " ")
			if i == 0 {
				first, noun = noun, ""
			}
			caps = append(caps, noun+" at "+words.Clamp(name, p.Clamp[name]))
		}
		return conjugateVerb("cap", "capped", first, words.And(caps)+on+whom)
	case ActionFilter:
		return d.describeFilter(on + whom)
	case ActionPin:
		return d.conjugateForModels("pin", "pinned", " to version "+p.Pin+whom)
	case ActionInstruct: // Titles go into alerts, so they leave out the text.
		if d.RollsBack != "" {
			return conjugateVerb("roll back", "rolled back", "system prompt", on+whom)
		}
		if p.Instruct.Add == "" {
			return conjugateVerb("replace", "replaced", "text", " in the system prompt"+on+whom)
		}
		return conjugateVerb("add", "added", "text", " to the system prompt"+on+whom)
	case ActionLimit:
		return d.describeLimit(on, callers)
	}
	return conjugateVerb("apply", "applied", "correction of kind "+string(d.Kind), on+whom)
}

// describeStop names every level except L3, the default.
func (d describer) describeStop(on, whom string) Wording {
	if d.IsFailover() {
		return d.describeFailover(whom)
	}
	suffix := ""
	switch level := d.Params.Level; level {
	case "L0":
		return conjugateVerb("stop", "stopped", "fine-tuning", on+whom+" (L0)")
	case "L1":
		return conjugateVerb("stop", "stopped", "new sessions", on+whom+" (L1)")
	case "L2":
		suffix = " (L2, " + cmp.Or(d.Params.Drain, Duration(DefaultDrain)).String() + " to drain)"
	case "L3", "":
	default:
		suffix = " (" + level + ")"
	}
	if d.StopsAgents() {
		return conjugateVerb("stop", "stopped", d.describeCallers(), suffix)
	}
	return d.conjugateForModels("stop", "stopped", whom+suffix)
}

func describeDisabled(p *Params) string {
	var parts []string
	for _, name := range p.Disable {
		if tool, ok := strings.CutPrefix(name, "tool:"); ok {
			parts = append(parts, "tool "+tool)
		} else if name == "tools" {
			parts = append(parts, "all tools")
		} else {
			parts = append(parts, "feature "+name)
		}
	}
	for _, prefix := range p.DisablePrefixes {
		parts = append(parts, "tools "+prefix+wildcard)
	}
	return cmp.Or(words.And(parts), "nothing")
}

func (d describer) describeModels() string {
	return words.Join(" of ", nameValues("version", d.Scope.Versions), joinFew(d.Scope.Models))
}

// describeCallers returns a noun phrase such as "user u-7 of acme", or "" if the scope names no callers.
func (d describer) describeCallers() string {
	s, name := &d.Scope, nameValues
	if !s.Has(CallerDims) {
		return ""
	}
	if d.anonymous {
		name = countValues
	}
	rest := s.Only(CallerDims &^ (DimSessions | DimUsers | DimKeys | DimOrgs | DimLists))
	users := name("user", s.Users)
	if len(s.Users) > 1 && !slices.ContainsFunc(s.Users, func(user string) bool { return !IsPseudonym(user) }) {
		users = countValues("user", s.Users) // A row of pseudonyms tells a reader nothing.
	}
	keys := name("API key", s.Keys)
	between := " with "
	if d.namesApp() {
		keys = d.context.App
		between = " of "
	} else if keys != "" && d.context.App != "" {
		keys += " (" + d.context.App + ")"
	}
	who := words.Join(" of ", name("agent session", s.Sessions), words.Join(between, users, keys))
	if apps := listApps(rest.Attributes); len(apps) == 1 && !d.anonymous {
		who = words.Join(" of ", who, "application "+apps[0])
		rest.Attributes = nil
	}
	lists := addPrefix(" on list ", words.Either(s.Lists))
	if counted := d.countListed(); counted != "" {
		who, lists = counted, ""
	} else if d.anonymous && lists != "" {
		lists = " on a list"
	}
	if lists != "" || rest.Has(AllDims) {
		who = cmp.Or(who, "callers")
	}
	orgs := joinFew(s.Orgs)
	if who == "" || d.anonymous {
		orgs = name("organization", s.Orgs)
	}
	who = words.Join(" of ", who, orgs) + lists
	switch {
	case !rest.Has(AllDims):
		return who
	case d.anonymous:
		return who + " with " + rest.Public()
	case d.allowOnly():
		return who + " with " + rest.join(" and ", writeSpared)
	}
	return who + " with " + rest.join(" and ", writeDimension)
}

// namesApp reports whether the application's name can stand for the API keys in the scope.
func (d describer) namesApp() bool { return d.context.WholeApp && len(d.Scope.Keys) > 0 }

// startsWithApp reports whether describeCallers begins with the bare name of an application.
func (d describer) startsWithApp() bool {
	return d.namesApp() && !d.Scope.Has(DimSessions|DimUsers)
}

// listApps returns the applications that attributes name, or nil if any attribute is about something else.
func listApps(attributes []string) (apps []string) {
	for _, attribute := range attributes {
		app, isApp := strings.CutPrefix(attribute, "app=")
		if !isApp {
			return nil
		}
		apps = append(apps, app)
	}
	return apps
}

// countListed returns "3 users" for a list of that size, or "" if another condition may leave some entries out.
// An organization leaves no user out, because it only says whose user IDs they are.
func (d describer) countListed() string {
	others := CallerDims &^ DimLists
	switch d.list.Dimension {
	case "users":
		if len(d.Scope.Orgs) == 1 || d.list.InScope > 0 {
			others &^= DimOrgs
		}
	case "orgs", "keys":
	default:
		return ""
	}
	if len(d.Scope.Lists) != 1 || d.Scope.Has(others) {
		return ""
	}
	count := cmp.Or(d.list.InScope, d.list.Entries)
	return words.Number(count) + " " + words.Metric(count, callerNouns[strings.TrimSuffix(d.list.Dimension, "s")]+"s")
}

// describeConditions returns whatever else narrows or widens the correction.
func (d describer) describeConditions() (text string) {
	hide := func(value, instead string) string {
		if d.anonymous && value != "" {
			return instead
		}
		return value
	}
	if rest := d.Scope.Only(TargetDims &^ (DimModels | DimVersions)); rest.Has(AllDims) {
		text = ", only for requests with " + rest.join(" and ", writeDimension)
	}
	text += addPrefix(", including requests for ", joinFew(d.ListCoveredModels()))
	switch {
	case d.Scope.Unknown != include:
	case d.Scope.hasOptionalCondition():
		text += ", also if these values are unknown"
	default:
		text += ", including checks that name no model"
	}
	when, added := splitWhen(d.Scope.When)
	text += addPrefix(", with ", strings.Join(added, " and "))
	text += addPrefix(", only when ", hide(when, "a condition is met"))
	if d.Except != nil {
		text += ", except " + hide(d.Except.Spared(), "some requests")
	}
	if d.Share > 0 && d.Share < 1 {
		text += fmt.Sprintf(", for %.6g%% of callers", d.Share*100)
	}
	if d.Quiet {
		text += ", with quiet refusals"
	}
	return text + addPrefix("; ", hide(addPrefix("access restored for ", d.givenBack()), "restoration in progress"))
}

// addPrefix returns "" if text is empty.
func addPrefix(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// nameValues returns "user a" or "users a and b".
func nameValues(noun string, values []string) string {
	if len(values) > 1 {
		noun += "s"
	}
	return addPrefix(noun+" ", joinFew(values))
}

func countValues(noun string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	return words.Plural(int64(len(values)), noun)
}

// joinFew returns "a, b, c and 997 more".
func joinFew(values []string) string {
	if len(values) > shown+1 {
		values = append(values[:shown:shown], words.Number(int64(len(values)-shown))+" more")
	}
	return words.And(values)
}
