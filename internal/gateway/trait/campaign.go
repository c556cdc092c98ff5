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

// A campaign is a prompt that campaignCallers new callers, and no established caller, have sent within an hour.
const (
	campaignCallers   = 10
	hourMillis        = 3600_000
	dayMillis         = 24 * hourMillis // A caller is new for this long, and a prompt is reported once in this time.
	maxCampaigns      = 1000            // At most this many campaigns are reported in a day.
	maxCountedPrompts = 1 << 15         // maxCountedPrompts limits each of the two generations.
)

var campaignSeed = maphash.MakeSeed()

// campaigns counts the senders of the most recently used prompts, by a hash of the whole fingerprint. Store.drainMu
// guards it.
type campaigns struct {
	current, previous map[uint64]senders
	reported          map[uint64]int64
}

// senders says who has sent a prompt. Times are in Unix milliseconds.
type senders struct {
	establishedAt int64    // establishedAt is when a caller who was not new last sent the prompt.
	recent        []sender // recent holds the latest new callers.
}

type sender struct {
	caller uint64
	at     int64
}

// countPrompt counts a prompt, and returns the callers of the campaign that it completes, or nil.
func (cs *campaigns) countPrompt(marks []mark.Mark, by *caller, at int64) []sender {
	if mark.IsShort(marks) || order.ReservedOrg(by.org) {
		return nil
	}
	var sum uint64
	for i := range marks {
		sum = sum*31 + maphash.Bytes(campaignSeed, marks[i][:])
	}
	s, ok := cs.current[sum]
	if !ok {
		s = cs.previous[sum]
		if cs.current == nil || len(cs.current) >= maxCountedPrompts {
			cs.previous = cs.current
			cs.current = map[uint64]senders{}
		}
	}
	if at-by.first >= dayMillis {
		s = senders{establishedAt: at}
	} else {
		s.recent = slices.DeleteFunc(s.recent, func(e sender) bool { return e.caller == by.id || at-e.at > hourMillis })
		s.recent = append(slices.Delete(s.recent, 0, max(len(s.recent)+1-campaignCallers, 0)), sender{by.id, at})
	}
	cs.current[sum] = s
	if len(s.recent) < campaignCallers || at-s.establishedAt <= hourMillis || at-cs.reported[sum] < dayMillis {
		return nil
	}
	maps.DeleteFunc(cs.reported, func(_ uint64, reported int64) bool { return at-reported >= dayMillis })
	if len(cs.reported) >= maxCampaigns {
		delete(cs.current, sum)
		return nil
	}
	cs.reported[sum] = at
	return s.recent
}

// detectCampaign counts the prompt of a request whose caller is stored, and sends a signal if it completes a
// campaign. The signal names an API key, an organization or a model only if all callers share it, so that no trigger
// restricts the caller who happened to be last.
func (s *Store) detectCampaign(call *queuedCall, id uint64) {
	if call.Prompt == nil || call.Prompt.key == "" || s.cfg.Signal == nil {
		return
	}
	var found []sender
	s.withCaller(id, func(c *caller) { found = s.campaigns.countPrompt(call.Prompt.marks, c, call.End.UnixMilli()) })
	if found == nil {
		return
	}
	signal := order.GatewaySignal{
		Type:    signaltype.TrafficCampaign,
		Source:  "traffic",
		Request: call.ID,
		Org:     call.Request.Org,
		Key:     call.Request.Key,
		Model:   call.Model,
		Data:    map[string]string{"callers": strconv.Itoa(len(found))},
	}
	keepIfSame := func(shared *string, value string) {
		if *shared != value {
			*shared = ""
		}
	}
	for _, e := range found {
		s.withCaller(e.caller, func(c *caller) {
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
	for _, seg := range s.prompts.segments {
		for p := range decodePrompts(seg.data) {
			marks = marks[:0]
			for i := range p.countMarks() {
				marks = append(marks, *p.markAt(i))
			}
			s.withCaller(p.caller, func(c *caller) { s.campaigns.countPrompt(marks, c, p.at) })
		}
	}
}
