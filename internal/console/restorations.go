package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	stages "andon/recovery/stage"
)

func restorationRoutes() []route {
	return []route{
		{"GET /incidents/{id}/restoration", (*visit).serveRestorationTab},
		{"GET /restorations", (*visit).listRestorations},
		{"GET /restorations/{id}", (*visit).serveRestoration},
		{"POST /restorations/{id}", postRestoration},
	}
}

// restorationData is the progress page of a restoration.
type restorationData struct {
	api.Restoration
	Ask      *whomToAsk        // nil unless the reader lacks the role to loosen its corrections
	Others   []api.Correction  // active on its models, and not restored by it
	Siblings []api.Restoration // the other restorations of its incident; only on the incident's tab
	Chart    *timeChart
	Form     incidentForm
}

// Holds returns the unmet evals and criteria that are not overridden.
func (d *restorationData) Holds() []api.Unmet {
	return slicesx.Filter(d.Unmet, func(u api.Unmet) bool { return !u.Overridden })
}

// HoldsSeen identifies what holds the restoration, so that an override covers nothing that the reader has not seen.
func (d *restorationData) HoldsSeen() string {
	return strings.Join(slicesx.Map(d.Holds(), func(u api.Unmet) string { return fmt.Sprint(u.ID, " ", u.Criterion, u.Failing) }), ", ")
}

// readAnnouncement returns what a form says has changed.
func readAnnouncement(v *visit) api.Announcement {
	return api.Announcement{NewVersion: strings.TrimSpace(v.r.PostFormValue("new_version")), WhatChanged: v.r.PostFormValue("what_changed")}
}

// Progress returns how much of its soak time the open stage has completed, in percent.
func (d *restorationData) Progress() float64 {
	return min(100, 100*float64(d.Counts.WatchedMS)/float64(time.Duration(d.Steps[d.Step-1].Soak).Milliseconds()))
}

// Requests returns the requests that count toward the open stage.
func (d *restorationData) Requests() int64 { return d.Counts.Served + d.Counts.Errors }

// Starved reports whether the open stage will, at its current rate, get fewer requests than it needs. There is no rate
// yet in a stage that has just opened, or whose counts have just started over after a failover.
func (d *restorationData) Starved() bool {
	if !d.Unproven() || d.Counts == nil || d.Progress() < 50 && d.Counts.WatchedMS < time.Minute.Milliseconds() {
		return false
	}
	return 100*float64(d.Requests()) < max(1, d.Progress())*float64(d.Coming().Needs())
}

// ApprovalWarnings returns the warnings of the open approval request that the restoration does not have itself.
func (d *restorationData) ApprovalWarnings() []api.Warning {
	if d.Approval == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.Approval.Warnings), func(w api.Warning) bool { return slices.Contains(d.Warnings, w.Detail) })
}

// GateLabel returns the words that the form has for a condition, or "" if it has none.
func (d *restorationData) GateLabel(condition string) string {
	for _, option := range listGateOptions(stages.Keys(stages.Eval, d.Steps[max(0, d.Step-1)].Reads())) {
		if value, ok := option.match(condition); ok {
			return strings.TrimSpace(option.Label + " " + value + option.Unit)
		}
	}
	return ""
}

// GateText names a condition as the form does, or else in words of its own.
func (d *restorationData) GateText(condition string) string {
	return cmp.Or(d.GateLabel(condition), capital(stages.DescribeGate(condition)))
}

// GateValue returns what a gate measures now, in words if the form has words for the gate.
func (d *restorationData) GateValue(g stages.Reading) string {
	reads := (&stages.Stage{Pass: g.Text}).Reads()
	switch {
	case g.Why != "" || g.Holds == stages.Unknown || d.Counts == nil || d.GateLabel(g.Text) == "":
		return cmp.Or(g.Why, g.DescribeValues())
	case slices.Contains(reads, stages.Finds):
		return words.Number(d.Counts.Finds)
	case slices.Contains(reads, stages.ErrorRate):
		return words.Number(d.Counts.Errors) + " of " + words.Number(d.Requests()) + " failed"
	}
	return capital(string(g.Holds))
}

// gateRow is a condition of the open stage.
type gateRow struct {
	Text, Value string
	Holds       stages.Truth
	Closes      bool // The stage closes if it holds.
}

// ListGates returns either the conditions that are known to be fine, or all others.
func (d *restorationData) ListGates(areMet bool) (rows []gateRow) {
	for _, g := range d.Gates {
		if d.Unproven() && (g.Holds == stages.Yes) == areMet {
			rows = append(rows, gateRow{Text: d.GateText(g.Text), Value: d.GateValue(g), Holds: g.Holds})
		}
	}
	for _, g := range d.Breach {
		if (g.Holds == stages.No) == areMet {
			rows = append(rows, gateRow{Text: d.GateText(g.Text), Value: d.GateValue(g), Holds: g.Holds, Closes: true})
		}
	}
	return rows
}

// UnlistedRefusals returns the corrections that still refuse some restored callers, and are not among Others.
func (d *restorationData) UnlistedRefusals() []string {
	return slicesx.Filter(d.StillRefusing, func(id string) bool { return findCorrectionByID(d.Others, id) == nil })
}

// RecentHistory returns the latest changes, newest first.
func (d *restorationData) RecentHistory() []api.RestorationChange {
	recent := slices.Clone(d.History[max(0, len(d.History)-4*listed):])
	slices.Reverse(recent)
	return recent
}

// Headline says for whom access is back.
func (d *restorationData) Headline() string {
	subject := "Access is"
	models := slices.DeleteFunc(slices.Clone(d.Models), func(model string) bool {
		return slices.ContainsFunc(d.KeptStopped, func(kept api.KeptStop) bool { return kept.Name() == model })
	})
	if len(models) == 1 {
		subject = models[0] + " is"
	} else if len(models) > 1 {
		subject = listNames(models) + " are"
	}
	switch {
	case d.State == "done" && len(d.Others) > 0:
		return d.ID + " is done, but other corrections are still active"
	case d.State == "done":
		return subject + " restored"
	case d.Step == 0:
		return subject + " still restricted"
	case len(d.Others)+len(d.StillRefusing) > 0:
		return subject + " back for " + d.served(d.Step) + ", unless another correction restricts them"
	}
	return subject + " back for " + d.served(d.Step)
}

// served says whom the first n stages serve together.
func (d *restorationData) served(n int) string {
	if d.Steps[0].Concealed() {
		return "the callers of " + words.Plural(int64(n), "stage")
	}
	open := slicesx.Map(d.Steps[:n], func(x api.RestorationStage) stages.Stage { return x.Stage })
	return stages.OpenFor(open)
}

// Unproven reports whether the widest open stage still has to pass.
func (d *restorationData) Unproven() bool { return d.Live() && d.Step > d.Proven }

// Leaves says what is open once all stages after the first few are closed.
func (d *restorationData) Leaves(n int) string {
	if n == 0 {
		return "Every stage closes."
	}
	return "Access stays open for " + words.Shorten(d.served(n), maxRowText) + "."
}

// Coming returns the first stage that has not passed; nil if all have.
func (d *restorationData) Coming() *api.RestorationStage {
	if d.Proven >= len(d.Steps) {
		return nil
	}
	return &d.Steps[d.Proven]
}

func (v *visit) listRestorations() error {
	list, err := fetchPointer(v, ops.Call(ops.ListRestorations).With("limit", "50").With("after", v.pageCursor()))
	if err != nil {
		return err
	}
	return v.show("restorations", "corrections", "Restorations", list)
}

// serveRestorationTab shows an incident's ongoing or latest restoration, or the form if it has none.
func (v *visit) serveRestorationTab() error {
	request := ops.Call(ops.ListRestorations).With("limit", "10").With("incident", v.r.PathValue("id"))
	list, err := fetch(v, request)
	if err != nil {
		return err
	}
	if len(list.Restorations) == 0 {
		return v.serveRestorationForm(v.r.PathValue("id"), nil)
	}
	id := cmp.Or(slicesx.FindPointer(list.Restorations, (*api.Restoration).Live), &list.Restorations[0]).ID
	return v.showRestoration(id, &restorationData{Siblings: slicesx.Filter(list.Restorations, func(r api.Restoration) bool { return r.ID != id })})
}

func (v *visit) serveRestoration() error {
	return v.showRestoration(v.r.PathValue("id"), &restorationData{})
}

func (v *visit) rejectRestorationChange(wrong string) error {
	return v.showRestoration(v.r.PathValue("id"), &restorationData{Form: incidentForm{v.r.PostFormValue("do"), v.r.PostForm, "Nothing was changed. " + wrong}})
}

// chartRestoration draws the last hour at most, with a marker for each opened stage. It returns nil without data.
func (v *visit) chartRestoration(r *api.Restoration) *timeChart {
	since := v.Now().Add(-min(time.Hour, v.Now().Sub(r.RequestedAt)+15*time.Minute)).Truncate(time.Minute)
	query, subject := url.Values{"since": {since.UTC().Format(time.RFC3339)}, "slot": {"60"}}, "all models"
	if len(r.Models) == 1 {
		query["model"], subject = r.Models, words.Shorten(r.Models[0], maxRowText)
	}
	traffic, err := fetchPointer(v, ops.Call(ops.GetTraffic).WithQuery(query))
	if err != nil {
		return nil
	}
	var markers []chartMarker
	for _, change := range r.History {
		if change.Type == recovery.TypeOpened {
			markers = append(markers, chartMarker{Title: fmt.Sprintf("Stage %d opened", change.Step), At: change.At})
		}
	}
	chart := newTrafficChart(traffic, nil)
	chart.Title += " on " + subject
	chart.setMarkers(markers)
	chart.linkToRequests(url.Values{"model": query["model"]})
	return chart
}

func (v *visit) showRestoration(id string, d *restorationData) error {
	r, err := fetch(v, ops.Call(ops.GetRestoration, id))
	if err != nil {
		return err
	}
	if d.Restoration = r; r.Live() {
		d.Chart = v.chartRestoration(&r)
	}
	for i := 0; r.Live() && i < len(r.Corrections) && d.Ask == nil; i++ {
		c, err := fetch(v, ops.Call(ops.GetCorrection, r.Corrections[i]))
		if err != nil {
			return err
		}
		d.Ask = whoMay(v, c.LiftedBy)
	}
	if r.Live() || r.State == "done" {
		active := ops.Call(ops.ListCorrections).With("state", "active").With("brief", "true")
		list, err := fetchIfAllowed(v, active.With("model", r.Models...))
		if err != nil {
			return err
		}
		d.Others = slices.DeleteFunc(list.Corrections, func(c api.Correction) bool { return !staysBeside(&r, &c) })
	}
	if r.Incident != "" {
		if in, err := fetchPointer(v, ops.Call(ops.GetIncident, r.Incident)); err == nil { // not every role can read it
			return v.showIncidentTab("restoration", "restoration", in, d)
		}
	}
	return v.show("restoration", "corrections", "Restoration "+r.ID, d)
}

// staysBeside reports whether a correction restricts what a restoration gives back. Of those that name only
// callers, it counts those of the same incident.
func staysBeside(r *api.Restoration, c *api.Correction) bool {
	switch {
	case !c.CurrentStatus.EnforcedOrSuspended() || slices.Contains(r.Corrections, c.ID) || slices.Contains(r.Corrections, c.With):
		return false
	case c.KeptBy != "": // It has its own list.
		return false
	case len(c.Scope.Models) > 0:
		return len(r.Models) == 0 || slices.ContainsFunc(c.Scope.Models, func(m string) bool { return slices.Contains(r.Models, m) })
	}
	return everybody(&c.Correction) || r.Incident != "" && c.Incident == r.Incident
}

// postRestoration acts on a restoration. What restricts needs no reason, so that it takes one click.
func postRestoration(v *visit) error {
	id := v.r.PathValue("id")
	reason := cmp.Or(v.trimmedField("reason"), "no reason given")
	var request ops.Request[api.Restoration]
	switch do := v.r.PostFormValue("do"); do {
	case "pause":
		request = ops.Send(ops.PauseRestoration, api.Lift{Reason: reason}, id)
	case "abort":
		request = ops.Send(ops.AbortRestoration, api.Lift{Reason: reason}, id)
	case "tighten":
		// The button names the stage, so that a second click closes no more. Without one, every stage closes.
		to, _ := strconv.Atoi(v.r.PostFormValue("to"))
		request = ops.Send(ops.TightenRestoration, api.TightenRestoration{Reason: reason, Step: &to}, id)
	case "resume", "advance", "extend", "override":
		return v.restoreMoreAccess(id, do)
	default:
		return v.rejectRestorationChange("Choose what to do.")
	}
	return v.changeRestoration(id, request)
}

// restoreMoreAccess sends a change that loosens, unless what it applies to has changed since the reader saw it.
func (v *visit) restoreMoreAccess(id, do string) error {
	reason := v.trimmedField("reason")
	if reason == "" {
		return v.rejectRestorationChange("Enter a reason for the audit log.")
	}
	current, err := fetch(v, ops.Call(ops.GetRestoration, id))
	if err != nil {
		return err
	}
	var request ops.Request[api.Restoration]
	switch do {
	case "resume":
		request = ops.Send(ops.ResumeRestoration, api.ResumeRestoration{Reason: reason}, id)
	case "advance":
		if strconv.Itoa(current.Step) != v.r.PostFormValue("from") {
			return v.rejectRestorationChange("The open stage has changed since you loaded the page.")
		}
		request = ops.Send(ops.AdvanceRestoration, api.Lift{Reason: reason}, id)
	case "override":
		if (&restorationData{Restoration: current}).HoldsSeen() != v.r.PostFormValue("seen") {
			return v.rejectRestorationChange("The unmet evals and criteria have changed since you saw them.")
		}
		request = ops.Send(ops.OverrideRestoration, api.Lift{Reason: reason}, id)
	case "extend":
		steps, wrong := extended(&current, v.r.PostForm)
		if wrong != "" {
			return v.rejectRestorationChange(wrong)
		}
		resumption := api.ResumeRestoration{Reason: reason, Steps: steps}
		request = ops.Send(ops.ResumeRestoration, resumption, id)
	}
	return v.changeRestoration(id, request)
}

func (v *visit) changeRestoration(id string, request ops.Request[api.Restoration]) error {
	_, err := send(v, request)
	if p := correctable(err); p != nil {
		return v.rejectRestorationChange(explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Restoration.Link(id))
}

// extended returns the stages that have not passed, the first with the soak time and the calls of a form. wrong
// says why the form cannot be accepted.
func extended(r *api.Restoration, form url.Values) (steps []stages.Stage, wrong string) {
	if form.Get("seen") != r.Digest || form.Get("passed") != strconv.Itoa(r.Proven) || r.Proven >= len(r.Steps) {
		return nil, "The stage has passed or changed since you saw it."
	}
	if r.Steps[0].Concealed() {
		return nil, "You cannot change the stages, because the incident is need-to-know."
	}
	steps = slicesx.Map(r.Steps[r.Proven:], func(x api.RestorationStage) stages.Stage { return x.Stage })
	soak, err := correction.ParseDuration(strings.TrimSpace(form.Get("soak")))
	if err != nil {
		return nil, "The soak time must be a duration such as 30m or 2h."
	}
	calls, err := strconv.ParseInt(strings.TrimSpace(form.Get("samples")), 10, 64)
	if err != nil {
		return nil, "The requests needed must be a whole number."
	}
	first := &steps[0]
	if soak < first.Soak || calls < *first.Samples || soak == first.Soak && calls == *first.Samples {
		return nil, "To extend the stage, raise its soak time or the requests needed, and lower neither."
	}
	first.Soak, first.Samples = soak, &calls
	return steps, ""
}
