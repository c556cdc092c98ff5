package integration

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestCustomers_AListWithOrganizationsRestrictsPairs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Log: io.Discard})
		keys := map[string]string{"acme": in.CreateKey("acme"), "globex": in.CreateKey("globex")}
		expectStatus := func(org, user string, want int) {
			t.Helper()
			if got := chatAs(t, in, keys[org], user, "hello"); got != want {
				t.Errorf("%s of %s got %d, want %d", user, org, got, want)
			}
		}
		file := filepath.Join(t.TempDir(), "users.csv")
		must(t, os.WriteFile(file, []byte("user_id,org\r\nu-1,acme\r\nu-2,globex\r\nu-3,\r\n"), 0o600))
		runCommand(t, in, "callers", "lists", "load", "spam", file, "--dimension", "users", "--reason", "test")
		if output := runCommand(t, in, "block", "--list", "spam", "--reason", "test"); strings.Contains(output, "every organization") {
			t.Errorf("the block warns of namesakes:\n%s", output)
		}
		expectTexts(t, runCommand(t, in, "explain", "user=u-1"), "depends on the organization")
		expectTexts(t, runCommand(t, in, "callers", "lists", "has", "spam", "u-3 (org acme)"), "without an organization")
		expectStatus("acme", "U-1", http.StatusForbidden)
		expectStatus("globex", "u-1", http.StatusOK)
		expectStatus("globex", "u-1 (org acme)", http.StatusOK)
		expectStatus("acme", "u-2", http.StatusOK)
		expectStatus("globex", "u-2", http.StatusForbidden)
		expectStatus("acme", "u-3", http.StatusForbidden)
		expectStatus("globex", "u-3", http.StatusForbidden)

		runCommand(t, in, "callers", "lists", "remove", "spam", "u-1 (org acme)", "--reason", "test")
		if output := runCommand(t, in, "callers", "lists", "add", "spam", "u-1 (org globex)", "--reason", "test"); strings.Contains(output, "mistake") {
			t.Errorf("a pair gets a warning:\n%s", output)
		}
		expectStatus("acme", "u-1", http.StatusOK)
		expectStatus("globex", "u-1", http.StatusForbidden)

		runCommand(t, in, "block", "--org-users", "acme=u-5", "--org-users", "globex=u-6", "--reason", "test")
		expectStatus("acme", "u-5", http.StatusForbidden)
		expectStatus("globex", "u-5", http.StatusOK)
		expectStatus("globex", "u-6", http.StatusForbidden)
		if output, code := in.RunCommand("block", "user=u-7 (org acme)", "--reason", "test"); code == 0 || !strings.Contains(output, "user=u-7 org=acme") {
			t.Errorf("a pair in a scope ends with code %d:\n%s", code, output)
		}
	})
}
