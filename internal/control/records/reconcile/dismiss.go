package reconcile

import (
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// dismissRestore ends the warning about the latest restore. It changes nothing else.
func (c *Service) dismissRestore(cl *core.Call, b api.RestoreDismissal) (ops.None, error) {
	if err := api.ReasonFits(b.Reason); err != nil {
		return ops.None{}, err
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		list, err := c.listRecovered(cl)
		switch {
		case err != nil:
			return nil, err
		case list.RestoredAt.IsZero():
			return nil, api.NewProblem("not_dismissible", "There is no warning to dismiss, because Andon was not restored from a backup.")
		case b.RestoredAt.IsZero():
			return nil, api.BadField("restored_at", "The time of the restore is required. Copy it from the list of recovered changes.")
		case !b.RestoredAt.Equal(list.RestoredAt):
			return nil, api.NewProblem("not_dismissible", "The current warning is about another restore than the one that you have checked. Read it first: "+words.Command("status"))
		case list.Dismissed:
			return nil, nil
		}
		if err := checkDismissible(&list); err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: entry.TypeRestoreDismissed, Body: b}}, nil
	})
	return ops.None{}, err
}

// checkDismissible returns an error if the consequences of a restore are not known yet, or still need an operator.
func checkDismissible(list *api.RecoveredList) error {
	why := describeOpenWork(list)
	switch {
	case why != "":
	case len(list.Awaited) > 0:
		why = words.Awaited(list.Awaited)
	case list.Heard == HeardSome:
		why = "A gateway has not reported its state, and may enforce corrections that the backup lacks. Check it with: " + words.ListGateways.With().Command()
	default:
		return nil
	}
	return api.NewProblem("not_dismissible", "The warning about the restored backup cannot be dismissed yet. "+why)
}

// describeOpenWork says what a restore has left for an operator to do, or returns "". Such work also brings a dismissed
// warning back, because a gateway that the backup does not know can connect at any time.
func describeOpenWork(list *api.RecoveredList) string {
	switch {
	case len(list.Kept) > 0:
		return "Gateway " + list.Kept[0].Gateway + " enforces corrections that the control plane has not recovered yet. If this persists, check the control plane's log."
	case len(list.Recovered) > 0:
		return "Keep or undo each recovered change first. To list them, run: " + words.Adopt.With().Command()
	case len(list.AccessLeft) > 0:
		return "The restore gave revoked access back to " + strings.Join(list.AccessLeft, ", ") + ". Add another administrator, and then revoke that access again."
	}
	return ""
}
