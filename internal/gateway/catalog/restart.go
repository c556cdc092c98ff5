package catalog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
)

const lastRunFile = "models.json"

// RestartCheck finds the models that a restart has taken out of an active correction. A reload can refuse such a
// configuration, but a gateway has to start with the one that it gets. So it stores how corrections saw its models, and
// reports those that have escaped, until the correction is lifted or applies again. It is safe for concurrent use.
type RestartCheck struct {
	Dir string // the gateway's data folder
	Log *slog.Logger

	mu      sync.Mutex
	stored  storedRun
	catalog *Catalog // of the last comparison; nil until the first
	policy  *correction.Policy
	notice  string
}

// storedRun is the content of lastRunFile.
type storedRun struct {
	Models  []storedModel `json:"models,omitempty"`
	Escapes []escape      `json:"escapes,omitempty"`
}

// storedModel is one version of an entry, as corrections saw it.
type storedModel struct {
	Source      string `json:"source"` // see Model.sourceID
	Model       string `json:"model"`
	Version     string `json:"version,omitempty"`
	Derivative  string `json:"derivative,omitempty"`
	BaseVersion string `json:"base_version,omitempty"`
	Tuned       bool   `json:"tuned,omitzero"`

	Former correction.FormerName `json:"former,omitzero"`
}

func (s *storedModel) facts() effect.Model {
	facts := effect.Model{Base: s.Model, Version: s.Version, Derivative: s.Derivative, BaseVersion: s.BaseVersion, Tuned: s.Tuned}
	if s.Former.Model != "" {
		facts.Former = &s.Former
	}
	return facts
}

// escape says that a correction applied to a provider's model before a restart, and not after it.
type escape struct {
	Correction string `json:"correction"`
	Source     string `json:"source"`
}

// Check says which corrections no longer apply to a model since a restart. It returns "" if all do.
func (r *RestartCheck) Check(k *Catalog, policy *correction.Policy) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.catalog == k && (r.policy == policy || len(r.stored.Escapes) == 0) {
		return r.notice
	}
	path := filepath.Join(r.Dir, lastRunFile)
	next := storedRun{Models: k.listStoredModels()}
	var earlier []storedModel
	if r.catalog == nil {
		if err := durable.ReadJSON(path, &r.stored); err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.Log.Warn("cannot compare the models with those before the restart", "error", err)
		}
		if !slices.Equal(r.stored.Models, next.Models) {
			earlier = r.stored.Models
		}
	}
	next.Escapes, r.notice = k.findEscapes(policy, earlier, r.stored.Escapes)
	if !reflect.DeepEqual(next, r.stored) {
		if err := durable.Bound(path, func() error { return durable.WriteJSON(path, next) }); err != nil {
			r.Log.Warn("cannot store the models for the next restart", "error", err)
		}
	}
	r.stored = next
	r.catalog = k
	r.policy = policy
	return r.notice
}

// ListEscaped returns the IDs of the corrections that the last Check has found.
func (r *RestartCheck) ListEscaped() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	ids := slicesx.Map(r.stored.Escapes, func(e escape) string { return e.Correction })
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (k *Catalog) listStoredModels() (all []storedModel) {
	for _, m := range k.Models {
		for _, v := range m.ListConfigured() {
			stored := storedModel{
				Source:      v.sourceID(),
				Model:       v.CountsAs,
				Version:     v.Version,
				Derivative:  v.Derivative,
				BaseVersion: v.baseVersion,
				Tuned:       v.isTuned,
			}
			if v.former != nil {
				stored.Former = *v.former
			}
			all = append(all, stored)
		}
	}
	return slices.Compact(all)
}

// findEscapes returns the corrections that applied to earlier models, or were already known to have escaped, and that
// apply to no entry for the same model now. It also returns a text about them.
func (k *Catalog) findEscapes(policy *correction.Policy, earlier []storedModel, known []escape) (escapes []escape, notice string) {
	if len(earlier)+len(known) == 0 {
		return nil, ""
	}
	index, err := effect.IndexByModel(policy)
	if err != nil {
		return known, ""
	}
	suspects := slices.Clone(known)
	for _, m := range earlier {
		for _, id := range index.ListPossible(m.facts()) {
			suspects = append(suspects, escape{Correction: id, Source: m.Source})
		}
	}
	bySource := groupBySource(k.Models)
	var texts []string
	for _, e := range suspects {
		entries := bySource[e.Source]
		isRestricted := func(m *Model) bool { return slices.Contains(index.ListPossible(m.Facts()), e.Correction) }
		if len(entries) == 0 || slices.ContainsFunc(entries, isRestricted) || !index.Has(e.Correction) {
			continue
		}
		escapes = slicesx.AppendUnique(escapes, e)
		texts = slicesx.AppendUnique(texts, fmt.Sprintf("correction %s no longer applies to %s", e.Correction, entries[0].Name))
	}
	if len(escapes) == 0 {
		return nil, ""
	}
	return escapes, strings.Join(texts, " and ") + ", because the models changed during a restart. " +
		"Restore their names and same_as, or lift the correction and apply it again"
}
