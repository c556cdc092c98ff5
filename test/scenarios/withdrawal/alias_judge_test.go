package withdrawal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

const exemptOrg = "initech"

var hostedOrgs = []string{"acme", "globex", exemptOrg}

// judge sends the customers' requests. It knows what the provider would have answered, and Andon does not.
type judge struct {
	*world
	*aliasScenario
	requests int

	isStopped   bool     // Gateways have confirmed the stop.
	isRestoring bool     // A restoration of the stop has begun.
	covered     []string // the models whose names the stop covers
	pins        []api.Correction
}

// noteStop reads what the stop covers. It may cover only a name that always leads to what is stopped.
func (j *judge) noteStop(id string) {
	stop, err := ops.Do(j.t.Context(), j.in.Operator, ops.Call(ops.GetCorrection, id))
	j.failOnError(err)
	j.isStopped = true
	j.covered = stop.ListCoveredModels()
	var want []string
	if j.isBusy && j.stopsVersion && j.routing != aliasSplits {
		want = append(want, hostedModel)
	}
	if j.isBusy && j.routing == otherNameLeads {
		want = append(want, otherName)
	}
	if !slices.Equal(j.covered, want) {
		j.t.Errorf("The stop covers %q instead of %q.", j.covered, want)
	}
}

func (j *judge) listActive() []api.Correction {
	active, err := ops.Do(j.t.Context(), j.in.Operator, ops.Call(ops.ListCorrections))
	j.failOnError(err)
	return active.Corrections
}

func (j *judge) notePins() {
	j.pins = slicesx.Filter(j.listActive(), func(c api.Correction) bool { return c.Params.Pin != "" })
}

// findPinned returns the version to which the operator has pinned an organization's requests for a name, or "".
func (j *judge) findPinned(org, name string) string {
	model, _, _ := strings.Cut(name, "-20")
	return slicesx.Find(j.pins, func(pin api.Correction) bool {
		return slices.Contains(pin.Scope.Models, model) && (pin.Except == nil || org != exemptOrg)
	}).Params.Pin
}

// isRestricted reports whether the stop applies to an organization.
func (j *judge) isRestricted(org string) bool {
	return j.isStopped && (org != exemptOrg || !j.exempts)
}

// isInStop reports whether the operator has stopped a version.
func (j *judge) isInStop(version string) bool {
	isOfModel := version == hostedModel || strings.HasPrefix(version, hostedModel+"-20")
	return version == badSnapshot || isOfModel && !j.stopsVersion
}

// isForbidden reports whether restricted callers must not get a version now.
func (j *judge) isForbidden(version string) bool {
	if j.stopsVersion || !j.isRestoring {
		return j.isInStop(version)
	}
	return slices.Contains(j.listFaulty(), version)
}

// request sends one request, checks what its caller gets, and returns that model.
func (j *judge) request(org, name string) string {
	j.requests++
	prompt := fmt.Sprint("Hello ", j.requests)
	served := j.sendPrompt(org, name, prompt, j.requests%2 == 0)
	if j.isRestricted(org) && j.isForbidden(served) {
		j.t.Errorf("%s asked for %s, and got the stopped version %s.", org, name, served)
	}
	pinned := j.findPinned(org, name)
	wouldAnswer := cmp.Or(pinned, j.provider.chooseVersion(name, prompt))
	asksForStopped := j.isInStop(name) || slices.Contains(j.listFaulty(), name) && j.isRestoring
	mayBeRefused := asksForStopped || j.isInStop(wouldAnswer) || slices.Contains(j.covered, name) && pinned == ""
	if served != wouldAnswer && !(j.isRestricted(org) && mayBeRefused) {
		j.t.Errorf("%s asked for %s, and got %q, although %s would have answered.", org, name, served, wouldAnswer)
	}
	return served
}

// requestEveryName lets each customer request each alias and each snapshot.
func (j *judge) requestEveryName() {
	names := slices.Concat([]string{hostedModel, otherName, "gpt-x-mini", goodSnapshot, badSnapshot}, j.versions)
	for _, org := range hostedOrgs {
		for _, name := range names {
			j.request(org, name)
		}
	}
}

// sendUsualTraffic lets time pass, while each customer requests both aliases at an interval.
func (j *judge) sendUsualTraffic(duration, interval time.Duration) {
	for range duration / interval {
		for _, org := range hostedOrgs {
			j.request(org, hostedModel)
			j.request(org, otherName)
		}
		time.Sleep(interval)
	}
}

// expectGoodFix checks that every customer gets the fix that has passed.
func (j *judge) expectGoodFix(when string) {
	j.requestEveryName()
	for _, org := range hostedOrgs {
		for range 4 { // The alias may be split.
			if served := j.request(org, hostedModel); served != j.findGoodFix() {
				j.t.Fatalf("%s, %s gets %q instead of %s.", when, org, served, j.findGoodFix())
			}
		}
	}
}
