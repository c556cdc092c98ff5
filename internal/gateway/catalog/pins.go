package catalog

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/order"
)

// mismatchHold is how long a report outlasts matching responses, which may come from another replica.
const mismatchHold = time.Minute

// PinCheck finds the pins that roll nothing back, because a server ignores the model that a request names. The only
// evidence is the name in the response. The zero value has seen no response. It is safe for concurrent use.
type PinCheck struct {
	mismatches sync.Map // pinnedVersion → mismatch
}

// pinnedVersion is a version as it is configured. A report about it ends when the configuration changes.
type pinnedVersion struct{ model, version, baseURL, upstreamModel string }

func (m *Model) pinnedVersion() pinnedVersion {
	return pinnedVersion{m.Name, m.Version, m.Endpoint.BaseURL, m.UpstreamModel}
}

// mismatch is the last response that named another model than its pinned version.
type mismatch struct {
	answered string
	at       time.Time
}

// Compare compares the model that a response names with the pinned version m. If they differ, it returns that name in
// printable form, and whether this is the first such response.
func (p *PinCheck) Compare(m *Model, named string) (answered string, isFirst bool) {
	key := m.pinnedVersion()
	if m.mayAnswerAs(named) {
		if last, ok := p.mismatches.Load(key); ok && time.Since(last.(mismatch).at) > mismatchHold {
			p.mismatches.CompareAndDelete(key, last)
		}
		return "", false
	}
	answered = strings.Clone(refusal.Printable(named))
	_, wasKnown := p.mismatches.Swap(key, mismatch{answered: answered, at: time.Now()})
	return answered, !wasKnown
}

// List returns the versions that an active pin requires and that were answered by another model.
func (p *PinCheck) List(k *Catalog, policy *correction.Policy) (found []order.PinMismatch) {
	for key, last := range p.mismatches.Range {
		v := key.(pinnedVersion)
		if !k.hasPinnedVersion(v) {
			p.mismatches.Delete(key)
			continue
		}
		policy.Each(func(r *correction.Rule) bool {
			c := r.Correction
			if c.Params.Pin == v.version && (len(c.Scope.Models) == 0 || slices.Contains(c.Scope.Models, v.model)) {
				found = append(found, order.PinMismatch{Pin: c.ID, Model: v.model, Version: v.version, Answered: last.(mismatch).answered})
			}
			return len(found) < order.MaxPinMismatches
		})
		if len(found) >= order.MaxPinMismatches {
			break
		}
	}
	slices.SortFunc(found, func(a, b order.PinMismatch) int {
		return cmp.Or(cmp.Compare(a.Pin, b.Pin), cmp.Compare(a.Model, b.Model))
	})
	return found
}

func (k *Catalog) hasPinnedVersion(v pinnedVersion) bool {
	m := k.ByName[v.model]
	if m != nil {
		m = m.AtRequired(v.version, v.upstreamModel == v.version)
	}
	return m != nil && m.pinnedVersion() == v
}

// Describe tells the operator about the first result of List. It returns "" if there is none.
func (p *PinCheck) Describe(k *Catalog, policy *correction.Policy) string {
	all := p.List(k, policy)
	if len(all) == 0 {
		return ""
	}
	m := &all[0]
	return fmt.Sprintf("correction %s pins %s to version %s, but the provider responded as %q. Give the version its own upstream, "+
		"or set its upstream_model to the server's name for it, then run: andon config reload", m.Pin, m.Model, m.Version, m.Answered)
}

var (
	// modelDecoration matches what servers and routers add to a model's name without meaning another model.
	modelDecoration = regexp.MustCompile(`^.*/|(\.gguf|[:-]latest|:free|:nitro|:floor|:online)$`)

	// modelRelease matches the date or the release number with which a provider answers an alias.
	modelRelease = regexp.MustCompile(`-([0-9]{4}-[0-9]{2}-[0-9]{2}|[0-9]{8}|[0-9]{2}-[0-9]{4}|[0-9]{2}-[0-9]{2}|[0-9]{3,4})$`)
)

// releaseName is a model's name in a form for comparisons.
type releaseName struct {
	family  string
	release string // the digits at its end
}

func parseRelease(name string) releaseName {
	name = modelDecoration.ReplaceAllString(strings.ToLower(name), "")
	name = strings.ReplaceAll(name, "@", "-")
	release := modelRelease.FindString(name)
	family := strings.TrimSuffix(strings.TrimSuffix(name, release), "-0")
	return releaseName{family: family, release: strings.ReplaceAll(release, "-", "")}
}

// mayAnswerAs reports whether a response that names this model can come from m at its version.
func (m *Model) mayAnswerAs(name string) bool {
	if name == m.UpstreamModel || name == m.Version {
		return true
	}
	answered := parseRelease(name)
	isNamed := func(version string) bool {
		hasLabel := versionLabel.MatchString(version) && strings.HasSuffix(name, "-"+version)
		return hasLabel || parseRelease(version) == answered
	}
	root := cmp.Or(m.Root, m)
	if isNamed(m.Version) || isNamed(m.UpstreamModel) || m.Version == root.Version && isNamed(root.UpstreamModel) {
		return true
	}
	if isNamed(root.Version) || slices.ContainsFunc(root.Versions, func(v settings.Version) bool { return isNamed(v.Version) }) {
		return false // It names another version.
	}
	pinned := parseRelease(m.Version)
	if answered.release != "" && pinned.family == answered.family && pinned.release != "" {
		return strings.HasSuffix(answered.release, pinned.release) // The version may have a shorter form of the date.
	}
	// The provider has resolved an alias, or an Azure deployment, whose name says nothing about its model.
	alias := releaseName{family: answered.family}
	return m.Endpoint.isAzure || parseRelease(m.UpstreamModel) == alias || pinned == alias
}
