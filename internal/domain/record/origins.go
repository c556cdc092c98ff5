package record

import (
	"net/netip"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// sumOrigins groups the calls that match a search by their model, their network and their kind of user.
func (w *search) sumOrigins() *order.Origins {
	type kind struct {
		model   string
		network netip.Prefix
		user    order.UserKind
	}
	origins := new(order.Origins)
	positions := map[kind]int{}
	since := ConvertTime(w.q.Origins.Since)
	w.scan(func(p *profile, f found) {
		if p.req.Model == "" || p.req.Key != w.q.Who { // An end user can have the name of a key.
			return
		}
		k := kind{model: p.req.Model, network: f.x.findNetwork(), user: f.x.classifyUser()}
		position, isKnown := positions[k]
		if !isKnown && len(positions) == order.MaxOrigins {
			origins.Truncated = true
			return
		}
		if !isKnown {
			position = len(positions)
			positions[k] = position
			origins.All = append(origins.All, order.Origin{Model: valid(k.model), User: k.user})
			if k.network.IsValid() {
				origins.All[position].Network = k.network.String()
			}
		}
		origin := &origins.All[position]
		origin.First = timex.EarlierNonZero(origin.First, time.Unix(0, f.x.at).UTC())
		if f.x.at < since {
			origin.Earlier++
			return
		}
		charge := w.chargeOf(p, f)
		origin.Recent++
		origin.RecentTokens += charge.Input + charge.Output
	})
	return origins
}

// findNetwork returns the part of a call's address that its pseudonym leaves unchanged. It is invalid without an address.
func (x *row) findNetwork() netip.Prefix {
	address := x.addr()
	bits := clear6
	if address.Is4() {
		bits = clear4
	}
	return netip.PrefixFrom(address, bits).Masked()
}

func (x *row) classifyUser() order.UserKind {
	switch users := len(x.written()); {
	case users == 0:
		return order.NoUser
	case users <= int(x.flags>>claimedShift&claimedMask):
		return order.ClaimedUser
	}
	return order.VerifiedUser
}
