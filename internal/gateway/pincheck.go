package gateway

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/order"
	"andon/signaltype"
)

// Some servers ignore the model that a request names, so a pin can change the request and roll nothing back. The
// only evidence is the name in the response. The gateway compares it with the pinned version, and reports a
// difference in a signal and in its heartbeat. The response still reaches the caller.

const (
	// maxPinEvents is how many events at the start of a stream are searched for the model's name.
	maxPinEvents = 8

	// mismatchHold is how long a report outlasts matching responses, which may come from another replica.
	mismatchHold = time.Minute
)

// pinnedVersion is a version as it is configured. A report about it ends when the configuration changes.
type pinnedVersion struct{ model, version, baseURL, upstreamModel string }

func (m *model) pinnedVersion() pinnedVersion {
	return pinnedVersion{m.Name, m.Version, m.from.BaseURL, m.UpstreamModel}
}

// pinMismatch is the last response that named another model than its pinned version.
type pinMismatch struct {
	answered string
	at       time.Time
}

// readsResponseModel reports whether a sample, a pin or telemetry needs the name of the model that has responded.
func (x *exchange) readsResponseModel(c *call) bool {
	return x.samplesVersion(c.model) || len(x.verdict.Pins) > 0 || x.g.cfg.Telemetry.On()
}

// checkPinnedEvent checks the first events of a stream, until one of them names its model.
func (r *relay) checkPinnedEvent(event []byte) {
	if !r.x.readsResponseModel(r.c) || r.pinEvents == maxPinEvents {
		return
	}
	if data, ok := r.framer.Data(event, r.x.scratch[:0]); ok {
		if r.pinEvents++; r.x.checkPinnedResponse(r.c, data) {
			r.pinEvents = maxPinEvents
		}
	}
}

// checkPinnedResponse notes the model that a response or an event names, and compares it with the version that a pin
// requires. It reports whether there was a name.
func (x *exchange) checkPinnedResponse(c *call, data []byte) bool {
	if !x.readsResponseModel(c) || x.rt.Answers || c.model.account {
		return false
	}
	var response wire.Outcome
	if x.wr.Outcome(x.rt, data, &response); response.Model == "" {
		return false
	}
	x.outcome.responseID, x.outcome.responseModel = response.ID, response.Model
	if x.outcome.versionSampled {
		x.g.versions.Note(c.model.servedSource(), c.model.Name, refusal.Printable(response.Model))
	}
	if len(x.verdict.Pins) == 0 || x.probe != nil {
		return true
	}
	g, reports, key := x.g, x.catalog.pinMismatches, c.model.pinnedVersion()
	if c.model.answersAs(response.Model) {
		if last, ok := reports.Load(key); ok && time.Since(last.(pinMismatch).at) > mismatchHold {
			reports.CompareAndDelete(key, last)
		}
		return true
	}
	answered := strings.Clone(refusal.Printable(response.Model))
	if _, reported := reports.Swap(key, pinMismatch{answered, time.Now()}); !reported {
		g.log.Warn("the provider responded with a different model than the pinned version", "request", x.id, "pinned", c.model.Version, "answered", answered)
		g.agent.Announce()
	}
	x.outcome.headers.version = "" // The caller must not be told that it got the version.
	if g.observed != nil {
		x.signals.signal(order.GatewaySignal{Type: signaltype.PinMismatch, Source: "provider:" + c.model.Upstream,
			Data: map[string]string{"pinned": c.model.Version, "answered": answered}})
	}
	return true
}

var (
	// modelDecoration matches what servers and routers add to a model's name without meaning another model.
	modelDecoration = regexp.MustCompile(`^.*/|(\.gguf|[:-]latest|:free|:nitro|:floor|:online)$`)

	// modelRelease matches the date or the release number with which a provider answers an alias.
	modelRelease = regexp.MustCompile(`-([0-9]{4}-[0-9]{2}-[0-9]{2}|[0-9]{8}|[0-9]{2}-[0-9]{4}|[0-9]{2}-[0-9]{2}|[0-9]{3,4})$`)
)

// splitRelease returns a model's name in a form for comparisons, and the digits of the release at its end.
func splitRelease(name string) (family, release string) {
	name = strings.ReplaceAll(modelDecoration.ReplaceAllString(strings.ToLower(name), ""), "@", "-")
	release = modelRelease.FindString(name)
	return strings.TrimSuffix(strings.TrimSuffix(name, release), "-0"), strings.ReplaceAll(release, "-", "")
}

// answersAs reports whether a response that names this model can come from m at its version.
func (m *model) answersAs(name string) bool {
	if name == m.UpstreamModel || name == m.Version {
		return true
	}
	family, release := splitRelease(name)
	isNamed := func(version string) bool {
		f, r := splitRelease(version)
		isLabel := label.MatchString(version) && strings.HasSuffix(name, "-"+version)
		return isLabel || f == family && r == release
	}
	root := cmp.Or(m.root, m)
	if isNamed(m.Version) || isNamed(m.UpstreamModel) || m.Version == root.Version && isNamed(root.UpstreamModel) {
		return true
	}
	if isNamed(root.Version) || slices.ContainsFunc(root.Versions, func(v settings.Version) bool { return isNamed(v.Version) }) {
		return false // It names another version.
	}
	askedFamily, askedRelease := splitRelease(m.UpstreamModel)
	versionFamily, versionRelease := splitRelease(m.Version)
	if release != "" && versionFamily == family && versionRelease != "" {
		return strings.HasSuffix(release, versionRelease) // The version may have a shorter form of the date.
	}
	// The provider has resolved an alias, or an Azure deployment, whose name says nothing about its model.
	return m.from.azure || family == askedFamily && askedRelease == "" || family == versionFamily && versionRelease == ""
}

// mismatchedPins returns the versions that an active pin requires and that were answered by another model.
func (g *Gateway) mismatchedPins() (found []order.PinMismatch) {
	k, rl := g.catalog(), g.current.Load()
	k.pinMismatches.Range(func(key, last any) bool {
		v := key.(pinnedVersion)
		m := k.models[v.model]
		if m != nil {
			m = m.pinned(v.version)
		}
		if m == nil || m.pinnedVersion() != v {
			k.pinMismatches.Delete(key)
			return true
		}
		mismatch := order.PinMismatch{Model: v.model, Version: v.version, Answered: last.(pinMismatch).answered}
		rl.policy.Each(func(r *correction.Rule) bool {
			if c := r.Correction; c.Params.Pin == v.version && (len(c.Scope.Models) == 0 || slices.Contains(c.Scope.Models, v.model)) {
				mismatch.Pin = c.ID
				found = append(found, mismatch)
			}
			return len(found) < order.MaxPinMismatches
		})
		return len(found) < order.MaxPinMismatches
	})
	slices.SortFunc(found, func(a, b order.PinMismatch) int {
		return cmp.Or(cmp.Compare(a.Pin, b.Pin), cmp.Compare(a.Model, b.Model))
	})
	return found
}

// describeMismatch tells the operator about the first of the mismatches; it returns "" if there is none.
func describeMismatch(all []order.PinMismatch) string {
	if len(all) == 0 {
		return ""
	}
	m := &all[0]
	return fmt.Sprintf("correction %s pins %s to version %s, but the provider responded as %q. Give the version its own upstream, "+
		"or set its upstream_model to the server's name for it, then run: andon config reload", m.Pin, m.Model, m.Version, m.Answered)
}
