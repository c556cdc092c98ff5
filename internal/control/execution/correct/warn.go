package correct

import (
	"context"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/ops"
)

// applied says how a correction was applied. It is zero for one that does not exist yet.
type applied struct {
	id     string
	held   []string // the stops that give dependent systems their fallback
	unheld bool     // the hold-down was overridden
}

// warnings returns all warnings about a correction, before or after it was applied. v is its impact; with
// nil, gateways are asked if that is needed. op may be nil, see Prepare. The caller must not hold mu.
func (c *Service) warnings(ctx context.Context, op *state.Operator, cor *correction.Correction, v *api.Preview, as applied) []api.Warning {
	out := append(c.preview.Warnings(cor), c.registry.WarnOfAbsentModels(cor.Scope.Models)...)
	names := c.registry.ModelNames()
	c.View(func(s *state.State) {
		out = append(out, callers.HoldWarnings(c.Core, names, s, cor, as.held, as.unheld, c.EarliestNow())...)
		out = append(out, s.Leaks.Warnings(cor.Scope.Models)...)
	})
	out = append(out, c.preview.BesideOthers(cor, as.id)...)
	out = append(out, c.preview.WarnOfScripts(ctx, cor, as.id)...)
	out = append(out, c.preview.WarnOfUnseenModels(ctx, cor)...)
	if v == nil {
		out = append(out, c.preview.RecordedWarnings(ctx, *cor)...)
	} else {
		out = slices.Concat(out, v.Warnings, preview.ReachesNobody(cor, v), preview.UnofferedTools(cor, v), c.preview.WarnOfUnofferedNames(ctx, cor))
	}
	preview.ExplainUnofferedTools(out)
	if op != nil && op.MayCall(ops.ListAgentSessions.Spec) == nil {
		c.preview.ExplainUnknownSessions(cor, out)
	}
	if op != nil && op.MayCall(ops.CreateCorrection.Spec) != nil { // Otherwise any reader could guess system prompts piece by piece.
		out = without(out, "text_not_found")
	}
	if cor.IsSpendLimit() && (op == nil || op.MayCall(ops.GetUsage.Spec) == nil) {
		out = append(out, c.WarnOfEarlierSpend(ctx, cor)...)
	}
	if op != nil {
		out = append(out, c.RestrictedAgain(ctx, op, cor, as.id)...)
	}
	return api.SortFindings(append(out, c.duplicateWarnings(*cor, as.id)...))
}

// listCurrentNotes returns the notes about an active correction. whole includes its dependent systems.
func (c *Service) listCurrentNotes(ctx context.Context, op *state.Operator, id string, whole correction.Correction) []api.Warning {
	v, err := c.fleet.ShowCorrection(op, id)
	if err != nil {
		return nil
	}
	out := c.warnings(ctx, op, &whole, nil, applied{id: id, held: v.Held})
	if len(v.Held) == 0 { // no dependent system has got its fallback first
		return without(out, "hold_down")
	}
	return out
}

// addNewNotes appends the notes whose texts are not among the known ones.
func addNewNotes(known, more []api.Warning) []api.Warning {
	for _, note := range more {
		if !slices.ContainsFunc(known, func(other api.Warning) bool { return other.Detail == note.Detail }) {
			known = append(known, note)
		}
	}
	return known
}

// without removes the warnings that have a code.
func without(all []api.Warning, code string) []api.Warning {
	return slices.DeleteFunc(all, func(w api.Warning) bool { return w.Code == code })
}
