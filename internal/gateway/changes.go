package gateway

import (
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/sysprompt"
	"andon/internal/wire"
)

// samplePrompt offers a request, as the application sent it, to the detection of changed prompts.
func (x *exchange) samplePrompt(c *call, m *catalog.Model) {
	if x.rt.Op == wire.OpGenerate && !m.IsAccount && !c.caller.IsSigned {
		x.g.promptChanges.Offer(sysprompt.Source{Model: m.Name, Key: c.caller.Key, API: x.rt.API}, x.body, &x.env)
	}
}

// samplesVersion reports whether the response is read to detect a new model version. Each attempt has one draw.
func (x *exchange) samplesVersion(m *catalog.Model) bool {
	o := &x.outcome
	if !o.versionDrawn {
		o.versionDrawn, o.versionSampled = true, x.runsModel() && !x.rt.Answers && !m.IsAccount && x.g.versions.Draw(m.ServedSource())
	}
	return o.versionSampled
}
