package preview

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/usage"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// A provider can answer a name outside a stop's scope with the model that it stops. This file finds such names. The stop
// covers those that always lead there, and gateways withhold the responses of the others.

// refreshTime is the longest that a stop waits for the gateways' latest totals. It waits only if it may cover a name.
const refreshTime = 500 * time.Millisecond

// detour is a name outside a stop's scope that the provider has answered with what the stop refuses.
type detour struct {
	change.Sighting
	sent     effect.Model
	isLatest bool // No later response to these requests is known to have had another name.
}

// stopJudge decides which responses a stop withholds, whoever has asked.
type stopJudge struct {
	names     *registry.ModelNames
	isStopped func(*effect.Model) bool // by the scope alone
}

// newStopJudge returns nil if a correction does not act on responses.
func newStopJudge(names *registry.ModelNames, stop correction.Correction) *stopJudge {
	if !effect.ActsOnResponses(&stop) {
		return nil
	}
	stop.Covers = nil
	isStopped, err := effect.JudgeModels(&stop)
	if err != nil { // Check reports an invalid correction.
		return nil
	}
	return &stopJudge{names: names, isStopped: isStopped}
}

// withholds reports whether the stop refuses a response with a name.
func (j *stopJudge) withholds(d *detour, name string) bool {
	responders := j.names.ListResponders(d.sent, d.Requested, name)
	return slices.ContainsFunc(responders, func(m effect.Model) bool { return j.isStopped(&m) })
}

// listDetours returns the stop's detours, the latest first. j may be nil.
func (j *stopJudge) listDetours(sightings change.Sightings) (all []detour) {
	if j == nil {
		return nil
	}
	hasLater := map[[2]string]bool{}
	for _, seen := range slices.Backward(sightings) {
		entry := j.names.Catalog[seen.Model]
		if entry == nil {
			continue
		}
		key := [2]string{seen.Model, seen.Version}
		d := detour{Sighting: seen, sent: entry.AtVersion(seen.Version), isLatest: !hasLater[key]}
		hasLater[key] = true
		if j.withholds(&d, seen.Name) && !j.isStopped(&d.sent) {
			all = append(all, d)
		}
	}
	return all
}

// listLatestDetours returns the detours that a stop may cover. The caller must not hold mu.
func (c *Service) listLatestDetours(judge *stopJudge) []detour {
	if judge == nil {
		return nil
	}
	all := core.Read(c.Core, func(*state.State) []detour { return judge.listDetours(c.fleet.Sightings()) })
	return slicesx.Filter(all, func(d detour) bool { return d.isLatest })
}

// refreshResponses brings the totals up to date if they decide which names a new stop covers. The caller holds no lock.
func (c *Service) refreshResponses(stop correction.Correction) {
	if !effect.ActsOnResponses(&stop) {
		return
	}
	_, err := c.registry.NameModels(&stop)
	if err == nil && len(c.listLatestDetours(newStopJudge(c.registry.ModelNames(), stop))) > 0 {
		c.usage.RefreshLatest(refreshTime)
	}
}

// coverNames sets the names that a new stop covers. A scheduled stop covers none, because an alias can move before the
// stop starts. For the same reason, no stop covers a model that is pinned. The caller must not hold mu.
func (c *Service) coverNames(stop *correction.Correction, now time.Time) {
	if stop.StartsAt.After(now) {
		return
	}
	judge := newStopJudge(c.registry.ModelNames(), *stop)
	pins := core.Read(c.Core, func(s *state.State) state.PinsOfAll { return s.ListPinsOfAll(nil, now) })
	for _, d := range c.listLatestDetours(judge) {
		if pin := pins.Find(d.Model); pin != nil && pin.Params.Pin != d.Requested {
			continue
		}
		isWithheld := func(name string) bool { return judge.withholds(&d, name) }
		if len(stop.Covers) < correction.MaxCovers && c.usage.HaveLatestNamed(d.Model, d.Version, isWithheld) {
			addCoveredName(stop, &d)
		}
	}
	slices.SortFunc(stop.Covers, func(a, b correction.CoveredName) int {
		return cmp.Or(cmp.Compare(a.Model, b.Model), cmp.Compare(a.Version, b.Version))
	})
}

// addCoveredName lets a stop cover a detour, unless its exceptions or its expression would spare those requests anyway.
func addCoveredName(stop *correction.Correction, d *detour) {
	alone := *stop
	alone.Covers = []correction.CoveredName{effect.NameToCover(&d.sent, d.Requested)}
	isStopped, err := effect.JudgeModels(&alone)
	if err == nil && isStopped(&d.sent) {
		stop.Covers = append(stop.Covers, alone.Covers...)
	}
}

// warnOfDetours names the models outside a stop's scope whose callers it affects.
func warnOfDetours(names *registry.ModelNames, sightings change.Sightings, stop *correction.Correction) (warnings []api.Warning) {
	if covered := slicesx.Map(stop.ListCoveredModels(), api.Short); len(covered) > 0 {
		warnings = append(warnings, warn(api.WarningNameCovered, "covers",
			"The stop also refuses requests for %s, because the last %d responses all came from the stopped model. "+
				"To serve these callers again, pin another version. To leave a name out, stop with --except model=NAME.",
			words.AndFew(covered, shownLinked), usage.LatestResponses))
	}
	var requested, responded []string
	for _, d := range newStopJudge(names, *stop).listDetours(sightings) {
		if !effect.CoversNameOf(stop, &d.sent) {
			requested = slicesx.AppendUnique(requested, api.Short(d.Model))
			responded = slicesx.AppendUnique(responded, api.Short(d.Name))
		}
	}
	if len(requested) == 0 {
		return warnings
	}
	return append(warnings, warn("responses_withheld", "scope",
		"Requests for %s have been answered by %s. This stop withholds such responses, but the provider still bills them, and previews do not count them.",
		words.AndFew(requested, shownLinked), words.AndFew(responded, shownLinked)))
}

// warnOfUnseenVersion warns of a stop of a hosted model's version that no response has named, although responses name
// others. That is often a typing mistake.
func warnOfUnseenVersion(names *registry.ModelNames, sightings change.Sightings, stop *correction.Correction) []api.Warning {
	judge := newStopJudge(names, *stop)
	if judge == nil || len(stop.Scope.Versions) == 0 || len(judge.listDetours(sightings)) > 0 {
		return nil
	}
	var served []string
	for _, seen := range slices.Backward(sightings) {
		if slices.Contains(stop.Scope.Versions, seen.Name) {
			return nil
		}
		_, isSnapshot := names.FindSnapshot(seen.Model, seen.Name)
		if isSnapshot && seen.Version == "" && slices.Contains(stop.Scope.Models, seen.Model) {
			served = slicesx.AppendUnique(served, api.Short(seen.Name))
		}
	}
	if len(served) == 0 {
		return nil
	}
	return []api.Warning{warn("unknown_version", "scope.versions", "No response has named %s. Callers get %s, which this stop does not cover.",
		words.AndFew(slicesx.Map(stop.Scope.Versions, api.Short), shownLinked), words.AndFew(served, shownLinked))}
}
