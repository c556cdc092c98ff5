// Package rollback undoes a change that Andon has detected: a model's version with a pin, and a system prompt with
// instructions. These are ordinary corrections, so the usual approval rules apply, and a lift ends them.
//
// Guarantees:
//   - A rollback applies all of its corrections or none.
//   - A version is pinned only after the provider has named it in the response to a test request.
//   - The lines of a system prompt reach the ledger only if the operator confirms the preview that showed them.
//   - An instruction covers only senders whose own prompts had exactly its lines. A sender is an API key, or the
//     requests without a key of one organization.
package rollback

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/probes"
	"andon/internal/control/monitoring/changes"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/transcripts"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	changes     *changes.Service
	correct     *correct.Service
	fleet       *fleet.Service
	registry    *registry.Service
	probes      *probes.Service
	transcripts *transcripts.Service
}

// New returns the service.
func New(
	c *core.Core,
	changes *changes.Service,
	correct *correct.Service,
	fleet *fleet.Service,
	registry *registry.Service,
	probes *probes.Service,
	transcripts *transcripts.Service,
) *Service {
	return &Service{Core: c, changes: changes, correct: correct, fleet: fleet, registry: registry, probes: probes, transcripts: transcripts}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.HandleBody(ops.PreviewRollback, c.previewRollback),
		core.HandleBody(ops.CreateRollback, c.createRollback),
	}}
}

// proposal is a rollback that has not been applied yet.
type proposal struct {
	api.RollbackPreview
	request api.NewRollback
	trace   change.Trace
}

func (p *proposal) buildCorrection(step api.RollbackStep) correction.Correction {
	return correction.Correction{
		Kind:      correction.Capability,
		Params:    step.Params,
		Scope:     step.Scope,
		Reason:    p.request.Reason,
		Incident:  p.request.Incident,
		RollsBack: p.trace.ID,
	}
}

func (c *Service) previewRollback(cl *core.Call, request api.NewRollback) (api.RollbackPreview, error) {
	p, err := c.propose(cl, request)
	if err != nil {
		return api.RollbackPreview{}, err
	}
	for i, step := range p.Steps {
		prepared, err := c.correct.Prepare(cl.R.Context(), cl.Op, p.buildCorrection(step), correct.PrepareOptions{Warnings: true})
		if err != nil {
			return api.RollbackPreview{}, err
		}
		p.Steps[i].Says = core.Read(c.Core, func(s *state.State) string {
			return prepared.Correction.DescribeInContext(correction.ListSize{}, s.FindContext(&prepared.Correction)).Imperative
		})
		for _, warning := range prepared.Warnings {
			if !slices.Contains(p.Warnings, warning) {
				p.Warnings = append(p.Warnings, warning)
			}
		}
	}
	p.Command = c.Try(cl.R.Context(), cl.Op, func(ctx context.Context) error {
		_, err := c.applyProposal(ctx, cl.Op, p)
		return err
	})
	return p.RollbackPreview, nil
}

func (c *Service) createRollback(cl *core.Call, request api.NewRollback) (api.Rollback, error) {
	p, err := c.propose(cl, request)
	if err != nil {
		return api.Rollback{}, err
	}
	switch request.Confirm {
	case p.Confirm:
	case "":
		return api.Rollback{}, api.BadField("confirm", "The lines of a rollback stay in the audit log, so you have to check them first. "+
			"Get a preview, and send its field confirm.")
	default:
		return api.Rollback{}, api.BadField("confirm", "The lines or the callers are no longer those of your preview. Check them again.")
	}
	ids, err := c.applyProposal(cl.R.Context(), cl.Op, p)
	if err != nil {
		return api.Rollback{}, err
	}
	result := api.Rollback{Change: p.Change, Notes: p.Notes}
	for _, id := range ids {
		c.correct.MeasureShare(id)
		shown, err := c.fleet.ShowCorrection(cl.Op, id)
		if err != nil {
			return api.Rollback{}, err
		}
		result.Corrections = append(result.Corrections, shown)
	}
	if err := c.saveAffected(cl, p); err != nil {
		result.Notes = append(result.Notes, "The count of affected requests was not saved on the incident. "+api.AsProblem(err).Detail)
	}
	return result, nil
}

// propose finds a change, and the corrections that would undo it.
func (c *Service) propose(cl *core.Call, request api.NewRollback) (*proposal, error) {
	if request.Change == "" {
		return nil, api.BadField("change", "Name a change or a model. To list the changes, run: "+words.ListChanges.With().Command())
	}
	allowTimeForTests(cl)
	trace, err := c.changes.Find(cl.R.Context(), cl.Op, request.Change)
	if err != nil {
		return nil, err
	}
	if trace.GoneBack {
		return nil, refuse("Change "+trace.ID+" has been undone at its source, so a rollback is no longer needed.", "")
	}
	if why := trace.ExplainNoRollback(); why != "" {
		return nil, refuse("Andon cannot undo change "+trace.ID+". "+why, suggestInstead(&trace))
	}
	if err := core.Read(c.Core, func(s *state.State) error { return narrowToOrg(s, &trace, request.Org) }); err != nil {
		return nil, err
	}
	request.Reason = cmp.Or(strings.TrimSpace(request.Reason), "roll back change "+trace.ID)
	p := &proposal{request: request, trace: trace}
	p.Change = trace.RecentChange
	if trace.Undoes != "" {
		warning := "Change " + trace.ID + " has undone " + trace.Undoes + ", so a rollback would bring " + trace.Undoes + " back."
		if _, isID := change.ParseID(request.Change); !isID { // The operator probably means the earlier change.
			return nil, refuse(warning+" A rollback of "+trace.Undoes+" is no longer needed.",
				"To roll back another change, pass its ID from: "+words.ListChanges.With().Command())
		}
		p.Notes = append(p.Notes, warning)
	}
	if trace.Kind == api.ChangeVersion {
		return p, c.proposePin(cl.R.Context(), p)
	}
	return p, c.proposeInstructions(cl, p)
}

// applyProposal creates the corrections in one command, and returns their IDs. If a pin needs approvals, the error is
// a *core.PendingError.
func (c *Service) applyProposal(ctx context.Context, op *state.Operator, p *proposal) (ids []string, err error) {
	corrections := slicesx.Map(p.Steps, p.buildCorrection)
	shares := slicesx.Map(corrections, func(cor correction.Correction) *float64 { return c.correct.ShareFirst(ctx, op, &cor, false) })
	approval := ""
	_, err = c.Execute(ctx, op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		ids = nil
		for i, cor := range corrections {
			if id := c.findActiveRollback(s, p.trace.ID, change.ListSenders(&cor.Scope)...); id != "" { // Another operator was faster.
				return nil, refuseRepeat(p.trace.ID, id)
			}
			id, more, request, err := c.correct.DraftOrAsk(s, op, cor, correct.Created{IsRollback: true, Before: i, Share: shares[i]}, now)
			if err != nil {
				return nil, explainSubstitute(err)
			}
			approval = request
			ids = append(ids, id)
			drafts = append(drafts, more...)
		}
		return drafts, nil
	})
	if err == nil && approval != "" {
		return nil, &core.PendingError{ID: approval}
	}
	return ids, err
}

// findActiveRollback returns the ID of a correction that rolls a change back for everybody or for one of some senders, or "".
func (c *Service) findActiveRollback(s *state.State, changeID string, senders ...string) string {
	for _, r := range s.Unended {
		covered := change.ListSenders(&r.Scope)
		if r.RollsBack == changeID && !r.Status(c.EarliestNow()).Ended() && (len(covered) == 0 || slicesx.Overlap(senders, covered)) {
			return r.ID
		}
	}
	return ""
}

// narrowToOrg checks the organization of a request, and leaves only its senders in a changed prompt.
func narrowToOrg(s *state.State, trace *change.Trace, org string) error {
	if org == "" || len(trace.Keys) == 0 {
		return api.CheckLine("org", org, 200)
	}
	trace.Keys = slicesx.Filter(trace.Keys, func(k order.ChangedKey) bool { return k.Key == order.NameSender(org, "") || s.OrgOfKey(k.Key) == org })
	if len(trace.Keys) == 0 {
		return api.BadField("org", "No API key of the organization "+strconv.Quote(api.Short(org))+" has made change "+trace.ID+". To see who has, run: "+words.ShowChange.On(trace.ID).Command())
	}
	return nil
}

// suggestInstead says what an operator can do about a change that has no rollback.
func suggestInstead(trace *change.Trace) string {
	if trace.Correction != "" {
		return "To change or lift that correction, start with: " + words.ShowCorrection.On(trace.Correction).Command()
	}
	if trace.Kind == api.ChangeOutage {
		return "If the provider is still failing, fail over: " + words.Failover.With(cmp.Or(trace.Model, "MODEL"), "--preview").Command()
	}
	return "Undo it where it was made. Until then, you can disable a tool (andon disable), add to the system prompt (andon instruct) " +
		"or stop the model: " + words.Stop.With(cmp.Or(trace.Model, "MODEL"), "--preview").Command()
}

func refuse(detail, hint string) error {
	problem := api.NewProblem("cannot_roll_back", detail)
	problem.Hint = hint
	return problem
}

func refuseRepeat(changeID, correctionID string) error {
	return refuse("Correction "+correctionID+" already rolls back change "+changeID+".", "To see it, run: "+words.ShowCorrection.On(correctionID).Command())
}

// explainSubstitute rewords the error that offers a stricter substitute, because a rollback must not cause an outage.
func explainSubstitute(err error) error {
	problem := api.AsProblem(err)
	if problem.Code != "older_gateways" {
		return err
	}
	return refuse("Not every gateway can roll this change back. "+problem.Detail, "Update those gateways, or undo the change at its source.")
}
