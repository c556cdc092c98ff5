package gateway

import (
	"errors"
	"strings"

	"golang.org/x/net/http/httpguts"

	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// azureHosts are the domains of Azure's endpoints, without the top-level domain, which differs
// by cloud.
var azureHosts = [...]string{".openai.azure.", ".cognitiveservices.azure.", ".services.ai.azure."}

func ofAzure(host string) bool {
	host = strings.ToLower(host)
	for _, part := range azureHosts {
		if i := strings.Index(host, part); i >= 0 {
			switch host[i+len(part):] {
			case "com", "us", "cn":
				return true
			}
		}
	}
	return false
}

// addKey adds the header with the provider's key, for this API and this path of the caller's request.
func (u *endpoint) addKey(req *upstream.Outbound, w wire.Wire, path string) {
	name, api := u.KeyHeader, w.Traits()
	if name == "" {
		name = api.KeyHeader
		if api.AzureKeyHeader != "" && req.Host.TakesAzureKey(path) {
			name = api.AzureKeyHeader
		}
	}
	if name == "Authorization" {
		req.AddHeader(name, u.bearer)
	} else {
		req.AddHeader(name, u.Key)
	}
}

// bareKey returns a provider's key without surrounding white space, and without "Bearer " if
// it was copied from a header.
func bareKey(key string) string {
	key = strings.TrimSpace(key)
	if len(key) > 7 && strings.EqualFold(key[:7], "bearer ") {
		key = strings.TrimSpace(key[7:])
	}
	return key
}

// settleKey brings the key into the form that is sent.
func (u *endpoint) settleKey() error {
	if u.KeyHeader == "" || wires.IsKeyHeader(u.KeyHeader) {
		u.Key = bareKey(u.Key)
	} else { // this header has its own format
		u.Key = strings.TrimSpace(u.Key)
	}
	if !httpguts.ValidHeaderFieldValue(u.Key) {
		return errors.New("the provider's API key contains a control character, such as a line break")
	}
	u.bearer = "Bearer " + u.Key
	return nil
}
