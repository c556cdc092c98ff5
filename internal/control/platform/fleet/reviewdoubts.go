package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// A probe shows only that a session filter's detector answers one short test. This file adds what has happened to real
// tool calls. Each fact has three homes, so that losing one does not end a doubt: the gateway's disk, the control
// plane's memory, and the ledger.

const (
	// recordDoubtEvery is how often the ledger is told that a doubt continues.
	recordDoubtEvery = 15 * time.Minute

	// maxDoubtGateways limits the gateways that a doubt names.
	maxDoubtGateways = 5
)

// lapseKinds has the doubt for each cause of a lapse, and a sentence about it that begins with a count.
var lapseKinds = map[order.LapseCause]struct {
	code       api.DoubtCode
	noun, text string
}{
	order.LapsePassed: {api.DoubtUnreviewed, "review", "failed, and the tool calls went ahead unreviewed. " +
		"The gateway's log says why. Check the detector's address, timeout and max_input."},
	order.LapseRefused: {api.DoubtUnreviewed, "review", "failed, and the tool calls were refused. " +
		"The gateway's log says why. Check the detector's address, timeout and max_input."},
	order.LapseLost: {api.DoubtUnreviewed, "review", "never finished, because a gateway ended after the tool calls had gone ahead. " +
		"Check what the agents did last."},
	order.LapsePrechecked: {api.DoubtUnreviewed, "tool call", "went ahead unreviewed, because gateway.hooks.precheck leaves reviews to the proxy, " +
		"which the agent does not use. Send the agent through the proxy, or remove that setting."},
	order.LapseUnreviewable: {api.DoubtUnreviewed, "request", "in realtime sessions or batches could not be reviewed. " +
		"The filter will refuse such requests once it is enforced."},
	order.LapsePartial: {api.DoubtPartialReview, "review", "lacked earlier steps, so the detector could miss harm that takes several steps. " +
		"This happens to a session that began before the filter or before a gateway's restart, and whenever a load balancer spreads a session over several gateways. " +
		"Keep each session on one gateway, as docs/integrations/haproxy.md shows."},
}

// lapseSource is a gateway that has reported lapses with one cause.
type lapseSource struct {
	gateway string
	cause   order.LapseCause
}

type reportedLapses struct {
	count int64
	until time.Time // by the control plane's clock
}

// lapseTable keeps the reported lapses until they expire, even if their gateway forgets them or leaves. The zero value
// is empty.
type lapseTable struct {
	byDoubt map[state.ReviewDoubtKey]map[lapseSource]reportedLapses
	pruned  time.Time
}

// noteLapses takes in the lapses of a heartbeat. The caller holds mu for writing.
func (c *Service) noteLapses(s *state.State, b *order.Beat, now time.Time) {
	c.lapses.prune(c.EarliestNow())
	for id, hits := range b.Hits {
		for _, lapse := range hits.Lapses {
			if s.Correction(id) != nil && c.lapses.add(id, b.Gateway, lapse, now) {
				c.WakeBackground()
			}
		}
	}
}

// add reports whether the lapse is the first of its doubt.
func (t *lapseTable) add(id, gateway string, lapse order.ReviewLapse, now time.Time) (isFirst bool) {
	if _, isKnown := lapseKinds[lapse.Cause]; !isKnown {
		lapse.Cause = order.LapsePassed // The gateway is newer, so assume the worst.
	}
	key := state.ReviewDoubtKey{Correction: id, Code: lapseKinds[lapse.Cause].code}
	if t.byDoubt == nil {
		t.byDoubt = map[state.ReviewDoubtKey]map[lapseSource]reportedLapses{}
	}
	isFirst = t.byDoubt[key] == nil
	if isFirst {
		t.byDoubt[key] = map[lapseSource]reportedLapses{}
	}
	age := max(time.Duration(lapse.Age), 0)
	t.byDoubt[key][lapseSource{gateway, lapse.Cause}] = reportedLapses{count: lapse.Count, until: now.Add(order.LapseWindow - age)}
	return isFirst
}

func (t *lapseTable) prune(now time.Time) {
	if now.Sub(t.pruned).Abs() < time.Minute {
		return
	}
	t.pruned = now
	for key, sources := range t.byDoubt {
		maps.DeleteFunc(sources, func(_ lapseSource, lapses reportedLapses) bool { return !lapses.until.After(now) })
		if len(sources) == 0 {
			delete(t.byDoubt, key)
		}
	}
}

// findReviewDoubt returns what is known of a doubt. Its Until is not after now if there is no such doubt.
func (c *Service) findReviewDoubt(s *state.State, key state.ReviewDoubtKey, now time.Time) entry.ReviewDoubtBody {
	doubt := entry.ReviewDoubtBody{Correction: key.Correction, Code: key.Code, Counts: map[order.LapseCause]int64{}}
	for source, lapses := range c.lapses.byDoubt[key] {
		if lapses.until.After(now) {
			doubt.Counts[source.cause] += lapses.count
			doubt.Gateways = slicesx.AppendUnique(doubt.Gateways, source.gateway)
			doubt.Until = timex.Later(doubt.Until, lapses.until.UTC().Round(0))
		}
	}
	if len(doubt.Counts) == 0 {
		return s.Alert.ReviewDoubts[key]
	}
	slices.Sort(doubt.Gateways)
	doubt.Gateways = words.FewItems(doubt.Gateways, maxDoubtGateways)
	return doubt
}

// addReviewDoubts adds the doubts about real tool calls that a filter has missed.
func (c *Service) addReviewDoubts(s *state.State, found *Findings, r *state.Record) {
	now := c.EarliestNow()
	for _, code := range []api.DoubtCode{api.DoubtUnreviewed, api.DoubtPartialReview} {
		doubt := c.findReviewDoubt(s, state.ReviewDoubtKey{Correction: r.ID, Code: code}, now)
		if doubt.Until.After(now) {
			found.Add(code, describeLapses(&doubt), nil)
		}
	}
}

func describeLapses(doubt *entry.ReviewDoubtBody) string {
	var sentences []string
	for _, cause := range slices.Sorted(maps.Keys(doubt.Counts)) {
		kind := lapseKinds[cause]
		sentences = append(sentences, "In the last hour, "+words.Plural(doubt.Counts[cause], kind.noun)+" "+kind.text)
	}
	return strings.Join(sentences, " ") + " This was reported by " + strings.Join(doubt.Gateways, ", ") + ". The doubt ends an hour after the last such case."
}

// draftReviewDoubts drafts the entries for doubts that have begun, that continue, or that are over.
func (c *Service) draftReviewDoubts(s *state.State, now time.Time) (drafts []core.Draft) {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(c.lapses.byDoubt)), maps.Keys(s.Alert.ReviewDoubts))
	slices.SortFunc(keys, func(a, b state.ReviewDoubtKey) int {
		return cmp.Or(cmp.Compare(a.Correction, b.Correction), cmp.Compare(a.Code, b.Code))
	})
	for _, key := range slices.Compact(keys) {
		recorded, isRecorded := s.Alert.ReviewDoubts[key]
		doubt := c.findReviewDoubt(s, key, now)
		r := s.Correction(key.Correction)
		isOver := r == nil || r.EndRecorded() || !doubt.Until.After(now)
		// A doubt that is about to end is not recorded, because a late heartbeat must not repeat its alert.
		isNew := !isRecorded && doubt.Until.Sub(now) > time.Minute
		switch {
		case isOver && isRecorded:
			drafts = append(drafts, core.Draft{Kind: entry.TypeFilterSettled, Body: entry.ReviewDoubtBody{Correction: key.Correction, Code: key.Code}})
		case isOver:
		case isNew, isRecorded && doubt.Until.Sub(recorded.Until) > recordDoubtEvery:
			doubt.Continues = isRecorded
			drafts = append(drafts, core.Draft{Kind: entry.TypeFilterDoubted, Body: doubt})
		}
	}
	return drafts
}
