package console

import (
	"crypto/rand"
	"errors"
	"net/url"

	"andon/api"
	"andon/api/client"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/blob"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// failoverRoutes returns the pages that begin and end the failovers of several models at once.
func failoverRoutes() []route {
	return []route{
		{"GET /failovers/new", showUpstreamFailover},
		{"POST /failovers/new", postUpstreamFailover},
		{"GET /failovers/lift", func(v *visit) error { return showFailoverLift(v, "") }},
		{"POST /failovers/lift", postFailoverLift},
	}
}

// linkToFailovers returns the page for an action on several failovers, or "" for any other action.
func linkToFailovers(a *api.Action) string {
	if command, ok := commandline.ReadUpstreamFailover(a); ok {
		return linkToUpstreamFailover(command)
	}
	if ids := commandline.ListLifted(a); len(ids) > 1 && a.Get("reason") == outage.LiftReason {
		return addQuery("/failovers/lift", url.Values{"correction": ids})
	}
	return ""
}

// linkToUpstreamFailover returns the page that does what a command does.
func linkToUpstreamFailover(command commandline.UpstreamFailover) string {
	query := url.Values{"upstream": {command.Upstream}, "model": command.Models}
	if command.Incident != "" {
		query.Set("incident", command.Incident)
	}
	if command.To != "" {
		query.Set("to", command.To)
	}
	if command.ConfiguredOnly {
		query.Set("configured_only", "1")
	}
	return addQuery("/failovers/new", query)
}

// upstreamFailoverForm confirms the failover of an upstream's models, and then shows the result.
type upstreamFailoverForm struct {
	commandline.UpstreamFailover
	api.FailoverPlan
	Made  []api.Correction
	Case  string // that recommends it, if any
	Once  string
	Wrong string
	Ask   *whomToAsk // nil unless the reader lacks the role
}

// Path returns where the form is sent.
func (d *upstreamFailoverForm) Path() string { return linkToUpstreamFailover(d.UpstreamFailover) }

// LinkToMove returns the page that fails over a skipped model as Andon recommends, or "".
func (d *upstreamFailoverForm) LinkToMove(skipped api.SkippedModel) string {
	if skipped.Action == nil {
		return ""
	}
	return linkToAction(skipped.Action.OptionalFlag("incident", d.Incident))
}

// Digest identifies the moves, so that a click applies only what its page has shown.
func (d *upstreamFailoverForm) Digest() string {
	moves := url.Values{}
	for _, move := range d.Moves {
		moves.Set(move.Model, move.Fallback)
	}
	return blob.Digest([]byte(moves.Encode()))
}

// planUpstreamFailover returns the form with the moves that a command would make now.
func planUpstreamFailover(v *visit, command commandline.UpstreamFailover, caseID string) (*upstreamFailoverForm, error) {
	plan, err := send(v, ops.Send(ops.PlanFailover, command.NewPlanRequest()))
	if err != nil {
		return nil, err
	}
	ask := v.askUnlessAllowed(ops.CreateCorrection.Spec)
	return &upstreamFailoverForm{UpstreamFailover: command, FailoverPlan: plan, Case: caseID, Once: rand.Text(), Ask: ask}, nil
}

// readUpstreamFailover returns the form that the address describes.
func readUpstreamFailover(v *visit) (*upstreamFailoverForm, error) {
	query := v.r.URL.Query()
	command := commandline.UpstreamFailover{
		Upstream:       query.Get("upstream"),
		Models:         query["model"],
		Incident:       query.Get("incident"),
		To:             query.Get("to"),
		ConfiguredOnly: query.Has("configured_only"),
	}
	d, err := planUpstreamFailover(v, command, v.r.PostFormValue("case"))
	if p := correctable(err); p != nil { // The configuration may have changed since the link was made.
		return &upstreamFailoverForm{UpstreamFailover: command, Wrong: explained(p)}, nil
	}
	return d, err
}

// show renders the form on a page of its own.
func (d *upstreamFailoverForm) show(v *visit) error {
	return v.show("failover-new", "corrections", "Fail over from "+d.Upstream, d)
}

// showUpstreamFailover shows the moves without making them.
func showUpstreamFailover(v *visit) error {
	d, err := readUpstreamFailover(v)
	if err != nil {
		return err
	}
	return d.show(v)
}

// postUpstreamFailover makes the moves, and shows what has become of each model.
func postUpstreamFailover(v *visit) error {
	d, err := readUpstreamFailover(v)
	if err != nil {
		return err
	}
	if d.Digest() != v.trimmedField("digest") || v.trimmedField("once") == "" {
		d.Wrong = "Your last click changed nothing, because the page was out of date. This is what applies now."
		return d.show(v)
	}
	for _, move := range d.Moves {
		once := client.Once(v.trimmedField("once") + blob.Digest([]byte(move.Model)))
		made, err := send(v, ops.Send(ops.CreateCorrection, d.NewCorrection(move)).WithHeader(once))
		waiting, needsApproval := errors.AsType[*client.Waiting](err)
		switch {
		case err == nil:
			d.Made = append(d.Made, made)
		case needsApproval:
			why := "Its failover is waiting for approval request " + waiting.Approval.ID + "."
			d.Skipped = append(d.Skipped, api.SkippedModel{Model: move.Model, Why: why})
		case correctable(err) != nil:
			d.Skipped = append(d.Skipped, api.SkippedModel{Model: move.Model, Why: explained(correctable(err))})
		default:
			return err
		}
	}
	d.Moves = nil
	d.noteOnCase(v)
	return d.show(v)
}

// noteOnCase records the new failovers on the case, which also acknowledges it.
func (d *upstreamFailoverForm) noteOnCase(v *visit) {
	if d.Case == "" || len(d.Made) == 0 {
		return
	}
	ids := slicesx.Map(d.Made, func(c api.Correction) string { return c.ID })
	note := api.TriageAssessment{Text: "Failed over from " + d.Upstream + " (" + words.And(ids) + ")."}
	if _, err := send(v, ops.Send(ops.AssessCase, note, d.Case)); err != nil {
		v.Log.Info("could not record failovers on their case", "case", d.Case, "error", err)
	}
}

// failoverLiftForm confirms the end of several failovers.
type failoverLiftForm struct {
	Failovers []api.Correction
	Wrong     string
	Ask       *whomToAsk // nil unless the reader lacks the role
}

// Command returns the command that does the same as the form.
func (d *failoverLiftForm) Command() string {
	if len(d.Failovers) == 0 {
		return words.Command("corrections", "list")
	}
	ids := slicesx.Map(d.Failovers, func(c api.Correction) string { return c.ID })
	return outage.SuggestLift(ids...).Command()
}

// readActiveFailovers returns those of the request's corrections that are failovers and have not ended.
func readActiveFailovers(v *visit) (active []api.Correction, err error) {
	if err := v.r.ParseForm(); err != nil {
		return nil, problem("invalid_field", "The form could not be read.")
	}
	for _, id := range slicesx.SortUnique(v.r.Form["correction"]) {
		c, err := fetch(v, ops.Call(ops.GetCorrection, id))
		if err != nil {
			return nil, err
		}
		if c.IsFailover() && !c.CurrentStatus.Ended() {
			active = append(active, c)
		}
	}
	return active, nil
}

// showFailoverLift lists the failovers that the button ends. wrong says why the last click has failed, if it has.
func showFailoverLift(v *visit, wrong string) error {
	active, err := readActiveFailovers(v)
	if err != nil {
		return err
	}
	d := &failoverLiftForm{Failovers: active, Wrong: wrong, Ask: v.askUnlessAllowed(ops.LiftCorrection.Spec)}
	return v.show("failover-lift", "corrections", "End the failovers", d)
}

// postFailoverLift lifts the failovers in one command, so that they need at most one approval request.
func postFailoverLift(v *visit) error {
	active, err := readActiveFailovers(v)
	if err != nil {
		return err
	}
	if len(active) == 0 {
		return showFailoverLift(v, "")
	}
	ids := slicesx.Map(active, func(c api.Correction) string { return c.ID })
	_, err = send(v, ops.Send(ops.LiftCorrection, api.LiftCorrections{Reason: outage.LiftReason, Also: ids[1:]}, ids[0]))
	if p := correctable(err); p != nil {
		return showFailoverLift(v, "The failovers were not lifted. "+explained(p))
	}
	if err != nil {
		return err
	}
	return v.goTo("/corrections")
}
