package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/control/entry"
	"andon/ledger"
	"andon/order"
)

// AppAttribute is the prefix of the key attribute that names its application.
const AppAttribute = "app="

// AppRecord is a registered application.
type AppRecord struct {
	entry.AppBody
	At time.Time
	By string
}

// KeyForOrder returns a key as gateways get it: with the use cases of its application.
func (s *State) KeyForOrder(k order.Key) order.Key {
	for _, a := range k.Attributes {
		name, ok := strings.CutPrefix(a, AppAttribute)
		if !ok {
			continue
		}
		if app := s.Apps[name]; app != nil {
			all := slices.Concat(k.UseCases, app.UseCases)
			slices.Sort(all)
			k.UseCases = slices.Compact(all)
		}
	}
	return k
}

// foldApp replaces an application's registration; nil removes it.
func (s *State) foldApp(e ledger.Entry, o *order.Order, name string, next *AppRecord) (func(), error) {
	if name == "" || next == nil && s.Apps[name] == nil {
		return nil, fmt.Errorf("application %q: %w", name, api.ErrInconsistent)
	}
	before, weight := s.Apps[name], 0
	var reached []*KeyRecord
	set := func(a *AppRecord) {
		if a == nil {
			delete(s.Apps, name)
		} else {
			s.Apps[name] = a
		}
	}
	for _, k := range s.KeyList {
		if !k.RevokedAt.IsZero() || !slices.Contains(k.Attributes, AppAttribute+name) {
			continue
		}
		set(before)
		weight -= EncodedSize(s.KeyForOrder(k.Key))
		set(next)
		now := s.KeyForOrder(k.Key)
		weight += EncodedSize(now)
		o.PutKeys = append(o.PutKeys, now)
		reached = append(reached, k)
	}
	set(before)
	return func() {
		set(next)
		s.Weight += weight
		for _, k := range reached {
			k.Revision = s.Revision
		}
	}, nil
}
