package gateway

import (
	"context"
	"errors"
	"fmt"

	"andon/correction"
)

// Reload serves new calls by the providers, models and detectors of cfg, and refers refusals to
// its notice_url and appeal_url. Nothing else of cfg is read. Running calls go on with what they
// began with; corrections, limits and their counts stay.
//
// After an error nothing has changed. The error is [Faults] if the configuration would lift a
// restriction that is in force.
func (g *Gateway) Reload(ctx context.Context, cfg *Config) error {
	var err error
	if broke := g.agent.Do(ctx, func() { err = g.reload(cfg) }); broke != nil {
		return fmt.Errorf("cannot reload the gateway's configuration: %w", broke)
	}
	if err == nil {
		g.agent.Announce()
	}
	return err
}

// Faults are errors in settings. Fields are paths below the section gateway.
type Faults []correction.FieldError

func (f Faults) Error() string {
	errs := make([]error, len(f))
	for i := range f {
		errs[i] = &f[i]
	}
	return errors.Join(errs...).Error()
}

// reload runs on the goroutine that puts orders in force, so the corrections in force do not
// change meanwhile. The policy stays as it is: what a new model is called decides what applies
// to it.
func (g *Gateway) reload(cfg *Config) error {
	before := g.catalog()
	next, err := g.newCatalogWithProxies(cfg, before)
	if err != nil {
		return fmt.Errorf("cannot reload the gateway's configuration: %w", err)
	}
	was := g.current.Load()
	if was != nil {
		if f := append(lifted(was.policy, before, next), unfiltered(was.policy, before, next)...); len(f) > 0 {
			return f
		}
	}
	g.offer.Store(next)
	g.silent.Clear()
	g.bounds.Clear()
	g.outputCaps.Clear()
	if was != nil { // classifiers may have changed
		rl := *was
		rl.over, rl.screens = make(chan struct{}), g.newScreens(&rl, was.withoutClassifiers())
		g.current.Store(&rl)
		close(was.over)
		g.sweep(&rl)
	}
	for name, h := range before.hosts {
		if next.hosts[name] != h {
			h.Retire() // running calls keep their connections
		}
	}
	return nil
}

// unfiltered returns an error for each correction whose classifier would no longer be there. All
// calls in its scope would be refused.
func unfiltered(policy *correction.Policy, before, next *catalog) (faults Faults) {
	policy.Each(func(r *correction.Rule) bool {
		if f := r.Filter(); f != nil && before.detectors[f.Detector] != nil && next.detectors[f.Detector] == nil {
			faults = append(faults, correction.FieldError{Field: "detectors", Detail: fmt.Sprintf("correction %s filters with the detector %s, which the new configuration removes. Keep the detector, or lift %[1]s first", r.Correction.ID, f.Detector)})
		}
		return true
	})
	return faults
}

// withoutClassifiers returns a ruleset with those of its screens that use no classifier.
func (rl *ruleset) withoutClassifiers() *ruleset {
	kept := map[*correction.Correction]*screen{}
	for c, sc := range rl.screens.rules {
		if sc.filter == nil || sc.filter.Detector == correction.DetectorPatterns {
			kept[c] = sc
		}
	}
	return &ruleset{screens: &screens{rules: kept}}
}
