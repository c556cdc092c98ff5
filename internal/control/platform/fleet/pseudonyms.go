package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
)

// A pseudonym means its user only at gateways that have the key with which it was made. Gateways
// report the id of their key, and corrections and lists store the id that was in use when they got
// their pseudonyms. A gateway with another key does not count as enforcing them.

const sameKey = "give all gateways the same gateway.pseudonym_key and gateway.trust, or connect them with join tokens"

// pseudonymKey returns the id of the gateway's key; "" if it does not report one. Such a gateway
// gets stand-ins.
func (p *Point) pseudonymKey() string {
	if p.Knows == nil {
		return ""
	}
	return p.Knows.Pseudonyms
}

// PseudonymKey returns the id of the key with which live gateways make pseudonyms; "" if none has
// reported one. If they differ, it is the control plane's own, or else the most common one. The
// caller must not hold mu.
func (c *Service) PseudonymKey() string {
	return core.Read(c.Core, func(*state.State) string {
		return c.commonKey()
	})
}

// noteKey records a gateway's pseudonym key. While all are the same, commonKey need not count them for
// every acknowledgement. The caller holds mu.
func (c *Service) noteKey(id string) {
	c.firstKey = cmp.Or(c.firstKey, id)
	c.mixedKeys = c.mixedKeys || id != "" && id != c.firstKey
}

// commonKey is PseudonymKey for callers that hold mu.
func (c *Service) commonKey() (common string) {
	now, count := c.Cfg.Now(), map[string]int{}
	for _, p := range c.ordered {
		id := p.pseudonymKey()
		if id == "" || !now.Before(p.Lease) {
			continue
		}
		if own := c.Cfg.Pseudonyms; !c.mixedKeys || own != nil && own.ID() == id {
			return id
		}
		if count[id]++; count[id] > count[common] {
			common = id
		}
	}
	return common
}

// Pseudonyms returns what turns a name into the pseudonym that gateways use for it; nil if the
// control plane does not have their key. The caller holds mu.
func (c *Service) Pseudonyms() core.Pseudonyms {
	if own := c.Cfg.Pseudonyms; own != nil && cmp.Or(c.commonKey(), own.ID()) == own.ID() {
		return own
	}
	return nil
}

// Pseudonymizer returns what keeps user IDs out of the ledger, or nil if that is turned off.
func (c *Service) Pseudonymizer() *core.Pseudonymizer {
	if !c.Cfg.PseudonymizeUsers {
		return nil
	}
	isShared := func() bool {
		return core.Read(c.Core, func(*state.State) bool { return c.Pseudonyms() != nil })
	}
	return &core.Pseudonymizer{Own: c.Cfg.Pseudonyms, IsShared: isShared, ListScoped: c.listScopedUsers}
}

// listScopedUsers returns the users of the corrections with these IDs. The ID of an approval request, a review or a
// restoration stands for its corrections.
func (c *Service) listScopedUsers(ids []string) (users []string) {
	collect := func(user string, _ bool) string {
		users = append(users, user)
		return user
	}
	c.View(func(s *state.State) {
		for _, id := range addSubjects(s, ids) {
			record := s.Correction(id)
			if record == nil {
				continue
			}
			users = append(users, effect.ListNamedUsers(&record.Correction)...)
			_, _ = record.Scope.ReplaceUsers(false, false, collect) // This finds the users in expressions.
		}
	})
	return users
}

// addSubjects returns the IDs, and those of the records that they are about.
func addSubjects(s *state.State, ids []string) []string {
	all := slices.Clone(ids)
	for _, id := range ids {
		if request := s.Approval(id); request != nil {
			all = append(all, request.SubjectIDs()...)
		}
		if review := s.Authority.Reviews[id]; review != nil {
			all = append(all, review.Subject)
		}
		if restoration := s.Restorations.Get(id); restoration != nil {
			all = append(all, restoration.Corrections...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// pseudonymSecret returns the secret that decrypts the users of API keys, or nil.
func (c *Service) pseudonymSecret() []byte {
	if c.Cfg.Pseudonyms == nil {
		return nil
	}
	return c.Cfg.Pseudonyms.Key()
}

// ListUserNames returns the values by which an exception or an allowlist can name the user of an API key: the ID,
// and its exact pseudonym. They must not be shown, because the ID may be kept out of the ledger.
func (c *Service) ListUserNames(k *state.KeyRecord) []string {
	user := k.OpenUser(c.pseudonymSecret()).User
	if user == "" || c.Cfg.Pseudonyms == nil {
		return []string{user}
	}
	return []string{user, correction.ExactPseudonym(user, c.Cfg.Pseudonyms.Of)}
}

// otherKey returns why a gateway does not find the users whom a correction names by pseudonym; ""
// if it does, or the correction names none. The caller holds mu.
func (c *Service) otherKey(s *state.State, p *Point, cor *correction.Correction) string {
	has := p.pseudonymKey()
	differs := func(made string) bool {
		if made == "" {
			made = c.commonKey()
		}
		return has != "" && made != "" && has != made
	}
	if cor.UsesPseudonyms() && differs(cor.PseudonymKey) ||
		cor.ListsPseudonyms(func(name string) bool {
			return s.ListsPseudonyms(name) && differs(s.Lists[name].Body.PseudonymKey)
		}) {
		return "the gateway does not recognize these users, because their pseudonyms were made with a different key; " + sameKey
	}
	return ""
}

// keyNotice says if a gateway's pseudonyms differ from those of the others. The caller holds mu.
func (c *Service) keyNotice(p *Point) string {
	has := p.pseudonymKey()
	if own := c.Cfg.Pseudonyms; has == "" || own != nil && own.ID() == has || has == cmp.Or(c.commonKey(), has) {
		return ""
	}
	return "the gateway derives user pseudonyms from a different key than the other gateways; " + sameKey
}

// PseudonymWarnings says where the pseudonyms of a correction will not work, and which users look
// like a pseudonym without being one. The caller holds mu.
func (c *Service) PseudonymWarnings(s *state.State, cor *correction.Correction) (out []api.Warning) {
	for i, u := range cor.Scope.Users {
		if len(out) == 0 && correction.IsPseudonym("~"+u) {
			out = append(out, api.Warning{Code: "pseudonym_mark", Field: fmt.Sprintf("scope.users[%d]", i), Detail: fmt.Sprintf("%q is treated as a user name. If you meant a user's pseudonym, write ~%s.", u, u)})
		}
	}
	if names := c.liveNames(func(p *Point) bool { return c.otherKey(s, p, cor) != "" }); names != "" {
		out = append(out, api.Warning{Code: "pseudonym_key", Detail: "These users are not recognized on " + names + ", because their pseudonyms were made with a different key. To fix this, " + sameKey + "."})
	}
	return out
}

// ListWarnings says where the pseudonyms of a list do not work as they are meant. The caller must
// not hold mu.
func (c *Service) ListWarnings(name string) []api.Warning {
	return core.Read(c.Core, func(s *state.State) []api.Warning {
		if !s.ListsPseudonyms(name) {
			return nil
		}
		out := c.PseudonymWarnings(s, &correction.Correction{Scope: correction.Scope{Lists: []string{name}}})
		if names := c.liveNames(func(p *Point) bool { return !slices.Contains(p.Features, correction.NeedsListedPseudonyms) }); names != "" {
			out = append(out, api.Warning{Code: "stand_in", Detail: "The older version of Andon on " + names + " cannot read user pseudonyms, which list " + name + " contains or once contained. " +
				"Corrections that use the list therefore affect every end user there. Upgrade Andon there, or load the list without pseudonyms: " + words.Command("callers", "lists", "load", name, "FILE", "--drop-added")})
		}
		return out
	})
}

// liveNames names the live gateways for which is returns true, as Each does. The caller holds mu.
func (c *Service) liveNames(is func(*Point) bool) string {
	var names []string
	for _, p := range c.Live() {
		if is(p) {
			names = append(names, p.Gateway)
		}
	}
	return Each(names)
}

// Each names gateways as the subject of a verb in the singular: "gw-1", or "each of gw-1, gw-2".
// It returns "" for none.
func Each(names []string) string {
	all := strings.Join(slices.Sorted(slices.Values(names)), ", ")
	if len(names) > 1 {
		return "each of " + all
	}
	return all
}
