package app

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestCloudCredentials_FollowTheConfiguration(t *testing.T) {
	t.Parallel()
	tokens := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, r.FormValue("refresh_token"))
	}))
	defer tokens.Close()
	dir := t.TempDir()
	for _, name := range []string{"first", "second"} {
		text := fmt.Sprintf(`{"type":"authorized_user","client_id":"a","client_secret":"b","refresh_token":%q,"token_uri":%q}`, name, tokens.URL)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := serveFile(t, strings.Replace(reloadable, `base_url: "sim:"`, fmt.Sprintf(`base_url: "sim:", auth: {type: google, credentials_file: %q}`, filepath.Join(dir, "first")), 1))
	expectToken := func(want string) {
		t.Helper()
		if status, body := s.call("sim-large"); status != http.StatusOK {
			t.Fatal(status, body)
		}
		if got := s.a.sim.Requests(); got[len(got)-1].Header.Get("Authorization") != "Bearer "+want {
			t.Errorf("the provider got %v, want the token %s", got[len(got)-1].Header, want)
		}
	}
	expectToken("first")
	if _, err := s.reload(t, strings.Replace(s.text, `first"`, `missing"`, 1)); err == nil || !strings.Contains(err.Error(), "auth.credentials_file") {
		t.Errorf("a reload with a missing file: %v", err)
	}
	expectToken("first")
	if _, err := s.reload(t, strings.Replace(s.text, `first"`, `second"`, 1)); err != nil {
		t.Fatal(err)
	}
	expectToken("second")
}
