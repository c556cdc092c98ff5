package probes

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/guard"
	"andon/plan"
)

const (
	asks     = 4               // of one address, each on a new connection, since a load balancer may have several backends
	doubtFor = 3 * time.Second // a gateway may answer this long before its first heartbeat has arrived
)

// surface is what is known about the public address of a surface.
type surface struct {
	url     string
	point   api.VerifiedPoint // State is "" until it was asked
	asked   time.Time
	under   uint64    // the newest revision then
	doubted time.Time // since when a gateway answers that is not known; zero: none does
	running bool
}

// planned returns the surfaces of the plan that have a public address.
func (c *Service) planned(st *state.State) (all []plan.Surface) {
	if p := st.Plan.Current; p != nil {
		for _, s := range p.Surfaces {
			if s.URL != "" {
				all = append(all, s)
			}
		}
	}
	return all
}

// surfaceOf returns what is known about a surface at its current address. The caller holds both locks.
func (c *Service) surfaceOf(s *plan.Surface) *surface {
	k := c.surfaces[s.Name]
	if k == nil || k.url != s.URL {
		k = &surface{url: s.URL}
		c.surfaces[s.Name] = k
	}
	return k
}

func (c *Service) surfacePoint(st *state.State, s *plan.Surface) api.VerifiedPoint {
	p := c.surfaceOf(s).point
	if was := st.Verdicts.Of(verdict.Change{Surface: s.Name}.Subject()); verdict.Failed(was.State) && !verdict.Failed(p.State) && p.State != verdict.Effective {
		p = api.VerifiedPoint{State: was.State, Why: was.Why, At: was.At} // silence does not end it
	} else if p.State == "" {
		p = api.VerifiedPoint{State: verdict.Unknown, Why: "the public address has not been checked yet"}
	}
	p.Name, p.Via = s.Name, probe.ViaPublic
	return p
}

// Surfaces implements fleet.Probes.
func (c *Service) Surfaces(st *state.State) (all []plan.SurfaceProbe) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.planned(st) {
		p := c.surfacePoint(st, &s)
		all = append(all, plan.SurfaceProbe{Surface: s.Name, URL: s.URL, Why: p.Why,
			Confirmed: p.State == verdict.Effective, Bypassed: p.State == verdict.Bypassed})
	}
	return all
}

// surfacesOf returns the verdicts about the surfaces on which a correction has to hold. The caller holds both locks.
func (c *Service) surfacesOf(st *state.State, r *state.Record) (all []api.VerifiedPoint) {
	for _, s := range c.planned(st) {
		if fleet.HoldsOn(&r.Correction, st.Plan.Current, s.Name) {
			all = append(all, c.surfacePoint(st, &s))
		}
	}
	return all
}

// watchSurfaces asks the addresses that are due, and ends the verdicts about surfaces that have left the plan.
func (s *schedule) watchSurfaces(now time.Time) {
	var all []plan.Surface
	var failing []verdict.Recorded
	s.View(func(st *state.State) {
		all = s.planned(st)
		failing = st.Verdicts.Failing()
		s.mu.Lock()
		for _, one := range all {
			k := s.surfaceOf(&one)
			age, unclear := now.Sub(k.asked), k.point.State == verdict.Unknown
			if !k.running && (age >= s.Cfg.Probes.Every || age >= retryAfter && unclear || age >= time.Second && (k.under != s.revision || !k.doubted.IsZero())) {
				k.running, k.asked, k.under = true, now, s.revision
				s.rounds.Go(func() {
					s.Guard.Do("a surface's public address", func() { s.askSurface(s.ctx, &one) })
					s.mu.Lock()
					defer s.mu.Unlock()
					k.running = false
				})
			}
		}
		s.mu.Unlock()
	})
	for _, v := range failing {
		if v.Surface != "" && !slices.ContainsFunc(all, func(one plan.Surface) bool { return one.Name == v.Surface }) {
			s.write(s.ctx, func(*state.State) *verdict.Change {
				return &verdict.Change{Surface: v.Surface, State: verdict.Unknown, Was: v.State, Why: "the plan no longer lists its public URL"}
			})
		}
	}
}

// askSurfaces asks the public addresses of all surfaces now.
func (c *Service) askSurfaces(ctx context.Context) {
	all := core.Read(c.Core, func(s *state.State) []plan.Surface {
		return c.planned(s)
	})
	var asking guard.Group
	for _, s := range all {
		asking.Go(func() { c.askSurface(ctx, &s) })
	}
	asking.Wait()
}

// What answers at an address.
const (
	ours     = iota // a gateway of this control plane
	silent          // nothing, or nothing that can be told
	stranger        // a gateway that this control plane does not know
	foreign         // something else
)

// askSurface asks a surface's public address who answers. No model is called.
func (c *Service) askSurface(ctx context.Context, s *plan.Surface) {
	asking, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	t := c.client.Transport.(*http.Transport).Clone()
	t.DisableKeepAlives = true
	var count [foreign + 1]int
	var why [foreign + 1]string
	for range asks {
		who, text := c.whoAnswers(call.AskHere(asking, &http.Client{Transport: t}, s.URL))
		count[who], why[who] = count[who]+1, text
	}
	if ctx.Err() != nil {
		return
	}
	c.mu.Lock()
	k := c.surfaceOf(s)
	if count[stranger] == 0 {
		k.doubted = time.Time{}
	} else if k.doubted.IsZero() {
		k.doubted = time.Now()
	} else if time.Since(k.doubted) >= doubtFor {
		count[foreign], why[foreign] = count[foreign]+count[stranger], why[stranger]
	}
	p := api.VerifiedPoint{State: verdict.Unknown, Why: s.URL + ": " + cmp.Or(why[foreign], why[stranger], why[silent]), At: c.Cfg.Now().UTC().Round(0)}
	if count[ours] == asks {
		p.State, p.Affected, p.Why = verdict.Effective, why[ours], ""
	} else if count[foreign] >= 2 {
		p.State = verdict.Bypassed
	}
	k.point = p
	c.mu.Unlock()
	c.write(ctx, func(st *state.State) *verdict.Change {
		change := verdict.Change{Surface: s.Name, State: p.State, Why: cmp.Or(p.Why, p.Affected)}
		if change.Was = st.Verdicts.Of(change.Subject()).State; p.State == verdict.Unknown || verdict.Failed(p.State) == verdict.Failed(change.Was) {
			return nil
		}
		return &change
	})
}

// whoAnswers tells from the result of call.AskHere what answers at an address.
func (c *Service) whoAnswers(here call.Here, err error) (who int, why string) {
	return core.ReadPair(c.Core, func(*state.State) (who int, why string) {
		var other *call.Foreign
		switch p := c.registry.Points[here.Gateway]; {
		case err == nil && p != nil && p.Observes:
			return silent, "gateway " + p.Gateway + " responds at this address, but " + ErrObserves.Error()
		case err == nil && p != nil && p.Probing != nil && here.SignedBy(p.Probing.Key):
			return ours, "gateway " + p.Gateway + " responds at this address"
		case err != nil && !errors.As(err, &other):
			return silent, call.Cause(err)
		case err != nil && other.NoBackend():
			return silent, err.Error()
		}
		for _, p := range c.registry.Ordered() {
			if p.Seen.IsZero() && c.Cfg.Now().Before(p.Lease) {
				return silent, "not all gateways have reported since the control plane started"
			}
		}
		if err != nil {
			return foreign, err.Error()
		}
		return stranger, "the address leads to a gateway that is not connected to this control plane"
	})
}
