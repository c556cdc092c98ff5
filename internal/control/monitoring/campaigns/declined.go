package campaigns

import (
	"cmp"
	"hash/crc32"
	"slices"

	"andon/internal/domain/monitoring/declinedprompt"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/lib/mark"
	"andon/order"
)

const (
	maxInbox    = 50_000 // It limits the checked responses that wait for the next call of Report.
	maxExamples = 10     // A campaign names the requests of this many users.
)

// Declines describes the requests of a campaign that the model declines.
type Declines struct {
	Users, Declined, Requests int
	Examples                  []string // Examples has the IDs of declined requests, each from another user.
}

// queueResponseLocked keeps a checked response for Report, so that gateways never wait for a comparison of prompts.
func (c *Counter) queueResponseLocked(reported *order.Sender, from sender) {
	response := reported.Response
	if response == nil || len(c.inbox) >= maxInbox {
		return
	}
	origin := from.origin.Value()
	marks := response.Marks[:min(len(response.Marks), order.MaxSenderMarks*mark.Places)]
	c.inbox = append(c.inbox, &declinedprompt.Request{
		ID:         from.request,
		Model:      origin.Model,
		App:        declinedprompt.App{Org: origin.Org, Key: origin.Key, MarkKey: clipName(response.MarkKey)},
		Caller:     from.caller,
		User:       from.user,
		Prompt:     reported.Prompt,
		Marks:      likeness.Split(marks),
		At:         from.at,
		IsDeclined: response.IsDeclined,

		IsEstablished: from.isEstablished,
	})
}

// reportDeclined passes each new campaign that the model declines to send.
func (c *Counter) reportDeclined(now int64, send func(Campaign) error) error {
	c.mu.Lock()
	inbox := c.inbox
	c.inbox = nil
	c.mu.Unlock()
	c.declined.Add(inbox...)
	if now < c.quietUntil {
		return nil
	}
	for _, found := range c.declined.FindCampaigns(now) {
		campaign := c.describeDeclined(found)
		found.Group = campaign.Group
		if !slices.ContainsFunc(found.Declined, c.wasReported) {
			c.unsent = append(c.unsent, campaign)
		}
	}
	for len(c.unsent) > 0 {
		if err := send(c.unsent[0]); err != nil {
			return err
		}
		c.mu.Lock()
		for _, id := range c.unsent[0].Declines.Examples[:declinedprompt.MinUsers] {
			c.summary.Reported[hashRequest(id)] = now
		}
		c.summary.isChanged = true
		c.mu.Unlock()
		c.unsent = slices.Delete(c.unsent, 0, 1)
	}
	return nil
}

// hashRequest returns the checksum by which a request of a reported campaign is remembered.
func hashRequest(id string) uint32 { return crc32.ChecksumIEEE([]byte(id)) }

// wasReported reports whether a signal has named a request. After a restart, gateways repeat such requests.
func (c *Counter) wasReported(r *declinedprompt.Request) bool {
	return c.summary.Reported[hashRequest(r.ID)] != 0
}

// describeDeclined returns what the declined requests of a campaign have in common.
func (c *Counter) describeDeclined(found declinedprompt.Campaign) Campaign {
	newest := found.Declined[0]
	declines := &Declines{Users: found.Users, Declined: len(found.Declined), Requests: found.Requests}
	campaign := Campaign{Origin: Origin{newest.App.Org, newest.App.Key, newest.Model}, Request: newest.ID, Declines: declines}
	hasExample := map[uint64]bool{}
	for _, r := range found.Declined {
		campaign.keepShared(Origin{r.App.Org, r.App.Key, r.Model})
		campaign.Group = cmp.Or(campaign.Group, c.groups[shortenHash(r.Prompt)])
		if !hasExample[r.Caller] && len(hasExample) < maxExamples {
			hasExample[r.Caller] = true
			declines.Examples = append(declines.Examples, r.ID)
		}
	}
	campaign.Group = cmp.Or(campaign.Group, campaign.NameGroup())
	return campaign
}
