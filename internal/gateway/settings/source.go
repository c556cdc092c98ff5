package settings

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"andon/internal/gateway/upstream"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/wires"
	"andon/order"
)

// SourceID identifies a model at its server, however the address and the name are spelled. It is a digest, because
// gateways report it to the control plane, which need not know their addresses.
func SourceID(baseURL, model string) string {
	model = strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(model), "models/"), ":latest")
	sum := sha256.Sum256([]byte(upstream.Server(baseURL) + "\n" + model))
	return hex.EncodeToString(sum[:8])
}

// Sources returns what a model's entry asks of which server, for each of its versions.
func (g *Gateway) Sources(m *Model) (sources []order.ModelSource) {
	add := func(version, upstreamName, model string) {
		if u := g.upstream(cmp.Or(upstreamName, m.Upstream)); u != nil {
			if wires.IsCloud(u.Wire) { // A cloud is another seller, even behind the same address.
				model = u.Wire + "/" + u.Location + "/" + model
			}
			sources = slicesx.AppendUnique(sources, order.ModelSource{Version: version, ID: SourceID(u.BaseURL, model)})
		}
	}
	name := cmp.Or(m.UpstreamModel, m.Name)
	add("", "", name)
	if strings.HasPrefix(m.Version, strings.TrimSuffix(name, "-latest")) { // Other versions may be mere labels.
		add("", "", m.Version)
	}
	for _, v := range m.Versions {
		if v.Version != m.Version {
			add(v.Version, v.Upstream, cmp.Or(v.UpstreamModel, v.Version))
		}
	}
	return sources
}

// IsMislabeled reports whether one of the entry's versions has another of them as its upstream_model.
func (m *Model) IsMislabeled(version, upstreamModel string) bool {
	if version == "" || upstreamModel == "" || upstreamModel == version || upstreamModel == m.Name {
		return false
	}
	isListed := slices.ContainsFunc(m.Versions, func(v Version) bool { return v.Version == upstreamModel })
	return isListed || upstreamModel == m.Version
}

// SameModel reports whether callers of two entries get the same model from the same server.
func (g *Gateway) SameModel(a, b *Model) bool {
	ofB := g.Sources(b)
	return slices.ContainsFunc(g.Sources(a), func(s order.ModelSource) bool { return s.Version == "" && slices.Contains(ofB, s) })
}

func (g *Gateway) upstream(name string) *Upstream {
	return slicesx.FindPointer(g.Upstreams, func(u *Upstream) bool { return u.Name == name })
}

// checkVersionUpstream checks the upstream of one of a model's versions.
func (k *checker) checkVersionUpstream(field string, m *Model, name string) {
	switch u, wire := k.upstream(name), k.Speaks(m); {
	case name == "":
	case u == nil:
		k.fail(field, fmt.Sprintf("unknown upstream %q", name), slicesx.Map(k.Upstreams, func(u Upstream) string { return u.Name })...)
	case wire != "" && !wires.Serves(u.Wire, wire):
		k.fail(field, fmt.Sprintf("upstream %s has wire %s, but the upstream of model %s has wire %s. Choose an upstream with the same API, so that this version can serve all callers of the model", name, u.Wire, m.Name, wire))
	case u.ChatOnly && !k.isChatOnly(m):
		k.fail(field, fmt.Sprintf("upstream %s serves only Chat Completions, so this version could not serve all callers of model %s. Choose an upstream without chat_only", name, m.Name))
	}
}
