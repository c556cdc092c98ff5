package integration

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func sendSignal(t *testing.T, in *apptest.Installation, title string, flags ...string) {
	t.Helper()
	runCommand(t, in, append([]string{"signals", "send", title, "--type", "safety.alert", "--source", "monitor"}, flags...)...)
}

func TestErasure_LeavesTheNameInNoFile(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const user = "user-4711@acme.example"
		s := startCustomerSite(t, "")
		key := s.CreateKey("acme")
		s.respond(key, user, "I am "+user, "")
		s.respond(key, user, "hello", `,"background":true`)
		runCommand(t, s.Installation, "block", "user="+user, "--reason", "spam from "+user)
		s.respond(key, user, "hello", "")
		runCommand(t, s.Installation, "lift", "c-1", "--reason", user+" has apologized")
		sendSignal(t, s.Installation, "spam from "+user, "--user", user, "--text", "Ask "+user)
		s.run("keys create --org acme --user " + user)
		time.Sleep(time.Minute)
		verifyIdentity(t, s.Installation)
		if output, code := s.RunCommand("ledger", "retention", "erase-user", user, "--org", "acmee", "--reason", "test"); code == 0 {
			t.Errorf("a mistyped organization was accepted:\n%s", output)
		}
		output := runCommand(t, s.Installation, "ledger", "retention", "erase-user", user, "--org", "acme", "--reason", user+" has asked")
		if strings.Contains(output, "audit log") {
			t.Errorf("the erasure names entries of the audit log:\n%s", output)
		}
		time.Sleep(time.Minute)
		expectNoFileWith(t, "user-4711", "acme")
	})
}

func TestErasure_NamesTheEntriesThatHaveTheName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: apptest.DefaultConfig + "control: {pseudonymize_users: false}\n"})
		runCommand(t, in, "block", "user=user-4711", "--reason", "test")
		sendSignal(t, in, "spam", "--user", "user-4711")
		verifyIdentity(t, in)
		expectTexts(t, runCommand(t, in, "ledger", "retention", "erase-user", "user-4711", "--reason", "test"), "entries about c-1, s-1")
	})
}

func TestErasure_OfASignalsText(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		for _, text := range []string{"MARKER one", "MARKER one", "MARKER two"} {
			sendSignal(t, in, "spam", "--dedup", "same", "--text", text)
		}
		var signal api.Signal
		must(t, json.Unmarshal([]byte(runCommand(t, in, "signals", "show", "s-1", "-o", "json")), &signal))
		if signal.Text != "MARKER two" || len(signal.Personal) != 2 {
			t.Fatalf("the signal has the text %q, and the hashes %q", signal.Text, signal.Personal)
		}
		verifyIdentity(t, in)
		for _, hash := range signal.Personal {
			runCommand(t, in, "ledger", "erase", hash, "--reason", "test")
		}
		expectTexts(t, runCommand(t, in, "signals", "show", "s-1"), "text was erased")
		expectNoFileWith(t, "MARKER", "safety.alert")
	})
}

// configureTranscripts returns a configuration that records transcripts with further settings.
func configureTranscripts(settings string) string {
	return apptest.DefaultConfig + `  record: {transcripts: {key: "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=", ` + settings + "}}\n"
}

func chatAs(t *testing.T, in *apptest.Installation, key, user, prompt string) (status int) {
	t.Helper()
	body := fmt.Sprintf(`{"model":"sim-large","max_tokens":4,"user":%q,"messages":[{"role":"user","content":%q}]}`, user, prompt)
	return sendAndDiscard(t, in, key, "/v1/chat/completions", body).StatusCode
}

// expectTranscriptFiles waits, and then counts the files of transcripts in the test's data folders.
func expectTranscriptFiles(t *testing.T, after time.Duration, want int, when string) {
	t.Helper()
	time.Sleep(after)
	isTranscript := regexp.MustCompile(`/transcripts/\d+/\d+$`)
	count := 0
	must(t, filepath.WalkDir(filepath.Dir(t.TempDir()), func(name string, _ fs.DirEntry, _ error) error {
		if isTranscript.MatchString(filepath.ToSlash(name)) {
			count++
		}
		return nil
	}))
	if count != want {
		t.Fatalf("%s, there are %d files of transcripts, want %d", when, count, want)
	}
}

func TestErasure_AndExpiryApplyWhileRecordingIsOff(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Log: io.Discard, Config: configureTranscripts("keep: 10m")})
		acme, globex := in.CreateKey("acme"), in.CreateKey("globex")
		chatAs(t, in, acme, "user-1", "hello")
		chatAs(t, in, globex, "user-1", "hello")
		in.WriteConfig(apptest.DefaultConfig + "  record: {requests: 0}\n")
		in.RestartGateway("gateway-1")
		expectTranscriptFiles(t, time.Minute, 2, "after a start without the key")
		verifyIdentity(t, in)
		runCommand(t, in, "ledger", "retention", "erase-user", "user-1", "--org", "acme", "--reason", "test")
		expectTranscriptFiles(t, 10*time.Second, 1, "after the erasure")
		expectTranscriptFiles(t, 10*time.Minute, 0, "after their period")

		in.WriteConfig(apptest.DefaultConfig)
		in.RestartGateway("gateway-1")
		time.Sleep(time.Minute)
		for org, hasUser := range map[string]bool{"acme": false, "globex": true} {
			var list api.RequestList
			must(t, json.Unmarshal([]byte(runCommand(t, in, "requests", "list", "--org", org, "-o", "json")), &list))
			if len(list.Requests) != 1 || (list.Requests[0].User != "") != hasUser {
				t.Errorf("%s has the records %+v", org, list.Requests)
			}
		}
	})
}

func TestLegalHold_SuspendsExpiryAtGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Log: io.Discard, AlertDetails: true, Config: configureTranscripts("keep: 1m, disk: 1MiB")})
		key := in.CreateKey("acme")
		verifyIdentity(t, in)
		runCommand(t, in, "ledger", "retention", "hold", "everything", "--reason", "test")
		chatAs(t, in, key, "user-1", "hello")
		expectTranscriptFiles(t, 5*time.Minute, 1, "under the hold")
		in.StopControl()
		in.RestartGateway("gateway-1")
		expectTranscriptFiles(t, 5*time.Minute, 1, "after a restart without the control plane")
		in.StartControl(0)
		time.Sleep(time.Minute)

		for i := range 300 { // Each takes a block of 4 KiB.
			if status := chatAs(t, in, key, fmt.Sprint("user-", i), fmt.Sprint("hello ", i)); status != http.StatusOK {
				t.Fatalf("a request got %d", status)
			}
		}
		time.Sleep(2 * time.Minute)
		var alerts strings.Builder
		for _, alert := range in.Alerts.Taken() {
			alerts.Write(alert.Payload)
		}
		expectTexts(t, alerts.String(), "deleted records under a legal hold")
	})
}

func TestPseudonyms_AUserStaysBlockedWhenTheSharedTokenChanges(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		withToken := func(token string) string { return apptest.DefaultConfig + "control: {token: " + token + "}\n" }
		in := apptest.Start(t, apptest.Options{Log: io.Discard, Config: withToken("the-first-shared-token-of-the-bus")})
		key := in.CreateKey("acme")
		runCommand(t, in, "block", "user=user-1", "--reason", "test")
		expectTexts(t, runCommand(t, in, "corrections", "show", "c-1"), "~")
		in.ChangeControlToken("the-second-shared-token-of-the-bus")
		in.RollOut(withToken("the-second-shared-token-of-the-bus"))
		if status := chatAs(t, in, key, "user-1", "hello"); status != http.StatusForbidden {
			t.Errorf("the blocked user got %d", status)
		}
	})
}
