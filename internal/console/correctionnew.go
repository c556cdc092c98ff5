package console

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func newCorrectionRoutes() []route {
	return []route{
		{"GET /related/block", showNewCorrection},
		{"POST /related/block", showNewCorrection},
		{"GET /corrections/new", showNewCorrection},
		{"POST /corrections/new", postNewCorrection},
		{"GET /stop", showNewCorrection},
		{"POST /stop", postNewCorrection},
	}
}

// waitForGateways is how long a change waits for gateways, so that the next page can say where it is enforced.
const waitForGateways = "2s"

// newCorrectionPage is the New correction page: the whole form, or a short confirmation (see IsShort).
type newCorrectionPage struct {
	correctionForm
	Summary  *correctionSummary // nil until the form is complete and valid
	Rejected string             // why the submitted form was not applied
	Notice   string
	Ask      *whomToAsk

	Incident *api.Incident
	Case     *api.TriageCase
	Signal   api.Signal         // the newest of the case
	subjects []incident.Subject // together they cover the signals of the case or the incident

	Suggestions   []api.Proposal
	NoSuggestions string // why there are none
	models        []api.Model
	threats       api.ThreatList
}

func showNewCorrection(v *visit) error {
	q := v.r.URL.Query()
	if v.r.URL.Path == "/related/block" && q.Get("list") != "" {
		q.Set("do", "block")
	}
	q.Del("short")
	if q.Get("do") != "" && !q.Has("edit") {
		q.Set("short", "1")
	}
	d := &newCorrectionPage{correctionForm: parseCorrectionLink(q)}
	if err := d.readContext(v); err != nil {
		return err
	}
	if err := d.prefill(v); err != nil {
		return err
	}
	d.hideSecrets(v)
	return d.show(v)
}

// postNewCorrection applies the form if its final button was pressed, and otherwise shows it with a new preview.
func postNewCorrection(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read. Go back and submit it again.")
	}
	d := &newCorrectionPage{Values: v.r.PostForm}
	for name, values := range d.Values {
		if correctionFieldsByName[name].Several {
			d.Set(name, strings.Join(values, ", "))
		}
	}
	if err := d.readContext(v); err != nil {
		return err
	}
	d.hideSecrets(v)
	if d.Get("preview") == "common" { // the button "Block variants anyway"
		d.Set("common", "1")
	}
	if !d.Has("apply") || d.Has("preview") {
		return d.show(v)
	}
	made, err := d.apply(v)
	if p := correctable(err); p != nil {
		d.Rejected = "Nothing was applied. " + explained(p)
		d.Del("once")
		return d.show(v)
	} else if err != nil {
		return err
	}
	if d.Case != nil {
		d.noteOnCase(v, &made)
	}
	return v.goTo(d.linkToResult(&made))
}

// linkToResult returns the page that says where a new correction is enforced.
func (d *newCorrectionPage) linkToResult(made *api.Correction) string {
	if recommendsBlocking(d.Case) { // The case has the next action.
		return kinds.TriageCase.Link(d.Case.ID) + "?applied=" + made.ID
	}
	if d.Incident != nil {
		return kinds.Incident.Link(d.Incident.ID) + "?applied=" + made.ID
	}
	return kinds.Correction.Link(made.ID) + "?applied=" + made.ID
}

// apply creates the correction if it is the one that was previewed.
func (d *newCorrectionPage) apply(v *visit) (made api.Correction, err error) {
	n, ok := d.buildRequest()
	if !ok {
		return made, problem("invalid_field", cmp.Or(d.Wrong, d.Missing))
	}
	digest := d.Get("digest")
	switch {
	case !d.hasDigest(digest) || d.Get("once") == "":
		return made, problem("invalid_field", "The form has changed since its preview. Check the new preview, then confirm.")
	case n.Reason == "":
		d.wrongField = "reason"
		return made, problem("invalid_field", "Enter a reason for the audit log.")
	case d.lacksConsent():
		return made, problem("invalid_field", "This correction has a wide effect. To apply it anyway, select the checkbox above the button.")
	}
	for i, one := range append([]api.NewCorrection{n}, d.listFurtherBlocks(n)...) {
		request := ops.Send(ops.CreateCorrection, one).
			With("wait", waitForGateways).
			WithHeader(client.Once(d.Get("once") + digest + strings.Repeat("+", i)))
		next, err := send(v, request)
		if p := correctable(err); p != nil && i > 0 {
			return made, fmt.Errorf("correction %s was applied, but the users of %s were not blocked: %s", made.ID, one.Scope.Orgs[0], explained(p))
		}
		if err != nil {
			return made, err
		}
		if i == 0 {
			made = next
		}
	}
	return made, nil
}

// noteOnCase records the correction on the case, which marks it as triaged. The correction is active even if this fails.
func (d *newCorrectionPage) noteOnCase(v *visit, made *api.Correction) {
	note := api.TriageAssessment{Text: made.Title() + " (" + made.ID + "): " + made.Reason}
	if _, err := send(v, ops.Send(ops.AssessCase, note, d.Case.ID)); err != nil {
		v.Log.Info("could not record a correction on its case", "case", d.Case.ID, "correction", made.ID, "error", err)
	}
}

func (d *newCorrectionPage) show(v *visit) error {
	d.Ask = v.askUnlessAllowed(ops.CreateCorrection.Spec)
	models, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	d.models = models.Models
	d.threats, err = fetch(v, ops.Call(ops.ListThreats))
	if err != nil {
		return err
	}
	for _, values := range d.Values { // JSON cannot carry anything else.
		for i := range values {
			values[i] = strings.ToValidUTF8(values[i], "\uFFFD")
		}
	}
	d.Set("once", cmp.Or(d.Get("once"), rand.Text()))
	if d.read("duration") != "" && d.read("for") == "" {
		d.Set("for", "custom")
	}
	if err := d.readSuggestions(v); err != nil {
		return err
	}
	err = d.preview(v)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status != http.StatusUnauthorized {
		d.Wrong = explained(p)
	} else if err != nil {
		return err
	}
	title := "New correction"
	if d.IsShort() {
		title = "Confirm correction"
	}
	return v.show("correction-new", "corrections", title, d)
}

// preview sets Summary if the form is complete and valid.
func (d *newCorrectionPage) preview(v *visit) (err error) {
	n, ok := d.buildRequest()
	if !ok {
		return nil
	}
	s := &correctionSummary{NewCorrection: n, Further: d.listFurtherBlocks(n), now: v.Now()}
	if s.Lists, s.Lacking, err = readLists(v, n.Scope.Lists); err != nil {
		return err
	}
	n.Reason = cmp.Or(n.Reason, "preview")
	s.Preview, err = fetchPointer(v, ops.Send(ops.PreviewCorrection, n))
	if err != nil {
		return err
	}
	for _, named := range s.Preview.Named { // "previous" could mean another version by the time of the click.
		if named.Name == n.Params.Pin && named.Version != "" {
			s.Params.Pin = named.Version
			d.Set("pin", named.Version)
		}
	}
	switch trial := s.Preview.Command; {
	case trial != nil && trial.Problem != nil:
		s.Refusal, s.NeedsConsent = sentence(trial.Problem.Detail), trial.Problem.Code == "older_gateways"
		if trial.Problem.Code == "needs_consent" {
			s.Refusal = "This correction would not do what it says. Change it, or select the checkbox to " + api.DescribeConsent(trial.Problem.Warnings) + "."
		} else if d.Ask == nil && !s.NeedsConsent {
			d.Ask = whoMay(v, lackedRoles(trial.Problem))
		}
	case len(s.Lacking) > 0 || len(s.Lists) > 0 && d.Get("do") == "block" && !s.Preview.Known(s.Preview.Requests):
		s.Refusal = "The impact of the list is unknown. Preview again, or use the terminal command to apply the correction anyway."
	}
	question := api.AuthorityQuestion{Act: "loosen", Kind: string(n.Kind), Level: n.Params.Level, Share: newImpactView(s.Preview).ShareInScope()}
	s.Lift, err = send(v, ops.Send(ops.AskAuthority, question))
	if err != nil {
		return err
	}
	s.Digest, err = d.digestRequest(s.NewCorrection)
	d.Summary = s
	return err
}

func (d *newCorrectionPage) exercise() bool {
	return d.Incident != nil && d.Incident.Kind == incident.Exercise
}

// Actions returns all actions.
func (*newCorrectionPage) Actions() []correctionAction { return correctionActions }

// Groups returns the fields that all actions have.
func (*newCorrectionPage) Groups() correctionFieldGroups { return correctionFields }

// Durations returns the presets, and "Custom" while a custom duration is in use.
func (d *newCorrectionPage) Durations() []choice {
	if d.read("duration") != "" || d.read("for") == "custom" {
		return append(slices.Clip(correctionDurations), choice{"custom", "Custom"})
	}
	return correctionDurations
}

// ActiveCorrections returns the first active corrections of the incident.
func (d *newCorrectionPage) ActiveCorrections() (active []api.IncidentCorrection) {
	for _, c := range d.Incident.Corrections {
		if c.Status.Active() && len(active) < listed {
			active = append(active, c)
		}
	}
	return active
}

// LastTriage returns what an operator last did about the case, or nil.
func (d *newCorrectionPage) LastTriage() *api.TimelineEntry {
	for _, e := range slices.Backward(d.Case.Entries) {
		if d.Case.Status != incident.CaseNew && strings.HasPrefix(e.Type, "triage.") {
			return &e
		}
	}
	return nil
}

// maxModelChoices keeps the page small. With more models, their names are typed.
const maxModelChoices = 60

// Fill returns the fields with their values, and with the options that depend on the installation.
func (d *newCorrectionPage) Fill(fields []correctionField) (filled []correctionField) {
	for _, x := range fields {
		x.Value, x.Invalid, x.Options = cmp.Or(d.Get(x.Name), x.defaultValue()), x.Name == d.wrongField, slices.Clone(x.Options)
		d.addOptions(&x)
		if x.Options != nil {
			x.offer(x.Value) // Otherwise the browser would send the first option instead.
		}
		filled = append(filled, x)
	}
	return filled
}

func (d *newCorrectionPage) addOptions(x *correctionField) {
	switch x.Name {
	case "model", "block_fallback", "allow_fallback", "filter_fallback", "failover_fallback", "stop_fallback":
		if len(d.models) == 0 || len(d.models) > maxModelChoices {
			x.Placeholder, x.Options = x.Options[0].Says, nil
			return
		}
		for _, m := range d.models {
			x.offer(m.Name)
		}
	case "pin":
		for _, m := range d.models {
			if m.Name == d.read("model") && m.Version != "" {
				x.Help = "The default version is " + m.Version + "."
				x.offer(slices.Sorted(maps.Values(m.Versions))...)
				for _, served := range slicesx.Filter(m.Served, func(v api.ServedVersion) bool { return v.Version != m.Name }) {
					x.offer(served.Version)
				}
			}
		}
		x.offer(x.Value) // An incident's next step can name a snapshot that only an eval has requested.
	case "window":
		if d.read("metric") == "concurrent" {
			x.Options = []choice{{x.Value, "At any time"}}
		}
	case "feature":
		x.Options = append(x.Options, listFeatureChoices()...)
	case "use":
		for _, node := range correction.Taxonomy() {
			x.offer(node.ID)
		}
	case "threat":
		for _, threat := range d.threats.Threats {
			x.Options = append(x.Options, choice{threat.Name, threat.Title})
		}
	}
}

func (x *correctionField) offer(values ...string) {
	for _, value := range values {
		if !offersValue(x.Options, value) {
			x.Options = append(x.Options, choice{value, words.Shorten(value, maxRowText)})
		}
	}
}
