package responses

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	// signalsFrom is how far back the gateways' totals are read when the first stop begins, and after a restart.
	signalsFrom = 15 * time.Minute

	// pollEvery is how often gateways are asked for what their totals do not show, and how soon a question is repeated.
	pollEvery = 10 * time.Second

	// recordSlack widens a search, because a request's total and its record are dated by different goroutines.
	recordSlack = 2 * time.Second

	answerWithin         = 2 * time.Second
	maxQuestionsPerRound = 8
	maxLeads             = 4096
	maxLeadsPerAnswer    = 64 // One answer's callers must not crowd out another answer.
	maxAnswers           = 4096
	recordsPerCaller     = 100
)

// leadKey is an answer, and a caller who has got it. The caller is empty if it is not known.
type leadKey struct {
	answer
	org, key string
}

// lead is a reason to search some gateways' records of a period for a leak.
type lead struct {
	gateways     []string
	since, until time.Time // when the requests ended
	notBefore    time.Time // when to ask a gateway again that has not answered
}

// total is what a signal traffic.calls says about some responses.
type total struct {
	leadKey
	user, gateway string
	since, until  time.Time
}

// readTotal returns the total in a signal. ok is false unless its callers can have got some content from a model.
func readTotal(r *signallog.Record) (t total, ok bool) {
	if !r.IsTraffic() {
		return t, false
	}
	row, data := r.ReadRow()
	models := outcomes.DecodeModels(data)
	t = total{
		leadKey: leadKey{answer{route{row.Entry, models.Version}, models.ServedVersion}, row.Caller.Org, row.Caller.Key},
		user:    cmp.Or(r.Subject.Users...),
		gateway: r.Gateway(),
		since:   row.At,
		until:   row.At.Add(row.Span),
	}
	// A response that its caller has left, or that is an error, may have ended before its name.
	isGenerated := row.Route.Task == outcomes.Generate && row.Result == outcomes.Served && data["outcome"] != "broken"
	return t, !row.IsLegacy && t.org != order.EvalOrg && (t.name != "" || isGenerated)
}

// readSignals takes in the totals that gateways have sent since the last round.
func (j *job) readSignals(ctx context.Context) {
	if j.follower == nil {
		j.follower = j.signals.Follow(j.Cfg.Now().Add(-signalsFrom))
	}
	for ctx.Err() == nil {
		j.Priority.Yield(ctx)
		records, err := j.follower.Next()
		if err != nil && j.Complaints.First("responses of stopped models") {
			j.Log.Warn("cannot read a part of the signal log, so a response of a stopped model may go unnoticed", "error", err)
		}
		if len(records) == 0 {
			break
		}
		var totals []total
		for i := range records {
			if t, ok := readTotal(&records[i]); ok {
				totals = append(totals, t)
			}
		}
		for part := range slices.Chunk(totals, 256) { // A stop waits for every holder of the state's lock.
			j.view(func(s *state.State) { j.addTotalsLocked(s, part) })
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.hasReadSignals = true
}

// addTotalsLocked notes the answers in some totals, and adds a lead for each caller whom a stop restricts.
func (j *job) addTotalsLocked(s *state.State, totals []total) {
	stops := j.listWatched(s)
	catalog := j.registry.ModelNamesLocked().Catalog
	for _, t := range totals {
		responders := j.listResponders(t.answer)
		if len(responders) == 0 && j.repeatsRequest(t.answer) {
			t.name = "" // It says nothing about the version.
		}
		if catalog[t.model] == nil || t.name != "" && len(responders) == 0 {
			continue
		}
		last, isKnown := j.answered[t.answer]
		if isKnown || len(j.answered) < maxAnswers {
			j.answered[t.answer] = timex.Later(last, t.until)
		}
		p := j.registry.Points[t.gateway]
		if p == nil || len(responders) == 0 {
			continue
		}
		who := newCaller(s, p, t.org, t.key, t.user)
		isRefusedBy := func(stop *state.Record) bool {
			return t.until.After(stop.Changed) && j.findRuleLocked(stop).Refuses(who, responders, catalog, j.Cfg.Now())
		}
		if slices.ContainsFunc(stops, isRefusedBy) {
			j.addLead(t.leadKey, lead{gateways: []string{t.gateway}, since: t.since, until: t.until})
		}
	}
}

// addLead adds a lead, or widens the one with the same key.
func (j *job) addLead(key leadKey, added lead) {
	l := j.leads[key]
	if l == nil {
		l = &lead{since: added.since}
		j.leads[key] = l
	}
	l.gateways = slicesx.AppendUnique(l.gateways, added.gateways...)
	l.until = timex.Later(l.until, added.until)
	if added.since.Before(l.since) {
		l.since = added.since
	}
}

// followLeads searches the records for some leads. The latest come first, because a leak makes earlier leads needless.
func (j *job) followLeads(ctx context.Context) {
	keys := slices.SortedFunc(maps.Keys(j.leads), func(a, b leadKey) int { return j.leads[b].until.Compare(j.leads[a].until) })
	asked := 0
	kept := map[answer]int{}
	for i, key := range keys {
		l := j.leads[key]
		kept[key.answer]++
		switch {
		case i >= maxLeads, kept[key.answer] > maxLeadsPerAnswer, j.isKnownLeak(key.answer, l.until):
			delete(j.leads, key)
		case asked < maxQuestionsPerRound && !time.Now().Before(l.notBefore):
			asked++
			l.gateways = j.searchRecords(ctx, key, l)
			l.notBefore = time.Now().Add(pollEvery)
			if len(l.gateways) == 0 {
				delete(j.leads, key)
			}
		}
	}
}

// isKnownLeak reports whether each stop that covers an answer is known to have leaked it until about some time.
func (j *job) isKnownLeak(a answer, until time.Time) (isKnown bool) {
	j.view(func(s *state.State) {
		responders := j.listResponders(a)
		isKnown = !slices.ContainsFunc(j.listWatched(s), func(stop *state.Record) bool {
			isEarlier := j.leaks[a.keyFor(stop.ID)].EndedAt.Add(recordSlack).Before(until)
			return isEarlier && j.findRuleLocked(stop).CoversModel(j.Cfg.Now(), responders...)
		})
	})
	return isKnown
}

// searchRecords notes the leaks among a lead's records, and returns the gateways that have to be asked again.
func (j *job) searchRecords(ctx context.Context, key leadKey, l *lead) (unanswered []string) {
	question := order.RequestsAsk{
		Org:      key.org,
		Who:      key.key,
		Version:  key.name,
		Outcomes: slicesx.Filter(order.Outcomes, func(outcome string) bool { return outcome != order.OutcomeRefused }),
		Since:    l.since.Add(-recordSlack),
		Limit:    recordsPerCaller,
	}
	if key.key == "" {
		question.Limit = order.MaxRecordedRequests
	}
	answers := j.askForRecords(ctx, question, l.gateways)
	j.view(func(s *state.State) {
		for i, found := range answers.All {
			j.noteRecordsLocked(s, answers.From[i], key.answer, found.Requests)
		}
		unanswered = slicesx.Filter(l.gateways, func(gateway string) bool {
			mayAnswer := func(gap api.MissingRecord) bool { return gap.Gateway == gateway && gap.Kind.IsTemporary() }
			return j.registry.Points[gateway] != nil && slices.ContainsFunc(answers.Gaps, mayAnswer)
		})
	})
	return unanswered
}

// askForRecords asks some gateways, or all if the list is nil. The caller holds no lock.
func (c *Service) askForRecords(ctx context.Context, question order.RequestsAsk, gateways []string) registry.Answers[order.Requests] {
	c.Priority.Yield(ctx)
	q := registry.Question{Subject: order.SubjectRequests, Body: question, Within: answerWithin, Only: gateways}
	answers, err := registry.Ask[order.Requests](ctx, c.registry, q, nil)
	if err != nil && c.Complaints.First("records of stopped models") {
		c.Log.Warn("cannot ask gateways for the responses of a stopped model", "error", err)
	}
	return answers
}
