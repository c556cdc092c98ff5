package transcripts

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/guard"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	// A gateway is silent if it answers none of pageAttempts requests, each within pageTime.
	pageTime     = 4 * time.Second
	pageAttempts = 2

	maxGapsOfGateway = 30
)

// searchGateways runs a search on all recording gateways at once, and combines their results.
//
// Whether a hidden session matches changes neither the gaps nor what fits into the limit, because that would reveal
// its text to someone who guesses.
func (c *Service) searchGateways(ctx context.Context, ask order.SearchAsk, hidden Hidden) api.TranscriptMatches {
	ask.ID = rand.Text()
	began := c.Cfg.Now().UTC()
	gateways, missing := c.registry.ListAskable(registry.Question{About: registry.Transcripts}) // The answers decide the period.
	if len(gateways) == 0 && len(missing) == 0 {
		missing = append(missing, api.MissingRecord{Why: "no gateway is connected"})
	}
	t := newTally(ask, missing, hidden)
	ask.Limit += len(hidden)
	var searches guard.Group
	for _, gateway := range gateways {
		searches.Go(func() { c.searchGateway(ctx, ask, gateway, t) })
	}
	searches.Wait()
	result := t.sum()
	c.addCoverage(&result, ask.Since, began, t.listed)
	return result
}

// searchGateway follows one gateway's search until it is done, silent or no longer needed.
func (c *Service) searchGateway(ctx context.Context, ask order.SearchAsk, gateway string, t *tally) {
	ask.Gateway = gateway
	defer c.endSearch(ask)
	last := new(order.SearchProgress)
	defer func() { t.addLastPage(gateway, last) }()
	for ; !last.IsDone; ask.Page++ {
		ask.IsFull = t.isFull()
		page, gap := c.askForPage(ctx, ask)
		if page == nil {
			t.addGap(gap)
			return
		}
		t.add(page)
		last = page
	}
}

// askForPage returns a gateway's progress, or why it is unknown.
func (c *Service) askForPage(ctx context.Context, ask order.SearchAsk) (page *order.SearchProgress, gap api.MissingRecord) {
	ask.At = c.Cfg.Now().UTC()
	signed, err := order.Sign(ask, c.Signer())
	if err != nil {
		c.Log.Error("cannot sign the request that asks a gateway to search transcripts", "gateway", ask.Gateway, "error", err)
		return nil, api.MissingRecord{Gateway: ask.Gateway, Why: whyUnsigned}
	}
	question := registry.Question{Subject: order.SubjectTranscriptSearch, To: ask.Gateway, Body: signed, Within: pageTime}
	for range pageAttempts {
		if ctx.Err() != nil {
			return nil, api.MissingRecord{Gateway: ask.Gateway, Why: "the control plane stopped before the gateway had finished"}
		}
		answers, _ := registry.Ask[order.SearchProgress](ctx, c.registry, question, nil)
		page, gap = answers.Single()
		if page != nil {
			break
		}
	}
	return page, gap
}

// endSearch tells a gateway in the background to stop and forget a search. If the message is lost, the gateway does so
// after order.SearchIdle.
func (c *Service) endSearch(ask order.SearchAsk) {
	end := order.SearchAsk{Gateway: ask.Gateway, ID: ask.ID, IsEnded: true}
	c.Background("ending a search of transcripts", func() { c.askForPage(c.Lifetime, end) })
}

// tally combines the progress of several gateways, so that each session counts and matches once.
type tally struct {
	ask    order.SearchAsk
	hidden Hidden

	mu      sync.Mutex
	pending map[order.SessionDigest]int32 // how many gateways have the session, but have not searched it
	matches map[sessionName]order.TranscriptMatch
	missing []api.MissingRecord
	tokens  int64
	listed  map[string]*order.SearchProgress // the last page of each gateway that has listed all its sessions
}

type sessionName struct{ org, id string }

func newTally(ask order.SearchAsk, missing []api.MissingRecord, hidden Hidden) *tally {
	return &tally{
		ask:     ask,
		hidden:  hidden,
		missing: missing,
		pending: map[order.SessionDigest]int32{},
		matches: map[sessionName]order.TranscriptMatch{},
		listed:  map[string]*order.SearchProgress{},
	}
}

func (t *tally) add(page *order.SearchProgress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tokens += page.Tokens
	for _, session := range page.Listed {
		t.pending[session]++
	}
	for _, session := range page.Searched {
		if t.pending[session] > 0 {
			t.pending[session]--
		}
	}
	for _, match := range page.Matches {
		if t.hidden.Has(match.Org, match.Session) {
			continue
		}
		match.Excerpt = strings.ToValidUTF8(match.Excerpt[:min(len(match.Excerpt), order.MaxSearchExcerpt)], "")
		name := sessionName{match.Org, match.Session}
		earlier, isKnown := t.matches[name]
		if !isKnown || match.At.Before(earlier.At) {
			t.matches[name] = match
		}
	}
}

func (t *tally) isFull() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.matches) >= t.ask.Limit
}

func (t *tally) addGap(gap api.MissingRecord) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.missing = append(t.missing, gap)
}

// addLastPage adds the gaps that a gateway's last page names, and keeps the page for the search's coverage.
func (t *tally) addLastPage(gateway string, last *order.SearchProgress) {
	for _, why := range last.Gaps[:min(len(last.Gaps), maxGapsOfGateway)] {
		t.addGap(api.MissingRecord{Gateway: gateway, Why: why})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if last.IsListed {
		t.listed[gateway] = last
	}
}

// sum returns the result. Call it when all gateways have finished.
func (t *tally) sum() api.TranscriptMatches {
	result := api.TranscriptMatches{Total: len(t.pending), Missing: t.missing, Tokens: t.tokens}
	for _, gateways := range t.pending {
		if gateways == 0 {
			result.Searched++
		}
	}
	for _, match := range t.matches {
		result.Matches = append(result.Matches, match)
	}
	slices.SortFunc(result.Matches, func(a, b order.TranscriptMatch) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Org, b.Org), cmp.Compare(a.Session, b.Session))
	})
	limit := t.ask.Limit
	isUnfinished := result.Searched < result.Total && !t.ask.IsPreview
	switch {
	case len(result.Matches) > limit || len(result.Matches) == limit && isUnfinished:
		result.Matches = result.Matches[:limit]
		why := "the search stopped at its limit of " + words.Plural(int64(limit), "matching session") + ", so raise the limit or search a shorter period"
		result.Missing = append(result.Missing, api.MissingRecord{Why: why})
	case isUnfinished && len(result.Missing) == 0:
		result.Missing = append(result.Missing, api.MissingRecord{Why: "gateways did not search all of the sessions that they had listed"})
	}
	if t.mayHaveHidden() {
		result.Missing = append(result.Missing, HiddenGap)
	}
	return result
}

// mayHaveHidden reports whether a gateway may have listed a hidden session. Without the organization, the session's
// digest is unknown.
func (t *tally) mayHaveHidden() bool {
	for session := range t.hidden {
		_, isListed := t.pending[order.DigestSession(session.Org, session.ID)]
		if isListed || session.Org == "" {
			return true
		}
	}
	return false
}
