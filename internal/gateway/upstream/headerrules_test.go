package upstream

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx"
)

func checkForwarding(t *testing.T, rules HeaderRules, want bool, names string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		if got := rules.Forwards(http.CanonicalHeaderKey(name)); got != want {
			t.Errorf("Forwards(%q) = %v with %+v", name, got, rules)
		}
	}
}

func TestHeaderRules_DropsHeadersOfIntermediaries(t *testing.T) {
	t.Parallel()
	checkForwarding(t, HeaderRules{}, false, `
		Cookie Forwarded Via CDN-Loop X-Forwarded-For X-Forwarded-Port X_Forwarded_For X-Real-IP X-Original-Forwarded-For
		CF-Connecting-IP CF-Ray CF-IPCountry Cf-Access-Jwt-Assertion CF-Access-Client-Secret True-Client-IP
		CloudFront-Viewer-Address X-Amz-Cf-Id X-Amzn-Trace-Id X-Amzn-Oidc-Accesstoken X-Amzn-Mtls-Clientcert
		X-Goog-IAP-JWT-Assertion X-Goog-Authenticated-User-Email X-Cloud-Trace-Context X-Serverless-Authorization
		X-Azure-ClientIP X-FD-HealthProbe X-AppGW-Trace-Id X-MS-CLIENT-PRINCIPAL X-MS-TOKEN-AAD-ACCESS-TOKEN X-ARR-ClientCert
		Fastly-Client-IP Akamai-Origin-Hop X-Akamai-Edgescape X-Envoy-External-Address X-Forwarded-Client-Cert l5d-client-id
		X-Forwarded-Access-Token X-Auth-Request-Email X-Pomerium-Jwt-Assertion Remote-User Remote-Groups X-authentik-jwt
		Tailscale-User-Login X-Vercel-Oidc-Token Fly-Client-IP Client-Cert Client-Cert-Chain ssl-client-cert SSL_CLIENT_S_DN
		OIDC_CLAIM_email X-OpenWebUI-User-Email x-litellm-user_api_key_user_email Proxy-Authorization Andon-Org
		X-Amz-Security-Token X-ZUMO-AUTH X-Origin-Verify Referer x-litellm-api-key apikey X-Gravitee-Api-Key`)
}

func TestHeaderRules_ForwardsHeadersOfClients(t *testing.T) {
	t.Parallel()
	checkForwarding(t, HeaderRules{}, true, `
		Accept Content-Type User-Agent Origin anthropic-version anthropic-beta OpenAI-Beta OpenAI-Organization
		X-Stainless-Lang x-goog-api-client x-goog-user-project X-Goog-Upload-Command Idempotency-Key traceparent tracestate
		baggage session_id conversation_id originator chatgpt-account-id x-app X-Claude-Code-Session-Id X-Request-Id
		X-Client-Request-Id x-ms-client-request-id x-ms-useragent X-Amz-Date X-Amzn-Bedrock-Trace HTTP-Referer X-Title
		Helicone-Auth x-portkey-config cf-aig-authorization x-litellm-tags X-User-Agent X- X`)
}

func TestHeaderRules_FollowsSettings(t *testing.T) {
	t.Parallel()
	rules := HeaderRules{Pass: []string{"x-forwarded-for", "CF-Access-Client-*", "X-Acme-Route"}, Drop: []string{"x-acme-*", "baggage"}}
	checkForwarding(t, rules, true, "X-Forwarded-For Cf-Access-Client-Id X-Acme-Route Baggage-Claim")
	checkForwarding(t, rules, false, "X-Forwarded-Host Cf-Ray X-Acme-User Baggage")
	checkForwarding(t, HeaderRules{Pass: []string{"*"}}, false, "Authorization Host Andon-Org Accept-Encoding Proxy-Authorization")
	checkForwarding(t, HeaderRules{Drop: []string{"*"}}, true, "Content-Type")
}

func TestHeaderRules_NeedsNoAllocation(t *testing.T) {
	rules := HeaderRules{Drop: []string{"x-acme-*"}}
	if n := testx.AllocsPerRun(t, 100, func() { rules.Forwards("X-Stainless-Lang") }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestCheckHeaderPattern(t *testing.T) {
	t.Parallel()
	for pattern, valid := range map[string]bool{"x-a": true, "x-*": true, "*": true, "": false, "a b": false, "*-a": false, "authorization": false} {
		if err := CheckHeaderPattern(pattern, true); (err == nil) != valid {
			t.Errorf("%q: %v", pattern, err)
		}
	}
}
