package catalog

import (
	"cmp"
	"fmt"
	"net/url"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/settings"
	"andon/internal/lib/detect"
)

const defaultThreshold = 0.5

// addDetectors creates the classifiers and the monitors.
func (b *Builder) addDetectors(k *Catalog) error {
	k.Classifiers = map[string]filter.Scorer{}
	for _, d := range k.Settings.Detectors {
		if d.Type == settings.Builtin {
			continue
		}
		classifier, err := b.newClassifier(&d)
		if err != nil {
			return fmt.Errorf("cannot set up detector %s: %w", d.Name, err)
		}
		k.Classifiers[d.Name] = classifier
		k.HasGuardModel = k.HasGuardModel || filter.IsGuardModel(classifier)
	}
	if b.Monitors == nil {
		return nil
	}
	k.Watchers = map[string]*monitor.Monitor{}
	for _, d := range settings.AddBuiltins(k.Settings.Detectors) {
		scorer := k.Classifiers[d.Name]
		if d.Type == settings.Builtin {
			scorer = detect.Builtin(d.Name)
		}
		if d.Monitor.Share.Value() > 0 {
			k.Monitors = append(k.Monitors, b.newMonitor(&d, scorer))
		}
		k.Watchers[d.Name] = b.newWatcher(&d, scorer)
	}
	return nil
}

func (b *Builder) newClassifier(d *settings.Detector) (filter.Scorer, error) {
	cfg := detect.Config{
		Type:     d.Type,
		URL:      d.URL,
		Key:      trimKey(d.Key),
		Model:    d.Model,
		Format:   d.Format,
		Category: d.Category,
		Policy:   d.Policy,
		Sees:     d.Sees,
		Timeout:  d.Timeout,
		MaxInput: int(d.MaxInput),
		Network:  b.Network,
	}
	if u, err := url.Parse(d.URL); err == nil && isAzureHost(u.Hostname()) {
		cfg.Header = "Api-Key"
	}
	return detect.NewClassifier(cfg)
}

func (b *Builder) newMonitor(d *settings.Detector, scorer filter.Scorer) *monitor.Monitor {
	builtin, _ := scorer.(detect.Builtin)
	return b.Monitors.Monitor(monitor.Config{
		Name:      d.Name,
		Share:     d.Monitor.Share.Value(),
		Direction: cmp.Or(d.Monitor.Direction, "both"),
		Threshold: cmp.Or(d.Monitor.Threshold.Value(), defaultThreshold),
		Models:    d.Monitor.Models,
		Scorer:    scorer,
		Builtin:   builtin,
		Pseudonym: b.Pseudonym,
	})
}

// newWatcher returns the monitor that scores the requests of stages. Its direction and its threshold are those of the
// detector's own monitor.
func (b *Builder) newWatcher(d *settings.Detector, scorer filter.Scorer) *monitor.Monitor {
	direction := cmp.Or(d.Monitor.Direction, "both")
	if d.Type == settings.Builtin {
		direction = "both" // A stage checks responses too, unlike the default monitor.
	}
	return b.Monitors.Unlisted(monitor.Config{
		Name:      d.Name,
		Direction: direction,
		Threshold: cmp.Or(d.Monitor.Threshold.Value(), defaultThreshold),
		Scorer:    scorer,
	})
}

// CompileFilter compiles a correction's filter with the catalog's classifiers.
func (k *Catalog) CompileFilter(id string, f *correction.Filter) (filter.Rule, error) {
	return filter.Compile(id, f, k.Classifiers)
}
