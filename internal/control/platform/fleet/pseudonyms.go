package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/order"
)

// A pseudonym means its user only at gateways that have the key with which it was made. Gateways
// report the id of their key, and corrections and lists store the id that was in use when they got
// their pseudonyms. A gateway with another key does not count as enforcing them.

const sameKey = "give all gateways the same gateway.pseudonym_key and gateway.trust, or connect them with join tokens"

// pseudonymSecret returns the secret that decrypts the users of API keys, or nil.
func (c *Service) pseudonymSecret() []byte {
	if c.Cfg.Pseudonyms == nil {
		return nil
	}
	return c.Cfg.Pseudonyms.Key()
}

// OpenUser returns an API key with its real user ID, as gateways see it. That ID must not be shown or stored.
func (c *Service) OpenUser(k order.Key) order.Key { return k.OpenUser(c.pseudonymSecret()) }

// ListUserNames returns the values by which an exception or an allowlist can name the user of an API key: the ID,
// and its exact pseudonym. They must not be shown, because the ID may be kept out of the ledger.
func (c *Service) ListUserNames(k *state.KeyRecord) []string {
	user := c.OpenUser(k.Key).User
	if user == "" || c.Cfg.Pseudonyms == nil {
		return []string{user}
	}
	return []string{user, correction.ExactPseudonym(user, c.Cfg.Pseudonyms.Of)}
}

// otherKey returns why a gateway does not find the users whom a correction names by pseudonym; ""
// if it does, or the correction names none. The caller holds mu.
func (c *Service) otherKey(s *state.State, p *registry.Point, cor *correction.Correction) string {
	has := p.PseudonymKey()
	differs := func(made string) bool {
		if made == "" {
			made = c.registry.PseudonymKeyLocked()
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
func (c *Service) keyNotice(p *registry.Point) string {
	has := p.PseudonymKey()
	if own := c.Cfg.Pseudonyms; has == "" || own != nil && own.ID() == has || has == cmp.Or(c.registry.PseudonymKeyLocked(), has) {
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
	hasName := slices.ContainsFunc(effect.ListNamedUsers(cor), func(user string) bool {
		return !correction.IsPseudonym(user) && !correction.IsExactPseudonym(user)
	})
	if others := c.registry.ListWithOtherKey(); c.Cfg.PseudonymizeUsers && hasName && len(others) > 0 {
		detail := "The correction applies by name, which stays in the audit log, because " + Each(others) + " has another pseudonym key. To fix this, " + sameKey + "."
		out = append(out, api.Warning{Code: "pseudonym_key", Detail: detail})
	}
	if names := c.liveNames(func(p *registry.Point) bool { return c.otherKey(s, p, cor) != "" }); names != "" {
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
		return c.PseudonymWarnings(s, &correction.Correction{Scope: correction.Scope{Lists: []string{name}}})
	})
}

// liveNames names the live gateways for which is returns true, as Each does. The caller holds mu.
func (c *Service) liveNames(is func(*registry.Point) bool) string {
	var names []string
	for _, p := range c.registry.Live() {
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
