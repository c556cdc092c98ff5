package containment

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/related"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// answerTime is how long gateways may take to count. It only passes if one is silent.
const answerTime = 4 * time.Second

// totals is the sum of the gateways' answers.
type totals struct {
	order.Matching
	answered int
	silent   []string
}

// reportUncounted returns what the subjects alone say, until the first count has ended.
func (job *countJob) reportUncounted() *casework.Containment {
	report := &casework.Containment{HasVictims: len(job.reported) > 0}
	if len(job.parts) == 0 {
		report.HasNoSubject = !job.isOutage
		report.IsPending = report.HasVictims
		return report
	}
	report.Matching = &api.MatchingRequests{Since: job.findRecent(), Incomplete: "it is still counting them"}
	report.IsPending = slices.ContainsFunc(job.parts, func(p *part) bool { return p.IsPrompt() || p.Surge != nil }) && job.liftedAt.IsZero()
	job.describeSurge(report)
	if !report.IsPending {
		job.recommend(report, func(p *part) []candidate { return job.listOwnCandidate(p, 0) })
	}
	return report
}

func (job *countJob) findRecent() time.Time {
	return job.Cfg.Now().Add(-recentPeriod).UTC().Truncate(time.Second)
}

// countRequests asks the gateways, and returns the counts with the advice that follows from them.
func (job *countJob) countRequests(ctx context.Context) (*casework.Containment, error) {
	unusable, err := job.findPrompts(ctx)
	if err != nil {
		return nil, err
	}
	if err := job.addSharedChange(ctx); err != nil {
		return nil, err
	}
	if len(job.parts) == 0 {
		report := job.reportUncounted()
		report.IsPending = false
		report.Reported = job.reported
		report.UnusablePrompt = unusable
		return report, nil
	}
	if err := job.findNovelties(ctx); err != nil {
		return nil, err
	}
	q := job.newQuestion()
	sum, err := job.askGateways(ctx, q, nil)
	if err != nil {
		return nil, err
	}
	for i, p := range job.parts {
		p.counts = sum.Subjects[i]
		if p.isUndone || !job.liftedAt.IsZero() {
			p.counts.Remaining = 0
		}
	}
	report := job.summarizeCounts(q.Recent)
	job.describeSurge(report)
	job.recommend(report, func(p *part) []candidate {
		if p.Surge != nil {
			return job.listSurgeCandidate(p, sum.Others)
		}
		if !p.IsPrompt() {
			return job.listOwnCandidate(p, sum.Others)
		}
		candidates, failure := job.tryPromptCandidates(ctx, p, q, sum)
		err = cmp.Or(err, failure)
		return candidates
	})
	return report, err
}

// findPrompts gives each prompt its fingerprint, and removes those that have none. It returns why it has removed one.
func (job *countJob) findPrompts(ctx context.Context) (unusable string, err error) {
	var kept []*part
	for _, p := range job.parts {
		if p.IsPrompt() {
			err := job.findPrompt(ctx, p)
			if errors.Is(err, related.ErrCommonText) || errors.Is(err, related.ErrNoFingerprint) {
				unusable = err.Error()
				continue
			}
			if err != nil {
				return "", err
			}
			job.prompts[p.identifyPrompt()] = p.asked.Prompt
		}
		kept = append(kept, p)
	}
	job.parts = kept
	return unusable, nil
}

// findPrompt sets a prompt's fingerprint. It is computed again each time, because the text of a new feature looks like
// a campaign at first. But the records of its requests expire, and a campaign can outgrow the application's own users,
// so an incident falls back on the fingerprint that it had.
func (job *countJob) findPrompt(ctx context.Context, p *part) error {
	known := job.knownPrompts[p.identifyPrompt()]
	if known != nil && job.isContained {
		p.asked.Prompt = known
		return nil
	}
	err := related.ErrNoFingerprint
	if len(p.Requests) > 0 {
		p.asked.Prompt, err = job.related.FindSubjectPrompt(ctx, p.Requests)
	}
	p.isCommon = errors.Is(err, related.ErrCommonText)
	if !p.isCommon && !errors.Is(err, related.ErrNoFingerprint) {
		return err
	}
	if p.isCommon && !job.isIncident {
		known = nil
	}
	for _, r := range job.restrictions {
		if known == nil && r.isFilterOf(p) {
			known = job.related.ReadFilterPrompt(ctx, r.correction.Params.Filter.Fingerprint)
		}
	}
	if known == nil {
		return err
	}
	p.asked.Prompt = known
	return nil
}

// identifyPrompt returns a text that changes only if the prompt gets other requests.
func (p *part) identifyPrompt() string { return cmp.Or(strings.Join(p.Requests, " "), p.Like) }

func (job *countJob) newQuestion() order.MatchingAsk {
	return order.MatchingAsk{
		Subjects:     slicesx.Map(job.parts, job.describeSubject),
		Restrictions: slicesx.Map(job.restrictions, func(r restriction) order.Restriction { return r.Restriction }),
		Recent:       job.findRecent(),
		Until:        job.liftedAt,
	}
}

// describeSubject returns a part as gateways get it, with the filters that are meant for other prompts.
func (job *countJob) describeSubject(p *part) order.RequestSubject {
	subject := p.asked
	for _, r := range job.restrictions {
		if r.correction.Params.Filter.UsesFingerprint() && !r.isFilterOf(p) {
			subject.OtherFilters = append(subject.OtherFilters, r.correction.ID)
		}
	}
	return subject
}

// askGateways adds up the answers to a question, and notes what they lack.
func (job *countJob) askGateways(ctx context.Context, q order.MatchingAsk, skip []string) (*totals, error) {
	sum := &totals{}
	sum.Subjects = make([]order.SubjectCounts, len(q.Subjects))
	sum.Candidates = make([]order.CandidateCounts, len(q.Candidates))
	q.Now = job.Cfg.Now()
	question := registry.Question{
		HasOwnClock: true,
		Subject:     order.SubjectRequests,
		Body:        &order.RequestsAsk{Matching: &q},
		Within:      answerTime,
		Period:      registry.Period{Since: q.Recent},
		Skip:        skip,
	}
	answers, err := registry.Ask(ctx, job.registry, question, func(gateway string, a *order.Requests) registry.Extent {
		if a.Matching == nil || len(a.Matching.Subjects) != len(q.Subjects) || len(a.Matching.Candidates) != len(q.Candidates) {
			return registry.Extent{Why: cmp.Or(a.Why, "its answer does not fit the question")}
		}
		sum.add(a.Matching)
		if a.Matching.Incomplete != "" {
			job.gap = "gateway " + gateway + " " + a.Matching.Incomplete
		}
		return registry.Extent{}
	})
	for _, gap := range answers.Gaps {
		sum.silent = append(sum.silent, gap.Gateway)
	}
	sum.silent = slices.DeleteFunc(sum.silent, func(gateway string) bool { return slices.Contains(answers.From, gateway) })
	job.gap = cmp.Or(recordgap.Summarize(answers.Gaps), job.gap)
	return sum, cmp.Or(err, ctx.Err())
}

func (sum *totals) add(a *order.Matching) {
	sum.answered++
	sum.Others += a.Others
	for i := range a.Subjects {
		addSubjectCounts(&sum.Subjects[i], &a.Subjects[i])
	}
	for i := range a.Candidates {
		to := &sum.Candidates[i]
		from := &a.Candidates[i]
		to.Stopped += from.Stopped
		to.StoppedRemaining += from.StoppedRemaining
		to.OthersAffected += from.OthersAffected
		to.Users.Merge(&from.Users)
	}
}

func addSubjectCounts(to, from *order.SubjectCounts) {
	to.Matching += from.Matching
	to.Remaining += from.Remaining
	to.Served += from.Served
	to.Restricted += from.Restricted
	to.Complied += from.Complied
	to.Declined += from.Declined
	to.FirstServed = timex.EarlierNonZero(to.FirstServed, from.FirstServed)
	for org, n := range from.ServedByOrg {
		to.AddServed(org, n)
	}
	to.Users.Merge(&from.Users)
	to.LastServed = timex.Later(to.LastServed, from.LastServed)
	to.RestrictedBy = slicesx.Union(to.RestrictedBy, from.RestrictedBy)
	to.Senders = append(to.Senders, from.Senders...)
	to.MoreSenders = to.MoreSenders || from.MoreSenders
}

// summarizeCounts returns the report without its recommendation.
func (job *countJob) summarizeCounts(since time.Time) *casework.Containment {
	matching := &api.MatchingRequests{Since: since, Incomplete: job.gap}
	report := &casework.Containment{Matching: matching, HasVictims: len(job.reported) > 0}
	if job.shared.ID == "" {
		report.Reported = job.reported
	}
	var served, restricted int64
	for _, p := range job.parts {
		report.HasPrompt = report.HasPrompt || p.IsPrompt()
		if !p.Since.IsZero() && p.counts.Matching > 0 {
			report.Wordings++
		}
		if p.isComplying() {
			matching.Complied += p.counts.Complied
		}
		served += p.counts.Served
		restricted += p.counts.Restricted
		matching.Corrections = slicesx.Union(matching.Corrections, p.counts.RestrictedBy)
		matching.Uncontained = matching.Uncontained || p.counts.Remaining > 0
		report.IsUrgent = report.IsUrgent || p.IsWatched() && p.counts.Remaining > 0 && p.counts.Served > 0
	}
	report.IsUncontained = matching.Uncontained
	if job.gap == "" || served > 0 {
		matching.Served = &served
	}
	if job.gap == "" || restricted > 0 {
		matching.Restricted = &restricted
	}
	return report
}

// isComplying reports whether the model now answers a prompt of a campaign that it used to decline.
func (p *part) isComplying() bool {
	return p.WasDeclined && advice.IsComplying(p.counts.Complied, p.counts.Declined)
}
