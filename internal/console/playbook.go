package console

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/plan"
	"andon/playbook"
	"andon/trigger"
)

func playbookRoutes() []route {
	return []route{
		{"GET /playbooks/{name}", (*visit).playbook},
		{"POST /playbooks/{name}", postPlaybook},
	}
}

// offer is a playbook that can be started for an incident.
type offer struct {
	api.PlaybookLine
	Incident string
	Why      string // what proposes it; "": nothing
}

// offers returns the playbooks of the plan without those that run for the incident: the ones that a
// trigger or the plan proposes for it, and the others.
func (v *visit) offers(i *api.Incident, runs []*runData) (proposed, others []offer, err error) {
	books, err := fetch(v, ops.Call(ops.ListPlaybooks))
	if err != nil || len(books.Playbooks) == 0 {
		return nil, nil, err
	}
	triggers, err := fetch(v, ops.Call(ops.ListTriggers))
	if err != nil {
		return nil, nil, err
	}
	for _, b := range books.Playbooks {
		if slices.ContainsFunc(runs, func(r *runData) bool { return r.Playbook == b.Name && r.Live() }) {
			continue
		}
		fired := slices.IndexFunc(triggers.Triggers, func(t api.Trigger) bool {
			return t.Playbook == b.Name && slices.ContainsFunc(t.Latest, func(f api.TriggerFiring) bool { return f.Incident == i.ID })
		})
		threat := slices.IndexFunc(b.Threats, func(name string) bool { return slices.Contains(i.Subject.Threats, name) })
		switch {
		case fired >= 0:
			proposed = slices.Insert(proposed, 0, offer{b, i.ID, "Suggested by the trigger " + triggers.Triggers[fired].Name + "."})
		case threat >= 0:
			proposed = append(proposed, offer{b, i.ID, "Mitigates the threat " + b.Threats[threat] + "."})
		default:
			others = append(others, offer{b, i.ID, ""})
		}
	}
	return proposed, others, nil
}

// playbookAct is something that a playbook is about to do, with its consequences: it starts, a
// step is confirmed, or a choice is made.
type playbookAct struct {
	Title, Says  string
	Action, Back string     // addresses
	Do, Digest   string     // what the form sends
	Given        url.Values // what both forms of the page pass on
	For          string     // how long a containment is extended by default; "": it is not extended
	Exercise     bool
	Form         incidentForm
	Ask          *whomToAsk // nil unless the reader lacks the role to start the playbook

	Vars          []variable
	Asks          bool // variables have to be given first
	Follows       []consequence
	HasSubstitute bool // the reader can accept a much stricter substitute for one of its corrections
	Unknown       bool // the plan lacks the playbook of the run, so what follows cannot be told

	Confirms string             // the step that a decision also confirms, if any
	Notices  api.NoticeForecast // of the corrections that follow without a further confirmation

	Run      string   // id of the run that waits for it, if any
	NotAlone []string // corrections that it would end, and that the reader cannot lift alone

	incident string                    // that its corrections belong to, if any
	lifts    bool                      // it needs what a lift needs
	picks    func(*playbook.Step) bool // the steps that follow; nil: none
	gap      bool                      // the temporary containment is applied
	args     []string                  // of the command
}

// variable is a variable of a playbook with its value.
type variable struct {
	playbook.Var
	Value  string
	Needed bool
}

// consequence is a step that follows, or a correction of a temporary containment.
type consequence struct {
	What, When string
	Correction *correction.Correction
	Preview    *api.Preview // nil unless it is applied without a further confirmation
}

func (a *playbookAct) exercise() bool { return a.Exercise }

func everyStep(*playbook.Step) bool { return true }

// Restricts reports whether a correction follows without a further confirmation.
func (a *playbookAct) Restricts() bool {
	return slices.ContainsFunc(a.Follows, func(c consequence) bool { return c.Preview != nil })
}

// Values returns the parameters that say what is to be done, with the variables.
func (a *playbookAct) Values() url.Values {
	q := maps.Clone(a.Given)
	for _, x := range a.Vars {
		if x.Value != "" {
			q.Set(varPrefix+x.Name, x.Value)
		}
	}
	return q
}

// Change returns the address on which the variables can be changed.
func (a *playbookAct) Change() string { return a.Action + "?change=true&" + a.Values().Encode() }

// Command returns the command that does the same.
func (a *playbookAct) Command() string {
	args := slices.Clone(a.args)
	for _, x := range a.Vars {
		if x.Value != "" {
			args = append(args, "--var", x.Name+"="+x.Value)
		}
	}
	if a.Do == "confirm" {
		return words.Command(args...)
	}
	return words.Command(args...) + ` --reason TEXT`
}

// varPrefix begins the names of parameters that are variables of a playbook.
const varPrefix = "var."

// varsOf returns the variables that have a value.
func varsOf(q url.Values) map[string]string {
	vars := map[string]string{}
	for key := range q {
		if name, ok := strings.CutPrefix(key, varPrefix); ok && strings.TrimSpace(q.Get(key)) != "" {
			vars[name] = strings.TrimSpace(q.Get(key))
		}
	}
	return vars
}

// foresee adds what follows an act, with the reach of each correction, or the variables that are
// missing for that. r is the run that has begun, or nil: its variables are fixed.
func (v *visit) foresee(a *playbookAct, book *playbook.Playbook, r *api.Run, given map[string]string) error {
	vars := a.addVars(book, r, given, v.r.URL.Query().Has("change"))
	if a.Asks {
		return nil
	}
	filled, faults := book.FillPart(vars)
	if len(faults) > 0 {
		a.Asks, a.Form.Wrong = true, faults[0].Field+": "+faults[0].Detail
		return nil
	}
	for i := 0; a.gap && i < len(filled.StopGap.Corrections); i++ {
		c := &filled.StopGap.Corrections[i]
		if err := a.addConsequence(v, playbook.CorrectionWords(c), "", c); err != nil {
			return err
		}
	}
	for i := range filled.Steps {
		s := &filled.Steps[i]
		if a.picks == nil || !a.picks(s) {
			continue
		}
		c, when := s.Correction, ""
		if s.If != nil && s.If.Step != a.Given.Get("step") && a.Do != "confirm" {
			when = "Only if “" + s.If.Step + "” is decided as " + words.Either(s.If.Is) + ". "
		}
		switch {
		case s.Notice != nil && !a.Exercise:
			when += describeNoticeStep(s)
		case s.Name == a.Confirms:
			when += "Your choice also confirms this step, which takes effect at once."
		case s.Confirm && a.Do != "confirm":
			c, when = nil, when+"An operator has to confirm this step first."
		}
		if s.Revoke != nil && !a.Exercise {
			when = words.Join(" ", strings.TrimSpace(when), "A revocation cannot be undone.")
		}
		if err := a.addConsequence(v, s.Words(), when, c); err != nil {
			return err
		}
	}
	a.Notices = a.forecastNotices(book)
	canAccept := (a.gap || a.Do == "confirm" || a.Confirms != "") && !book.AcceptSubstitutes
	a.HasSubstitute = canAccept && slices.ContainsFunc(a.Follows, consequence.hasSubstitute)
	return nil
}

// hasSubstitute reports whether a gateway would enforce a substitute for the correction that an operator has to accept.
func (x consequence) hasSubstitute() bool {
	p := x.Preview
	return p != nil && p.Command != nil && p.Command.Problem != nil && p.Command.Problem.Code == "older_gateways"
}

// addVars adds the variables that the run r has not fixed, and returns the values of all. The act asks
// for them if a needed one has no value, or if the reader wants to change them.
func (a *playbookAct) addVars(book *playbook.Playbook, r *api.Run, given map[string]string, change bool) map[string]string {
	vars := map[string]string{}
	if r != nil {
		maps.Copy(vars, r.Vars)
	}
	for _, x := range book.Vars {
		if _, ok := vars[x.Name]; ok || r != nil && x.Default != "" {
			continue
		}
		uses := func(c correction.Correction) bool { return slices.Contains(playbook.Unfilled(&c), x.Name) }
		value, needed := cmp.Or(given[x.Name], x.Default), !a.gap || slices.ContainsFunc(book.StopGap.Corrections, uses)
		if a.Vars = append(a.Vars, variable{x, value, needed}); value != "" {
			vars[x.Name] = value
		}
		a.Asks = a.Asks || needed && value == "" || change
	}
	return vars
}

// addConsequence adds something that follows, with the preview of its correction c unless that is nil.
func (a *playbookAct) addConsequence(v *visit, what, when string, c *correction.Correction) error {
	x := consequence{What: what, When: when, Correction: c}
	if c != nil {
		request := api.NewCorrectionFrom(c.Without(^correction.EffectField))
		request.Reason = cmp.Or(c.Reason, "preview")
		if !a.Exercise { // An exercise accepts only corrections in shadow mode, and notifies no real contact.
			request.Incident = a.incident
		}
		p, err := send(v, ops.Send(ops.PreviewCorrection, request))
		switch wrong := correctable(err); {
		case wrong != nil:
			x.When = "This correction cannot be applied. " + explained(wrong)
		case err != nil:
			return err
		default:
			x.Preview = &p
			if a.Exercise {
				p.Notices = nil
			}
		}
	}
	a.Follows = append(a.Follows, x)
	return nil
}

// laterEnd explains the end of a temporary containment that stays without a decision: see playbook.Grace.
const laterEnd = "It ends by itself only if the control plane is down, and no earlier than a day after the deadline."

// playbook shows what starting a playbook, or applying its temporary containment, does.
func (v *visit) playbook() error { return showPlaybook(v, v.r.URL.Query(), incidentForm{}) }

func showPlaybook(v *visit, q url.Values, form incidentForm) error {
	at := "/playbooks/" + url.PathEscape(v.r.PathValue("name"))
	book, err := fetch(v, ops.Call(ops.GetPlaybook, v.r.PathValue("name")))
	if err != nil {
		return err
	}
	a := &playbookAct{Title: "Start " + book.Name, Says: "The playbook's steps run in your name.", Action: at, Back: "/plan", Do: "run", Digest: book.Digest, Form: form, picks: everyStep}
	if g := book.StopGap; g != nil && (q.Get("do") == "stop-gap" || len(book.Steps) == 0) {
		a.Title, a.Do, a.gap, a.picks = "Contain now, decide within "+g.For.String(), "stop-gap", true, nil
		a.Says = "The temporary containment of " + book.Name + " takes effect at once. You then have " + g.For.String() + " to decide how to continue. "
		if g.Then == playbook.Lapse {
			a.Says += "If nobody decides, it ends."
		} else {
			a.Says += "If nobody decides, it stays active. " + laterEnd
		}
	}
	a.Given, a.args = url.Values{"do": {a.Do}}, []string{"playbooks", a.Do, book.Name}
	operation := ops.StartRun.Spec
	if a.gap {
		operation = ops.ApplyStopGap.Spec
		a.args[1] = "contain"
	}
	a.Ask = v.askUnlessAllowed(operation)
	vars := map[string]string{}
	if id := q.Get("incident"); id != "" {
		i, err := fetch(v, ops.Call(ops.GetIncident, id))
		if err != nil {
			return err
		}
		a.Given.Set("incident", i.ID)
		a.incident = i.ID
		a.Back, a.Exercise, a.args = kinds.Incident.Link(i.ID), i.Kind == incident.Exercise, append(a.args, "--incident", i.ID)
		s := incident.Common(i.About())
		vars = plan.TriggerVars(&book.Playbook, trigger.Subject{Model: only(s.Models), Org: only(s.Orgs), User: only(s.Users), Key: only(s.Keys), Session: only(s.Sessions)})
		if form.Act == "" {
			a.Form = incidentForm{Act: "run", Values: url.Values{"reason": {incident.SuggestedReason(i.Title, i.TLP, i.Restricted)}}}
		}
	}
	maps.Copy(vars, varsOf(q))
	if err := v.foresee(a, &book.Playbook, nil, vars); err != nil {
		return err
	}
	return v.show("playbook", "incidents", a.Title, a)
}

// only returns the value of a list that has exactly one, else "": a variable is never guessed.
func only(values []string) string {
	if len(values) != 1 {
		return ""
	}
	return values[0]
}

// postPlaybook starts a playbook or applies its temporary containment, if it is still the one whose
// consequences were shown.
func postPlaybook(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f := v.r.PostForm
	book, err := fetch(v, ops.Call(ops.GetPlaybook, v.r.PathValue("name")))
	if err != nil {
		return err
	}
	if book.Digest != f.Get("seen") {
		return showPlaybook(v, f, incidentForm{"run", f, "Nothing was started, because the playbook has changed. Check its new steps below."})
	}
	n := api.NewRun{Vars: varsOf(f), Incident: f.Get("incident"), Reason: strings.TrimSpace(f.Get("reason"))}
	var request ops.Request[api.Run]
	if f.Get("do") == "stop-gap" {
		n.AcceptOlder = f.Get("accept_older") != ""
		request = ops.Send(ops.ApplyStopGap, n, book.Name)
	} else {
		n.Playbook = book.Name
		request = ops.Send(ops.StartRun, n)
	}
	r, err := send(v, request)
	if p := correctable(err); p != nil {
		return showPlaybook(v, f, incidentForm{"run", f, "Nothing was started. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo((&runData{Run: r}).place())
}
