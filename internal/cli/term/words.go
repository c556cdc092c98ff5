package term

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// Words describes a correction: what it does, and what it applies to.
func Words(v *correction.Correction) string { return v.Title() }

// DescribeEffect states the effect of a draft, without any secret that was given as the ID of an API key.
func (d *Draft) DescribeEffect(preview *api.Preview) correction.Wording {
	var v correction.Correction
	data, err := json.Marshal(d)
	if err == nil {
		err = json.Unmarshal(data, &v) // parameters of a newer control plane are ignored
	}
	if err != nil {
		v = correction.Correction{Kind: d.Kind + " (invalid parameters)", Scope: d.Scope}
	}
	w := v.DescribeInContext(preview.ListSize, preview.Context)
	return correction.Wording{Title: order.HideSecrets(w.Title), Imperative: order.HideSecrets(w.Imperative), Result: order.HideSecrets(w.Result)}
}

// Took says how many gateways have an accepted change. The text makes clear
// if it is only a shadow, or has not begun yet.
func (c *Command) Took(v *api.Correction, latency string) string {
	synced := slicesx.Count(v.Effect.Points, func(p api.PointEffect) bool { return p.State == "synced" })
	limited := slicesx.Count(v.Effect.Points, isLimited)
	gateways := fmt.Sprintf("%d of %d gateways%s", synced+limited, len(v.Effect.Points), latency)
	switch {
	case v.CurrentStatus.Scheduled():
		return "Sent to " + gateways + ". The correction starts " + words.Until(v.StartsAt, c.Now()) + "."
	case synced+limited == 0:
		return "No gateway has confirmed the change yet."
	case v.CurrentStatus.Ended():
		return "Removed from " + gateways + "."
	case v.Mode == correction.Shadow:
		return "Started counting on " + gateways + ". Shadow mode does not refuse or change any request."
	case v.CurrentStatus.Phase == api.PhaseSuspended:
		return "Updated on " + gateways + ". The correction is suspended while access is being restored."
	case limited > 0 && len(v.Effect.OpenGaps()) == 0:
		return "Enforced on " + gateways + ", but more strictly than you asked."
	case limited > 0:
		return fmt.Sprintf("Fully enforced on %d of %d gateways.", synced, len(v.Effect.Points))
	}
	return "Enforced on " + gateways + "."
}

// Meant explains names in a scope that are versions or fine-tunes of a model.
func Meant(named []api.NamedModel) (out []string) {
	for _, n := range named {
		what := n.Name + " is another name for model " + n.Model
		switch {
		case n.Linked && n.Version != "":
			what = n.Name + " is included, because it serves a snapshot or a fine-tune of " + n.Model
		case n.Linked:
			what = n.Name + " is included, because it serves the same model as " + n.Model
		case strings.HasPrefix(n.Version, "ft:"):
			what = n.Name + " is a fine-tune of " + n.Model
		case n.Version != "" && n.Version != n.Name:
			what = n.Name + " is version " + n.Version + " of " + n.Model
		case n.Version != "":
			what = n.Name + " is a version of " + n.Model
		}
		out = append(out, what+".")
	}
	return out
}

// Fallen lists the refused models that are answered by a fallback, each as "sim-large get
// sim-small instead", with the corrections that refuse these calls all the same.
func Fallen(instead []api.Instead) (out []string) {
	for _, i := range instead {
		if i.By == "" {
			continue
		}
		text := i.Model + " get " + i.By
		if len(i.Versions) > 0 {
			text = "version " + strings.Join(i.Versions, " or ") + " of " + text
		}
		if len(i.APIs) > 0 {
			text += " on the " + strings.Join(i.APIs, " and ") + " API"
		}
		if i.FallbackOf != "" {
			text += " (the fallback of " + i.FallbackOf + ")"
		}
		if text += " instead"; i.But != "" {
			text += ", but " + i.But
		}
		out = append(out, text)
	}
	return out
}

func (cl *Client) models(ctx context.Context) ([]api.Model, error) {
	list, err := Do(ctx, cl, ops.Call(ops.ListModels))
	return list.Models, err
}

// UnknownModels warns about models that no gateway serves. The command is valid anyway, since a model
// may have been removed.
func (c *Command) UnknownModels(ctx context.Context, names []string) {
	if len(names) == 0 {
		return
	}
	served, err := c.asked.models(ctx)
	if err != nil || len(served) == 0 {
		return // the command is valid; this only adds a warning
	}
	for _, n := range names {
		if !slices.ContainsFunc(served, func(m api.Model) bool { return m.Name == n || slices.Contains(m.Aliases, n) || m.Versions[n] != "" }) {
			c.PrintWarning("No gateway serves a model named %q. To check the name, run: %s", n, words.ListModels.With())
		}
	}
}

// Fallbacks is Fallen for a new correction. A control plane of the first release does not say what callers get
// instead, so then it loads the models. It ignores errors, since the stop is valid anyway.
func (c *Command) Fallbacks(ctx context.Context, cl *Client, d *Draft, instead []api.Instead) []string {
	if len(instead) > 0 || d.Kind != correction.Stop || d.Fallback != "" || d.Mode == correction.Shadow {
		return Fallen(instead)
	}
	models, _ := cl.models(ctx)
	known := effect.Snapshot{Models: effect.Catalog{}}
	for _, m := range models {
		known.Models[m.Name] = &effect.Model{Name: m.Name, Base: m.Name, Fallback: m.Fallback}
	}
	level, _ := d.Params["level"].(string)
	forecast := known.ForecastRefused(&correction.Correction{Kind: d.Kind, Params: correction.Params{Level: cmp.Or(level, "L3")}, Scope: d.Scope, Except: d.Except})
	for _, m := range known.Models.Sorted() {
		instead = append(instead, api.Instead{Model: m.Name, By: forecast.Impact(*m).Usual})
	}
	return Fallen(instead)
}

// UnlessRefused follows a statement about a fallback that does not consider corrections for single callers.
const UnlessRefused = ", unless another correction refuses them"

// Remaining prints other corrections that still apply where one was lifted: a model with two stops
// is not back when one of them ends.
func (c *Command) Remaining(ctx context.Context, cl *Client, lifted []api.Correction) {
	if c.Output == "json" {
		return
	}
	cs, err := cl.Corrections(ctx, false, "")
	if err != nil {
		return // the lift is valid; this only adds information
	}
	const most = 8
	more := 0
	var active []api.Correction // of those that are printed
	for _, v := range cs.Corrections {
		if v.CurrentStatus.Ended() || v.Mode == correction.Shadow || !slices.ContainsFunc(lifted, func(l api.Correction) bool { return staysRelevant(&v, &l) }) ||
			slices.ContainsFunc(lifted, func(l api.Correction) bool { return v.ID == l.ID || v.With == l.ID }) { // in a preview, nothing is lifted yet
			continue
		}
		if more++; more <= most {
			how := "Still active"
			if v.CurrentStatus.Scheduled() {
				how = "Still scheduled"
			} else if v.CurrentStatus.Phase == api.PhaseSuspended || v.BackTo() == correction.BackCapped {
				how = "Suspended"
			} else {
				active = append(active, v)
			}
			c.Printf("%s in the same scope: %s  %s\n", how, v.ID, v.Title())
		}
	}
	if more > most {
		c.Printf("To see the other %d corrections, run: %s\n", more-most, words.ListCorrections.With())
	}
	for _, v := range active {
		if !effect.OffersFallback(&v.Correction) {
			continue
		}
		full, err := Do(ctx, cl, ops.Call(ops.GetCorrection, v.ID))
		if err != nil {
			continue
		}
		served := slices.DeleteFunc(full.Instead, func(i api.Instead) bool { return len(i.RefusedBy) > 0 && i.RefusedBy[0].All })
		for _, text := range Fallen(served) {
			c.Printf("Because of correction %s, callers of %s.\n", v.ID, text)
		}
	}
}

// staysRelevant reports whether a correction still matters to those who have lifted another one. A failover only decides
// which model serves, so it matters only after a stop or a pin.
func staysRelevant(still, lifted *api.Correction) bool {
	if still.IsFailover() && lifted.Kind != correction.Stop && lifted.Params.Pin == "" {
		return false
	}
	return covers(&still.Scope, &lifted.Scope)
}

// covers reports whether a correction in force still applies where a lifted one did: it has no
// condition that the other did not have, except perhaps a model. One that blocks a single user, for
// example, does not keep a model from returning.
func covers(still, lifted *correction.Scope) bool {
	if still.When != "" {
		return false
	}
	for d := range correction.AllDims.Each() {
		a, b := *still.Values(d), *lifted.Values(d)
		if len(a) == 0 || d == correction.DimModels && len(b) == 0 {
			continue
		}
		if !slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) }) {
			return false
		}
	}
	return true
}

// Action returns the action of an order.Decision for people. Gateways report every change of a
// call as clamped, including pins, removed tools and redactions.
func Action(action string) string {
	if action == order.ActionClamped {
		return order.OutcomeChanged
	}
	return action
}
