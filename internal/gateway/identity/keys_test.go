package identity_test

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/identity"
	"andon/order"
)

var noon = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

func spanAt(t time.Time) correction.Span {
	return correction.Span{Early: t.UnixNano(), Late: t.UnixNano()}
}

// newKey returns a key whose secret is its ID.
func newKey(id string, expires time.Time) order.Key {
	hash := sha256.Sum256([]byte(id))
	return order.Key{ID: id, Hash: hex.EncodeToString(hash[:]), ExpiresAt: expires}
}

func indexKeys(t *testing.T, listed ...order.Key) *identity.Keys {
	t.Helper()
	keys, err := identity.NewKeys(order.NewAPIKeys(listed), identity.Keys{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &keys
}

func TestNewKeys_RefusesInvalidHashes(t *testing.T) {
	t.Parallel()
	for name, hash := range map[string]string{
		"short":     strings.Repeat("a", 62),
		"odd":       strings.Repeat("a", 65),
		"long":      strings.Repeat("a", 66),
		"not a hex": strings.Repeat("x", 64),
	} {
		if _, err := identity.NewKeys(order.NewAPIKeys([]order.Key{{ID: "k-1", Hash: hash}}), identity.Keys{}, nil); err == nil {
			t.Errorf("%s: the hash was accepted", name)
		}
	}
}

func TestNewKeys_DropsRevokedKeys(t *testing.T) {
	t.Parallel()
	listed := []order.Key{newKey("k-1", time.Time{}), newKey("k-2", time.Time{})}
	before := indexKeys(t, listed...)
	for name, remaining := range map[string][]order.Key{
		"the start of the same list": listed[:1],
		"as many other keys":         {listed[0], newKey("k-3", time.Time{})},
		"no keys":                    nil,
	} {
		after, err := identity.NewKeys(order.NewAPIKeys(remaining), *before, nil)
		if err != nil || after.Find("k-2") != nil || after.Admits(before.Find("k-2"), spanAt(noon)) {
			t.Errorf("%s: the revoked key is still known, or there was an error: %v", name, err)
		}
	}
}

func TestKeys_AdmitUntilTheExpiry(t *testing.T) {
	t.Parallel()
	keys := indexKeys(t, newKey("k-1", noon), newKey("k-2", time.Time{}))
	for _, tc := range []struct {
		name, key string
		now       time.Time
		want      bool
	}{
		{"just before the expiry", "k-1", noon.Add(-1), true},
		{"at the expiry", "k-1", noon, false},
		{"without an expiry", "k-2", noon, true},
	} {
		if got := keys.Admits(keys.Find(tc.key), spanAt(tc.now)); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}

func TestKeys_NextExpiry(t *testing.T) {
	t.Parallel()
	listed := []order.Key{newKey("permanent", time.Time{})}
	for hours := range 30 { // With so many keys, the order of the index cannot hide a wrong choice.
		listed = append(listed, newKey(strings.Repeat("k", hours+1), noon.Add(time.Duration(hours)*time.Hour)))
	}
	keys := indexKeys(t, listed...)
	for hours := range 29 {
		after := noon.Add(time.Duration(hours) * time.Hour)
		if got := keys.NextExpiry(after); !got.Equal(after.Add(time.Hour)) {
			t.Errorf("after %v: got %v, want one hour later", after, got)
		}
	}
	if got := keys.NextExpiry(noon.Add(29 * time.Hour)); !got.IsZero() {
		t.Errorf("after the last expiry: got %v", got)
	}
}

func TestCaller_IsAnonymousOnlyWithoutAnyValue(t *testing.T) {
	t.Parallel()
	for _, c := range []identity.Caller{{Org: "acme"}, {User: "u-1"}, {Key: "k-1"}, {Tier: "free"}, {Attributes: []string{"region=eu"}}} {
		if c.IsAnonymous() {
			t.Errorf("%+v counts as anonymous", c)
		}
	}
	if !new(identity.Caller).IsAnonymous() {
		t.Error("an empty caller is not anonymous")
	}
}

func TestFindKey(t *testing.T) {
	t.Parallel()
	const ambiguous = "ambiguous"
	for _, tc := range []struct {
		name   string
		header http.Header
		query  string
		want   string
	}{
		{"none", nil, "", ""},
		{"bearer token", http.Header{"Authorization": {"BEARER  one "}}, "", "one"},
		{"scheme alone", http.Header{"Authorization": {"Bearer "}}, "", "Bearer "},
		{"short value without a scheme", http.Header{"Authorization": {"one"}}, "", "one"},
		{"long value without a scheme", http.Header{"Authorization": {"one-two-three"}}, "", "one-two-three"},
		{"scheme in another header", http.Header{"X-Api-Key": {"Bearer one"}}, "", "Bearer one"},
		{"subprotocol", http.Header{"Sec-Websocket-Protocol": {"realtime, " + identity.KeyProtocol + "one"}}, "", "one"},
		{"parameter key", nil, "key=one", "one"},
		{"parameter api-key", nil, "api-key=one", "one"},
		{"another credential in the query", nil, "access_token=one", ""},
		{"the same key twice", http.Header{"X-Api-Key": {"one"}}, "key=one", "one"},
		{"two keys", http.Header{"X-Api-Key": {"one"}}, "key=two", ambiguous},
		{"two keys, of which one is repeated", http.Header{"X-Api-Key": {"one", "two", "two"}}, "", ambiguous},
	} {
		r := httptest.NewRequest("GET", "/v1/models?"+tc.query, nil)
		r.Header = tc.header
		got, ok := identity.FindKey(r)
		if !ok {
			got = ambiguous
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
