package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/execution/propose"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// parseCorrectionLink fills in the form from an address, where each value of a list is a parameter of its own.
// It also accepts the parameters of /stop: kind with value, rung, fallbackN, and tools under the name feature.
func parseCorrectionLink(q url.Values) correctionForm {
	if kind := cmp.Or(q.Get("kind"), "model"); q.Get("value") != "" && !slices.Contains(q[kind], q.Get("value")) {
		q.Add(kind, q.Get("value"))
	}
	if rung := q.Get("rung"); rung != "" {
		q.Set("suggest", rung)
	}
	q.Set("stop_fallback", cmp.Or(q.Get("stop_fallback"), q.Get("fallback"+q.Get("rung"))))
	features := q["feature"]
	q.Del("feature")
	for _, name := range features {
		if offersValue(listFeatureChoices(), name) {
			q.Add("feature", name)
		} else {
			q.Add("tools", name)
		}
	}
	if span := q.Get("for"); span != "custom" && !offersValue(correctionDurations, span) {
		q.Set("duration", span)
		q.Del("for")
	}
	q.Set("text", strings.Join(q["text"], "\n"))
	q.Del("once")
	q.Del("accept_older")
	q.Del("accept")
	f := correctionForm{Values: q}
	for name, values := range q {
		if correctionFieldsByName[name].Several {
			f.setList(name, values)
		}
	}
	return f
}

// maxCorrectionLink is the length of an address that proxies still accept.
const maxCorrectionLink = 4000

const emptyCorrectionForm = "/corrections/new"

// Link returns an address that opens the whole form as it is, or the empty form if its values cannot go into an address.
func (f *correctionForm) Link() string {
	q := url.Values{"model": {""}}
	reader := correctionForm{Values: f.Values}
	for name, values := range f.Values {
		if !f.isPartOfLink(name) {
			continue
		}
		if correctionFieldsByName[name].Several {
			values = reader.readList(name)
		}
		q[name] = values
	}
	q[orgUsersField] = f.Values[orgUsersField]
	if q.Has("do") {
		q.Set("edit", "1")
	}
	query := q.Encode()
	if reader.Wrong != "" || len(query) >= maxCorrectionLink || strings.Contains(query, order.KeyPrefix) {
		return emptyCorrectionForm
	}
	return emptyCorrectionForm + "?" + query
}

// isPartOfLink reports whether a value belongs to the correction and differs from its default.
func (f *correctionForm) isPartOfLink(name string) bool {
	x, known := correctionFieldsByName[name]
	known = known || slices.Contains([]string{"do", "all", "shadow", "case", "overturned"}, name)
	return known && f.read(name) != x.defaultValue()
}

// readContext reads the case and the incident that the correction responds to.
func (d *newCorrectionPage) readContext(v *visit) (err error) {
	if id := d.read("case"); id != "" {
		d.Case, err = fetchPointer(v, ops.Call(ops.GetTriageCase, id))
		if err != nil {
			return err
		}
		var subjects []incident.Subject
		for _, signal := range slices.Backward(d.Case.Signals) {
			subjects = append(subjects, signal.Subject)
		}
		if d.subjects = incident.Scopes(subjects); len(subjects) > 0 {
			d.Signal, err = fetch(v, ops.Call(ops.GetSignal, d.Case.Signals[0].ID))
			if err != nil {
				return err
			}
		}
		// A public report keeps its text apart from its signal. The form must also work if that text cannot be read.
		if found, err := v.readReports(url.Values{"case": {id}, "limit": {"1"}}); err == nil && len(found.Reports) > 0 {
			d.Signal.Text = found.Reports[0].Text
		}
		if !d.Has("incident") {
			d.Set("incident", d.Case.Incident)
		}
	}
	if d.Incident, err = findReadableIncident(v, d.read("incident")); d.Incident != nil && d.Case == nil {
		d.subjects = d.Incident.About()
	}
	return err
}

// findReadableIncident returns nil if the incident does not exist or the operator may not read it.
func findReadableIncident(v *visit, id string) (*api.Incident, error) {
	if strings.Trim(id, "./") == "" {
		return nil, nil
	}
	in, err := fetchPointer(v, ops.Call(ops.GetIncident, id))
	if p, ok := errors.AsType[*client.Problem](err); ok && (p.Status == http.StatusNotFound || p.Status == http.StatusForbidden) {
		return nil, nil
	}
	return in, err
}

// prefill adds what a link leaves open. It never selects an action.
func (d *newCorrectionPage) prefill(v *visit) error {
	var subject incident.Subject
	var reason string
	if k := d.Case; k != nil {
		subject, reason = proposedScope(d.subjects), incident.SuggestedReason(k.Title, k.TLP, k.Need != nil)
	} else if in := d.Incident; in != nil {
		subject.Models, reason = in.Subject.Models, incident.SuggestedReason(in.Title, in.TLP, in.Restricted)
	}
	d.Set("reason", cmp.Or(d.Get("reason"), reason))
	scope, id := d.readScope(), d.read("request")
	if id == "" && scope.HasOnly(0) && !scope.All && !d.Has("model") {
		d.setScope(convertSubject(subject))
		if len(d.subjects) > 1 { // The operator has to choose among the scopes, which only the whole form offers.
			d.Del("short")
		}
	}
	if id == "" || scope.Has(correction.DimUsers|correction.DimKeys) {
		return nil
	}
	list, err := fetch(v, ops.Call(ops.ListRequests).With("who", id).With("limit", "1"))
	switch {
	case err != nil:
		return err
	case len(list.Requests) == 0 || list.Requests[0].ID != id:
		d.Notice = "No gateway has a record of request " + words.Shorten(id, maxRowText) + ", so no user was filled in."
	case list.Requests[0].User == "":
		d.Notice = "Request " + id + " names no user, so no caller was filled in."
		if key := list.Requests[0].Key; key != "" {
			d.Notice += " You can enter its API key " + key + ", but that affects everyone who uses the key."
		}
	default:
		d.setList("org", []string{list.Requests[0].Org})
		d.setList("user", []string{list.Requests[0].User})
	}
	return nil
}

// proposedScope returns the scope that covers all the given ones if it names callers, and otherwise the narrowest.
func proposedScope(scopes []incident.Subject) incident.Subject {
	all := incident.Common(scopes)
	if len(scopes) > 0 && len(all.Keys)+len(all.Users)+len(all.Orgs) == 0 {
		return scopes[0]
	}
	return all
}

// IsAboutCallers reports whether the case or incident names API keys or users.
func (d *newCorrectionPage) IsAboutCallers() bool {
	s := proposedScope(d.subjects)
	return len(s.Keys)+len(s.Users) > 0
}

func convertSubject(s incident.Subject) correction.Scope {
	return correction.Scope{Models: s.Models, Orgs: s.Orgs, Users: s.Users, Keys: s.Keys}
}

// SeparateScopes returns a link for each scope, if the signals are about different callers.
func (d *newCorrectionPage) SeparateScopes() (links []choice) {
	if len(d.subjects) < 2 {
		return nil
	}
	add := func(s incident.Subject, note string) {
		f, scope := correctionForm{Values: url.Values{"case": d.Values["case"], "incident": d.Values["incident"]}}, convertSubject(s)
		f.setScope(scope)
		links = append(links, choice{f.Link(), words.Shorten(scope.String(), maxRowText) + note})
	}
	if all := incident.Common(d.subjects); len(all.All()) > 0 {
		add(all, " (covers all signals)")
	}
	for _, s := range d.subjects[:min(listed, len(d.subjects))] {
		add(s, "")
	}
	return links
}

// hideSecrets replaces a pasted secret with the ID of its API key, so that the page never repeats it.
// Any other secret in a condition is masked, which makes buildRequest reject the field.
func (d *newCorrectionPage) hideSecrets(v *visit) {
	for _, x := range slices.Concat(scopeFields, correctionFields.Exceptions) {
		hidden := order.HideSecrets(d.Get(x.Name))
		if x.Dimension == 0 || hidden == d.Get(x.Name) {
			continue
		}
		if x.Dimension == correction.DimKeys {
			found, err := requestSuggestions(v, propose.Case{Threat: "account_misuse", Scope: d.readDimensions(x)})
			if err == nil && len(found) > 0 && len(found[0].Correction.Scope.Keys) > 0 {
				d.setList(x.Name, found[0].Correction.Scope.Keys)
				hidden = order.HideSecrets(d.Get(x.Name))
			}
		}
		d.Set(x.Name, hidden)
	}
}

func requestSuggestions(v *visit, c propose.Case) ([]api.Proposal, error) {
	list, err := send(v, ops.Send(ops.ProposeCorrections, api.ProposalRequest{Case: c, Preview: new(false), Brief: true}))
	return list.Proposals, err
}

// readSuggestions asks which corrections mitigate the threat, and fills in the one that the operator clicked.
func (d *newCorrectionPage) readSuggestions(v *visit) (err error) {
	c := propose.Case{Threat: d.read("threat"), Scope: d.readScope(), Tools: d.readList("tools"), UseCase: d.read("use")}
	if d.Get("suggest") == "stop" {
		d.Set("do", "stop")
		d.setScope(c.Scope.Only(correction.DimModels))
	}
	if d.read("match") == "" {
		c.Patterns = d.readLines("text")
	}
	if s := proposedScope(d.subjects); !c.Scope.NamesCallers() {
		c.Scope.Orgs, c.Scope.Users, c.Scope.Keys = s.Orgs, s.Users, s.Keys
	}
	if d.Case != nil {
		c.Threat = cmp.Or(c.Threat, d.Case.Threat)
		// Suggestions for a guessed threat would contradict the case's own recommendation.
		isAboutCallers := c.Scope.NamesCallers() && d.Case.Outage == nil && len(d.Case.Agents) == 0
		if c.Threat == "" && !isAboutCallers && !d.Has("suggest") {
			return nil
		}
	}
	if c.Scope.All = c.Scope.HasOnly(0); c.Scope.All && c.Threat == "" && !d.Has("suggest") {
		return nil
	}
	if c.Scope.NamesCallers() {
		c.Threat = cmp.Or(c.Threat, "account_misuse")
	}
	c.Threat = cmp.Or(c.Threat, "unknown")
	d.Suggestions, err = requestSuggestions(v, c)
	if p := correctable(err); p != nil {
		d.NoSuggestions = explained(p)
		return nil
	}
	for _, s := range d.Suggestions {
		if strconv.Itoa(s.Rank) == d.Get("suggest") {
			d.setCorrection(&s.Correction)
		}
	}
	return err
}

func (f *correctionForm) setScope(s correction.Scope) {
	for _, name := range []string{"app", "more_models", "all"} {
		f.Del(name)
	}
	for dimension := range correction.AllDims.Each() {
		f.setList(dimension.Flag(), *s.Values(dimension))
	}
	if f.Set("when", s.When); s.All {
		f.Set("all", "1")
	}
}

// setCorrection fills in the action, the values and the scope of a suggestion.
func (f *correctionForm) setCorrection(c *correction.Correction) {
	renamed := map[correction.Action]string{correction.ActionAllowOnly: "allow", correction.ActionClamp: "cap", correction.ActionPin: "rollback"}
	f.Set("do", cmp.Or(renamed[c.Action()], c.Command()))
	f.setScope(c.Scope)
	p := &c.Params
	values := url.Values{
		"linked": p.Linked, "limit": {cmp.Or(p.Amount, strconv.FormatInt(whole(p.Limit), 10))}, "metric": {p.Metric}, "per": {cmp.Or(p.Per, "global")},
		"pin": {p.Pin}, "use": {p.UseCase}, "detector": {p.Detector}, "level": {p.Level}, "stop_fallback": f.Values["stop_fallback"],
	}
	if p.Window > 0 {
		values.Set("window", p.Window.String())
	}
	for _, name := range p.ListDisabled() {
		if tool, ok := strings.CutPrefix(name, "tool:"); ok {
			values.Add("tools", tool)
		} else {
			values.Add("feature", name)
		}
	}
	for name, limit := range p.Clamp {
		values.Set(name, formatDecimal(limit))
	}
	if filter := p.Filter; filter.HeldTools() != nil {
		f.Set("do", holdAction.Name)
		values["hold_tools"] = filter.HeldTools()
	} else if filter != nil {
		values["text"], values["direction"], values["on_match"] = filter.Patterns, []string{filter.Direction}, []string{filter.Action}
		if filter.NamesBuiltin() {
			values.Set("match", filter.Detector)
		}
	}
	suggested := parseCorrectionLink(values)
	for _, x := range f.Action().listFields() {
		f.Set(x.Name, suggested.Get(x.Name))
	}
}
