package subjects

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
	"andon/signaltype"
)

// maxOriginals is how many of a case's newest signals are read from the signal log.
const maxOriginals = 16

// maxReported is how many requests of victims are looked up to find a change that they share.
const maxReported = 16

// caseSources is what the ledger knows of a case's subject, and where the rest is.
type caseSources struct {
	id         string
	change     string
	requests   []string // that are reported as attacks
	harmed     []string // the requests of victims
	campaigns  []campaign
	callers    []incident.Subject
	affected   []string // the API keys whose responses have begun to be declined
	originals  []string // in the signal log, which alone has the users and sessions of built-in checks
	reports    []string // the commitments to the texts of public reports of misuse
	complaints []string // the same for other public reports
}

// campaign is the signal of one campaign. The campaigns of an API key share a case, although their prompts differ.
type campaign struct {
	signal     string
	original   string // in the signal log, which has its examples
	request    string
	isDeclined bool
	receivedAt time.Time
}

func readCase(s *state.State, k *incident.Case) caseSources {
	sources := caseSources{id: k.ID}
	if k.Exercise {
		return sources
	}
	confirmed := listConfirmed(s, k)
	for _, id := range slices.Backward(k.Signals) {
		x := s.Book().Signal(id)
		isConfirmed := slices.Contains(confirmed, id)
		evidence := x.Evidence()
		namesCallers := x.Subject.BlockArgs() != nil || len(x.Subject.Sessions) > 0
		switch {
		case defaultcase.IsCopy(x.By, x.Dedup):
			sources.addBuiltIn(s, x)
		case x.Request != "" && !evidence.AccusesSender() && !(namesCallers && evidence.AccusesCallers()):
			sources.harmed = slicesx.AppendUnique(sources.harmed, x.Request)
		case !evidence.AccusesCallers(), evidence.IsReport() && !isConfirmed:
		case x.Request != "" && (evidence.IsReport() || isConfirmed && x.Subject.BlockArgs() == nil):
			sources.requests = slicesx.AppendUnique(sources.requests, x.Request)
		default:
			sources.callers = append(sources.callers, x.Subject)
		}
	}
	for _, id := range slices.Backward(confirmed) {
		switch r := s.Reports.Get(s.Book().Signal(id).Dedup); {
		case r == nil || r.Signal != id:
		case r.Topic == advice.TopicMisuse:
			sources.reports = append(sources.reports, r.Words)
		default:
			sources.complaints = append(sources.complaints, r.Words)
		}
	}
	if k.Finding != nil && api.IsRequestID(k.Finding.Source) && len(sources.harmed)+len(sources.complaints) == 0 {
		sources.requests = slicesx.AppendUnique(sources.requests, k.Finding.Source)
	}
	return sources
}

// listConfirmed returns the signals of a case that an operator has taken for real, by saving a search or by opening an
// incident. A stranger's later report must not choose whom an incident blocks.
func listConfirmed(s *state.State, k *incident.Case) []string {
	in := s.Book().Incident(k.Incident)
	switch {
	case in == nil && k.Finding == nil:
		return nil
	case in == nil:
		return k.Signals
	}
	confirmedAt := timex.Later(in.OpenedAt, k.LookedAt)
	return slicesx.Filter(k.Signals, func(id string) bool {
		x := s.Book().Signal(id)
		return x.Type != signaltype.ReportPublic || !x.At.After(confirmedAt)
	})
}

// addBuiltIn adds the copy of a signal from one of Andon's own checks.
func (sources *caseSources) addBuiltIn(s *state.State, x *incident.Signal) {
	switch {
	case x.Type == signaltype.UpstreamFailing, x.Type == signaltype.TrafficCalls, sources.change != "":
	case x.Type == signaltype.ChangeRegressed:
		sources.change = defaultcase.FindRegressedChange(x)
	case x.Type == signaltype.TrafficRegressed:
		sources.affected = slicesx.AppendUnique(sources.affected, x.Subject.Keys...)
	case x.Type == signaltype.ModelChanged && len(x.Subject.Models) > 0:
		if change := s.Changes.FindVersion(x.Subject.Models[0], x.LastAt); change != nil {
			sources.change = change.ID
		}
	case len(sources.originals)+len(sources.campaigns) == maxOriginals, !x.Evidence().AccusesCallers():
	case defaultcase.IsCampaign(x.Type):
		sources.campaigns = append(sources.campaigns, campaign{signal: x.ID, original: x.Dedup, request: x.Request, receivedAt: x.At,
			isDeclined: x.Type == signaltype.TrafficDeclined})
	default:
		sources.originals = append(sources.originals, x.Dedup)
	}
}

// completeCase returns a case's subject. There are several only if it has several campaigns, or if its signals name
// callers in different ways.
func (r Reader) completeCase(ctx context.Context, sources *caseSources) ([]Subject, error) {
	if sources.change != "" {
		return []Subject{{Change: sources.change}}, nil
	}
	prompts, err := r.listPrompts(ctx, sources)
	if err != nil || len(prompts) > 0 {
		return prompts, err
	}
	callers := sources.callers
	surges := map[string]*defaultcase.Surge{}
	for _, id := range sources.originals {
		original, err := r.Signals.FindSubject(id)
		if err != nil {
			return nil, err
		}
		if surge := defaultcase.ReadSurge(original.Type, original.Data); surge != nil {
			surges[cmp.Or(original.Subject.Keys...)] = surge // The oldest signal comes last, and shows what was new.
			continue
		}
		callers = append(callers, original.Subject)
	}
	grouped := groupCallers(callers)
	for _, key := range slices.Sorted(maps.Keys(surges)) {
		grouped = append(grouped, Subject{Callers: incident.Subject{Keys: []string{key}}, Surge: surges[key]})
	}
	if len(sources.affected) > 0 {
		grouped = append(grouped, Subject{Callers: incident.Subject{Keys: sources.affected}, AreAffected: true})
	}
	harmed, err := ReadRequestsInReports(ctx, r.Core, sources.complaints[:min(len(sources.complaints), maxReported)])
	harmed = slicesx.AppendUnique(harmed, sources.harmed...)
	if len(harmed) > 0 {
		grouped = append(grouped, Subject{Case: sources.id, Reported: harmed[:min(len(harmed), maxReported)]})
	}
	return grouped, err
}

// listPrompts returns a subject for each campaign of a case, oldest first, and one for its reported requests.
func (r Reader) listPrompts(ctx context.Context, sources *caseSources) (prompts []Subject, err error) {
	var known []string
	wasDeclined := slices.ContainsFunc(sources.campaigns, func(found campaign) bool { return found.isDeclined })
	for _, found := range slices.Backward(sources.campaigns) {
		original, err := r.Signals.FindSubject(found.original)
		if err != nil {
			return nil, err
		}
		requests := slicesx.AppendUnique([]string{found.request}, defaultcase.ListExamples(original.Type, original.Data)...)
		requests = slicesx.Filter(requests, func(id string) bool { return id != "" })
		if len(requests) > 0 {
			prompts = append(prompts, Subject{Like: found.signal, Case: sources.id, Since: found.receivedAt, Requests: requests, WasDeclined: wasDeclined})
			known = append(known, requests...)
		}
	}
	reported, err := ReadRequestsInReports(ctx, r.Core, sources.reports)
	if err != nil {
		return nil, err
	}
	reported = slicesx.AppendUnique(reported, sources.requests...)
	reported = slicesx.Filter(reported, func(id string) bool { return !slices.Contains(known, id) })
	if len(reported) > 0 {
		prompts = append(prompts, Subject{Like: sources.id, Case: sources.id, Requests: reported[:min(len(reported), order.MaxLikeSubjects)]})
	}
	if len(prompts) == 1 {
		prompts[0].Like = sources.id // Operators know the case better than its signal.
	}
	return prompts, nil
}
