package settings_test

import (
	"slices"
	"testing"

	"andon/internal/gateway/settings"
)

func TestSettingsCheck_IdentityHeadersAndOrigins(t *testing.T) {
	t.Parallel()
	g := settings.Default()
	g.Identity.Headers = settings.IdentityHeaders{Org: "X-Tenant", User: "X-User", Key: "off", ClaimedUsers: []string{"authorization"}, Sessions: []string{"a b"}}
	g.CORS.Origins = []string{"*", "http://localhost:3000", "https://acme.example/", "acme.example", "https://*.acme.example", "null"}
	var got []string
	for _, fault := range g.Check() {
		got = append(got, fault.Field)
	}
	want := []string{"identity.headers.claimed_users", "identity.headers.sessions", "identity.headers.org",
		"cors.origins[2]", "cors.origins[3]", "cors.origins[4]", "cors.origins[5]"}
	if !slices.Equal(got, want) {
		t.Errorf("faults in %v, want %v", got, want)
	}
}
