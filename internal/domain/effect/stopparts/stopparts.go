// Package stopparts splits a stop into parts and joins them again. A part is the copy for a dependent system, or the
// stop of one version. The package belongs to the evaluator, because parts differ in their exceptions and shares.
package stopparts

import (
	"reflect"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
)

// Narrow returns the part of a stop that covers one version, or one whole model if version is "". It has the stop's
// callers, level and fallback, but no ID, reason or times. The stop must not be of a percentage of callers.
func Narrow(stop *correction.Correction, model, version string) *correction.Correction {
	part := &correction.Correction{
		Kind:         correction.Stop,
		Params:       stop.Params,
		Mode:         stop.Mode,
		Scope:        stop.Scope,
		Except:       stop.Except,
		Fallback:     stop.Fallback,
		Quiet:        stop.Quiet,
		PublicReason: stop.PublicReason,
		Ticket:       stop.Ticket,
		PseudonymKey: stop.PseudonymKey,
	}
	part.Scope.All = false
	part.Scope.Models = []string{model}
	if version != "" {
		part.Scope.Versions = []string{version}
	}
	return part
}

// HasCallersOf reports whether a stop certainly applies to all callers of another, whatever their models are.
func HasCallersOf(wide, narrow *correction.Correction) bool {
	isOfPercentage := wide.Share > 0 && wide.Share < 1
	if isOfPercentage || wide.Except != nil && !reflect.DeepEqual(wide.Except, narrow.Except) {
		return false
	}
	const models = correction.DimModels | correction.DimVersions
	return wide.SelectsOnlyModels() || reflect.DeepEqual(wide.Scope.Without(models), narrow.Scope.Without(models))
}

// ActsAlike reports whether a copy has the same terms as its main stop.
func ActsAlike(part, main *correction.Correction) bool {
	return part.Except == nil && part.Level() == main.Level() && part.Share == main.Share && part.ExpiresAt.Equal(main.ExpiresAt)
}

// LeavesToCopy reports whether a main stop exempts the callers of a copy.
func LeavesToCopy(main, part *correction.Correction) bool {
	for _, except := range main.Except.Alternatives() {
		if slicesx.Overlap(except.Orgs, part.Scope.Orgs) {
			return true
		}
	}
	return false
}

// Join returns a main stop as it acts together with its copies, which stop the organizations that it exempts for them.
func Join(main correction.Correction, isStopped func(org string) bool) correction.Correction {
	main.Except = main.Except.MapAlternatives(func(except correction.Scope) (correction.Scope, bool) {
		if !effect.OnlyOrgs(&except) {
			return except, true
		}
		except.Orgs = slices.DeleteFunc(slices.Clone(except.Orgs), isStopped)
		return except, len(except.Orgs) > 0
	})
	return main
}
