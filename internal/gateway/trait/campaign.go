package trait

import (
	"hash/maphash"
	"maps"
	"slices"
	"strconv"

	"andon/internal/lib/mark"
	"andon/order"
	"andon/signaltype"
)

// A campaign is one prompt that campaignCallers new callers have sent within an hour, and no older caller.
const (
	campaignCallers = 10
	hourMillis      = 3600_000
	dayMillis       = 24 * hourMillis // how long a caller is new, and a prompt is not reported again
	maxCampaigns    = 1000            // in a day
	maxCounted      = 1 << 15         // prompts in each of the two generations
)

var campaignSeed = maphash.MakeSeed()

// campaigns counts the senders of the most recently used prompts, by a hash of the whole fingerprint. Store.work guards it.
type campaigns struct {
	current, previous map[uint64]senders
	reported          map[uint64]int64
}

// senders says who has sent a prompt. Times are Unix ms.
type senders struct {
	olderAt int64    // when a caller who was not new last did
	recent  []sender // the latest new callers
}

type sender struct {
	caller uint64
	at     int64
}

// countPrompt returns the callers of the campaign that a prompt completes, or nil.
func (l *campaigns) countPrompt(marks []mark.Mark, by *caller, at int64) []sender {
	if mark.IsShort(marks) || order.ReservedOrg(by.org) {
		return nil
	}
	var sum uint64
	for i := range marks {
		sum = sum*31 + maphash.Bytes(campaignSeed, marks[i][:])
	}
	s, ok := l.current[sum]
	if !ok {
		if s = l.previous[sum]; l.current == nil || len(l.current) >= maxCounted {
			l.current, l.previous = map[uint64]senders{}, l.current
		}
	}
	if at-by.first >= dayMillis {
		s = senders{olderAt: at}
	} else {
		s.recent = slices.DeleteFunc(s.recent, func(e sender) bool { return e.caller == by.id || at-e.at > hourMillis })
		s.recent = append(slices.Delete(s.recent, 0, max(len(s.recent)+1-campaignCallers, 0)), sender{by.id, at})
	}
	l.current[sum] = s
	if len(s.recent) < campaignCallers || at-s.olderAt <= hourMillis || at-l.reported[sum] < dayMillis {
		return nil
	}
	maps.DeleteFunc(l.reported, func(_ uint64, reported int64) bool { return at-reported >= dayMillis })
	if len(l.reported) >= maxCampaigns {
		delete(l.current, sum)
		return nil
	}
	l.reported[sum] = at
	return s.recent
}

// detectCampaign counts the prompt of a call whose caller is stored. The signal names the API key, the organization and
// the model only where all callers have the same, so that no trigger restricts the one who happened to be last.
func (s *Store) detectCampaign(w *waiting, id uint64) {
	if w.Prompt == nil || w.Prompt.key == "" || s.cfg.Signal == nil {
		return
	}
	var found []sender
	s.with(id, func(c *caller) { found = s.campaigns.countPrompt(w.Prompt.marks, c, w.End.UnixMilli()) })
	if found == nil {
		return
	}
	signal := order.GatewaySignal{Type: signaltype.TrafficCampaign, Source: "traffic", Request: w.ID,
		Org: w.Request.Org, Key: w.Request.Key, Model: w.Model, Data: map[string]string{"callers": strconv.Itoa(len(found))}}
	keepIfSame := func(shared *string, value string) {
		if *shared != value {
			*shared = ""
		}
	}
	for _, e := range found {
		s.with(e.caller, func(c *caller) {
			keepIfSame(&signal.Org, c.org)
			keepIfSame(&signal.Key, c.key)
			keepIfSame(&signal.Model, c.model)
		})
	}
	s.cfg.Signal(signal)
}

// recountCampaigns counts the stored prompts, so that a restart neither forgets senders nor repeats a signal.
func (s *Store) recountCampaigns() {
	s.campaigns.reported = map[uint64]int64{}
	var marks []mark.Mark
	for _, g := range s.prompts.segments {
		for p := range promptsIn(g.data) {
			marks = marks[:0]
			for i := range p.len() {
				marks = append(marks, *p.mark(i))
			}
			s.with(p.caller, func(c *caller) { s.campaigns.countPrompt(marks, c, p.at) })
		}
	}
}
