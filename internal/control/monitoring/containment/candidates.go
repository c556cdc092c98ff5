package containment

import (
	"context"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// This file lists the corrections that could contain each kind of subject, from narrow to wide.

type candidate = advice.Candidate

// recommend adds the advice for the first subject that needs a correction, and the corrections to link.
func (job *countJob) recommend(report *casework.Containment, listCandidates func(*part) []candidate) {
	for _, r := range job.restrictions {
		actsOnSubject := slices.ContainsFunc(job.parts, func(p *part) bool { return p.isRestrictedBy(&r) })
		if actsOnSubject && r.canBeLinked {
			report.Unlinked = append(report.Unlinked, r.correction.ID)
		}
	}
	slices.Reverse(report.Unlinked)
	if !job.liftedAt.IsZero() {
		return
	}
	for _, p := range job.parts {
		report.Next = advice.Choose(listCandidates(p), job.gap)
		if report.Next != nil {
			report.Agent = p.Agent
			report.IsAboutPrompt = p.IsPrompt()
			report.IsAboutReports = p.Change != "" && p.Change == job.shared.ID
			if p.isComplying() {
				report.Next.Action = report.Next.Action.Flag("reason", advice.Complies)
			}
			return
		}
	}
}

// isRestrictedBy reports whether a correction is active, and either names the part's subject or has been seen to
// restrict its requests.
func (p *part) isRestrictedBy(r *restriction) bool {
	c := &r.correction
	switch {
	case !r.isActive():
		return false
	case slices.Contains(p.counts.RestrictedBy, c.ID), r.isFilterOf(p):
		return true
	case p.Agent != nil:
		return slices.Contains(c.Scope.Sessions, p.Agent.ID) && (len(c.Scope.Orgs) == 0 || slices.Contains(c.Scope.Orgs, p.Agent.Org))
	}
	return p.Change != "" && c.RollsBack == p.Change
}

// listOwnCandidate returns the correction whose scope is exactly an agent, some callers, a change or a model. It stops
// all of the subject's requests and no others, so it needs no further count.
func (job *countJob) listOwnCandidate(p *part, others int64) []candidate {
	own := candidate{Says: "contain the incident", StopsRemaining: p.counts.Remaining > 0}
	switch {
	case p.isUndone, p.AreAffected:
		return nil
	case p.Agent != nil:
		own.Says = "contain the incident by stopping the agent"
		own.Action = p.Agent.Session().StopAction()
	case p.Change != "" && p.canRollBack:
		own.Says = "roll the change back, unless it is intended"
		own.Action = words.Rollback.On(p.Change)
		if p.Change == job.shared.ID {
			job.shared.Explain(&own)
		}
	case len(p.Callers.Users) > 0 && len(p.Callers.Orgs) == 1:
		return job.listNamedUsersBlock(p, own, others)
	case len(p.Callers.Users)+len(p.Callers.Keys) > 0:
		own.Action = p.Callers.AddCallers(words.Block.New())
		own.IsBroad = len(p.Callers.Keys) > 0
	case p.Model != "" && (job.mayStop || len(p.Stops) > 0):
		own.Action = words.Stop.New().Bare("model", p.Model).OptionalFlag("version", p.Version)
		own.IsBroad = true
	default:
		return nil
	}
	return job.countOwnCandidate(p, own, others)
}

// listNamedUsersBlock returns one block for the users of a part, and for those of other organizations who are still served.
func (job *countJob) listNamedUsersBlock(p *part, own candidate, others int64) []candidate {
	own = job.countOwnCandidate(p, own, others)[0]
	usersByOrg := map[string][]string{p.Callers.Orgs[0]: p.Callers.Users}
	for _, other := range job.parts {
		isOfOneOrg := len(other.Callers.Users) > 0 && len(other.Callers.Orgs) == 1
		if other == p || !isOfOneOrg || other.AreAffected {
			continue
		}
		counted := job.countOwnCandidate(other, candidate{StopsRemaining: other.counts.Remaining > 0}, others)[0]
		if !counted.StopsRemaining {
			continue
		}
		usersByOrg[other.Callers.Orgs[0]] = other.Callers.Users
		if own.Counts != nil && counted.Counts != nil {
			own.Counts.Matching += counted.Counts.Matching
			own.Counts.MatchingStopped += counted.Counts.MatchingStopped
			own.Counts.Users += counted.Counts.Users
		}
	}
	own.Action = words.Block.New().UsersByOrg(usersByOrg)
	return []candidate{own}
}

// countOwnCandidate completes the candidate that stops exactly a part's requests.
func (job *countJob) countOwnCandidate(p *part, own candidate, others int64) []candidate {
	if p.counts.Matching > 0 {
		users, _ := p.counts.Users.Count()
		own.Counts = &words.Counts{Matching: p.counts.Matching, MatchingStopped: p.counts.Matching, Users: users, Others: others}
		return []candidate{own}
	}
	// Without a recorded request, only the subject itself says what to do.
	isUntried := !slices.ContainsFunc(job.restrictions, func(r restriction) bool { return r.IsOwn && r.isActive() || p.isRestrictedBy(&r) })
	own.StopsRemaining = isUntried && (p.Agent != nil || p.Change != "" || job.gap != "")
	return []candidate{own}
}

// tryPromptCandidates returns the candidates for a prompt, with their counts.
func (job *countJob) tryPromptCandidates(ctx context.Context, p *part, q order.MatchingAsk, first *totals) ([]candidate, error) {
	var blocksUsers, hasFilter, hasFullFilter bool
	for _, r := range job.restrictions {
		c := &r.correction
		isUncountedBlock := job.gap != "" && r.isActive() && (r.IsOwn || !job.isIncident && c.BlocksUsers())
		blocksUsers = blocksUsers || c.Kind == correction.Access && (p.isRestrictedBy(&r) || isUncountedBlock)
		if r.isActive() && r.isFilterOf(p) {
			hasFilter = true
			hasFullFilter = hasFullFilter || c.Scope.All && !c.Params.Filter.Exact
		}
	}
	senders := p.counts.Senders
	if first.answered == 0 && !hasFilter && !blocksUsers {
		known, err := job.related.ListSenders(ctx, p.asked.Prompt)
		if err != nil {
			return nil, err
		}
		senders = slicesx.Map(known, func(sender order.CallerRef) order.MatchingSender {
			return order.MatchingSender{CallerRef: sender, IsRemaining: true}
		})
	}
	// New accounts are free, so the filter follows the first block, before any further one.
	needsFilter := !hasFullFilter && (p.counts.Remaining > 0 || !hasFilter && (blocksUsers && !p.isCommon || job.gap != ""))
	var blocks []candidate
	remaining := slicesx.Filter(senders, func(sender order.MatchingSender) bool { return sender.IsRemaining })
	if !p.counts.MoreSenders && (hasFilter || !blocksUsers) {
		blocks = job.listUserBlock(remaining)
	}
	userBlocks := len(blocks)
	blocks = append(blocks, listKeyBlock(remaining)...)
	if len(blocks) == 0 && !needsFilter {
		return nil, nil
	}
	others, err := job.countBlocks(ctx, p, q, blocks, first.silent)
	if err != nil {
		return nil, err
	}
	candidates := slices.Clone(blocks[:userBlocks])
	if needsFilter {
		candidates = append(candidates, job.newFilter(p, others, blocksUsers))
	}
	return append(candidates, blocks[userBlocks:]...), nil
}

// countBlocks sets the counts of some blocks, and returns how many requests everybody else has sent.
func (job *countJob) countBlocks(ctx context.Context, p *part, q order.MatchingAsk, blocks []candidate, skip []string) (others int64, err error) {
	q.Senders = slicesx.Map(p.counts.Senders, func(sender order.MatchingSender) order.CallerRef { return sender.CallerRef })
	var blockOf []int // for each correction that is counted
	for i, block := range blocks {
		drafts, _ := commandline.ReadActions(block.Action) // The corrections are thus those that the command makes.
		for _, draft := range drafts {
			data, err := encodeCorrection(correction.Correction{Kind: draft.Kind, Scope: draft.Scope, Params: draft.Params, Reason: "preview"})
			if err != nil {
				return 0, err
			}
			q.Candidates = append(q.Candidates, order.Candidate{Subject: slices.Index(job.parts, p), Correction: data})
			blockOf = append(blockOf, i)
		}
	}
	sum, err := job.askGateways(ctx, q, skip)
	if err != nil {
		return 0, err
	}
	p.counts.Matching = sum.Subjects[slices.Index(job.parts, p)].Matching // Requests may have arrived since the first round.
	for i := range blocks {
		blocks[i].StopsRemaining = job.gap != ""
		blocks[i].Counts = &words.Counts{Matching: p.counts.Matching, Others: sum.Others}
	}
	for i := range blockOf { // The corrections of one block match different organizations, so their counts add up.
		block := &blocks[blockOf[i]]
		counted := &sum.Candidates[i]
		users, _ := counted.Users.Count()
		block.StopsRemaining = block.StopsRemaining || counted.StoppedRemaining > 0
		block.Counts.MatchingStopped += counted.Stopped
		block.Counts.Users += users
		block.Counts.OthersAffected += counted.OthersAffected
	}
	return sum.Others, nil
}

// listUserBlock returns the block of the users among some senders, each only in its own organization.
func (job *countJob) listUserBlock(senders []order.MatchingSender) []candidate {
	usersByOrg := map[string][]string{}
	count := 0
	for _, sender := range senders {
		if sender.User != "" && !slices.Contains(usersByOrg[sender.Org], sender.User) {
			usersByOrg[sender.Org] = append(usersByOrg[sender.Org], sender.User)
			count++
		}
	}
	if count == 0 || count > advice.MaxNamedCallers {
		return nil
	}
	users := "user"
	if count > 1 {
		users = words.Plural(int64(count), "user")
	}
	return []candidate{{
		Says:       job.qualify("block the " + users + " who sent this prompt"),
		Action:     words.Block.New().UsersByOrg(usersByOrg),
		Bystanders: "users who have the same names in other organizations", // Only a user without an organization has any.
	}}
}

// listKeyBlock returns the block of the API keys of some senders.
func listKeyBlock(senders []order.MatchingSender) []candidate {
	var keys []string
	for _, sender := range senders {
		if sender.Key != "" && len(keys) < advice.MaxNamedCallers {
			keys = slicesx.AppendUnique(keys, sender.Key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	slices.Sort(keys)
	return []candidate{{
		Says:       "block the API keys through which this prompt is still served",
		Action:     words.Block.New().Conditions("key", keys...),
		Bystanders: "everybody else who uses " + words.And(keys),
		IsBroad:    true,
	}}
}

// newFilter returns the filter for a prompt. It matches exactly the subject's requests.
func (job *countJob) newFilter(p *part, others int64, followsBlock bool) candidate {
	users, _ := p.counts.Users.Count()
	filter := candidate{
		Says:           job.qualify("block this prompt and its variants, whoever sends them"),
		Action:         words.Filter.New().Flag("like", p.Like).Switch("all"),
		Counts:         &api.ActionCounts{Matching: p.counts.Matching, MatchingStopped: p.counts.Matching, Users: users, Others: others},
		StopsRemaining: true,
		IsBroad:        !followsBlock,
	}
	if followsBlock {
		filter.Says = "block the prompt too, so that new accounts cannot send it"
	}
	if p.isCommon {
		filter.Says += ". Most users of the application now send this text, so check that it is not a new feature"
		filter.Action = filter.Action.Switch("common")
		filter.NeedsPreview = true
	}
	return filter
}

// qualify makes a case's advice conditional, because nobody has confirmed yet that its requests are a problem.
func (job *countJob) qualify(advice string) string {
	if job.isIncident {
		return advice
	}
	return "if this is abuse, " + advice
}
