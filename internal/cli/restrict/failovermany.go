package restrict

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// failoverBatch is a failover of several models, each of which gets its own correction.
type failoverBatch struct {
	*command
	client  *term.Client
	options *options
	wait    time.Duration
	common  *term.Draft // what all the corrections share
	moves   []api.FailoverMove
	result  failoverResult
}

// failoverResult is the JSON output of a failover of several models.
type failoverResult struct {
	Corrections []api.Correction   `json:"corrections"`
	Previews    []previewedMove    `json:"previews,omitempty"`
	Skipped     []api.SkippedModel `json:"skipped"`
	Approvals   []api.PendingAct   `json:"approvals,omitempty"`
	Pending     []string           `json:"pending,omitempty"`
	Undo        string             `json:"undo,omitempty"`
}

// previewedMove is a move with its impact.
type previewedMove struct {
	api.FailoverMove
	Preview api.Preview `json:"preview"`
}

// runFailover fails over one model like any other verb, and several models as a batch.
func (c *command) runFailover(cmd *cobra.Command, single *verb, o *options, args []string) error {
	ctx := cmd.Context()
	upstream := cmd.Flags().Lookup("upstream").Value.String()
	configuredOnly := cmd.Flags().Lookup("configured-only").Value.String() == "true"
	if configuredOnly && upstream == "" {
		return term.Misusef(cmd, "The flag --configured-only needs --upstream. Without --upstream or --to, a model only moves to its configured fallback.")
	}
	var batch *failoverBatch
	v := *single
	v.rescope = func(scope *correction.Scope, p term.Params) error {
		if upstream == "" && len(scope.Models) < 2 {
			return single.rescope(scope, p)
		}
		batch = &failoverBatch{command: c, options: o}
		return batch.fetchPlan(ctx, api.FailoverPlanRequest{Upstream: upstream, ConfiguredOnly: configuredOnly}, scope)
	}
	d, err := c.draft(&v, o, args)
	if err != nil {
		return err
	}
	if batch == nil {
		return c.explainFailoverError(ctx, c.runDraft(cmd, &v, o, d), d.Scope.Models)
	}
	batch.common = d
	switch {
	case len(batch.moves) == 0:
		return batch.finish(nil)
	case o.preview:
		return batch.previewMoves(cmd)
	case c.asks(d, o.yes) && !batch.confirmMoves(ctx):
		return c.reportCanceled()
	}
	return batch.applyMoves(ctx)
}

// fetchPlan asks the control plane where each model goes, and puts all the models into the scope.
func (b *failoverBatch) fetchPlan(ctx context.Context, request api.FailoverPlanRequest, scope *correction.Scope) (err error) {
	b.client, b.wait, err = b.Waiter(b.options.wait)
	if err != nil {
		return err
	}
	request.Models = scope.Models
	request.To = b.options.texts.Fallback
	plan, err := term.Do(ctx, b.client, ops.Send(ops.PlanFailover, request))
	b.moves = plan.Moves
	b.result.Skipped = plan.Skipped
	scope.Models = slicesx.Map(plan.Moves, func(move api.FailoverMove) string { return move.Model })
	for _, skipped := range plan.Skipped {
		scope.Models = append(scope.Models, skipped.Model)
	}
	return err
}

// draftMove returns the correction for one model.
func (b *failoverBatch) draftMove(move api.FailoverMove) *term.Draft {
	d := *b.common
	d.Scope.Models = []string{move.Model}
	d.Fallback = move.Fallback
	return &d
}

// skipIfRefused notes that the control plane has refused one model's move. It returns any other error.
func (b *failoverBatch) skipIfRefused(move api.FailoverMove, err error) error {
	problem, ok := errors.AsType[*term.Problem](err)
	if !ok || term.ExitCode(err) != term.ExitUsage && problem.Status != http.StatusConflict {
		return err
	}
	b.result.Skipped = append(b.result.Skipped, api.SkippedModel{Model: move.Model, Why: problem.Detail})
	return nil
}

// previewMoves prints the impact of each move.
func (b *failoverBatch) previewMoves(cmd *cobra.Command) error {
	for _, move := range b.moves {
		d := b.draftMove(move)
		previewed := previewedMove{FailoverMove: move}
		var err error
		if b.Output == "json" {
			request := term.SendDraft(ops.PreviewCorrection, d).WithFlag("break_glass", b.options.glass)
			previewed.Preview, err = term.Do(cmd.Context(), b.client, request)
		} else {
			err = b.preview(cmd, b.client, d, b.options.glass)
			b.Printf("\n")
		}
		if err == nil {
			b.result.Previews = append(b.result.Previews, previewed)
		} else if b.skipIfRefused(move, err) != nil {
			return err
		}
	}
	return b.finish(nil)
}

// confirmMoves shows all moves, and asks once. A preview that fails does not stand in the way.
func (b *failoverBatch) confirmMoves(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	b.Eprintf("You are about to fail over:\n")
	for _, move := range b.moves {
		b.Eprintf("  %s\n", move.Says)
		preview, _ := fetchPreview(ctx, b.client, b.draftMove(move))
		if refusals := preview.CountRefusals(); refusals != nil && refusals.Requests > 0 {
			b.Eprintf("    %s\n", describeRefusals(&preview))
		}
		for _, w := range preview.Warnings {
			b.Eprintf("    %s %s\n", term.Warning, term.Prose(term.Tidy(w.Detail)))
		}
	}
	for _, skipped := range b.result.Skipped {
		b.Eprintf("This skips %s: %s\n", skipped.Model, skipped.Why)
	}
	return b.Confirm("Continue?")
}

// applyMoves creates all corrections before it waits for any, so that a slow gateway delays no model.
func (b *failoverBatch) applyMoves(ctx context.Context) error {
	sent := time.Now()
	var failure error
	for _, move := range b.moves {
		failure = b.applyMove(ctx, move)
		if failure != nil {
			break
		}
	}
	if failure != nil && len(b.result.Corrections)+len(b.result.Approvals) == 0 {
		return failure
	}
	if len(b.result.Approvals) > 0 {
		failure = cmp.Or(failure, term.Exits(term.ExitRefused, "a failover needs approval"))
	}
	for i := range b.result.Corrections {
		failure = cmp.Or(failure, b.awaitGateways(ctx, &b.result.Corrections[i], sent))
	}
	if b.Output != "json" && len(b.result.Corrections) > 0 && b.findRemainingMove() == nil {
		b.SuggestRestoration(ctx, b.client, &b.result.Corrections[0])
		b.Next(ctx, b.common.Incident)
	}
	return b.finish(failure)
}

// applyMove creates one model's correction. It returns an error only if the other models would get it too.
func (b *failoverBatch) applyMove(ctx context.Context, move api.FailoverMove) error {
	o := *b.options
	if o.idempotency != "" {
		o.idempotency += "-" + move.Model
	}
	made, err := term.Do(ctx, b.client, o.makeRequest(b.draftMove(move)))
	if !b.common.AcceptOlder && b.AcceptsSubstitute(err, o.yes) {
		b.common.AcceptOlder = true
		return b.applyMove(ctx, move)
	}
	waiting, needsApproval := errors.AsType[*apiclient.Waiting](err)
	switch {
	case needsApproval:
		b.result.Approvals = append(b.result.Approvals, waiting.Approval)
		why := "Its failover is waiting for approval request " + waiting.Approval.ID + "."
		b.result.Skipped = append(b.result.Skipped, api.SkippedModel{Model: move.Model, Why: why})
	case err != nil:
		return b.skipIfRefused(move, err)
	default:
		b.result.Corrections = append(b.result.Corrections, made)
	}
	return nil
}

// awaitGateways waits until a new correction is enforced. It prints the result, or else updates made for the JSON.
func (b *failoverBatch) awaitGateways(ctx context.Context, made *api.Correction, sent time.Time) error {
	if b.Output != "json" {
		outcome := term.Outcome{What: made.Title(), Warn: made.Warnings, Named: made.Named, Instead: made.Instead}
		outcome.Result = words.Join(" ", describeApplied(made, true), describeDependents(made))
		return b.settleApplied(ctx, b.client, made, sent, b.wait, outcome)
	}
	enforced, pending, err := term.AwaitCorrection(ctx, b.client, made.ID, sent.Add(b.wait))
	if err != nil {
		return term.Uncertain(err, "")
	}
	enforced.Warnings = made.Warnings
	*made = enforced
	b.result.Pending = slicesx.SortUnique(slices.Concat(b.result.Pending, pending))
	if term.FallsShort(&made.Effect, pending, b.wait) {
		return term.NotEnforced(&made.Effect)
	}
	return nil
}

// finish prints the skipped models and the command that ends all failovers. It returns the command's error.
func (b *failoverBatch) finish(failure error) error {
	ids := slicesx.Map(b.result.Corrections, func(v api.Correction) string { return v.ID })
	for _, skipped := range b.result.Skipped {
		if skipped.Failover != "" {
			ids = slicesx.AppendUnique(ids, skipped.Failover)
		}
	}
	if len(ids)+len(b.result.Previews) == 0 {
		failure = cmp.Or(failure, term.Exits(term.ExitFailed, "no model can fail over"))
	}
	var lift *words.Action
	if len(ids) > 0 && !b.options.preview {
		lift = words.Lift.On(ids[0], ids[1:]...)
	}
	if b.Output == "json" {
		b.result.Undo = lift.Command()
		return cmp.Or(b.JSON(b.result), failure)
	}
	for _, skipped := range b.result.Skipped {
		b.Printf("Skipped %s: %s\n", skipped.Model, skipped.Why)
	}
	if len(b.result.Corrections)+len(b.result.Previews) == 0 {
		b.Printf("Nothing has changed.\n")
	}
	switch {
	case lift == nil:
	case len(ids) == len(b.result.Corrections):
		b.PrintUndo(lift)
	default: // The lift would also end earlier failovers, so it is no undo.
		b.PrintHint("To end all of these failovers: %s", lift)
	}
	if !b.options.preview {
		b.PrintNext(b.findRemainingMove())
	}
	return failure
}

// findRemainingMove returns the recommended failover of the first skipped model whose callers still get errors, or nil.
func (b *failoverBatch) findRemainingMove() *words.Action {
	for _, skipped := range b.result.Skipped {
		if skipped.Action != nil {
			return skipped.Action.OptionalFlag("incident", b.common.Incident)
		}
	}
	return nil
}
