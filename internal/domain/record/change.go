package record

import (
	"cmp"
	"time"

	"andon/internal/lib/slicesx"
	"andon/order"
)

// Limits of one answer about who got a change.
const (
	maxChangeGroups = 2000
	maxChangeUsers  = 20_000
)

// changeSearch is the part of a search that looks for the requests that got a change.
type changeSearch struct {
	*order.ChangeFilter
	keys    map[string]time.Time      // from when each key's unknown prompts count
	hasEdit map[order.PromptHash]bool // lacks the unknown prompts
}

func (r *Recorder) newChangeSearch(f *order.ChangeFilter) *changeSearch {
	c := &changeSearch{ChangeFilter: f, keys: map[string]time.Time{}}
	for _, key := range f.Keys {
		c.keys[key.Key] = key.Since
	}
	if r.cfg.ClassifyPrompts != nil {
		c.hasEdit = r.cfg.ClassifyPrompts(f)
	}
	return c
}

// matchesResponse applies the filters for IDs, a version, a change, a tool and a mark, and counts the uncertain matches.
func (w *search) matchesResponse(p *profile, f found) bool {
	if !w.ids.matches(f) || w.q.Version != "" && !p.hasVersion(f, w.q.Version) {
		return false
	}
	if w.change == nil {
		return w.matchesTool(f) && w.matchesMark(p, f)
	}
	matches, isCertain := w.change.match(p, f)
	matches = matches && w.matchesTool(f) && w.matchesMark(p, f)
	if matches && !isCertain {
		w.changeCounts.Uncertain++
	}
	return matches
}

// hasVersion reports whether a request is listed with this version or served version.
func (p *profile) hasVersion(f found, version string) bool {
	return p.findListedVersion(f.x) == version || string(f.s.namedVersion(f.x)) == version
}

func (p *profile) findAnsweringModel(x *row) string {
	if x.outcome == Fallback {
		return cmp.Or(p.derivative, p.served)
	}
	return p.name
}

// wasAnswered reports whether a caller got at least a part of a model's response.
func (p *profile) wasAnswered(x *row) bool {
	status := x.call & 0xffff
	isCallers := p.hook == "" && !p.counts && p.req.Org != order.EvalOrg
	return isCallers && status > 0 && status < 400 && x.outcome != Refused && x.outcome != Limited
}

// findSender returns the name under which a change would list the sender of a profile's prompts. A change from an older
// gateway has the sender "" for all callers without an API key.
func findSender[T any](p *profile, listed map[string]T) string {
	sender := order.NameSender(valid(p.req.Org), p.req.Key)
	if _, isListed := listed[sender]; isListed || len(listed) == 0 {
		return sender
	}
	return p.req.Key
}

func (c *changeSearch) match(p *profile, f found) (matches, isCertain bool) {
	ended := time.Unix(0, f.end)
	if !p.wasAnswered(f.x) || ended.Before(c.Since) || !c.Until.IsZero() && !ended.Before(c.Until) {
		return false, true
	}
	if c.Version != "" {
		return c.matchVersion(p, f, !ended.Before(c.At))
	}
	since, hasChanged := c.keys[findSender(p, c.keys)]
	if !hasChanged || !p.takesPrompt() || slicesx.Overlap(p.corrections, c.Rollbacks) {
		return false, true
	}
	if hasEdit, isKnown := c.hasEdit[f.x.prompt]; isKnown {
		return hasEdit, true
	}
	return !ended.Before(since), false
}

func (c *changeSearch) matchVersion(p *profile, f found, isAfter bool) (matches, isCertain bool) {
	isOfModel := p.findAnsweringModel(f.x) == c.Model
	named := f.s.namedVersion(f.x)
	if string(named) == c.Version {
		return isOfModel || isAfter, true
	}
	if isOfModel && isAfter && c.IsConfigured {
		return p.findSentVersion() == c.Version, true
	}
	return isOfModel && isAfter && len(named) == 0 && !slicesx.Overlap(p.corrections, c.Rollbacks), false
}

// countChange counts the matching requests and their users, by organization and model.
func (w *search) countChange() {
	counter := w.newChangeCounter()
	w.scan(func(p *profile, f found) {
		seen := order.SeenPeriod{First: time.Unix(0, f.x.at).UTC(), Last: time.Unix(0, f.end).UTC()}
		counter.add(p.req.Org, p.findAnsweringModel(f.x), f.x.first(), 1, seen)
	})
}

// changeCounter fills the groups of a search's changeCounts.
type changeCounter struct {
	w         *search
	positions map[[2]string]int // of the groups, by organization and model
	members   map[changeMember]bool
}

// changeMember is a user in the group at a position.
type changeMember struct {
	group int
	user  uint64
}

// newChangeCounter returns a counter without groups.
func (w *search) newChangeCounter() *changeCounter {
	return &changeCounter{w: w, positions: map[[2]string]int{}, members: map[changeMember]bool{}}
}

// add counts requests of one user, who is 0 if they have none.
func (c *changeCounter) add(org, model string, user uint64, requests int64, seen order.SeenPeriod) {
	c.w.total += requests
	counts := c.w.changeCounts
	name := [2]string{valid(org), valid(model)}
	position, isKnown := c.positions[name]
	if !isKnown && len(c.positions) == maxChangeGroups {
		counts.Truncated = true
		return
	}
	if !isKnown {
		position = len(c.positions)
		c.positions[name] = position
		counts.Groups = append(counts.Groups, order.ChangeGroup{Org: name[0], Model: name[1]})
	}
	group := &counts.Groups[position]
	group.Requests += requests
	group.Seen.Include(seen)
	member := changeMember{position, user}
	switch {
	case user == 0 || c.members[member]:
	case len(c.members) == maxChangeUsers:
		counts.Truncated = true
	default:
		c.members[member] = true
		group.Users = append(group.Users, text(user))
	}
}
