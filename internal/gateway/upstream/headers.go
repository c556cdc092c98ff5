package upstream

import (
	"errors"
	"net/http"
	"strings"

	"golang.org/x/net/http/httpguts"

	"andon/internal/wire/wires"
)

// ownHeaders lists the request headers, in canonical form, that are not forwarded: hop-by-hop
// headers, the caller's credentials, headers that would make the provider compress its answer,
// and headers that only the gateway may set.
var ownHeaders = map[string]bool{
	"Connection": true, "Keep-Alive": true, "Proxy-Connection": true, "Proxy-Authenticate": true, "Proxy-Authorization": true,
	"Te": true, "Trailer": true, "Transfer-Encoding": true, "Upgrade": true, "Expect": true,
	"Host": true, "Content-Length": true, "Content-Encoding": true, "Accept-Encoding": true,
	wires.FieldsHeader:       true, // could remove the usage from the answer
	"Range":                  true, // a part of an answer cannot be checked
	"If-Range":               true,
	"X-Http-Method-Override": true, "X-Http-Method": true, "X-Method-Override": true, "X-Original-Url": true, "X-Rewrite-Url": true,
}

func init() {
	for _, name := range wires.KeyHeaders {
		ownHeaders[name] = true
	}
}

// IsNeverForwarded reports whether a header of a caller's request, in canonical form, is kept from
// the provider, whatever its HeaderRules say.
func IsNeverForwarded(name string) bool {
	return ownHeaders[name] || strings.HasPrefix(name, "Andon-") || strings.HasPrefix(name, "Sec-Websocket-")
}

// CheckKeyHeader returns an error if a provider's key cannot be sent in this header; "" stands
// for the API's own header.
func CheckKeyHeader(name string) error {
	switch k := http.CanonicalHeaderKey(name); {
	case name == "" || wires.IsKeyHeader(k):
		return nil
	case !httpguts.ValidHeaderFieldName(name):
		return errors.New("must be the name of a header, such as api-key")
	case IsNeverForwarded(k) || k == "Content-Type" || k == "Cookie":
		return errors.New("must be a header that can carry an API key, such as api-key; " + strings.ToLower(name) + " is not allowed")
	}
	return nil
}
