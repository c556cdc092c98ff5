package catalog

import (
	"fmt"
	"reflect"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
)

// Corrections name models. If a new configuration offers a restricted model under another name, or gives its name to
// another model, the correction would no longer apply to what callers get. An operator has to lift it first.

// CheckReload returns the reasons why k must not replace the catalog before while a policy is active. Their fields are
// paths below the section gateway.
func (k *Catalog) CheckReload(before *Catalog, policy *correction.Policy) []correction.FieldError {
	return append(k.checkModels(before, policy), k.checkClassifiers(before, policy)...)
}

// succession says that a model takes the place of one in the catalog before.
type succession struct{ from, to *Model }

// checkModels returns an error for each model to which a correction would no longer apply.
func (k *Catalog) checkModels(before *Catalog, policy *correction.Policy) (faults []correction.FieldError) {
	successions := append(k.listSuccessions(before), k.listTakenNames(before, policy)...)
	if len(successions) == 0 {
		return nil
	}
	index, err := effect.IndexByModel(policy)
	if err != nil {
		return []correction.FieldError{{Field: "models", Detail: err.Error()}}
	}
	for _, s := range successions {
		remaining := index.ListCertain(s.to.describeLabel()) // A wrong label is refused, although the correction would hold.
		position := slices.IndexFunc(k.Models, func(m *Model) bool { return m.Name == s.to.Name })
		for _, id := range index.ListPossible(s.from.describeLabel()) {
			if slices.Contains(remaining, id) {
				continue
			}
			fault := correction.FieldError{Field: fmt.Sprintf("models[%d]", position), Detail: s.describeLoss(id)}
			isRepeated := func(other correction.FieldError) bool {
				return other.Field == fault.Field && other.Detail == fault.Detail
			}
			if !slices.ContainsFunc(faults, isRepeated) {
				faults = append(faults, fault)
			}
		}
	}
	return faults
}

func (s succession) describeLoss(id string) string {
	from, to := s.from.nameWithVersion(), s.to.nameWithVersion()
	if from == to && s.from.CountsAs != s.to.CountsAs {
		return fmt.Sprintf("correction %s restricts %s as the model %s, and would no longer apply if it counted as the model %s. "+
			"Keep its same_as and base settings, or lift %[1]s first", id, s.from.Name, s.from.CountsAs, s.to.CountsAs)
	}
	return fmt.Sprintf("correction %s restricts %s, and would no longer apply if the model became %s. "+
		"Keep the existing names and add the new name to aliases, or lift %[1]s first", id, from, to)
}

func (m *Model) nameWithVersion() string {
	if m.Version != "" && m.Version != m.Name {
		return m.Name + " (version " + m.Version + ")"
	}
	return m.Name
}

// listTakenNames returns the names in corrections that would lead to another model.
func (k *Catalog) listTakenNames(before *Catalog, policy *correction.Policy) (all []succession) {
	for _, name := range effect.ListScopedModels(policy) {
		to := k.Resolve(name)
		if to == nil || to.CountsAs == name || to.Derivative == name {
			continue
		}
		if previous := before.Resolve(name); previous == nil || !previous.IsSame(to) {
			named := &Model{Name: name, CountsAs: name}
			all = append(all, succession{from: named, to: to})
		}
	}
	return all
}

// listSuccessions returns the models that are the same at their provider, but that corrections see differently.
func (k *Catalog) listSuccessions(before *Catalog) (all []succession) {
	offered := groupBySource(before.Models)
	everOffered := groupBySource(before.Indexed)
	add := func(to *Model) {
		if slices.ContainsFunc(offered[to.sourceID()], to.isSeenAs) {
			return
		}
		for _, from := range everOffered[to.sourceID()] {
			if !from.isSeenAs(to) {
				all = append(all, succession{from: from, to: to})
			}
		}
	}
	for _, m := range k.Models {
		for _, v := range m.ListConfigured() {
			add(v)
		}
	}
	for _, earlier := range everOffered { // The setting unknown_models may lead to it.
		name := earlier[0].UpstreamModel
		if m := k.Resolve(name); m != nil && !k.HasName(name) {
			add(m)
		}
	}
	return all
}

// groupBySource returns all versions of the models by their sourceID.
func groupBySource(models []*Model) map[string][]*Model {
	groups := map[string][]*Model{}
	for _, m := range models {
		for _, v := range m.ListConfigured() {
			groups[v.sourceID()] = append(groups[v.sourceID()], v)
		}
	}
	return groups
}

// sourceID identifies the model at its provider.
func (m *Model) sourceID() string { return settings.SourceID(m.Endpoint.BaseURL, m.UpstreamModel) }

// isSeenAs reports whether corrections see both models alike.
func (m *Model) isSeenAs(other *Model) bool {
	return m.IsSame(other) && m.Version == other.Version && m.baseVersion == other.baseVersion &&
		m.isTuned == other.isTuned && reflect.DeepEqual(m.former, other.former)
}

// checkClassifiers returns an error for each correction whose classifier would be gone, because all requests in its
// scope would then be refused.
func (k *Catalog) checkClassifiers(before *Catalog, policy *correction.Policy) (faults []correction.FieldError) {
	policy.Each(func(r *correction.Rule) bool {
		f := r.Filter()
		if f != nil && before.Classifiers[f.Detector] != nil && k.Classifiers[f.Detector] == nil {
			detail := fmt.Sprintf("correction %s filters with the detector %s, which the new configuration removes. "+
				"Keep the detector, or lift %[1]s first", r.Correction.ID, f.Detector)
			faults = append(faults, correction.FieldError{Field: "detectors", Detail: detail})
		}
		return true
	})
	return faults
}
