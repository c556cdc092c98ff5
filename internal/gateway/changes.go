package gateway

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"andon/internal/gateway/served"
	"andon/internal/gateway/sysprompt"
	"andon/internal/wire"
	"andon/order"
)

// samplePrompt offers a request, as the application sent it, to the detection of changed prompts.
func (x *exchange) samplePrompt(c *call, m *model) {
	if x.rt.Op == wire.OpGenerate && !m.account && !c.caller.IsSigned {
		x.g.promptChanges.Offer(sysprompt.Source{Model: m.Name, Key: c.caller.Key, API: x.rt.API}, x.body, &x.env)
	}
}

func (m *model) servedSource() served.Source {
	return served.Source{Upstream: m.Upstream, Requested: m.UpstreamModel}
}

// samplesVersion reports whether the response is read to detect a new model version. Each attempt has one draw.
func (x *exchange) samplesVersion(m *model) bool {
	o := &x.outcome
	if !o.versionDrawn {
		o.versionDrawn, o.versionSampled = true, x.runsModel() && !x.rt.Answers && !m.account && x.g.versions.Draw(m.servedSource())
	}
	return o.versionSampled
}

// describeChanges adds to a heartbeat what the control plane needs to list recent changes.
func (g *Gateway) describeChanges(b *order.Beat, k *catalog) {
	repeat := 2*g.cfg.Lease + 10*time.Second
	b.Served = g.versions.Report(!b.Stale, repeat)
	b.Settings, b.PromptChanges = k.digests, g.promptChanges.Report(time.Now(), !b.Stale, repeat)
}

// digestSettings returns a digest of each setting that decides how requests are served. It leaves out credentials,
// and the current versions of models, which heartbeats carry by name.
func (g *Gateway) digestSettings(cfg *Config) map[string]string {
	digests := map[string]string{}
	add := func(name string, value any) {
		// Without empty fields, a release that adds a setting keeps the digests. Settings can always be encoded.
		data, _ := json.Marshal(value, json.OmitZeroStructFields(true), json.Deterministic(true), jsonv1.FormatDurationAsNano(true))
		sum := sha256.Sum256(data)
		digests[name] = hex.EncodeToString(sum[:4])
	}
	for _, m := range cfg.Models {
		m.Version = ""
		add("models."+m.Name, m)
	}
	for _, u := range cfg.Upstreams {
		if u.Key = ""; u.BaseURL == g.cfg.Simulator {
			u.BaseURL = "" // Its port can differ after each start.
		}
		add("upstreams."+u.Name, u)
	}
	for _, d := range cfg.Detectors {
		d.Key = ""
		add("detectors."+d.Name, d)
	}
	add("unknown_models", cfg.UnknownModels)
	add("identity", g.cfg.Identity) // A reload does not change these two.
	add("max_body", g.cfg.MaxBody)
	return digests
}
