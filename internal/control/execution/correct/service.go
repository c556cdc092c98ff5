// Package correct applies, changes and lifts corrections. What tightens takes effect at
// once; what loosens may need approvals by the rules of the plan.
package correct

import (
	"context"

	"andon/api"
	"andon/api/openapi"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/holds"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/domain/preparation/openc2"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	callers *callers.Service
	fleet   *fleet.Service
	holds   *holds.Service
	lists   *namedlist.Service
	preview *preview.Service

	// RestrictedAgain warns of the callers of overturned appeals whom a new correction restricts. id is ""
	// for a preview. It is called without locks.
	RestrictedAgain func(ctx context.Context, op *state.Operator, cor *correction.Correction, id string) []api.Warning

	// EvalGate judges an eval by what gateways serve now. It is called with the core's lock.
	EvalGate EvalGate

	// FindFingerprint asks the gateways for the fingerprint of a request's prompt. It is called without locks.
	FindFingerprint func(ctx context.Context, request string) (f likeness.Fingerprint, warning string, err error)
}

// New returns the service.
func New(c *core.Core, callers *callers.Service, fleet *fleet.Service, holds *holds.Service, lists *namedlist.Service, preview *preview.Service) *Service {
	return &Service{Core: c, callers: callers, fleet: fleet, holds: holds, lists: lists, preview: preview}
}

// Module returns the package's routes, clock, message handlers and actions.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/proposals", "", c.postProposals).For("correction.preview").
				Doc("proposeCorrections", "Suggest corrections for a threat without applying them").
				Gives(200, api.ProposalList{}, "The suggestions with their previews, least restrictive first"),
			core.Get("/api/v1/proposals/threats", "correction.read", c.getThreats).
				Doc("listThreats", "List the threats that Andon can suggest corrections for").Gives(200, api.ThreatList{}, "The threats"),
			core.PostBody("/api/v1/restore", entry.TypeRestored, c.postRestore).For("state.restore").
				Doc("restore", "Revert all corrections to a revision, a time, or the state before a correction or an incident", "Creates one audit log entry and one revision. Newer corrections are lifted, lifted corrections are reapplied with their original IDs, and later changes are undone. Expired corrections stay expired.").
				Flag("break_glass", "true: skip the required approvals in an emergency. You must authenticate again, your team is alerted, and another operator reviews the action").
				Gives(200, api.Restored{}, "The changes that were made, or that a preview would make").MayWait(),
			core.Post("/api/v1/corrections", "correction.create", c.PostCorrection).
				Doc("createCorrection", "Apply a correction").
				With(openapi.Param{Name: "Idempotency-Key", In: "header", Text: "repeated requests with the same key and body create only one correction; the same key with another body is refused", Max: 255}).
				Query("hold_down", "override: do not move dependent systems to their fallback model first", "override").
				Query("unknown_version", "accept: allow a pin to a version that no gateway has, which refuses every request", "accept").
				Query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident or is a stop at L3 or above. The command does not wait for the evidence", "take", "skip").
				With(openapi.Param{Name: "evidence_reason", In: "query", Text: "reason for evidence=skip, stored in the audit log", Max: 4096}).
				Flag("break_glass", "true: skip the required approvals in an emergency. You must authenticate again, your team is alerted, and another operator reviews the action").Takes(api.NewCorrection{}).
				Gives(201, api.Correction{}, "The correction, which is saved in the audit log and is being sent to the gateways").MayWait(),
			core.Post("/api/v1/corrections/{id}/preview", "", c.postChangePreview).For("correction.preview").
				Doc("previewChange", "Preview a lift, extension, change of share, exception or confirmation without applying it").In("id", "of the correction").
				Flag("break_glass", "true: preview the command with break_glass").Takes(api.ChangeAsk{}).Gives(200, api.ChangePreview{}, "The correction now and after the change"),
			core.Post("/api/v1/corrections/preview", "", c.postPreview).For("correction.preview").
				Doc("previewCorrection", "Preview which requests a correction would affect without applying it").Flag("break_glass", "true: preview the command with break_glass").
				Takes(api.NewCorrection{}).Gives(200, api.Preview{}, "The measured effect"),
			core.Get("/api/v1/corrections", "correction.read", c.getCorrections).
				Doc("listCorrections", "List corrections, oldest first").
				Query("q", "words to search for in the ID, title, scope, reason, incident and author").Query("kind", "only corrections of this kind", "stop", "access", "use", "capability", "rate").
				Query("order", "default: oldest", "oldest", "newest").Flag("brief", "true: count the gateways that enforce each correction, without listing them").
				Flag("due", "true: only active corrections that need confirmation or have an overdue reminder").
				With(openapi.Param{Name: "changed_after", In: "query", Type: "integer", Text: "only corrections that changed after this revision"}).
				Flag("lapsed", "true: only corrections that ended in the last 24 hours because nobody confirmed them in time").
				With(openapi.Param{Name: "state", In: "query", Text: "only corrections in one of these states", OneOf: []string{"scheduled", "active", "expired", "lifted"}, Many: true}).
				Query("after", "ID to continue after, from the field next of the previous page").Number("limit", "page size; default: all", 1, 500).Gives(200, api.CorrectionList{}),
			core.Get("/api/v1/models/corrections", "correction.read", c.getByModel).
				Doc("listRestrictedModels", "List the active corrections for each model").
				With(openapi.Param{Name: "model", In: "query", Text: "only this model", Max: 10_000}).
				Number("limit", "corrections to list for each model, default 10", 1, correctionsMost).Gives(200, api.RestrictedModels{}),
			core.Get("/api/v1/corrections/{id}", "correction.read", c.getCorrection).
				Doc("getCorrection", "Get a correction and where it is enforced").In("id", "of the correction").Gives(200, api.Correction{}, "The correction"),
			core.PostBody("/api/v1/corrections/{id}/lift", "correction.lift", c.postLift).
				Doc("liftCorrection", "Lift one or more corrections").In("id", "of the correction").
				Query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident. The command does not wait for the evidence", "take", "skip").
				With(openapi.Param{Name: "evidence_reason", In: "query", Text: "reason for evidence=skip, stored in the audit log", Max: 4096}).
				Flag("break_glass", "true: skip the required approvals in an emergency. You must authenticate again, your team is alerted, and another operator reviews the action").
				Gives(200, api.Correction{}).MayWait(),
			core.PostBody("/api/v1/corrections/{id}/extend", "correction.extend", c.postExtend).
				Doc("extendCorrection", "Postpone a correction's expiry or reminder", "An earlier expiry is refused, because it would weaken the correction. Lift the correction instead.").
				In("id", "of the correction").Gives(200, api.Correction{}),
			core.PostBody("/api/v1/corrections/{id}/share", "correction.share", c.postShare).
				Doc("shareCorrection", "Change the share of callers that a correction affects", "A larger share always includes the callers of a smaller one. An increase applies immediately, and a decrease needs the same approvals as a lift.").
				In("id", "of the correction").Query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident", "take", "skip").
				With(openapi.Param{Name: "evidence_reason", In: "query", Text: "reason for evidence=skip, stored in the audit log", Max: 4096}).
				Flag("break_glass", "true: skip the required approvals in an emergency. You must authenticate again, your team is alerted, and another operator reviews the action").
				Gives(200, api.Correction{}).MayWait(),
			core.PostBody("/api/v1/corrections/{id}/except", "correction.except", c.postExcept).For("correction.lift").
				Doc("exceptFromCorrection", "Exempt callers from an active correction", "The correction stays active for all other callers without interruption. The exception needs the same approvals as a lift, based on the share of traffic that it exempts.").
				In("id", "of the correction").Query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident", "take", "skip").
				With(openapi.Param{Name: "evidence_reason", In: "query", Text: "reason for evidence=skip, stored in the audit log", Max: 4096}).
				Flag("break_glass", "true: skip the required approvals in an emergency. You must authenticate again, your team is alerted, and another operator reviews the action").
				Gives(200, api.Correction{}).MayWait(),
			core.PostBody("/api/v1/corrections/{id}/ratify", "correction.ratify", c.postRatify).Explains(c.whoRatifies).
				Doc("ratifyCorrection", "Confirm that you have reviewed an active correction and endorse it").In("id", "of the correction").
				Gives(200, api.Correction{}),
			core.Get("/api/v1/openc2", "history.export", c.getOpenC2).
				Doc("exportOpenC2", "Export the history of corrections as OpenC2 1.0 commands and responses").
				Number("from", "number of the first audit log entry to export", 0, 0).
				Gives(200, openapi.Raw{Type: "application/x-ndjson", Lines: openc2.Message{}}, "One message per line"),
		},
		Clock: c.expired,
		Bus:   map[string]func(bus.Msg){order.SubjectEmergency: c.onEmergency},
		Actions: map[string]core.Action{
			"replace_limit": core.TypedAction(c.doReplace),
			"lift":          core.TypedAction(c.doLift),
			"share":         core.TypedAction(c.doShare),
			"except":        c.doExcept,
			"restore":       core.TypedAction(c.doRestore),
		},
		Current: map[string]core.Current{"lift": c.liftNow, "restore": c.restoreNow},
	}
}
