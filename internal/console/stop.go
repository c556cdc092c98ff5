package console

import (
	"cmp"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/execution/propose"
	"andon/internal/domain/monitoring/incident"
	"andon/order"
)

// kinds are what a restriction can be about, in the order in which the page offers them.
var kinds = []string{"model", "org", "user", "key", "feature", "text"}

// subject is one thing that the restriction is about.
type subject struct {
	Kind, Value string
	Without     string // the page's address without it
}

// choice is one value of a field, with what the page says.
type choice struct{ Value, Says string }

// stopData is the page on which a restriction is chosen.
type stopData struct {
	Subjects []subject
	Kinds    []string
	Kind     string // that is chosen for the next subject
	Threat   string
	Threats  []propose.Threat
	Ladder   []proposalRow
	Chosen   int  // rank
	picked   bool // by the operator
	Coverage *api.Coverage
	Incident string
	Case     string // triage case that the restriction answers
	Reported *report
	scopes   []incident.Subject       // that together cover the signals of the case, or else of the incident
	InForce  []api.IncidentCorrection // of the incident
	Reason   string
	Public   string // the reason that callers read
	Fallback string // what callers get by the chosen proposal: "" for another model's answers, or none
	For      string
	Spans    []choice
	Once     string // makes the form apply only once
	Models   []string
	Wrong    string // what is wrong with the form
}

// asked is what the form and the page's address say.
func asked(q url.Values) stopData {
	d := stopData{Kinds: kinds, Kind: "model", Threat: q.Get("threat"), Incident: q.Get("incident"), Case: q.Get("case"), Reason: q.Get("reason"), Public: strings.TrimSpace(q.Get("public_reason")), For: q.Get("for"), Chosen: 1}
	if slices.Contains(kinds, q.Get("kind")) {
		d.Kind = q.Get("kind")
	}
	if value := strings.TrimSpace(q.Get("value")); value != "" && !slices.Contains(q[d.Kind], value) {
		q.Add(d.Kind, value)
	}
	if n, err := strconv.Atoi(q.Get("rung")); err == nil && n > 0 {
		d.Chosen, d.picked = n, true
	}
	d.Fallback = q.Get("fallback" + strconv.Itoa(d.Chosen))
	for _, kind := range kinds {
		for _, value := range q[kind] {
			if value = strings.TrimSpace(value); value != "" {
				d.Subjects = append(d.Subjects, subject{Kind: kind, Value: value})
			}
		}
	}
	return d
}

// situation is what the API is asked proposals for.
func (d *stopData) situation(preview bool) api.ProposalRequest {
	c := propose.Case{Threat: d.Threat, Incident: d.Incident}
	for _, s := range d.Subjects {
		switch s.Kind {
		case "model":
			c.Scope.Models = append(c.Scope.Models, s.Value)
		case "org":
			c.Scope.Orgs = append(c.Scope.Orgs, s.Value)
		case "user":
			c.Scope.Users = append(c.Scope.Users, s.Value)
		case "key":
			c.Scope.Keys = append(c.Scope.Keys, s.Value)
		case "feature":
			c.Tools = append(c.Tools, s.Value)
		case "text":
			c.Patterns = append(c.Patterns, s.Value)
		}
	}
	if len(c.Scope.Models)+len(c.Scope.Orgs)+len(c.Scope.Users)+len(c.Scope.Keys) == 0 {
		c.Scope.All = true
	}
	return api.ProposalRequest{Case: c, Preview: &preview, Brief: true}
}

// complete fills in what the form leaves open.
func (d *stopData) complete() {
	if d.Threat == "" {
		d.Threat = "unknown"
		if slices.ContainsFunc(d.Subjects, func(s subject) bool { return s.Kind == "org" || s.Kind == "user" || s.Kind == "key" }) {
			d.Threat = "account_misuse"
		}
	}
	for i := range d.Subjects {
		rest := url.Values{"threat": {d.Threat}}
		for j, s := range d.Subjects {
			if i != j {
				rest.Add(s.Kind, s.Value)
			}
		}
		for name, value := range map[string]string{"case": d.Case, "incident": d.Incident, "reason": d.Reason, "public_reason": d.Public} {
			if value != "" {
				rest.Set(name, value)
			}
		}
		d.Subjects[i].Without = "/stop?" + rest.Encode()
	}
}

func (v *visit) stop() error {
	q := v.r.URL.Query()
	d := asked(q)
	if d.Case != "" {
		if err := v.reported(&d, len(q) == 1); err != nil {
			return err
		}
	}
	return askStop(v, d)
}

// report is the triage case that a restriction answers, as the page shows it.
type report struct {
	api.TriageCase
	Text   string             // of its newest signal
	Looked *api.TimelineEntry // what an operator has done about it last; nil: nobody has looked at it
}

// reported reads the triage case. fill says whether the form takes over what it is about.
func (v *visit) reported(d *stopData, fill bool) error {
	k, err := get[api.TriageCase](v, "/cases/"+url.PathEscape(d.Case))
	if err != nil {
		return err
	}
	r := &report{TriageCase: k}
	if k.Status != incident.CaseNew {
		for i, e := range k.Entries {
			if strings.HasPrefix(e.Type, "triage.") {
				r.Looked = &k.Entries[i]
			}
		}
	}
	if len(k.Signals) > 0 {
		x, err := get[api.Signal](v, "/signals/"+url.PathEscape(k.Signals[0].ID))
		if err != nil {
			return err
		}
		r.Text = x.Text
	}
	d.Reported = r
	var subjects []incident.Subject
	for _, x := range slices.Backward(k.Signals) { // the oldest first
		subjects = append(subjects, x.Subject)
	}
	d.scopes = incident.Scopes(subjects)
	if !fill {
		return nil
	}
	d.Reason, d.Threat, d.Incident = incident.SuggestedReason(k.Title, k.TLP, k.Need != nil), k.Threat, k.Incident
	about := proposedScope(d.scopes)
	for _, s := range []struct {
		kind   string
		values []string
	}{{"model", about.Models}, {"org", about.Orgs}, {"user", about.Users}, {"key", about.Keys}} {
		for _, value := range s.values {
			d.Subjects = append(d.Subjects, subject{Kind: s.kind, Value: value})
		}
	}
	return nil
}

// proposedScope returns what the form holds at first: the scope that covers all of them if it names callers,
// else the narrowest. The page then offers the others.
func proposedScope(scopes []incident.Subject) incident.Subject {
	all := incident.Common(scopes)
	if len(scopes) > 0 && len(all.Keys)+len(all.Users)+len(all.Orgs) == 0 {
		return scopes[0]
	}
	return all
}

// Separate returns a page for each scope, if the signals need several. One that covers all comes first.
func (d stopData) Separate() (out []suggestion) {
	if len(d.scopes) < 2 {
		return nil
	}
	add := func(s incident.Subject, more string) {
		q := url.Values{"threat": {d.Threat}, "reason": {d.Reason}, "case": {d.Case}, "incident": {d.Incident}}
		maps.DeleteFunc(q, func(name string, v []string) bool { return v[0] == "" && name != "reason" }) // a case alone fills the form anew
		scope := correction.Scope{Models: s.Models, Orgs: s.Orgs, Users: s.Users, Keys: s.Keys}
		out = append(out, suggestion{scope.String(), more, stopAbout(q, s.Models, s.Orgs, s.Users, s.Keys)})
	}
	if all := incident.Common(d.scopes); len(all.All()) > 0 {
		add(all, "covers all signals")
	}
	for _, s := range d.scopes {
		add(s, "")
	}
	return out
}

// hideSecrets replaces the secret of a key by its id, so that the page does not repeat it. It reports whether
// each has an id; others are hidden.
func (d *stopData) hideSecrets(v *visit) bool {
	known := true
	for i, s := range d.Subjects {
		hidden := order.HideSecrets(s.Value)
		if hidden == s.Value || s.Kind == "text" { // a filter may have to match it
			continue
		}
		one := stopData{Threat: "account_misuse", Subjects: []subject{{Kind: "key", Value: s.Value}}}
		if list, err := post[api.ProposalList](v, "/proposals", one.situation(false)); err == nil && len(list.Proposals) > 0 {
			hidden = order.HideSecrets(cmp.Or(only(list.Proposals[0].Correction.Scope.Keys), hidden))
		}
		d.Subjects[i].Value, known = hidden, known && !strings.Contains(hidden, order.HiddenSecret)
	}
	return known
}

// askStop shows the proposals with what each reaches. Nothing is applied.
func askStop(v *visit, d stopData) error {
	threats, err := get[api.ThreatList](v, "/proposals/threats")
	if err != nil {
		return err
	}
	d.Threats, d.Once = threats.Threats, rand.Text()
	if len(d.Subjects) == 0 {
		list, err := get[api.ModelList](v, "/models")
		if err != nil {
			return err
		}
		for _, m := range list.Models {
			d.Models = append(d.Models, m.Name)
		}
		return v.showWithSummary("stop-empty", "", "Stop or restrict", d)
	}
	known := d.hideSecrets(v)
	d.complete()
	var scopes []incident.Subject
	if d.InForce, scopes, err = inForceFor(v, d.Incident); err != nil {
		return err
	} else if d.Case == "" {
		d.scopes = scopes
	}
	if !known {
		d.Wrong = "This looks like the secret of a key, but no key was found for it. Take it away and name the key by its id."
		return v.show("stop", "", "Stop or restrict", d)
	}
	now := v.Now().UTC()
	for _, span := range []time.Duration{30 * time.Minute, 2 * time.Hour, 8 * time.Hour} {
		d.Spans = append(d.Spans, choice{correction.Duration(span).String(), clock(now.Add(span), now)})
	}
	list, err := post[api.ProposalList](v, "/proposals", d.situation(true))
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusUnprocessableEntity {
		d.Wrong = cmp.Or(d.Wrong, sentence(p.Error()))
		if len(p.Allowed) > 0 {
			d.Wrong += " Known: " + strings.Join(p.Allowed, ", ")
		}
		return v.show("stop", "", "Stop or restrict", d)
	} else if err != nil {
		return err
	}
	d.preselect(list.Proposals)
	narrow := false
	for _, p := range list.Proposals {
		r := newProposalRow(p)
		if p.Rank == d.Chosen {
			r.Fallback = d.Fallback
		}
		r.Command, r.Flags = d.command(p.Rank), d.chosenFlags(r.Fallback)
		q := api.AuthorityQuestion{Act: "tighten", Kind: string(p.Correction.Kind), Level: p.Correction.Params.Level}
		if p.Preview != nil {
			d.Coverage, q.Share = &p.Preview.Coverage, p.Preview.ShareOfTraffic
			if n := whole(p.Preview.Undecided); n > 0 && q.Share != nil { // rules count these as reached
				q.Share = new(min(1, *q.Share+float64(n)/float64(max(1, d.Coverage.Recorded))))
			}
		}
		if r.Takes, err = post[api.AuthorityAnswer](v, "/authority/ask", q); err != nil {
			return err
		}
		q.Act = "loosen"
		if r.Undo, err = post[api.AuthorityAnswer](v, "/authority/ask", q); err != nil {
			return err
		}
		if all := everybody(&p.Correction); all && narrow {
			r.Cliff, narrow = true, false
		} else if !all && len(d.Ladder) == 0 {
			narrow = true
		}
		d.Ladder = append(d.Ladder, r)
	}
	d.Chosen = min(d.Chosen, len(d.Ladder))
	return v.show("stop", "", "Stop or restrict", d)
}

// preselect chooses another proposal than the first where that would not contain the problem.
func (d *stopData) preselect(all []api.Proposal) {
	if d.picked || len(all) == 0 {
		return
	}
	at := -1
	switch {
	case d.Threat == "account_misuse" && (d.Case != "" || d.Incident != ""): // signals name only the model that was called: a block on it leaves all others open
		at = slices.IndexFunc(all, func(p api.Proposal) bool {
			who, what := parts(&p.Correction.Scope)
			return p.Correction.Kind == correction.Access && what.All && len(who.Keys)+len(who.Users) > 0 && !missesKey(&p)
		})
	case takesUnusedTools(&all[0]) && !slices.ContainsFunc(d.Subjects, func(s subject) bool { return s.Kind == "feature" }):
		at = slices.IndexFunc(all, func(p api.Proposal) bool { return p.Preview != nil && whole(p.Preview.Requests) > 0 })
	}
	if at >= 0 {
		d.Chosen = all[at].Rank
	}
}

// BeyondModels reports whether a proposal covers every model, although the form names some.
func (d stopData) BeyondModels(r proposalRow) bool {
	scope := &r.Correction.Scope
	return len(scope.Models)+len(scope.Versions) == 0 && slices.ContainsFunc(d.Subjects, func(s subject) bool { return s.Kind == "model" })
}

// missesKey reports whether a proposal names a key that it can never match.
func missesKey(p *api.Proposal) bool {
	return p.Preview != nil && slices.ContainsFunc(p.Preview.Warnings, func(w api.Warning) bool { return w.KeyOrg != "" })
}

// takesUnusedTools reports whether a proposal takes away tools that no recorded call has used.
func takesUnusedTools(p *api.Proposal) bool {
	v := p.Preview
	return len(p.Correction.Params.Disable) > 0 && v != nil && v.Requests != nil && *v.Requests == 0 && whole(v.Undecided) == 0
}

// inForceFor returns the corrections of an incident that are in force, and the scopes that cover it; none if
// there is no such incident, or the operator may not read it.
func inForceFor(v *visit, incidentID string) ([]api.IncidentCorrection, []incident.Subject, error) {
	if incidentID == "" {
		return nil, nil, nil
	}
	in, err := get[api.Incident](v, "/incidents/"+url.PathEscape(incidentID))
	if p := (*client.Problem)(nil); errors.As(err, &p) && (p.Status == http.StatusNotFound || p.Status == http.StatusForbidden) {
		return nil, nil, nil
	}
	return slices.DeleteFunc(in.Corrections, func(c api.IncidentCorrection) bool { return !c.Status.Active() }), in.About(), err
}

// stopAbout returns the page on which callers or models are restricted. If they do not fit into an
// address it names none of them, since the rest alone would reach further.
func stopAbout(q url.Values, models, orgs, users, keys []string) string {
	if max(len(models), len(orgs), len(users), len(keys)) <= 20 {
		q["model"], q["org"], q["user"], q["key"] = models, orgs, users, keys
	}
	return "/stop?" + q.Encode()
}

// waitForGateways is how long a confirmed restriction waits for gateways, so that the next page
// can say where it is in force.
const waitForGateways = "2s"

// postStop puts the chosen proposal in force, if it is still the one whose reach was shown.
func postStop(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "the form could not be read")
	}
	f := v.r.PostForm
	d := asked(f)
	if n, err := strconv.Atoi(f.Get("do")); err == nil {
		d.Chosen, d.picked, d.Fallback = n, true, f.Get("fallback"+strconv.Itoa(n))
	}
	d.complete()
	wrong := func(why string) error {
		d.Wrong = why
		if d.Case != "" {
			if err := v.reported(&d, false); err != nil {
				return err
			}
		}
		return askStop(v, d)
	}
	if strings.TrimSpace(d.Reason) == "" {
		return wrong("Say why: it is written into the ledger.")
	}
	list, err := post[api.ProposalList](v, "/proposals", d.situation(false))
	if err != nil {
		return err
	}
	at := slices.IndexFunc(list.Proposals, func(p api.Proposal) bool { return p.Rank == d.Chosen })
	if at < 0 || digest(&list.Proposals[at].Correction) != f.Get("seen"+strconv.Itoa(d.Chosen)) {
		return wrong("What this does has changed since its reach was counted. Nothing was done. Look again, then confirm.")
	}
	n := api.NewCorrectionFrom(list.Proposals[at].Correction)
	n.Reason, n.PublicReason, n.Incident, n.Fallback = d.Reason, d.Public, d.Incident, d.Fallback
	if d.For != "" {
		if n.For, err = correction.ParseDuration(d.For); err != nil {
			return wrong("How long: " + err.Error())
		}
	}
	var made api.Correction
	if err := v.client().Do(v.r.Context(), http.MethodPost, "/corrections?wait="+waitForGateways, client.Once(f.Get("once")), n, &made); err != nil {
		if p := (*client.Problem)(nil); errors.As(err, &p) && (p.Status == http.StatusBadRequest || p.Status == http.StatusUnprocessableEntity) {
			return wrong("Nothing was done: " + p.Error())
		}
		return err
	}
	if d.Case != "" {
		v.answered(d.Case, &made)
	}
	return v.goTo("/corrections/" + made.ID)
}

// answered notes on a triage case what was done about it, which ends its alert. The restriction is
// in force whether or not this succeeds.
func (v *visit) answered(id string, made *api.Correction) {
	_, err := post[api.TriageCase](v, "/cases/"+url.PathEscape(id)+"/assess", api.TriageAssessment{Text: title(made.Correction) + " (" + made.ID + "): " + made.Reason})
	if err != nil {
		v.Log.Info("a triage case was answered, and does not say so", "case", id, "correction", made.ID, "error", err)
	}
}
