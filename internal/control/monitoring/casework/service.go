// Package casework manages signals, triage cases, incidents with their files and timelines,
// and concerns, which anyone can raise anonymously. Operators see the incidents that their
// roles and the markings allow.
package casework

import (
	"context"
	"sync"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	operators *operators.Service
	concerns  concernLimiter
	open      core.Derived[[]int] // see places
	Inbox     *Inbox
	Files     *blob.Store // attachments of incidents; nil: disabled
	Filing    sync.Mutex  // held while an attachment is added or deleted; taken before Command
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, operators *operators.Service, signals *signallog.Service) *Service {
	return &Service{Core: c, fleet: fleet, operators: operators, Inbox: newInbox(c, fleet, signals.Store)}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{
		Jobs: []core.Job{{Name: "counts of signals", Run: func(ctx context.Context) { c.Inbox.keepCounts(ctx) }}},
		Routes: []core.Route{
			core.HandleRaw(ops.RaiseConcern.Spec, c.postConcern),
			core.HandleRaw(ops.GetConcernStatus.Spec, c.postConcernStatus),
			core.HandleRaw(ops.ReplyToConcern.Spec, c.postConcernReply),
			core.HandleRaw(ops.ListConcerns.Spec, c.getConcerns),
			core.HandleRaw(ops.GetConcern.Spec, c.getConcern),
			core.HandleRaw(ops.MoveConcern.Spec, c.postConcernMove),
			core.Unconverted(ops.SendSignal, func(cl *core.Call, x ops.NewSignals) error { return c.Inbox.postSignals(cl, x) }),
			core.HandleRaw(ops.ListSignals.Spec, c.getSignals),
			core.HandleRaw(ops.MeasureSignals.Spec, c.getOutcomes),
			core.HandleRaw(ops.GetSignal.Spec, c.getSignal),
			core.Unconverted(ops.OpenCase, c.postTriage),
			core.HandleRaw(ops.ListCases.Spec, c.getTriages),
			core.HandleRaw(ops.GetTriageCase.Spec, c.getTriage),
			core.HandleRaw(ops.GroupSignals.Spec, c.postTriageSignals),
			core.HandleRaw(ops.AssessCase.Spec, c.postTriageAssess),
			core.HandleRaw(ops.CloseCase.Spec, c.postTriageClose),
			core.HandleRaw(ops.ReopenCase.Spec, c.postTriageReopen),
			core.HandleRaw(ops.JoinCase.Spec, c.postTriageJoin),
			core.HandleRaw(ops.ListTasks.Spec, c.getTasks),
			core.Unconverted(ops.OpenIncident, c.postIncident),
			core.HandleRaw(ops.ListIncidents.Spec, c.getIncidents),
			core.HandleRaw(ops.GetLog.Spec, c.getLog),
			core.HandleRaw(ops.ListNearMisses.Spec, c.getNearMisses),
			core.HandleRaw(ops.GetIncident.Spec, c.getIncident),
			core.HandleRaw(ops.GetTimeline.Spec, c.getTimeline),
			core.HandleRaw(ops.ExportIncident.Spec, c.getExtract).OrFormat(ops.MayReadIncidents, c.getSTIX),
			core.Unconverted(ops.AddRedaction, c.postRedaction),
			core.Unconverted(ops.AddNote, c.postNote),
			core.Unconverted(ops.SetStatus, incidentPost(c, c.sinceContained)),
			core.Unconverted(ops.SetSeverity, incidentPost[incident.SeverityChange](c)),
			core.Unconverted(ops.SetRole, incidentPost(c, checkRole)),
			core.Unconverted(ops.SetTime, incidentPost[incident.TimeChange](c)),
			core.Unconverted(ops.SetHypothesis, incidentPost[incident.HypothesisChange](c)),
			core.Unconverted(ops.SetTask, incidentPost(c, checkTask)),
			core.Unconverted(ops.DescribeIncident, incidentPost(c, checkDescribed)),
			core.Unconverted(ops.SetNearMiss, incidentPost[incident.NearMiss](c)),
			core.Unconverted(ops.SetMarking, incidentPost(c, checkMarking)),
			core.Unconverted(ops.CloseIncident, incidentPost(c, checkClose)),
			core.Unconverted(ops.ReopenIncident, incidentPost(c, checkReopen)),
			core.Unconverted(ops.MergeIncident, c.postMerge),
			core.Unconverted(ops.SplitIncident, c.postSplit),
			core.HandleRaw(ops.AttachFile.Spec, c.postAttachment),
			core.HandleRaw(ops.GetAttachment.Spec, c.getAttachment),
			core.HandleRaw(ops.RemoveAttachment.Spec, c.deleteAttachment),
		},
	}
}
