package integration

import (
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/console"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
	"andon/order"
)

// forwardTo returns a handler that calls an installation's API as its first administrator.
func forwardTo(in *apptest.Installation) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := http.NewRequestWithContext(r.Context(), r.Method, in.Operator.Base+r.URL.RequestURI(), nil)
		request.Header.Set("Authorization", "Bearer "+in.Operator.Token)
		response, err := in.Operator.HTTP.Do(request)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		w.WriteHeader(response.StatusCode)
		_, _ = io.Copy(w, response.Body)
	})
}

// showPage returns the markup of the main part of a console's page, without its escapes.
func showPage(t *testing.T, in *apptest.Installation, path string) string {
	t.Helper()
	pages, err := console.New(console.Config{API: forwardTo(in), Now: time.Now, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	must(t, err)
	w := httptest.NewRecorder()
	pages.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	_, main, _ := strings.Cut(w.Body.String(), "<main")
	return html.UnescapeString(main)
}

func TestProblems_UnrecordedEmergencyOrder(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		keyFile := filepath.Join(t.TempDir(), "emergency.key")
		orderFile := filepath.Join(t.TempDir(), "order.json")
		key, err := order.LoadOrCreate(keyFile)
		must(t, err)
		in := apptest.Start(t, apptest.Options{})
		in.RollOut(apptest.DefaultConfig + fmt.Sprintf("  emergency_trust: [%q]\n", key.Public().String())) // Only the gateway restarts.
		runCommand(t, in, "emergency", "sign", "--key", keyFile, "--stop", "L3", "--model", "sim-large", "--reason", "harmful", "-f", orderFile)
		runCommand(t, in, "emergency", "send", orderFile, "--to", "http://"+in.ListGateways()[0]+":8081")
		time.Sleep(time.Minute)

		const warning = "you cannot lift it until the control plane has recorded it"
		expectTexts(t, runCommand(t, in, "status", "-o", "json"), `"kind":"emergency"`, warning)
		expectTexts(t, runCommand(t, in, "status"), warning, "gateway.emergency_trust")
		expectTexts(t, showPage(t, in, "/"), warning, "gateway.emergency_trust")
	})
}

func TestProblems_ConsoleFindsThoseOfCorrectionsThatItDoesNotList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		in.CreateKey("acme")
		runCommand(t, in, "block", "org=acme", "--except", "user=u-1", "--reason", "abuse", "--yes")
		for i := range 25 {
			runCommand(t, in, "block", fmt.Sprint("user=u-", 100+i), "--reason", "abuse", "--yes")
		}
		expectTexts(t, showPage(t, in, "/"), "Showing the newest", "Correction c-1: The exception for user")
	})
}

func TestSetup_TheCLIAndTheConsoleShowOneChecklist(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		const monitor = "http://127.0.0.1:9000" + sink.HeartbeatPath // This is in.Alerts, on the control plane's host.
		runCommand(t, in, "operators", "create", "lead-1", "--role", "commander")
		expectTexts(t, runCommand(t, in, "status"), "andon operators passwd", "needs an emergency key", "a backup, a plan and a heartbeat.")
		expectTexts(t, showPage(t, in, "/setup"),
			"You have no password", "andon emergency keygen -f emergency.key", "andon backups create", `small" href="/settings/channels">Add heartbeat`)

		runCommand(t, in, "alerts", "create", "monitor", "--kind", "heartbeat", "--url", monitor)
		expectTexts(t, runCommand(t, in, "status"), "a backup and a plan.")
		expectTexts(t, showPage(t, in, "/setup"), `link" href="/settings/channels">Add heartbeat`)
	})
}
