package gateway

import (
	"slices"
	"strings"
	"sync"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/order"
)

// linkedMost is how many reports are remembered.
const linkedMost = 4096

// linkedSeen remembers what was reported to the control plane, so that it is not repeated.
type linkedSeen struct {
	mu   sync.Mutex
	told map[string]bool
}

// first reports whether something is reported for the first time. When linkedMost is reached
// it forgets everything, and reports are repeated.
func (l *linkedSeen) first(what string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.told[what] {
		return false
	}
	if l.told == nil || len(l.told) >= linkedMost {
		l.told = map[string]bool{}
	}
	l.told[what] = true
	return true
}

// linkRefused reports the attributes of a refused caller to the control plane if the
// correction also blocks linked accounts. It does so only if a trusted proxy identifies
// callers: with keys, the control plane has the attributes itself.
func (x *exchange) linkRefused(c *call, why *reason) {
	g := x.g
	if g.cfg.Identity.Mode != "header" || g.cfg.Bus == nil || c.caller == nil {
		return
	}
	for _, r := range why.refused {
		cor := r.Correction
		if len(cor.Params.Linked) == 0 {
			continue
		}
		m := order.Linked{Gateway: g.cfg.Name, Correction: cor.ID, Key: c.caller.Key}
		for _, name := range cor.Params.Linked {
			if name == "org" {
				m.Org = c.caller.Org
			}
			for _, a := range c.caller.Attributes {
				if v, ok := strings.CutPrefix(a, name+"="); ok && v != "" && name != "org" {
					m.Attributes = append(m.Attributes, a)
				}
			}
		}
		for _, v := range append(slices.Clone(m.Attributes), "org="+c.caller.Org) {
			if slices.Contains(cor.Links, v) {
				m.Via = v
			}
		}
		// A user that only the body names may be someone else, to whom the attributes do not
		// belong.
		if m.Via == "" && len(cor.Scope.Users) > 0 && !slices.ContainsFunc(cor.Scope.Users, func(u string) bool {
			listed, user := correction.FoldUser(u), correction.FoldUser(c.caller.User)
			return listed == user || listed == g.pseudo.Of(user)
		}) {
			continue
		}
		if m.Org == "" && len(m.Attributes) == 0 || !g.linked.first(cor.ID+"\x00"+m.Org+"\x00"+strings.Join(m.Attributes, "\x00")) {
			continue
		}
		data, err := json.Marshal(m)
		if err == nil {
			err = g.cfg.Bus.Publish(order.SubjectLinked, data)
		}
		if err != nil {
			g.log.Warn("cannot tell the control plane which accounts are linked to a blocked caller", "correction", cor.ID, "error", err)
		}
	}
}
