package upstream

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// intermediaryHeaders match the headers that programs between a caller and the gateway add. They reveal callers'
// addresses, names and login tokens, and some make the provider's own CDN refuse the request. This is a denylist,
// because SDKs, agents and model routers keep introducing headers that have to reach the provider.
var intermediaryHeaders = newPatterns(
	// Standards, and the conventions of nginx, Apache, HAProxy and other reverse proxies.
	"cookie forwarded via cdn-loop max-forwards early-data surrogate-capability x-forwarded* x-original-* x-real-*",
	"x-scheme x-url-scheme x-request-start x-queue-start x-proxyuser-ip x-cluster-client-ip x-originating-ip",
	"client-ip x-client-ip x-client-port true-client-* x-true-client-* x-geo-* x-geoip-* geoip-* x-country-code",
	// The address of a browser's page, and credentials that are meant for a load balancer or an API gateway.
	"referer x-origin-verify x-amz-security-token x-zumo-*",
	// Client certificates.
	"client-cert* x-client-cert* x-client-dn x-client-verify ssl-* x-ssl-* x-tls-*",
	// Cloudflare, Fastly, Varnish, Akamai, Imperva and Sucuri.
	"cf-* fastly-* x-timer x-varnish akamai-* x-akamai-* incap-* x-sucuri-*",
	// AWS: CloudFront, load balancers, WAF, API Gateway, Verified Access and VPC Lattice.
	"cloudfront-* x-amz-cf-* x-amzn-trace-id x-amzn-oidc-* x-amzn-mtls-* x-amzn-tls-* x-amzn-waf-*",
	"x-amzn-apigateway-* x-amzn-vpc* x-amzn-ava-* x-amzn-lattice-* x-amzn-source-*",
	// Google Cloud: IAP, load balancers, Cloud Run, App Engine and API Gateway.
	"x-goog-iap-* x-goog-authenticated-* x-cloud-trace-context x-client-geo* x-client-region x-serverless-*",
	"x-appengine-* x-apigateway-* x-endpoint-api-*",
	// Azure: Front Door, Application Gateway, App Service and Easy Auth.
	"x-azure-* x-fd-* x-appgw-* x-arr-* x-waws-* x-appservice-* x-site-deployment-id disguised-host",
	"was-default-hostname x-ms-client-principal* x-ms-token-* x-ms-proxy",
	// Envoy, Istio, Linkerd and Kong.
	"x-envoy-* x-istio-* x-b3-* b3 x-ot-span-context l5d-* x-kong-* x-consumer-* x-credential-* x-anonymous-consumer",
	// Login proxies, such as oauth2-proxy, Pomerium, Authelia, authentik, Tailscale and Teleport.
	"x-auth-request-* gap-* x-pomerium-* remote-* x-remote-* x-authentik-* tailscale-* teleport-* x-vouch-*",
	"x-webauth-* x-authenticated-* oidc-* x-jwt-* x-user x-email x-groups x-userinfo x-access-token x-id-token",
	// Hosting platforms and tunnels.
	"x-vercel-* fly-* x-nf-* x-railway-* rndr-id render-proxy-* do-connecting-ip ngrok-*",
	// The API keys of gateways: LiteLLM, Kong and APISIX, Bifrost, Gravitee, Tyk and Apigee. Portkey and Helicone are
	// missing because they remove their own keys, so a request has one only if they are behind Andon.
	"x-litellm-api-key apikey x-bf-vk x-gravitee-api-key x-tyk-authorization x-apikey",
	// The users of Open WebUI and LiteLLM.
	"x-openwebui-* x-litellm-user* x-litellm-end-user*",
)

// clientHeaders are exceptions to intermediaryHeaders: clients send them to Cloudflare's AI Gateway.
var clientHeaders = newPatterns("cf-aig-*")

// HeaderRules decides which headers of callers reach one upstream. The zero value has only the built-in rules.
type HeaderRules struct {
	Pass []string // patterns of headers that are sent, even if Drop or the built-in list matches them
	Drop []string // patterns of further headers that are not sent
}

// Forwards reports whether a header of a caller's request, in canonical form, is sent to the provider.
func (r *HeaderRules) Forwards(name string) bool {
	switch {
	case IsNeverForwarded(name):
		return false
	case name == "Content-Type" || matchAny(r.Pass, name):
		return true
	case matchAny(r.Drop, name):
		return false
	}
	return !intermediaryHeaders.match(name) || clientHeaders.match(name)
}

// CheckHeaderPattern returns an error unless a pattern can be in drop_headers or, if pass is set, in pass_headers.
func CheckHeaderPattern(pattern string, pass bool) error {
	switch {
	case !httpguts.ValidHeaderFieldName(pattern) || strings.Contains(strings.TrimSuffix(pattern, "*"), "*"):
		return errors.New("must be the name of a header, or the beginning of a name followed by *")
	case pass && IsNeverForwarded(http.CanonicalHeaderKey(pattern)):
		return errors.New(pattern + " cannot be passed on, because the gateway uses or sets this header itself")
	}
	return nil
}

// patterns holds patterns by their first two letters after "x-", so that most headers are compared with none.
type patterns [32 * 32][]string

// newPatterns returns the patterns in lists that are separated by spaces.
func newPatterns(lists ...string) *patterns {
	all := new(patterns)
	for pattern := range strings.FieldsSeq(strings.Join(lists, " ")) {
		all[bucketOf(pattern)] = append(all[bucketOf(pattern)], pattern)
	}
	return all
}

func (p *patterns) match(name string) bool { return matchAny(p[bucketOf(name)], name) }

func bucketOf(name string) int {
	if len(name) > 2 && fold(name[0]) == 'x' && fold(name[1]) == '-' {
		name = name[2:]
	}
	if len(name) < 2 {
		return 0
	}
	return int(fold(name[0])%32)*32 + int(fold(name[1])%32)
}

// matchAny reports whether a name equals one of the patterns, or begins like one that ends in "*".
func matchAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		for i := range len(pattern) {
			if pattern[i] == '*' {
				return true
			}
			if i == len(name) || fold(pattern[i]) != fold(name[i]) {
				return false
			}
		}
		return len(name) == len(pattern)
	})
}

// fold ignores case, and the difference between "_" and "-", which many servers ignore too.
func fold(c byte) byte {
	if c == '_' {
		return '-'
	}
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}
