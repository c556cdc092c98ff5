package subjects

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/signaltype"
)

// maxOriginals is how many of a case's newest signals are read from the signal log.
const maxOriginals = 16

// caseSources is what the ledger knows of a case's subject, and where the rest is.
type caseSources struct {
	id        string
	change    string
	requests  []string // that had its prompt
	callers   []incident.Subject
	originals []string // in the signal log, which alone has the users, sessions and examples of built-in checks
	reports   []string // the commitments to the texts of public reports
}

func readCase(s *state.State, k *incident.Case) caseSources {
	sources := caseSources{id: k.ID}
	if k.Exercise {
		return sources
	}
	isConfirmed := k.Incident != "" || k.Finding != nil
	for _, id := range slices.Backward(k.Signals) {
		x := s.Book().Signal(id)
		switch {
		case defaultcase.IsCopy(x.By, x.Dedup):
			sources.addBuiltIn(s, x)
		case isReport(x.Type) && !isConfirmed:
		case x.Request != "" && (isReport(x.Type) || isConfirmed && x.Subject.BlockArgs() == nil):
			sources.requests = slicesx.AppendUnique(sources.requests, x.Request)
		default:
			sources.callers = append(sources.callers, x.Subject)
		}
	}
	isPublic := func(id string) bool { return s.Book().Signal(id).Type == signaltype.ReportPublic }
	if isConfirmed && slices.ContainsFunc(k.Signals, isPublic) {
		sources.reports = listReportTexts(s, nil, k.ID)
	}
	if k.Finding != nil && api.IsRequestID(k.Finding.Source) {
		sources.requests = slicesx.AppendUnique(sources.requests, k.Finding.Source)
	}
	return sources
}

// addBuiltIn adds the copy of a signal from one of Andon's own checks.
func (sources *caseSources) addBuiltIn(s *state.State, x *incident.Signal) {
	switch {
	case x.Type == signaltype.UpstreamFailing, sources.change != "":
	case x.Type == signaltype.ChangeRegressed:
		sources.change = defaultcase.FindRegressedChange(x)
	case x.Type == signaltype.ModelChanged && len(x.Subject.Models) > 0:
		if change := s.Changes.FindVersion(x.Subject.Models[0], x.LastAt); change != nil {
			sources.change = change.ID
		}
	case len(sources.originals) < maxOriginals:
		sources.originals = append(sources.originals, x.Dedup)
		if defaultcase.IsCampaign(x.Type) && x.Request != "" {
			sources.requests = slicesx.AppendUnique(sources.requests, x.Request)
		}
	}
}

// completeCase returns a case's subject. There are several only if its signals name callers in different ways.
func (r Reader) completeCase(ctx context.Context, sources *caseSources) ([]Subject, error) {
	if sources.change != "" {
		return []Subject{{Change: sources.change}}, nil
	}
	requests, err := readRequestsInReports(ctx, r.Core, sources.reports)
	if err != nil {
		return nil, err
	}
	requests = slicesx.AppendUnique(requests, sources.requests...)
	callers := sources.callers
	for _, id := range sources.originals {
		original, err := r.Signals.FindSubject(id)
		if err != nil {
			return nil, err
		}
		if defaultcase.IsCampaign(original.Type) {
			requests = slicesx.AppendUnique(requests, defaultcase.ListExamples(original.Type, original.Data)...)
		} else {
			callers = append(callers, original.Subject)
		}
	}
	if len(requests) > 0 {
		return []Subject{{Like: sources.id, Requests: requests[:min(len(requests), order.MaxLikeSubjects)]}}, nil
	}
	return groupCallers(callers), nil
}
