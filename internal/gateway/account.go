package gateway

import (
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
)

// The accounts behind Envoy, which adds the provider's credentials and the operator's selectors by itself.
var callersAccount, envoysAccount = &upstream.Account{}, &upstream.Account{IsShared: true}

// accountBehindEnvoy returns whose account Envoy's requests use. A caller with an Andon key has no other credentials.
func (g *Gateway) accountBehindEnvoy() *upstream.Account {
	if g.cfg.Identity.Mode == "keys" && !g.cfg.Observes() {
		return envoysAccount
	}
	return callersAccount
}

// cleanBody returns the body for the provider with the operator's selectors instead of the caller's, or why the
// request must not be sent.
func (x *exchange) cleanBody(c *call, body []byte) ([]byte, *wire.Problem) {
	account := &c.model.Endpoint.AccountRules
	if x.isBehindEnvoy() {
		account = x.g.accountBehindEnvoy()
	}
	cleaned, p := account.CleanBody(&x.rt, body, x.env.HasSelector)
	if p != nil && x.g.cfg.Observes() && account.InferenceGeo == "" {
		return body, nil // Observe mode refuses only what would leave a configured location.
	}
	return cleaned, p
}
