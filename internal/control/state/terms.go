package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/lib/slicesx"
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
			k.UseCases = slicesx.SortUnique(all)
		}
	}
	return k
}

// foldApp replaces an application's registration; nil removes it.
func (s *State) foldApp(e ledger.Entry, o *order.Order, name string, next *AppRecord) (func(), error) {
	if name == "" || next == nil && s.Apps[name] == nil {
		return nil, fmt.Errorf("application %q is not registered: %w", name, api.ErrInconsistent)
	}
	before, weight := s.Apps[name], 0
	var reached []string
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
		reached = append(reached, k.ID)
	}
	set(before)
	return func() {
		set(next)
		if s.Restored.Apps == nil {
			s.Restored.Apps = map[string]time.Time{}
		}
		s.Restored.Apps[name] = e.At.UTC()
		s.Restored.close("app:" + name)
		s.Weight += weight
		for _, id := range reached {
			s.storeKey(*s.Keys[id])
		}
	}, nil
}

// foldRecoveredApps adds the keys to o whose use cases change with the recovered applications.
// after has only the applications, as they are once apply was called.
func (s *State) foldRecoveredApps(e ledger.Entry, b *entry.RecoveredBody, o *order.Order) (after *State, apply func()) {
	if len(b.Apps) == 0 {
		return s, func() {}
	}
	after = &State{Apps: map[string]*AppRecord{}}
	maps.Copy(after.Apps, s.Apps)
	var items []*api.Recovered
	for _, a := range b.Apps {
		var was []string
		if old := s.Apps[a.Name]; old != nil {
			was = old.UseCases
		}
		if delete(after.Apps, a.Name); len(a.UseCases) > 0 {
			after.Apps[a.Name] = &AppRecord{entry.AppBody{Name: a.Name, UseCases: a.UseCases, Reason: "recovered from gateway " + b.Gateway}, e.At.UTC(), e.Actor}
		}
		items = append(items, &api.Recovered{Kind: RecoveredApp, ID: "app:" + a.Name, Name: a.Name, Says: a.Says(was), Gateway: b.Gateway, Revision: b.Revision, At: e.At.UTC(), AdoptOnly: true})
	}
	weight := 0
	var reached []string
	for _, k := range s.KeyList {
		if was, is := s.KeyForOrder(k.Key), after.KeyForOrder(k.Key); k.RevokedAt.IsZero() && !slices.Equal(was.UseCases, is.UseCases) {
			weight, reached = weight+EncodedSize(is)-EncodedSize(was), append(reached, k.ID)
			if !slices.Contains(b.Revoked, k.ID) {
				o.PutKeys = append(o.PutKeys, is)
			}
		}
	}
	return after, func() {
		s.Apps, s.Weight = after.Apps, s.Weight+weight
		for _, id := range reached {
			s.storeKey(*s.Keys[id])
		}
		for _, i := range items {
			s.Restored.close(i.ID)
			s.Restored.Open = append(s.Restored.Open, i)
		}
	}
}
