package campaigns

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unique"

	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/order"
)

const (
	maxLonePrompts   = 200_000 // It limits each generation of the prompts with one sender.
	maxSharedPrompts = 25_000  // It limits each generation of the other prompts.
	maxNameBytes     = 512
)

// Origin says where requests came from, and which model they asked for.
type Origin struct{ Org, Key, Model string }

// keepShared clears the fields in which another origin differs.
func (o *Origin) keepShared(other Origin) {
	keepIfSame := func(shared *string, value string) {
		if *shared != value {
			*shared = ""
		}
	}
	keepIfSame(&o.Org, other.Org)
	keepIfSame(&o.Key, other.Key)
	keepIfSame(&o.Model, other.Model)
}

// ToSubject returns the origin as the subject of a signal.
func (o *Origin) ToSubject() incident.Subject {
	listName := func(name string) []string {
		if name == "" {
			return nil
		}
		return []string{name}
	}
	return incident.Subject{Orgs: listName(o.Org), Keys: listName(o.Key), Models: listName(o.Model)}
}

// NameGroup returns the group of the case for campaigns from this origin.
func (o *Origin) NameGroup() string { return defaultcase.NameCampaignGroup(o.ToSubject()) }

// Campaign describes the callers of a campaign. Its Origin has only what all of them share, so that no trigger
// restricts the caller who happened to be last.
type Campaign struct {
	Origin
	Request  string    // Request is the ID of one of the requests, or "".
	Declines *Declines // Declines is nil for a campaign of new callers.

	// Group chooses the case. If both checks find a campaign, the later one takes the group of the earlier one,
	// although the campaign may have spread to other origins since.
	Group string
}

// sender is a caller's request with some prompt.
type sender struct {
	caller, user  uint64
	at            int64
	origin        unique.Handle[Origin]
	request       string
	isEstablished bool
}

// setOrigin copies the names from a report.
func (s *sender) setOrigin(reported *order.Sender) {
	s.origin = unique.Make(Origin{clipName(reported.Org), clipName(reported.Key), clipName(reported.Model)})
	s.request = strings.Clone(clipName(reported.Request))
}

// clipName bounds a name from a gateway.
func clipName(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), maxNameBytes)], "")
}

// senders says who has sent a prompt.
type senders struct {
	establishedAt int64    // It is when an established caller last sent the prompt, or 0.
	recent        []sender // It has at most Callers new callers, oldest first.
}

// addSender adds a request. The latest callers stay, until they make a campaign. From then on the earliest stay, so
// that the description does not depend on which gateway reports first.
func (all *senders) addSender(from sender, isCampaign bool) {
	if from.isEstablished {
		all.establishedAt = max(all.establishedAt, from.at)
		return
	}
	i := slices.IndexFunc(all.recent, func(s sender) bool { return s.caller == from.caller })
	if i < 0 {
		all.recent = append(all.recent, from)
	} else if !isCampaign && from.at > all.recent[i].at {
		all.recent[i] = from
	}
	slices.SortFunc(all.recent, func(a, b sender) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.caller, b.caller))
	})
	if len(all.recent) <= Callers {
		return
	}
	dropped := 0
	if isCampaign && all.recent[Callers-1].at-all.recent[0].at <= hour {
		dropped = Callers
	}
	all.recent = slices.Delete(all.recent, dropped, dropped+1)
}

// deleteSenders deletes some senders, and reports whether none is left.
func (all *senders) deleteSenders(isGone func(sender) bool) (isEmpty bool) {
	all.recent = slices.DeleteFunc(all.recent, isGone)
	return len(all.recent) == 0 && isGone(sender{at: all.establishedAt})
}

// isCampaign reports whether enough new callers, and no established one, have sent the prompt within an hour.
func (all *senders) isCampaign() bool {
	if len(all.recent) < Callers {
		return false
	}
	start := all.recent[Callers-1].at - hour
	return all.recent[0].at >= start && all.establishedAt < start
}

// describeCampaign returns what the new callers have in common.
func (all *senders) describeCampaign() Campaign {
	campaign := Campaign{Origin: all.recent[0].origin.Value()}
	for _, s := range all.recent {
		campaign.keepShared(s.origin.Value())
		campaign.Request = cmp.Or(s.request, campaign.Request)
	}
	return campaign
}

// generations maps hashes of prompts to values. It keeps at least the last limit prompts, and at most twice as many.
type generations[V any] struct {
	limit             int
	current, previous map[uint64]V
}

// get returns a prompt's value.
func (g *generations[V]) get(prompt uint64) (V, bool) {
	value, ok := g.current[prompt]
	if !ok {
		value, ok = g.previous[prompt]
	}
	return value, ok
}

// put sets a prompt's value. If the current generation is full, it first drops the older one and reuses its memory.
func (g *generations[V]) put(prompt uint64, value V) {
	if len(g.current) >= g.limit {
		g.previous, g.current = g.current, g.previous
		clear(g.current)
	}
	if g.current == nil {
		g.current = map[uint64]V{}
	}
	delete(g.previous, prompt)
	g.current[prompt] = value
}

// remove deletes a prompt.
func (g *generations[V]) remove(prompt uint64) {
	delete(g.current, prompt)
	delete(g.previous, prompt)
}

// removeIf deletes the prompts for whose value isGone is true.
func (g *generations[V]) removeIf(isGone func(V) bool) {
	for _, generation := range []map[uint64]V{g.current, g.previous} {
		maps.DeleteFunc(generation, func(_ uint64, value V) bool { return isGone(value) })
	}
}
