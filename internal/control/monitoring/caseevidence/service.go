// Package caseevidence finds what an operator needs to decide a case: the commands of an agent, the changed lines of a
// system prompt, or the impact of an outage.
//
// Guarantees:
//   - Text is returned only after transcripts.Service.Authorize, and is never stored.
//   - A case opens only the calls and lines that a gateway has reported. A signal from outside opens no call, whichever
//     session or request it names.
package caseevidence

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/monitoring/changes"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/transcripts"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/signaltype"
)

// promptSpan is how long before a case a changed prompt counts as a possible cause.
const promptSpan = 6 * time.Hour

// Service is this package's part of a control plane. All fields have to be set.
type Service struct {
	*core.Core
	Changes     *changes.Service
	Failovers   *failovers.Service
	Fleet       *fleet.Service
	Registry    *registry.Service
	Signals     *signallog.Service
	Transcripts *transcripts.Service
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.HandleBody(ops.ReadCaseExcerpt, c.readCaseExcerpt),
		core.HandleBody(ops.ReadChangedLines, c.readChangedLines),
		core.Handle(ops.GetOutageImpact, c.getOutageImpact),
	}}
}

// subject is what a case is about, as far as an operator may see its signals.
type subject struct {
	excerpt string   // as in api.CaseEvidence
	reports []string // the IDs of gateways' signals about tool calls, whose copies are in the ledger
	change  string
	outage  *api.Outage // Its Since is the start of the case's first outage, so that it spans every relapse.
}

// findSubject returns what a case is about. The caller holds no lock.
func (c *Service) findSubject(op *state.Operator, caseID string) (subject, error) {
	return core.ReadPair(c.Core, func(s *state.State) (subject, error) {
		k := s.Book().Case(caseID)
		if !s.Book().SeesCase(s.ReaderOf(op), k) {
			return subject{}, api.NewProblem("not_found", incident.DescribeMissing("case", caseID))
		}
		found := subject{outage: c.Failovers.ViewOutageOfCase(s, op, caseID)}
		if found.outage != nil {
			found.outage.Since = s.FindOutageOfCase(caseID).FirstFrom
		}
		var about incident.Subject
		for _, id := range k.Signals {
			signal := s.Book().Signal(id)
			isCopy := defaultcase.IsCopy(signal.By, signal.Dedup)
			switch {
			case !s.Book().SeesSignal(s.ReaderOf(op), signal):
			case isCopy && slices.Contains(callSignals, signal.Type):
				found.reports = append(found.reports, signal.Dedup)
			case isCopy && signal.Type == signaltype.ModelChanged && len(signal.Subject.Models) > 0:
				if t := s.Changes.FindVersion(signal.Subject.Models[0], signal.LastAt); t != nil {
					found.change = t.ID
				}
			case id == k.Signals[0] && defaultcase.FindRegressedChange(signal) != "":
				found.change = defaultcase.FindRegressedChange(signal)
			case id == k.Signals[0]: // A later signal must not change what an approval covers.
				about = signal.Subject
			}
		}
		if len(found.reports) > 0 {
			found.excerpt = api.ExcerptCalls
		} else if t := s.Changes.Find(found.change); t != nil && t.HasLines() {
			found.excerpt = api.ExcerptLines
		} else if t := findChangedPrompt(s, &about, k.OpenedAt); t != nil && found.change == "" && found.outage == nil {
			found.excerpt = api.ExcerptLines
			found.change = t.ID
		}
		return found, nil
	})
}

// findChangedPrompt returns the last change before a case opened to the system prompts of a subject's API keys or, if it
// names none, of its models. It may return nil.
func findChangedPrompt(s *state.State, about *incident.Subject, opened time.Time) *change.Trace {
	for i := range slices.Backward(s.Changes.Traces) {
		t := &s.Changes.Traces[i]
		if !t.HasLines() || t.At.After(opened) || opened.Sub(t.At) > promptSpan {
			continue
		}
		if slicesx.Overlap(about.Keys, t.ListKeys()) || len(about.Keys) == 0 && slicesx.Overlap(about.Models, t.Models) {
			return t
		}
	}
	return nil
}

// DescribeEvidence says what an operator can read about a case, or returns nil. The caller holds no lock.
func (c *Service) DescribeEvidence(op *state.Operator, caseID string) *api.CaseEvidence {
	found, err := c.findSubject(op, caseID)
	if err != nil || found.excerpt == "" && found.change == "" && found.outage == nil {
		return nil
	}
	evidence := &api.CaseEvidence{Excerpt: found.excerpt}
	evidence.Impact = found.outage != nil && op.MayCall(ops.GetOutageImpact.Spec) == nil
	if op.MayCall(ops.GetChange.Spec) == nil {
		evidence.Change = found.change
	}
	if err := c.checkExcerpt(op, caseID, &found); err != nil && found.excerpt != "" {
		evidence.Unavailable = api.AsProblem(err).Detail
	}
	return evidence
}

// getOutageImpact counts the errors and the affected customers of a case's outage.
func (c *Service) getOutageImpact(cl *core.Call) (api.OutageImpact, error) {
	id := cl.R.PathValue("id")
	found, err := c.findSubject(cl.Op, id)
	if err != nil {
		return api.OutageImpact{}, err
	}
	if found.outage == nil {
		return api.OutageImpact{}, api.NewProblem("not_found", "Case "+id+" is not about the latest outage of a model, so it has no impact to count.")
	}
	return c.measureOutage(cl.R.Context(), found.outage)
}
