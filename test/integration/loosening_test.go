package integration

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// restoreWithoutGateways puts back an earlier data folder, after all gateways have gone with their disks.
func restoreWithoutGateways(t *testing.T, in *apptest.Installation, backup string) {
	in.RemoveGateway("gateway-1")
	restoreBackup(t, in, backup)
	in.LaunchGateway()
	time.Sleep(2 * time.Minute)
}

// restoreBackup puts back an earlier data folder.
func restoreBackup(t *testing.T, in *apptest.Installation, backup string) {
	in.EditControlData(func(folder string) {
		must(t, os.RemoveAll(folder))
		must(t, os.CopyFS(folder, os.DirFS(backup)))
		must(t, filepath.WalkDir(folder, func(path string, entry os.DirEntry, err error) error { // The copy has lost the modes.
			if err != nil || entry.IsDir() {
				return err
			}
			return os.Chmod(path, 0o600)
		}))
	})
}

func TestRestore_AppliesLaterRestrictionsAgainWithoutAGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		keys := map[string]string{"acme": in.CreateKey("acme"), "globex": in.CreateKey("globex"), "initech": in.CreateKey("initech")}
		backup := filepath.Join(t.TempDir(), "backup")
		in.EditControlData(func(folder string) { must(t, os.CopyFS(backup, os.DirFS(folder))) })
		time.Sleep(time.Minute)
		list := filepath.Join(t.TempDir(), "banned.txt")
		must(t, os.WriteFile(list, []byte("another-org\n"), 0o600))
		for _, command := range []string{"stop sim-large", "keys revoke k-2", "block org=initech", "callers lists load banned " + list + " --dimension orgs", "block --list banned"} {
			runCommand(t, in, strings.Fields(command+" --reason test")...)
		}
		keys["later"] = in.CreateKey("acme")
		restoreWithoutGateways(t, in, backup)

		for _, c := range []struct {
			org, model string
			want       int
		}{{"acme", "sim-large", 503}, {"globex", "sim-small", 401}, {"initech", "sim-small", 403}, {"acme", "sim-small", 200}, {"later", "sim-small", 200}} {
			response, err := in.SendRequest(t.Context(), keys[c.org], "/v1/chat/completions", `{"model":"`+c.model+`","messages":[{"role":"user","content":"hi"}]}`)
			must(t, err)
			response.Body.Close()
			if response.StatusCode != c.want {
				t.Errorf("%s gets %d for %s, want %d", c.org, response.StatusCode, c.model, c.want)
			}
		}
		status, _ := in.RunCommand("status", "--all")
		expectTexts(t, status, "the copy of the policy")
	})
}

func TestOpenRoutes_TakeOnlySmallBodies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		for _, path := range []string{"/join/check-in", "/session", "/concerns"} {
			body := map[string]string{"secret": strings.Repeat("x", ops.MaxAnonymousBody)}
			if err := in.Operator.Do(t.Context(), http.MethodPost, path, nil, body, nil); err == nil || !strings.Contains(err.Error(), "512") {
				t.Errorf("%s: got %v", path, err)
			}
		}
	})
}

func TestClock_CountsDoNotDependOnAGatewaysClock(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		key := in.CreateKey("acme")
		in.StopControl()
		in.StartControl(10 * time.Minute)
		time.Sleep(time.Minute)
		runCommand(t, in, "incidents", "create", "Wrong facts", "--model", "sim-large")
		runCommand(t, in, "stop", "sim-large", "--incident", "i-1", "--reason", "test", "--yes")
		time.Sleep(time.Minute)
		for range 7 {
			askModel(t, in, key, "sim-large")
		}
		time.Sleep(time.Minute)
		if shown := runCommand(t, in, "incidents", "show", "i-1"); !strings.Contains(shown, "restricted 7") {
			t.Error("the incident does not count the requests:", shown)
		}
		for _, command := range []string{"gateways", "requests list --since 3m"} {
			output, _ := in.RunCommand(strings.Fields(command)...)
			expectTexts(t, output, "10 min behind")
		}
	})
}
