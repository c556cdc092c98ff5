package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	stages "andon/recovery/stage"
)

// restorationData is a restoration, or the question before one starts.
type restorationData struct {
	api.Restoration
	Correction *api.Correction  // only in the question: what is to be restored
	Ask        *whomToAsk       // nil unless the reader lacks the role to loosen its corrections
	Others     []api.Correction // in force on its models, and not restored by it
	Reason     string
	Wrong      string

	Announcement api.Announcement // only in the question: what the reader has typed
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

// stair is a stage as a bar, whose height is its share of the callers.
type stair struct {
	api.RestorationStage
	Label   string // its share
	Callers string // whom it is a share of
	Top     float64
	Height  float64
	Current bool
}

// Stairs returns the bars of all stages.
func (d *restorationData) Stairs() (out []stair) {
	const full = 64
	for i, x := range d.Steps {
		s := stair{RestorationStage: x, Label: stages.Percent(*x.Share), Height: max(2, full**x.Share), Current: i+1 == d.Step && d.Live()}
		if !x.Scope().All { // how large a part of all callers these are is not known
			s.Height = max(2, s.Height/8)
		}
		s.Top, s.Callers = full-s.Height, x.Stage.Callers()
		out = append(out, s)
	}
	return out
}

// Headline says for whom access is back.
func (d *restorationData) Headline() string {
	what := cmp.Or(strings.Join(d.Models, ", "), "Access")
	switch {
	case d.State == "done" && len(d.Others) > 0:
		return d.ID + " is done, but other corrections are still in force"
	case d.State == "done":
		return what + " is restored"
	case d.Step == 0:
		return what + " is still restricted"
	case len(d.Others)+len(d.StillRefusing) > 0:
		return what + " is back for " + d.served(d.Step) + ", unless another correction restricts them"
	}
	return what + " is back for " + d.served(d.Step)
}

// served says whom the first n stages serve together.
func (d *restorationData) served(n int) string {
	open := slicesx.Map(d.Steps[:n], func(x api.RestorationStage) stages.Stage { return x.Stage })
	return stages.OpenFor(open)
}

// Unproven reports whether the widest open stage still has to pass.
func (d *restorationData) Unproven() bool { return d.Live() && d.Step > d.Proven }

// Leaves says what is open once all stages after the first few are closed.
func (d *restorationData) Leaves(n int) string {
	if n == 0 {
		return "close every stage"
	}
	return "back to stage " + strconv.Itoa(n) + ", open for " + short(d.served(n))
}

// Coming returns the first stage that has not passed; nil if all have.
func (d *restorationData) Coming() *api.RestorationStage {
	if d.Proven >= len(d.Steps) {
		return nil
	}
	return &d.Steps[d.Proven]
}

// UnmetGates returns how many gates do not hold.
func (d *restorationData) UnmetGates() int {
	return len(slices.DeleteFunc(slices.Clone(d.Gates), func(g stages.Reading) bool { return g.Holds == stages.Yes }))
}

func restorationsPage(v *visit) error {
	list, err := get[*api.RestorationList](v, "/restorations")
	if err != nil {
		return err
	}
	return v.show("restorations", "corrections", "Restorations", list)
}

func restorationPage(v *visit) error { return showRestoration(v, "", "") }

func showRestoration(v *visit, reason, wrong string) error {
	r, err := get[api.Restoration](v, "/restorations/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &restorationData{Restoration: r, Reason: reason, Wrong: wrong}
	for i := 0; r.Live() && i < len(r.Corrections) && d.Ask == nil; i++ {
		c, err := get[api.Correction](v, "/corrections/"+url.PathEscape(r.Corrections[i]))
		if err != nil {
			return err
		}
		d.Ask = whoMay(v, c.LiftedBy)
	}
	if r.Live() || r.State == "done" {
		list, err := read[api.CorrectionList](v, "/corrections")
		if err != nil {
			return err
		}
		d.Others = slices.DeleteFunc(list.Corrections, func(c api.Correction) bool { return !staysBeside(&r, &c) })
	}
	return v.show("restoration", "corrections", "Restoration "+r.ID, d)
}

// staysBeside reports whether a correction restricts what a restoration gives back. Of those that name only
// callers, it counts those of the same incident.
func staysBeside(r *api.Restoration, c *api.Correction) bool {
	switch {
	case !c.CurrentStatus.EnforcedOrSuspended() || slices.Contains(r.Corrections, c.ID) || slices.Contains(r.Corrections, c.With):
		return false
	case len(c.Scope.Models) > 0:
		return len(r.Models) == 0 || slices.ContainsFunc(c.Scope.Models, func(m string) bool { return slices.Contains(r.Models, m) })
	}
	return everybody(&c.Correction) || r.Incident != "" && c.Incident == r.Incident
}

// postRestoration acts on a restoration. What restricts needs no reason, so that it takes one click.
func postRestoration(v *visit) error {
	at, do, reason := "/restorations/"+url.PathEscape(v.r.PathValue("id")), v.r.PostFormValue("do"), strings.TrimSpace(v.r.PostFormValue("reason"))
	var ask any = api.Lift{Reason: cmp.Or(reason, "no reason given")}
	switch do {
	case "pause", "abort":
	case "tighten": // to the stage that the button named, so that a second click closes no more
		to, _ := strconv.Atoi(v.r.PostFormValue("to")) // else every stage closes
		ask = api.TightenRestoration{Reason: cmp.Or(reason, "no reason given"), Step: &to}
	case "resume", "advance", "extend", "override":
		if reason == "" {
			return showRestoration(v, "", "Say why: it is written into the ledger.")
		}
	default:
		return showRestoration(v, reason, "Choose what to do.")
	}
	if do == "advance" {
		now, err := get[api.Restoration](v, at)
		if err != nil {
			return err
		} else if strconv.Itoa(now.Step) != v.r.PostFormValue("from") {
			return showRestoration(v, reason, "Another stage is open than the one that you saw. Nothing was done.")
		}
	}
	if do == "override" {
		now, err := get[api.Restoration](v, at)
		if err != nil {
			return err
		} else if (&restorationData{Restoration: now}).HoldsSeen() != v.r.PostFormValue("seen") {
			return showRestoration(v, reason, "The unmet evals and criteria have changed since you saw them. Nothing was done.")
		}
	}
	if do == "extend" {
		now, err := get[api.Restoration](v, at)
		if err != nil {
			return err
		}
		steps, wrong := extended(&now, v.r.PostForm)
		if wrong != "" {
			return showRestoration(v, reason, wrong+" Nothing was done.")
		}
		do, ask = "resume", api.ResumeRestoration{Reason: reason, Stages: stages.Stages{Steps: steps}}
	}
	_, err := post[api.Restoration](v, at+"/"+do, ask)
	if p := correctable(err); p != nil {
		return showRestoration(v, reason, "Nothing was done: "+explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(at)
}

// extended returns the stages that have not passed, the first with the soak time and the calls of a form. wrong
// says why the form cannot be accepted.
func extended(r *api.Restoration, form url.Values) (steps []stages.Stage, wrong string) {
	if form.Get("seen") != r.Digest || form.Get("passed") != strconv.Itoa(r.Proven) || r.Proven >= len(r.Steps) {
		return nil, "The stage has passed or changed since you saw it."
	}
	steps = slicesx.Map(r.Steps[r.Proven:], func(x api.RestorationStage) stages.Stage { return x.Stage })
	soak, err := correction.ParseDuration(strings.TrimSpace(form.Get("soak")))
	if err != nil {
		return nil, "The soak time is a duration such as 30m or 2h."
	}
	calls, err := strconv.ParseInt(strings.TrimSpace(form.Get("samples")), 10, 64)
	if err != nil {
		return nil, "The calls are a whole number."
	}
	first := &steps[0]
	if soak < first.Soak || calls < *first.Samples || soak == first.Soak && calls == *first.Samples {
		return nil, "To extend the stage, raise its soak time or its calls, and lower neither."
	}
	first.Soak, first.Samples = soak, &calls
	return steps, ""
}

func stagesPage(v *visit) error { return askStages(v, "", "") }

// askStages shows the stages in which a correction would end, or its restoration if it has one.
func askStages(v *visit, reason, wrong string) error {
	c, err := get[*api.Correction](v, "/corrections/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	would, err := post[api.Restoration](v, "/restorations", api.NewRestoration{Corrections: []string{c.ID}, Preview: true})
	if err != nil && c.Restoration != "" {
		return v.goTo("/restorations/" + c.Restoration)
	} else if err != nil {
		return err
	}
	d := &restorationData{Restoration: would, Correction: c, Reason: reason, Wrong: wrong, Announcement: readAnnouncement(v)}
	if would.Command != nil {
		d.Ask = whoMay(v, lackedRoles(would.Command.Problem))
	}
	return v.show("stages", "corrections", "Restore "+c.ID+" in stages", d)
}

// postStages starts a restoration, if its stages are still those that the reader saw.
func postStages(v *visit) error {
	ask := api.NewRestoration{Corrections: []string{v.r.PathValue("id")}, Reason: strings.TrimSpace(v.r.PostFormValue("reason")), Preview: true}
	ask.Announcement = readAnnouncement(v)
	if ask.Reason == "" {
		return askStages(v, "", "Say why: it is written into the ledger.")
	}
	r, err := post[api.Restoration](v, "/restorations", ask)
	if err == nil && r.Digest != v.r.PostFormValue("seen") {
		return askStages(v, ask.Reason, "The stages are not those that you saw. Nothing was done. Look again, then confirm.")
	}
	if ask.Preview = false; err == nil {
		r, err = post[api.Restoration](v, "/restorations", ask)
	}
	if p := correctable(err); p != nil {
		return askStages(v, ask.Reason, "Nothing was done: "+explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo("/restorations/" + r.ID)
}
