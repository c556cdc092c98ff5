package restrict

import (
	"cmp"
	"context"
	"fmt"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// copyReplacedLimit gives a draft the scope of the limit that it replaces, and the options that the operator has not set.
func copyReplacedLimit(ctx context.Context, cl *term.Client, d *term.Draft) error {
	replaced, err := term.Do(ctx, cl, ops.Call(ops.GetCorrection, d.InsteadOf))
	if err != nil {
		return err
	}
	if replaced.CurrentStatus.Ended() {
		hint := words.Command("corrections", "list", "--kind", "rate")
		return term.WithHint(fmt.Errorf("limit %s has ended or was already replaced, so pass the ID of the active limit to --instead-of", replaced.ID), term.Textf("%s", hint))
	}
	old := api.NewCorrectionFrom(replaced.Correction)
	d.Scope = old.Scope
	d.Except = cmp.Or(d.Except, old.Except)
	d.Mode = cmp.Or(d.Mode, old.Mode)
	d.Share = cmp.Or(d.Share, old.Share)
	d.Fallback = cmp.Or(d.Fallback, old.Fallback)
	d.PublicReason = cmp.Or(d.PublicReason, old.PublicReason)
	d.NoReminder = d.NoReminder || old.NoReminder && d.ReviewIn == 0
	if d.For == 0 {
		d.ExpiresAt = old.ExpiresAt
	}
	for name, value := range map[string]string{"per": old.Params.Per, "on_exceed": old.Params.OnExceed} {
		if d.Params[name] == nil && value != "" {
			d.Params[name] = value
		}
	}
	return nil
}
