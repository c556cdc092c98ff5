package effect

import (
	"testing"

	"andon/correction"
	"andon/order"
)

func TestModel_ListChannels(t *testing.T) {
	t.Parallel()
	proxy := Channel{Name: order.EndpointProxy}
	for _, tc := range []struct {
		name  string
		model Model
		want  []Channel
	}{
		{"only a proxy", Model{}, []Channel{proxy}},
		{"Bedrock", Model{Format: "invoke", API: bedrockAPI}, []Channel{proxy, {Name: ChannelInvoke, OwnFormat: true}}},
		{"Vertex AI", Model{Format: "predict", API: vertexAPI}, []Channel{proxy, {Name: ChannelVertex, OwnFormat: true}}},
		{"no proxy", Model{Format: "invoke", Channels: []Channel{guardrailChannel}}, []Channel{guardrailChannel}},
	} {
		checkEqual(t, tc.name, tc.model.ListChannels(), tc.want)
	}
}

var guardrailChannel = Channel{Name: order.EndpointGuardrail, NoInspect: true, NoRewrite: true, NoReroute: true}

// newGuardedCatalog returns testModels behind a proxy and a guardrail.
func newGuardedCatalog() Catalog {
	models := Catalog{}
	for name, m := range testModels {
		models[name] = new(*m)
		models[name].Channels = []Channel{{Name: order.EndpointProxy}, guardrailChannel}
	}
	return models
}

func TestChannel_RemoveSkipped(t *testing.T) {
	t.Parallel()
	const tokens = `"kind":"rate","params":{"metric":"total_tokens","limit":2,"window":"1h"},"scope":`
	policy := worldWith(t, testModels, clampOn+onAll, limitOn+onAll, tokens+onAll, clampOn+onAll+inShadow, prohibitOn+onAll+inShadow).Policy
	for channel, want := range map[Channel][]string{{}: {"c-1", "c-2", "c-3", "c-5", "c-4"}, guardrailChannel: {"c-2", "c-5"}} {
		var v correction.Verdict
		policy.Decide(&correction.Request{Generates: true, UseCases: []string{"medical"}}, correction.Span{}, &v)
		channel.RemoveSkipped(&v)
		checkEqual(t, channel.Name, idsOf(append(append(v.Clamps, v.Limits...), v.Shadow...), nil), want)
	}
}

func TestCatalog_FindUnreadChannel(t *testing.T) {
	t.Parallel()
	models := Catalog{"big": {Format: "invoke/acme"}, "same": {Format: "invoke/acme"}, "plain": {}}
	for pair, want := range map[[2]string]bool{{"big", "plain"}: true, {"big", "same"}: false, {"big", "gone"}: false, {"plain", "big"}: false} {
		_, found := models.FindUnreadChannel(models[pair[0]], pair[1])
		checkEqual(t, pair[0]+" to "+pair[1], found, want)
	}
}

func TestCatalog_ListUnroutedChannels(t *testing.T) {
	t.Parallel()
	for body, want := range map[string][]string{stop + onBig: {order.EndpointGuardrail}, stop + onSmall: nil, block + onBig: nil} {
		checkEqual(t, body, newGuardedCatalog().ListUnroutedChannels(parsed(t, "c-1", body)), want)
	}
}
