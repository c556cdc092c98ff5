package preview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// CheckVersion returns an error for a pin to a version that none of the model's gateways has, because the pin
// would refuse every request. It accepts a snapshot that is known to exist, and any version while no connected gateway
// serves the model.
func (c *Service) CheckVersion(cor *correction.Correction) error {
	if cor.Params.Pin == "" || cor.Params.Observed || c.PinsKnownSnapshot(cor) {
		return nil
	}
	return core.Read(c.Core, func(s *state.State) error {
		live := c.registry.Live()
		for _, m := range cor.Scope.Models {
			var have []string
			isServed := false
			for _, p := range live {
				have, isServed = append(have, p.VersionsOf(m)...), isServed || slices.Contains(p.Models, m)
			}
			slices.Sort(have)
			if have = slices.Compact(have); !isServed && len(have) == 0 || slices.Contains(have, cor.Params.Pin) {
				continue
			}
			advice := c.adviseOnUnknownVersion(s, m, cor.Params.Pin)
			p := api.NewProblem("unknown_version", fmt.Sprintf("No gateway has version %s of %s, so pinning it would refuse every request. %s", strconv.Quote(api.Short(cor.Params.Pin)), m, advice))
			p.Detail = cmp.Or(describeAwaitedGateways(live, "version "+strconv.Quote(api.Short(cor.Params.Pin))+" of "+m), p.Detail)
			p.Field, p.Allowed, p.Hint = "params.pin", have, "To pin the version anyway, add --unknown-version (unknown_version=accept in the API)."
			return p
		}
		return nil
	})
}

// adviseOnUnknownVersion returns sentences that say how a version that no gateway has can be pinned.
func (c *Service) adviseOnUnknownVersion(s *state.State, model, version string) string {
	names := c.registry.ModelNamesLocked()
	configure := words.Capital(names.ExplainConfiguring(model, version))
	switch {
	case names.CanSelectSnapshot(model, version):
		return "No response or eval has shown that the provider has this snapshot. Check the name, or test it with an eval first. " + configure
	case names.IsDatedSnapshot(model, version):
		return configure
	case len(names.Models[model].Versions) == 0:
		return cmp.Or(c.registry.SuggestRollback(s, model), "Check the name. "+configure)
	}
	return cmp.Or(c.registry.SuggestRollback(s, model), registry.DescribeVersions(c.registry.Live(), model))
}

// PinsKnownSnapshot reports whether a correction pins one model to a dated snapshot that is not configured, and a
// response has shown that the provider has it. The caller must not hold mu.
func (c *Service) PinsKnownSnapshot(cor *correction.Correction) bool {
	if cor.Params.Pin == "" || len(cor.Scope.Models) != 1 {
		return false
	}
	model := cor.Scope.Models[0]
	version := cor.Params.Pin
	isTested := func(v *evaluation.VersionResult) bool { return v.HasName(version) }
	isRolledBackTo := func(r *state.Record) bool {
		return r.Params.Observed && r.Params.Pin == version && slices.Contains(r.Scope.Models, model)
	}
	return core.Read(c.Core, func(s *state.State) bool {
		if !c.registry.ModelNamesLocked().CanSelectSnapshot(model, version) {
			return false
		}
		return c.fleet.HasResponded(model, version) || slices.ContainsFunc(s.ListVersionResults(model), isTested) || slices.ContainsFunc(s.Unended, isRolledBackTo)
	})
}

// warnOfOtherSellers names the entries that a pin to an unconfigured snapshot covers, although their providers may have
// other IDs for it. A rollback has tested those.
func warnOfOtherSellers(names *registry.ModelNames, cor *correction.Correction) (warnings []api.Warning) {
	if !cor.Params.Observed || cor.RollsBack != "" {
		return nil
	}
	for _, m := range names.Catalog.Sorted() {
		_, isConfigured := names.Catalog.Pinned(m, cor.Params.Pin)
		if m.Name != m.Base && !m.Tuned && !isConfigured && slices.Contains(cor.Scope.Models, m.Base) {
			detail := "The pin also covers " + m.Name + ", whose requests may fail. " + words.Capital(names.ExplainConfiguring(m.Name, cor.Params.Pin))
			warnings = append(warnings, api.Warning{Code: "unknown_version", Field: "params.pin", Detail: detail})
		}
	}
	return warnings
}

// besidePins warns about what happens to calls that two pins apply to.
func besidePins(s *state.State, cor *correction.Correction, now time.Time) (out []api.Warning) {
	for _, r := range fleet.OtherPins(s, cor, now) {
		if len(out) == 20 {
			return append(out, api.Warning{Code: "other_pin", Field: "params.pin", Detail: "More corrections pin the same models to other versions. To list them, run: andon corrections"})
		}
		says := fmt.Sprintf("Correction %s pins %s to version %s. Callers that match both pins get version %s, because the newer pin applies.", r.ID, strings.Join(r.Scope.Models, ", "), r.Params.Pin, cor.Params.Pin)
		if r.ReachesByClaim() || cor.ReachesByClaim() {
			says = fmt.Sprintf("Correction %s pins %s to version %s. Callers that match both pins are refused, because they could otherwise choose a version by naming a user, use case or tool. Scope the pin by organization, API key or tier, or lift %s.",
				r.ID, strings.Join(r.Scope.Models, ", "), r.Params.Pin, r.ID)
		}
		out = append(out, api.Warning{Code: "other_pin", Field: "params.pin", Detail: says})
	}
	return out
}

// warnOfUntestedPin warns of a pin that gives an untested version to the callers of a stopped version.
func warnOfUntestedPin(s *state.State, pin *correction.Correction, model string) []api.Warning {
	stopsVersion := func(r *state.Record) bool {
		return effect.WithdrawsModels(&r.Correction) && r.StopsModel(model) && len(r.Scope.Versions) > 0 && s.RestrictedIncidents(r.ID) == nil
	}
	isTested := func(v *evaluation.VersionResult) bool { return v.HasName(pin.Params.Pin) }
	if pin.RollsBack != "" || !slices.ContainsFunc(s.Unended, stopsVersion) || slices.ContainsFunc(s.ListVersionResults(model), isTested) {
		return nil
	}
	detail := "No eval has tested " + pin.Params.Pin + ", so it may have the same problem as the stopped version of " + model + "."
	return []api.Warning{{Code: "untested_model", Field: "params.pin", Detail: detail}}
}

// warnOfFaultyPin warns of a pin to a faulty or untested version. It gives the eval's result only if no marking hides that.
func warnOfFaultyPin(s *state.State, cor *correction.Correction) (warnings []api.Warning) {
	if cor.Params.Pin == "" {
		return nil
	}
	for _, model := range cor.Scope.Models {
		exposure := fleet.Exposure{Fault: s.FindFault(model, cor.Params.Pin, nil)}
		if exposure.Fault == nil {
			warnings = append(warnings, warnOfUntestedPin(s, cor, model)...)
			continue
		}
		reason := "is not cleared for use"
		if exposure.IsVisibleTo(s, incident.Reader{ID: "anyone"}) {
			reason = exposure.Fault.Describe()
		}
		detail := "The pinned version " + cor.Params.Pin + " " + reason + ". Pin another version."
		warnings = append(warnings, api.Warning{Code: "untested_model", Field: "params.pin", Detail: detail})
	}
	return warnings
}

// ReplacedWarnings describes what a new pin, failover or spend limit has replaced. The caller must not hold mu.
func (c *Service) ReplacedWarnings(id string) (out []api.Warning) {
	return core.Read(c.Core, func(s *state.State) (out []api.Warning) {
		pin := s.Correction(id)
		if pin == nil || !pin.Replaced {
			return nil
		}
		for _, r := range s.UnendedOr(func(e state.End) bool { return e.Entry >= pin.History[0].Entry }) {
			if r.IsSpendLimit() && r.ReplacedBy() == id {
				out = append(out, api.Warning{Code: "replaced", Field: "instead_of", Detail: "This limit replaces " + r.ID + " and keeps what that has counted. The earlier limit does not return when you lift this one."})
			}
			if r.IsFailover() && r.With == "" && r.ReplacedBy() == id {
				out = append(out, warnOfReplacedFailover(r))
			}
			if r.Params.Pin != "" && r.ReplacedBy() == id {
				out = append(out, api.Warning{Code: "replaced", Field: "params.pin", Detail: fmt.Sprintf("This pin replaces correction %s, which pinned version %s. The earlier pin does not return when you lift this one.", r.ID, r.Params.Pin)})
			}
		}
		return out
	})
}

// versionWarnings warns about versions that no model has and that match no known one
// clearly. The correction would look effective.
func versionWarnings(n *registry.ModelNames, cor *correction.Correction) (out []api.Warning) {
	check := func(field string, s *correction.Scope) {
		models := s.Models
		if len(models) == 0 {
			models = cor.Scope.Models
		}
		if len(models) == 0 {
			models = slices.Sorted(maps.Keys(n.Models))
		}
		var have []string
		for _, m := range models {
			have = append(have, slices.Collect(maps.Values(n.Models[m].Versions))...)
		}
		slices.Sort(have)
		have = slices.Compact(have)
		for i, v := range s.Versions {
			if len(have) > 0 && len(n.VersionMeant(s, &cor.Scope, v)) == 0 {
				out = append(out, api.Warning{Code: "unknown_version", Field: fmt.Sprintf("%s.versions[%d]", field, i), Detail: fmt.Sprintf("No model has a version %q, so no requests match it. Available versions: %s.", api.Short(v), words.Few(slicesx.Map(have, api.Short), shownLinked))})
			}
		}
	}
	check("scope", &cor.Scope)
	for at, s := range cor.Except.Alternatives() {
		check("except"+at, s)
	}
	return append(out, warnOfOtherSellers(n, cor)...)
}
