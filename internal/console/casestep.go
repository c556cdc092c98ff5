package console

import (
	"cmp"
	"crypto/rand"
	"net/url"

	"andon/api"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// translateCaseStep returns the control plane's recommendation for a case with its button. It returns nil if there is
// nothing to do but read the page. An action that no page can take is shown as its command.
func translateCaseStep(k *api.TriageCase) *nextStep {
	if k.Step == nil || k.Step.Action == nil {
		return nil
	}
	action := k.Step.Action
	next := &nextStep{
		Says:   words.Join("; ", k.Step.Again, k.Step.Says),
		Who:    k.Step.Who,
		Button: labelAction(action),
		Path:   linkToAction(action),
		Counts: action.Counts,
	}
	switch {
	case action.Is(words.ShowCase) && action.ID == k.ID:
		return nil
	case action.Is(words.CloseCase) && action.Has("result"):
		next.Path = kinds.TriageCase.Link(action.ID) + "/close"
		next.Post = url.Values{"reason": action.List("result")}
	case opensIncidentOf(k):
		next.Button = "Open an incident"
		next.Path = kinds.TriageCase.Link(k.ID) + "/incident"
		next.Post = url.Values{"title": {k.Title}, "correction": action.List("correction")}
	case k.Incident != "":
		ofIncident := nextOf(api.IncidentRow{ID: k.Incident, Step: k.Step})
		next.Says = ofIncident.Says
		next.Button = cmp.Or(next.Button, words.Join(" ", ofIncident.Button, ofIncident.Object), ofIncident.Title)
		if next.Path == "" || action.Is(words.FindRelated) {
			next.Path = ofIncident.Path
			next.Post = ofIncident.Post
			next.Command = ofIncident.Command
		}
	}
	if next.Path == "" {
		next.Command = action.Command()
	} else {
		next.Button = cmp.Or(next.Button, "Continue")
	}
	return next
}

// recommendsBlocking reports whether a case recommends a block of callers or of a prompt. k may be nil.
func recommendsBlocking(k *api.TriageCase) bool {
	return k != nil && k.Step != nil && k.Step.Action.Is(words.Block, words.Filter)
}

// opensIncidentOf reports whether a case recommends that it becomes an incident.
func opensIncidentOf(k *api.TriageCase) bool {
	return k.Step != nil && k.Step.Action.Is(words.OpenIncident) && k.Step.Action.Get("case") == k.ID
}

// OpensIncident reports whether the recommended action opens an incident for the case.
func (d *caseData) OpensIncident() bool { return opensIncidentOf(&d.TriageCase) }

// CorrectionsToLink returns the corrections that an incident takes over if it is opened for the case.
func (d *caseData) CorrectionsToLink() []string {
	if !d.OpensIncident() {
		return nil
	}
	return d.Step.Action.List("correction")
}

// IsAlreadyActive reports whether the recommended correction would change nothing. That happens for a moment after it
// was applied, because the control plane updates its advice in the background.
func (d *caseData) IsAlreadyActive() bool {
	if d.Confirmation == nil {
		return false
	}
	trial := d.Confirmation.Summary.Preview.Command
	return trial != nil && trial.Outcome == "unchanged"
}

// readApplied reads the correction that the reader has just applied. The page also works without it.
func (d *caseData) readApplied(v *visit) {
	id := v.r.URL.Query().Get("applied")
	if !isID(kinds.Correction, id) {
		return
	}
	applied, err := fetch(v, ops.Call(ops.GetCorrection, id))
	if err == nil {
		d.Applied = &appliedBanner{Correction: applied}
	}
}

// labelAction returns the label that alerts give an action. It returns "" if they only say to view the case, because
// a button that changes something must not say that.
func labelAction(action *api.Action) string {
	label := triage.LabelAction(action)
	if label == triage.ViewLabel {
		return ""
	}
	return label
}

// Recommendation returns the label of the action that the form's case recommends, or "".
func (d *newCorrectionPage) Recommendation() string {
	if d.Case.Step == nil {
		return ""
	}
	return labelAction(d.Case.Step.Action)
}

// readRecommendedCorrection fills in the correction that a case recommends. It returns nil for any other action.
func readRecommendedCorrection(v *visit, k *api.TriageCase) (*newCorrectionPage, error) {
	if k.Step == nil || k.Step.Action == nil {
		return nil, nil
	}
	form := fillCorrectionForm(k.Step.Action)
	if form == nil {
		return nil, nil
	}
	form.Set("case", k.ID)
	if !form.Has("incident") {
		form.Set("incident", k.Incident)
	}
	d := &newCorrectionPage{correctionForm: parseCorrectionLink(form), Case: k}
	var err error
	d.Incident, err = findReadableIncident(v, d.read("incident"))
	if err != nil {
		return nil, err
	}
	return d, d.prefill(v)
}

// prepareStep sets the recommended action, and previews it if it is a correction. If the preview fails or the
// correction would be refused, the button opens the form, which explains why.
func (d *caseData) prepareStep(v *visit) error {
	d.Next = translateCaseStep(&d.TriageCase)
	if d.Next != nil {
		if command, ok := commandline.ReadUpstreamFailover(d.Step.Action); ok {
			d.Failover, _ = planUpstreamFailover(v, command, d.ID) // The button's own page explains an error.
			return nil
		}
	}
	if d.OpensIncident() {
		d.Ask = v.askUnlessAllowed(ops.OpenIncident.Spec)
		return nil
	}
	form, err := readRecommendedCorrection(v, &d.TriageCase)
	if err != nil || form == nil {
		return err
	}
	d.Ask = v.askUnlessAllowed(ops.CreateCorrection.Spec)
	if d.Ask != nil || d.Next.Who != "" {
		return nil
	}
	d.Next.Path += "&case=" + url.QueryEscape(d.ID)
	err = form.preview(v)
	if err != nil {
		v.Log.Debug("could not preview the recommended action of a case", "case", d.ID, "error", err)
		return nil
	}
	if form.Summary != nil && form.Summary.Refusal == "" && form.Summary.Question() == "" { // A question needs the whole form.
		form.Set("once", rand.Text())
		d.Confirmation = form
		d.Next.Button = cmp.Or(labelAction(d.Step.Action), form.Summary.Button())
		if form.Summary.Preview.Prompt.OffersCommon() { // The filter may match less than the general label promises.
			d.Next.Button = form.Summary.Button()
		}
	}
	return nil
}

// confirmCaseStep applies the correction that a case recommends now, if that is the one that its page showed.
// It returns the page with the result.
func (v *visit) confirmCaseStep(id string) (string, error) {
	k, err := fetchPointer(v, ops.Call(ops.GetTriageCase, id))
	if err != nil {
		return "", err
	}
	form, err := readRecommendedCorrection(v, k)
	if err != nil {
		return "", err
	}
	if form == nil || !form.hasDigest(v.trimmedField("digest")) {
		return kinds.TriageCase.Link(id) + "?outdated=1", nil
	}
	form.Set("digest", v.trimmedField("digest"))
	form.Set("once", v.trimmedField("once"))
	made, err := form.apply(v)
	if err != nil {
		return "", err
	}
	form.noteOnCase(v, &made)
	return form.linkToResult(&made), nil
}
