//go:build gosdk

package sdktest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/anthropics/anthropic-sdk-go/v2"
	anthropicoption "github.com/anthropics/anthropic-sdk-go/v2/option"
	openaioption "github.com/openai/openai-go/v4/option"
	"github.com/openai/openai-go/v4/webhooks"

	"andon/internal/lib/webhook"
)

// TestWebhooksAreVerifiedAsByTheSDKs gives the same requests to Andon and to both providers' verifiers.
func TestWebhooksAreVerifiedAsByTheSDKs(t *testing.T) {
	const body = `{"type":"event","id":"whe_1","created_at":"2026-03-15T10:00:00Z","data":{"type":"user_profile.enforcement_action_opened"}}`
	raw := []byte("the 32 bytes of a test's secret.")
	secret := "whsec_" + base64.StdEncoding.EncodeToString(raw)
	key, err := webhook.ParseSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	sign := func(key []byte, id string, at int64, body string) string {
		m := hmac.New(sha256.New, key)
		fmt.Fprintf(m, "%s.%d.%s", id, at, body)
		return "v1," + base64.StdEncoding.EncodeToString(m.Sum(nil))
	}
	now := time.Now().Unix()
	good := sign(raw, "wh_1", now, body)
	for _, c := range []struct {
		what      string
		valid     bool
		at        any
		signature string
	}{
		{"as sent", true, now, good},
		{"two minutes old", true, now - 120, sign(raw, "wh_1", now-120, body)},
		{"while a secret is replaced", true, now, sign([]byte("old"), "wh_1", now, body) + " " + good},
		{"another secret", false, now, sign([]byte(secret), "wh_1", now, body)},
		{"another body", false, now, sign(raw, "wh_1", now, body+"\n")},
		{"another id", false, now, sign(raw, "wh_2", now, body)},
		{"another timestamp", false, now + 1, good},
		{"too old", false, now - 310, sign(raw, "wh_1", now-310, body)},
		{"from the future", false, now + 600, sign(raw, "wh_1", now+600, body)},
		{"another scheme", false, now, "v2" + good[2:]},
		{"a part of the signature", false, now, good[:20]},
		{"no signature", false, now, ""},
		{"no number", false, "now", good},
	} {
		h := http.Header{"Webhook-Id": {"wh_1"}, "Webhook-Timestamp": {fmt.Sprint(c.at)}, "Webhook-Signature": {c.signature}}
		ofOpenAI, ofAnthropic := webhooks.NewWebhookService(openaioption.WithWebhookSecret(secret)), anthropic.NewBetaWebhookService(anthropicoption.WithWebhookKey(secret))
		_, byAnthropic := ofAnthropic.Unwrap([]byte(body), h)
		for who, err := range map[string]error{"Andon": webhook.Verify([][]byte{key}, h, []byte(body), time.Now()), "OpenAI": ofOpenAI.VerifySignature([]byte(body), h), "Anthropic": byAnthropic} {
			if (err == nil) != c.valid {
				t.Errorf("%s, %s: %v", c.what, who, err)
			}
		}
	}
}
