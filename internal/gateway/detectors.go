package gateway

import (
	"fmt"
	"net/url"

	"andon/internal/gateway/filter"
	"andon/internal/gateway/settings"
	"andon/internal/lib/detect"
)

// newDetectors creates a client for each configured classifier, by name.
func newDetectors(list []settings.Detector) (map[string]filter.Scorer, error) {
	made := map[string]filter.Scorer{}
	for _, d := range list {
		if d.Type == settings.Builtin {
			continue
		}
		header := ""
		if u, err := url.Parse(d.URL); err == nil && ofAzure(u.Hostname()) {
			header = "Api-Key"
		}
		c, err := detect.NewClassifier(detect.Config{Type: d.Type, URL: d.URL, Key: bareKey(d.Key), Header: header, Model: d.Model, Format: d.Format, Category: d.Category, Policy: d.Policy, Timeout: d.Timeout})
		if err != nil {
			return nil, fmt.Errorf("cannot set up detector %s: %w", d.Name, err)
		}
		made[d.Name] = c
	}
	return made, nil
}

// findScorer returns the classifier or the built-in detector of an entry.
func (k *catalog) findScorer(d *settings.Detector) filter.Scorer {
	if d.Type == settings.Builtin {
		return detect.Builtin(d.Name)
	}
	return k.detectors[d.Name]
}
