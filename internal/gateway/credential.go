package gateway

import (
	"net/http"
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

// appendKey appends the header with the provider's key, for this API and this path of the
// caller's request.
func (u *endpoint) appendKey(b []byte, host *upstream.Host, w wire.Wire, path string) []byte {
	name, api := u.KeyHeader, w.Traits()
	if name == "" {
		name = api.KeyHeader
		if api.AzureKeyHeader != "" && (u.azure || strings.HasPrefix(path, "/openai/") && !host.Translates(path)) { // the path is Azure's
			name = api.AzureKeyHeader
		}
	}
	if name == "Authorization" {
		return appendHeader(b, name, "Bearer "+u.Key)
	}
	return appendHeader(b, name, u.Key)
}

// appendOwn appends the caller's own credentials, which are the provider's where the gateway
// issues no keys. A credential from the query, which is not forwarded, goes into the header of
// its API.
func appendOwn(b []byte, host *upstream.Host, r *http.Request) []byte {
	translated := host.Translates(r.URL.Path)
	for _, k := range wires.KeyHeaders {
		for _, v := range r.Header[k] {
			if translated && k == "Api-Key" {
				k, v = "Authorization", "Bearer "+v
			}
			b = appendHeader(b, k, v)
		}
	}
	for name, v := range wires.Credentials(r.URL.RawQuery) {
		k := map[string]string{"key": "X-Goog-Api-Key", "api-key": "Api-Key"}[name]
		if k == "" || translated && k == "Api-Key" {
			k, v = "Authorization", "Bearer "+v
		}
		if r.Header[k] == nil && httpguts.ValidHeaderFieldValue(v) {
			b = appendHeader(b, k, v)
		}
	}
	return b
}
