package sums

import (
	"cmp"
	"github.com/go-json-experiment/json"
	"slices"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

const (
	profileFor    = 7 * 24 * time.Hour // how long a route is remembered after its last use
	usedWithin    = 24 * time.Hour     // of a deployment's last request, for a route that its callers still use
	maxRoutes     = 32
	maxServedOrgs = 100
	maxWaits      = 100

	// hangFactor is how many times longer than usual a request must wait to count as left waiting.
	hangFactor = 3
)

// Profile is what a deployment has served before.
type Profile struct {
	Routes []RouteUse `json:"routes,omitempty"`

	// These are the latest waits for content, in seconds.
	StreamedWaits   []int `json:"streamed_waits,omitempty"`
	UnstreamedWaits []int `json:"unstreamed_waits,omitempty"`
}

// RouteUse says how callers use one route of a deployment.
type RouteUse struct {
	outcomes.Route
	TokenLimit string    `json:"token_limit,omitempty"` // the name that the deployment has last accepted, or else the callers'
	UsedAt     time.Time `json:"used_at"`               // by a request that was not rejected
	ServedAt   time.Time `json:"served_at,omitzero"`
	FailedAt   time.Time `json:"failed_at,omitzero"`
	Orgs       []string  `json:"orgs,omitempty"` // the latest that it has served; never changed in place

	// These are UsedAt for each kind of request. Both are zero in a profile that release 0.6 has saved.
	StreamedAt   time.Time `json:"streamed_at,omitzero"`
	UnstreamedAt time.Time `json:"unstreamed_at,omitzero"`
}

// IsUsedStreamed reports whether callers have streamed on the route within a day of its last use.
func (u *RouteUse) IsUsedStreamed() bool { return u.isRecent(u.StreamedAt) }

// IsUsedUnstreamed reports whether callers have asked for a whole response within a day of the route's last use.
func (u *RouteUse) IsUsedUnstreamed() bool { return u.isRecent(u.UnstreamedAt) }

func (u *RouteUse) isRecent(at time.Time) bool { return !at.IsZero() && u.UsedAt.Sub(at) < usedWithin }

// IsFailing reports whether the route's latest request has failed.
func (u *RouteUse) IsFailing() bool { return u.FailedAt.After(u.ServedAt) }

func (p *Profile) findRoute(api string) *RouteUse {
	return slicesx.FindPointer(p.Routes, func(u *RouteUse) bool { return u.API == api })
}

// noteUse notes that callers use a row's route, and returns that route.
func (p *Profile) noteUse(r *Row) *RouteUse {
	use := p.findRoute(r.Route.API)
	if use == nil {
		p.Routes = appendLatest(p.Routes, RouteUse{Route: r.Route}, maxRoutes)
		use = &p.Routes[len(p.Routes)-1]
	}
	use.UsedAt = timex.Later(use.UsedAt, r.At)
	if r.Streamed {
		use.StreamedAt = timex.Later(use.StreamedAt, r.At)
	} else {
		use.UnstreamedAt = timex.Later(use.UnstreamedAt, r.At)
	}
	use.TokenLimit = cmp.Or(use.TokenLimit, r.TokenLimit)
	return use
}

func (p *Profile) add(r *Row, hasOutage bool) {
	switch r.Result {
	case outcomes.Failed, outcomes.Waiting:
		use := p.noteUse(r)
		use.FailedAt = timex.Later(use.FailedAt, r.At.Add(r.Span))
	case outcomes.Served:
		p.addServed(r)
		if !hasOutage {
			p.addWait(r)
		}
	}
}

func (p *Profile) addServed(r *Row) {
	use := p.noteUse(r)
	use.ServedAt = timex.Later(use.ServedAt, r.At.Add(r.Span))
	use.TokenLimit = cmp.Or(r.TokenLimit, use.TokenLimit)
	if !slices.Contains(use.Orgs, r.Caller.findOrg()) {
		use.Orgs = appendLatest(use.Orgs, r.Caller.findOrg(), maxServedOrgs)
	}
}

func (p *Profile) addWait(r *Row) {
	seconds := int(r.Wait / time.Second)
	if r.Streamed {
		p.StreamedWaits = appendLatest(p.StreamedWaits, seconds, maxWaits)
	} else {
		p.UnstreamedWaits = appendLatest(p.UnstreamedWaits, seconds, maxWaits)
	}
}

// appendLatest appends an item, and drops the first one if there are more than limit.
func appendLatest[T any](list []T, item T, limit int) []T {
	list = append(list, item)
	return list[max(0, len(list)-limit):]
}

// hasServed reports whether a row's route has served its organization before.
func (p *Profile) hasServed(r *Row) bool {
	use := p.findRoute(r.Route.API)
	return use != nil && slices.Contains(use.Orgs, r.Caller.findOrg())
}

// findPatience returns the wait from which a request counts as left waiting. It reports false if the deployment has
// not served such a request before. The usual wait is the one that nine in ten stay within.
func (p *Profile) findPatience(isStreamed bool) (patience time.Duration, isKnown bool) {
	waits := p.UnstreamedWaits // A stream begins no later than a whole response would arrive.
	if isStreamed && len(p.StreamedWaits) > 0 {
		waits = p.StreamedWaits
	}
	if len(waits) == 0 {
		return 0, false
	}
	sorted := slices.Sorted(slices.Values(waits))
	usual := time.Duration(sorted[len(sorted)*9/10]) * time.Second
	return max(outcomes.MinWait, hangFactor*usual), true
}

// findHang returns the failure of requests without content, or false unless they have waited far longer than usual.
func (p *Profile) findHang(r *Row) (outage.Failure, bool) {
	patience, isKnown := p.findPatience(r.Streamed)
	if !isKnown || r.Wait < patience {
		return outage.Failure{}, false
	}
	return outage.Failure{At: r.At.Add(-r.Wait), NoticedAfter: patience, Count: r.Count, Caller: r.Caller.String(), Error: outage.ErrorHang, IsSilent: true}, true
}

// addHangTo adds requests without content to a history, if they hang.
func (p *Profile) addHangTo(h *outage.History, r *Row) {
	if hang, isHang := p.findHang(r); isHang {
		h.AddFailure(hang)
	}
}

// FindPatience returns the wait from which an unstreamed request to a deployment counts as left waiting. It reports
// false if the deployment has not served such a request before.
func (s *Sums) FindPatience(entry string) (patience time.Duration, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findLocked(entry).profile.findPatience(false)
}

// ListServedRoutes returns the routes that a deployment has served in the last week.
func (s *Sums) ListServedRoutes(entry string) []RouteUse {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slicesx.Filter(s.findLocked(entry).profile.Routes, hasBeenServed)
}

func hasBeenServed(u RouteUse) bool { return !u.ServedAt.IsZero() }

// ListUsedRoutes returns the routes with a task that a deployment's callers use, the most recently used first. It is
// empty if they are unknown. A route that has never worked may be a caller's mistake, so it counts only if none has.
func (s *Sums) ListUsedRoutes(entry string) []RouteUse {
	s.mu.Lock()
	defer s.mu.Unlock()
	routes := slicesx.Filter(s.findLocked(entry).profile.Routes, func(u RouteUse) bool { return u.Task != "" })
	if slices.ContainsFunc(routes, hasBeenServed) {
		routes = slicesx.Filter(routes, hasBeenServed)
	}
	slices.SortStableFunc(routes, func(a, b RouteUse) int { return b.UsedAt.Compare(a.UsedAt) })
	return slicesx.Filter(routes, func(u RouteUse) bool { return routes[0].UsedAt.Sub(u.UsedAt) < usedWithin })
}

// MarshalProfiles returns the profiles of all deployments as JSON.
func (s *Sums) MarshalProfiles() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	profiles := map[string]*Profile{}
	for entry, d := range s.deployments {
		profiles[entry] = &d.profile
	}
	return json.Marshal(profiles, json.Deterministic(true))
}

// UnmarshalProfiles takes the profiles that MarshalProfiles has returned. After an error, nothing has changed.
func (s *Sums) UnmarshalProfiles(data []byte) error {
	var profiles map[string]Profile
	if err := json.Unmarshal(data, &profiles); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for entry, profile := range profiles {
		s.openLocked(entry).profile = profile
	}
	return nil
}
