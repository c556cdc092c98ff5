// Package campaigns counts who sends the same prompt, across all gateways. A campaign is a prompt that ten new
// callers, and no established caller, have sent within an hour. A caller is new for a day. Similar prompts
// that the model declines for five users are a campaign too; package declinedprompt finds those.
//
// Guarantees:
//   - It does not matter which gateway reports a request, or how often.
//   - Hashes and fingerprints stay in memory, for an hour. Gateways report them again after a restart.
//   - Files say when each caller was first seen, so neither a new gateway nor a restart makes a caller new. They also
//     have a short checksum of each campaign of the last day, so that it is reported once.
//   - Memory and files are bounded. Prompts with one sender never push out shared prompts.
package campaigns

import (
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"andon/internal/domain/monitoring/declinedprompt"
	"andon/internal/lib/store"
	"andon/order"
)

// Callers is how many new callers make a campaign.
const Callers = 10

// All times in this package are in Unix milliseconds.
const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour

	settleDelay  = 2 * second  // Other gateways have this long to report an established sender of a prompt.
	restartDelay = 20 * second // Gateways have this long to reconnect and to repeat their last hour.
)

// maxCampaigns limits the campaigns that are reported in a day.
const maxCampaigns = 1000

// Counter finds campaigns. Count may be called at any time, and the other methods from one goroutine.
type Counter struct {
	id    string
	files store.Store

	mu         sync.Mutex
	isLoaded   bool
	quietUntil int64 // No campaign is reported before this time.
	sweptAt    int64
	callers    register
	summary    summary
	lone       generations[sender]   // It has the prompts with one sender.
	shared     generations[*senders] // It has all other prompts.
	due        map[uint64]int64      // It says when to judge each prompt that looks like a campaign.
	erasures   int                   // This many erasures have been applied.
	erased     order.ErasedUsers
	inbox      []*declinedprompt.Request

	// Count does not use these fields, so they need no lock.
	declined declinedprompt.Detector
	unsent   []Campaign        // The detector has found these, and Report has yet to send them.
	groups   map[uint32]string // It has the Group of each reported prompt. See shortenHash.
}

// New returns a counter that keeps its files below Folder. It counts nothing until Load has succeeded.
func New(files store.Store) *Counter {
	return &Counter{
		id:     rand.Text(),
		files:  store.Sub(files, Folder),
		lone:   generations[sender]{limit: maxLonePrompts},
		shared: generations[*senders]{limit: maxSharedPrompts},
		due:    map[uint64]int64{},
		groups: map[uint32]string{},
	}
}

// Count adds a gateway's report. oldKeys has the report's API keys that may have been in use for more than a day.
func (c *Counter) Count(report *order.SenderReport, oldKeys map[string]bool, at time.Time) order.SenderReceipt {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isLoaded {
		return order.SenderReceipt{Counter: c.id}
	}
	now := at.UnixMilli()
	// Right after an upgrade or a restored backup, no one knows whether the callers of an old key are new.
	lacksHistory := max(now-c.summary.Began, report.HistoryAge) < day
	for i := range report.Senders {
		reported := &report.Senders[i]
		from := sender{caller: reported.Caller, user: order.ParsePseudonym(reported.User), at: now - max(reported.Age, 0)}
		erasedAt := c.findErasure(reported.Org, from.user)
		if from.at <= erasedAt || now-from.at > hour {
			continue
		}
		first := min(now-max(reported.FirstAge, 0), from.at)
		if first <= erasedAt {
			first = from.at
		}
		first = c.callers.noteCaller(from, reported.Org, first)
		from.setOrigin(reported)
		from.isEstablished = from.at-first >= day || lacksHistory && oldKeys[reported.Key]
		c.queueResponseLocked(reported, from)
		if reported.Prompt == 0 {
			continue
		}
		c.countPromptLocked(reported.Prompt, from, now)
	}
	return order.SenderReceipt{Counter: c.id, IsCounted: true}
}

// countPromptLocked adds a sender to a prompt, and schedules its judgment if it now looks like a campaign.
func (c *Counter) countPromptLocked(prompt uint64, from sender, now int64) {
	all, isShared := c.shared.get(prompt)
	if !isShared {
		other, isKnown := c.lone.get(prompt)
		if !isKnown || other.caller == from.caller {
			if from.at >= other.at {
				from.request = "" // A later sender has one, and this saves memory.
				c.lone.put(prompt, from)
			}
			return
		}
		c.lone.remove(prompt)
		all = &senders{}
		all.addSender(other, false)
	}
	c.shared.put(prompt, all)
	_, isDue := c.due[prompt]
	all.addSender(from, isDue)
	_, isReported := c.summary.Reported[shortenHash(prompt)]
	if !isDue && !isReported && all.isCampaign() && len(c.due)+len(c.summary.Reported) < maxCampaigns {
		c.due[prompt] = max(now+settleDelay, c.quietUntil)
	}
}

// Report passes each new campaign to send. If send fails, the next call tries again.
func (c *Counter) Report(at time.Time, send func(Campaign) error) error {
	now := at.UnixMilli()
	if err := c.reportDeclined(now, send); err != nil {
		return err
	}
	for prompt, campaign := range c.judgeDue(now) {
		campaign.Group = campaign.NameGroup()
		if text := c.declined.FindText(prompt); text != nil && text.Group != "" {
			campaign.Group = text.Group
		}
		if err := send(campaign); err != nil {
			return err
		}
		c.groups[shortenHash(prompt)] = campaign.Group
		c.mu.Lock()
		delete(c.due, prompt)
		c.summary.Reported[shortenHash(prompt)] = now
		c.summary.isChanged = true
		c.mu.Unlock()
	}
	return nil
}

// judgeDue returns the prompts that are still campaigns now that all gateways have had time to report.
func (c *Counter) judgeDue(now int64) map[uint64]Campaign {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := map[uint64]Campaign{}
	for prompt, due := range c.due {
		if now < due {
			continue
		}
		all, ok := c.shared.get(prompt)
		if ok && all.isCampaign() {
			found[prompt] = all.describeCampaign()
		} else {
			delete(c.due, prompt)
		}
	}
	return found
}

// Erase forgets what users did before their erasure, also if it is reported later. The list may only grow.
func (c *Counter) Erase(erased []order.ErasedUser) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(erased) == c.erasures {
		return
	}
	c.erasures = len(erased)
	c.erased = order.IndexErasedUsers(erased)
	c.deleteSendersLocked(func(s sender) bool { return s.at <= c.findErasure(s.origin.Value().Org, s.user) })
	c.callers.eraseUsers(c.erased)
	isErased := func(r *declinedprompt.Request) bool { return r.At <= c.findErasure(r.App.Org, r.User) }
	c.inbox = slices.DeleteFunc(c.inbox, isErased)
	c.declined.Delete(isErased)
}

// Expire forgets old prompts and campaigns, and callers who have been inactive for longer than keep. It does so at
// most once a minute.
func (c *Counter) Expire(at time.Time, keep time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := at.UnixMilli()
	if now >= c.sweptAt && now-c.sweptAt < minute {
		return
	}
	c.sweptAt = now
	c.deleteSendersLocked(func(s sender) bool { return now-s.at > hour })
	c.callers.deleteInactive(now - keep.Milliseconds())
	before := len(c.summary.Reported)
	maps.DeleteFunc(c.summary.Reported, func(_ uint32, reported int64) bool { return now-reported >= day })
	c.summary.isChanged = c.summary.isChanged || len(c.summary.Reported) < before
	maps.DeleteFunc(c.groups, func(prompt uint32, _ string) bool { return c.summary.Reported[prompt] == 0 })
	c.declined.Expire(now)
}

// deleteSendersLocked deletes some senders, and the prompts that have none left.
func (c *Counter) deleteSendersLocked(isGone func(sender) bool) {
	c.lone.removeIf(isGone)
	c.shared.removeIf(func(all *senders) bool { return all.deleteSenders(isGone) })
}

// shortenHash returns the checksum by which a reported campaign is remembered.
func shortenHash(prompt uint64) uint32 { return uint32(prompt>>32 ^ prompt) }

// findErasure returns when a user was last erased, in Unix milliseconds. That is long ago if the user never was.
func (c *Counter) findErasure(org string, user uint64) int64 {
	return c.erased.FindLast(org, user).UnixMilli()
}
