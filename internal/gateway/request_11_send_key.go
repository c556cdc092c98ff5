package gateway

import "andon/internal/gateway/upstream"

// noteKeyAccepted records that the provider has served the current attempt.
func (x *exchange) noteKeyAccepted(c *call) {
	c.model.Endpoint.Denials.NoteServed(c.model.UpstreamModel)
	if x.provider.key.NoteAccepted() {
		x.g.log.Info("the provider now accepts the upstream's new API key", "upstream", c.model.Upstream)
		x.g.agent.Announce()
	}
}

// retriesWithOtherKey reports whether the provider has rejected the gateway's key during a rotation, so that the
// request has to be repeated with the other key. A request is repeated once.
func (x *exchange) retriesWithOtherKey(c *call, status int, body []byte) bool {
	p := &x.provider
	if p.key == nil || !upstream.SaysKeyIsInvalid(status, body) || x.isSafetyBlock(body) {
		return false
	}
	other, isNew := p.key.NoteRejected()
	if isNew {
		x.g.log.Error("the provider rejects the upstream's new API key, so the gateway falls back to the previous one; correct the key_file",
			"upstream", c.model.Upstream, "file", c.model.Endpoint.KeyFile)
		x.g.agent.Announce()
	}
	if other == nil || p.otherKey != nil || !x.canRepeat(c) {
		return false
	}
	p.otherKey = other
	x.tally.unused = true
	return true
}
