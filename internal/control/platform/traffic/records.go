package traffic

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	// defaultBudgetMS is how long gateways may search, unless an operator allows more. A question that a correction
	// waits for has no budget, so it reads no files.
	defaultBudgetMS = 1000

	// evidenceBudgetMS is for the figures of changes, for which a case's page waits less than a second.
	evidenceBudgetMS = 200

	answerTime   = time.Second     // for a gateway's answer, after its budget is used up
	requestsTime = 2 * time.Second // the shortest wait for a gateway that does not answer
)

// recordQuery is a question about request records. Only ask is required.
type recordQuery struct {
	ask     *order.RequestsAsk
	since   time.Time     // the earliest time at which a request can match, if ask has no start
	only    []string      // the gateways to ask; nil: all
	within  time.Duration // replaces requestsTime
	isBrief bool          // The answers' callers are not needed.

	// isUrgent leaves out ClickHouse, because a command that restricts traffic waits for the answer.
	isUrgent bool

	// isPatient gives ClickHouse periodBudget, because an operator has named a period and no budget.
	isPatient bool

	split *registry.Split // It is set when ClickHouse has answered for its part.
}

// readRecords answers a question from ClickHouse, if it is configured, and from the gateways. It passes each part of
// the answer to add, and returns what the parts lack. No record is in two parts.
func (c *Service) readRecords(ctx context.Context, q recordQuery, add func(*order.Requests)) ([]api.MissingRecord, error) {
	if q.isUrgent || !c.UsesClickHouse() {
		return c.askGateways(ctx, q, add)
	}
	if isSummary(q.ask) && !c.findStart(q).IsZero() {
		return c.readSummary(ctx, q, add)
	}
	return c.completeAnswer(ctx, q, c.askStore(ctx, q), add)
}

// storedPart is what ClickHouse has answered. If it has failed, only gaps is set.
type storedPart struct {
	answer *order.Requests
	split  *registry.Split
	gaps   []api.MissingRecord
}

// askStore returns ClickHouse's part of an answer.
func (c *Service) askStore(ctx context.Context, q recordQuery) storedPart {
	split, gaps := c.splitRecords(q.ask)
	answer, err := c.searchStore(ctx, q, split)
	if err != nil {
		return storedPart{gaps: []api.MissingRecord{registry.NewStoreGap(err)}}
	}
	return storedPart{answer: answer, split: split, gaps: append(gaps, listStoreGaps(answer, c.findStart(q))...)}
}

// completeAnswer passes ClickHouse's part to add, and asks the gateways for the rest.
func (c *Service) completeAnswer(ctx context.Context, q recordQuery, stored storedPart, add func(*order.Requests)) ([]api.MissingRecord, error) {
	if stored.answer != nil {
		add(stored.answer)
	}
	q.split = stored.split
	gaps, err := c.askGateways(ctx, q, add)
	return registry.MergeGaps(append(gaps, stored.gaps...)), err
}

// readSummary is readRecords for a question with little time. In that time, many gateways can read more from their
// memory than one ClickHouse, so their answers stand unless ClickHouse gets further back.
func (c *Service) readSummary(ctx context.Context, q recordQuery, add func(*order.Requests)) ([]api.MissingRecord, error) {
	var parts []*order.Requests
	gaps, err := c.askGateways(ctx, q, func(a *order.Requests) { parts = append(parts, a) })
	if err != nil {
		return nil, err
	}
	hasWaited := slices.ContainsFunc(gaps, func(gap api.MissingRecord) bool { return gap.Kind == api.GapSilent })
	if len(gaps) > 0 && !hasWaited {
		stored := c.askStore(ctx, q)
		switch {
		case stored.answer == nil:
			gaps = addStoreGap(gaps, stored.gaps[0])
		case !stored.answer.Unread || stored.answer.Since.Before(findLatestEnd(gaps)):
			return c.completeAnswer(ctx, q, stored, add)
		}
	}
	for _, a := range parts {
		add(a)
	}
	return gaps, nil
}

// addStoreGap adds the reason why ClickHouse has not filled the gateways' gaps. It matters only until they end.
func addStoreGap(gaps []api.MissingRecord, failure api.MissingRecord) []api.MissingRecord {
	failure.Until = findLatestEnd(gaps)
	return registry.MergeGaps(append(gaps, failure))
}

// findLatestEnd returns the latest end of those gaps that have one, or the zero time.
func findLatestEnd(gaps []api.MissingRecord) (end time.Time) {
	for _, gap := range gaps {
		end = timex.Later(end, gap.Until)
	}
	return end
}

// findStart returns the earliest time at which a request can match, or the zero time if there is no such limit.
func (c *Service) findStart(q recordQuery) time.Time {
	return cmp.Or(q.ask.Start(), q.since, c.findCreation(q.ask.Correction))
}

// findPeriod returns the period whose gaps matter to a question.
func (c *Service) findPeriod(q recordQuery) registry.Period {
	period := registry.Period{Since: c.findStart(q), Until: q.ask.Until}
	switch {
	case !period.Since.IsZero():
	case q.split != nil:
		period.Since = timex.Later(c.registry.FindStoredPeriod().Since, c.store.DeletedBefore())
	case q.ask.Export != nil:
		period.Since = registry.AllTime
	default:
		period.Since = c.registry.FindKeptPeriod().Since
	}
	return period
}

// askGateways is readRecords for the gateways' part. add never gets an answer that has ignored some of the question.
func (c *Service) askGateways(ctx context.Context, q recordQuery, add func(*order.Requests)) ([]api.MissingRecord, error) {
	ask := *q.ask
	ask.FilesSince = c.findStart(q)
	if q.split != nil {
		ask.Cutoffs = q.split.Cutoffs
	}
	question := registry.Question{
		Subject: order.SubjectRequests,
		Body:    &ask,
		Within:  max(cmp.Or(q.within, requestsTime), time.Duration(ask.BudgetMS)*time.Millisecond+answerTime),
		Only:    q.only,
		Period:  c.findPeriod(q),
		Split:   q.split,
	}
	read := func(gateway string, a *order.Requests) registry.Extent {
		cutoff := ask.Cutoffs[gateway]
		if ask.Export != nil && cutoff.IsZero() && c.mayLackEarlierRequests(gateway, a.Since) {
			a.Deleted = true // A gateway knows only what it has deleted.
		}
		recordsSince := a.Since
		if q.split != nil && (!a.Deleted || !a.Since.After(cutoff)) {
			clearExtent(a)
		}
		extent := acceptAnswer(&ask, a, add)
		if a.Why == "" {
			extent.Since = recordsSince
		}
		return extent
	}
	if !q.isBrief {
		answers, err := registry.Ask(ctx, c.registry, question, read)
		return answers.Gaps, err
	}
	answers, err := registry.Ask(ctx, c.registry, question, func(gateway string, a *withoutCallers) registry.Extent {
		a.Distinct = 0
		return read(gateway, &a.Requests)
	})
	return answers.Gaps, err
}

// clearExtent removes from a gateway's answer how far back it reaches, because ClickHouse has the earlier records.
func clearExtent(a *order.Requests) {
	a.Since = time.Time{}
	a.Deleted = false
	a.Unread = false
	a.Unlisted = false
}

// listSources returns the gateways whose records can be read now, and why the others' cannot. Unless since is zero,
// that includes the gateways that have left since then.
func (c *Service) listSources(since time.Time) ([]string, []api.MissingRecord) {
	return c.registry.ListAskable(registry.Question{Period: registry.Period{Since: since}})
}

// findCreation returns when a correction was created, or the zero time if there is none with that ID.
func (c *Service) findCreation(id string) time.Time {
	return core.Read(c.Core, func(s *state.State) time.Time {
		if r := s.Correction(id); r != nil {
			return r.Created()
		}
		return time.Time{}
	})
}

// acceptAnswer passes a gateway's answer to add if it fits the question, and returns what it lacks.
func acceptAnswer(ask *order.RequestsAsk, a *order.Requests, add func(*order.Requests)) registry.Extent {
	if a.Why != "" {
		return registry.Extent{Why: a.Why}
	}
	extent := registry.Extent{Since: a.Since}
	if !fitsQuestion(ask, a) {
		extent.Why = "its answer does not fit the question"
		return extent
	}
	for i := range a.Requests {
		a.Requests[i].Gateway = a.Gateway
	}
	add(a)
	hasStart := !ask.FilesSince.IsZero()
	switch {
	case ask.Export != nil:
		return findExportExtent(ask, a)
	case !a.Since.After(ask.FilesSince):
	case a.Unlisted:
		extent.Why = "an older version of Andon recorded these requests without their IDs and corrections"
	case a.Unread && ask.BudgetMS > 0:
		extent.Why = "the gateway has older records, but could not search them within " + words.Span(time.Duration(ask.BudgetMS)*time.Millisecond)
	case a.Unread && hasStart:
		extent.Why = "the gateway has older records on its disk, which this summary does not read"
	default:
		extent.IsDeleted = a.Deleted && hasStart
	}
	extent.Until = a.Since
	return extent
}

// withoutCallers is an answer whose callers are skipped. They are most of it.
type withoutCallers struct {
	order.Requests
	Callers    skipped `json:"callers"`
	AllCallers skipped `json:"all_callers"`
}

// Reserve makes no room for the callers.
func (a *withoutCallers) Reserve(answer []byte) {
	requests, _, _ := bytes.Cut(answer, []byte(`"callers":`))
	a.Requests.Reserve(requests)
}

// skipped is a value that is not read.
type skipped struct{}

func (*skipped) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	_, err := d.ReadValue()
	return err
}

// fitsQuestion reports whether an answer has the parts that its readers rely on.
func fitsQuestion(ask *order.RequestsAsk, a *order.Requests) bool {
	return (ask.Report == nil || a.Report != nil) &&
		(ask.Mark == "" || a.Unchecked != nil) &&
		(ask.IDs == nil || a.HasIDs) &&
		(ask.Usage == nil || a.Usage != nil) &&
		(ask.Compare == nil || a.Comparison != nil) &&
		(ask.Sessions == nil || a.Sessions != nil) &&
		(ask.Change == nil && ask.Version == "" || a.Change != nil)
}
