package gateway

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
)

// A reload refuses a configuration that takes a model out of an active correction, but a gateway has to start with the
// configuration that it gets. It therefore stores how corrections saw its models, and after a restart it reports those
// that have escaped, until the correction is lifted or applies again.

const lastRunFile = "models.json"

// storedModel is one version of an entry, as corrections saw it.
type storedModel struct {
	Source      string `json:"source"` // see model.sourceID
	Model       string `json:"model"`
	Version     string `json:"version,omitempty"`
	Derivative  string `json:"derivative,omitempty"`
	BaseVersion string `json:"base_version,omitempty"`
	Tuned       bool   `json:"tuned,omitzero"`

	Former correction.FormerName `json:"former,omitzero"`
}

// escape says that a correction applied to a provider's model before a restart, and not after it.
type escape struct {
	Correction string `json:"correction"`
	Source     string `json:"source"`
}

// storedRun is the content of lastRunFile.
type storedRun struct {
	Models  []storedModel `json:"models,omitempty"`
	Escapes []escape      `json:"escapes,omitempty"`
}

// lastRun has the stored models, and the result of the last comparison with them.
type lastRun struct {
	mu      sync.Mutex
	stored  storedRun
	catalog *catalog // nil until the first comparison
	policy  *correction.Policy
	notice  string
}

// describeEscapes says which active corrections no longer apply to a model since a restart. It returns "" if all do.
func (g *Gateway) describeEscapes() string {
	k, rl := g.catalog(), g.current.Load()
	r := k.lastRun
	r.mu.Lock()
	defer r.mu.Unlock()
	if rl == nil || r.catalog == k && (r.policy == rl.policy || len(r.stored.Escapes) == 0) {
		return r.notice
	}
	path, models := filepath.Join(g.cfg.Data, lastRunFile), k.listStoredModels()
	var changed []storedModel
	if r.catalog == nil {
		if err := durable.ReadJSON(path, &r.stored); err != nil && !errors.Is(err, fs.ErrNotExist) {
			g.log.Warn("cannot compare the models with those before the restart", "error", err)
		}
		if !slices.Equal(r.stored.Models, models) {
			changed = r.stored.Models
		}
	}
	next := storedRun{Models: models}
	next.Escapes, r.notice = k.findEscapes(rl.policy, changed, r.stored.Escapes)
	if !reflect.DeepEqual(next, r.stored) {
		if err := durable.WriteJSON(path, next); err != nil {
			g.log.Warn("cannot store the models for the next restart", "error", err)
		}
	}
	r.stored, r.catalog, r.policy = next, k, rl.policy
	return r.notice
}

// listEscaped returns the corrections that describeEscapes last found.
func (r *lastRun) listEscaped() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	ids := slicesx.Map(r.stored.Escapes, func(e escape) string { return e.Correction })
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (k *catalog) listStoredModels() (all []storedModel) {
	for _, m := range k.order {
		for _, v := range m.each() {
			stored := storedModel{Source: v.sourceID(), Model: v.as, Version: v.Version, Derivative: v.derivative, BaseVersion: v.madeOf, Tuned: v.tuned}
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
func (k *catalog) findEscapes(policy *correction.Policy, earlier []storedModel, known []escape) (escapes []escape, notice string) {
	if len(earlier)+len(known) == 0 {
		return nil, ""
	}
	applies, _, err := compileByModel(policy)
	if err != nil {
		return known, ""
	}
	active := map[string]bool{}
	applies.Each(func(r *correction.Rule) bool { active[r.Correction.ID] = true; return true })
	suspects := slices.Clone(known)
	for _, s := range earlier {
		was := &model{Model: settings.Model{Version: s.Version}, as: s.Model, derivative: s.Derivative, madeOf: s.BaseVersion, tuned: s.Tuned, from: noUpstream}
		if s.Former.Model != "" {
			was.former = &s.Former
		}
		for _, id := range restricting(applies, was) {
			suspects = append(suspects, escape{id, s.Source})
		}
	}
	served := map[string][]*model{}
	for _, m := range k.order {
		for _, v := range m.each() {
			served[v.sourceID()] = append(served[v.sourceID()], v)
		}
	}
	var texts []string
	for _, e := range suspects {
		now := served[e.Source]
		stillApplies := slices.ContainsFunc(now, func(m *model) bool { return slices.Contains(restricting(applies, m), e.Correction) })
		if len(now) == 0 || stillApplies || !active[e.Correction] || slices.Contains(escapes, e) {
			continue
		}
		escapes = append(escapes, e)
		if text := fmt.Sprintf("correction %s no longer applies to %s", e.Correction, now[0].Name); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	if texts == nil {
		return nil, ""
	}
	return escapes, strings.Join(texts, " and ") + ", because the models changed during a restart. Restore their names and same_as, or lift the correction and apply it again"
}
