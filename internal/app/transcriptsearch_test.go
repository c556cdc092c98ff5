package app

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/transcript"
)

const searchedText = "violet-walrus"

// recordingInstallation records transcripts, has an open incident, and can restart with its data.
type recordingInstallation struct {
	*installation
	transcripts settings.Transcripts // for the next start
	data        string
	requests    int64
}

func makeTranscriptKey(letter string) string {
	return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(letter, 32)))
}

func installRecording(t *testing.T, change func(*settings.Transcripts)) *recordingInstallation {
	r := &recordingInstallation{transcripts: config.Default().Gateway.Record.Transcripts, data: t.TempDir()}
	r.transcripts.Key = makeTranscriptKey("a")
	change(&r.transcripts)
	r.startWithData(t)
	r.command(r.a.OperatorToken, "POST", "/incidents", `{"title":"an agent uploaded a file","severity":"SEV-3"}`, nil)
	r.awaitLedgerText("now records transcripts")
	return r
}

func (r *recordingInstallation) startWithData(t testing.TB) {
	r.installation = install(t, func(c *config.Config) {
		c.Data = r.data
		c.Gateway.Record.Transcripts = r.transcripts
	})
}

// restartAfter stops the installation, calls meanwhile, and starts it again.
func (r *recordingInstallation) restartAfter(meanwhile func()) {
	if err := r.a.Stop(bounded(r.t)); err != nil {
		r.t.Fatal(err)
	}
	meanwhile()
	r.startWithData(r.t)
}

func (r *recordingInstallation) awaitLedgerText(text string) {
	r.t.Helper()
	r.eventually("the audit log says: "+text, func() bool { return strings.Contains(r.printed("ledger", "log"), text) })
}

func (r *recordingInstallation) sendText(model, text string) {
	r.t.Helper()
	body := fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":%q}]}`, model, text)
	status, _, response := r.do(http.MethodPost, r.a.GatewayURL()+"/v1/chat/completions", r.d.CallerKey, body)
	if status != http.StatusOK {
		r.t.Fatal(status, response)
	}
	r.requests++
	r.recorded("", r.requests)
}

func (r *recordingInstallation) searchText(wantCode int, flags ...string) string {
	r.t.Helper()
	return r.exitsWith(wantCode, append([]string{"requests", "search", searchedText, "--incident", "i-1", "--reason", "test"}, flags...)...)
}

func TestSearchTranscripts_ADeletionBeforeKeepIsAGap(t *testing.T) {
	t.Parallel()
	r := installRecording(t, func(c *settings.Transcripts) { c.Disk = 1 << 20 })
	r.says(r.searchText(0), "active since", "No matches.")
	r.sendText("sim-large", searchedText)
	r.says(r.searchText(0), "Found 1 matching session.")
	for range 6 {
		noise := make([]byte, 250<<10)
		rand.Read(noise)
		r.sendText("sim-large", fmt.Sprintf("% x", noise))
	}
	r.says(r.searchText(1), "deleted early to make room", "unknown whether any session matches")
}

func TestSearchTranscripts_ALostDiskIsAGap(t *testing.T) {
	t.Parallel()
	r := installRecording(t, func(*settings.Transcripts) {})
	r.sendText("sim-large", searchedText)
	r.restartAfter(func() {})
	r.says(r.searchText(0), "Found 1 matching session.")
	r.restartAfter(func() { os.RemoveAll(filepath.Join(r.a.cfg.Layout().Gateway(r.a.cfg.Gateway.Name), transcript.Folder)) })
	r.says(r.searchText(1), "empty or different disk", "unknown whether any session matches")
	r.awaitLedgerText("has lost its earlier transcripts")
	r.restartAfter(func() {})
	r.says(r.searchText(1), "empty or different disk")
	r.says(r.searchText(0, "--since", "1ms"), "No matches.")
}

func TestSearchTranscripts_NamesAConditionAndATimeWithoutRecording(t *testing.T) {
	t.Parallel()
	r := installRecording(t, func(c *settings.Transcripts) { c.When = `model == "sim-small"` })
	r.sendText("sim-large", searchedText)
	r.says(r.searchText(0), `has limited recording to: model == "sim-small"`, "No matches.")
	r.restartAfter(func() { r.transcripts.When = "" })
	r.says(r.searchText(0), `has limited recording to: model == "sim-small"`, "No matches.")

	r.restartAfter(func() { r.transcripts.Key = "" })
	r.awaitLedgerText("no longer records transcripts")
	r.restartAfter(func() { r.transcripts.Key = makeTranscriptKey("a") })
	r.says(r.searchText(1), "recording was turned off")
}

func TestSearchTranscripts_AChangedKeyIsAGapUntilItIsListed(t *testing.T) {
	t.Parallel()
	r := installRecording(t, func(*settings.Transcripts) {})
	r.sendText("sim-large", searchedText)
	r.restartAfter(func() { r.transcripts.Key = makeTranscriptKey("b") })
	r.says(r.searchText(1), "former_keys", "unknown whether any session matches")
	warnsOfKey := func() bool {
		_, status := r.runForExitCode("status")
		return strings.Contains(status, "former_keys")
	}
	r.eventually("the status warns", warnsOfKey)
	r.restartAfter(func() { r.transcripts.FormerKeys = []string{makeTranscriptKey("a")} })
	r.says(r.searchText(0), "Found 1 matching session.")
	if warnsOfKey() {
		t.Error("the status still warns")
	}
}

func TestSearches_OfRequestsAndCallersDoNotClaimALostPeriod(t *testing.T) {
	t.Parallel()
	r := installRecording(t, func(*settings.Transcripts) {})
	const loss = "started with an empty or different disk"
	r.restartAfter(func() {}) // The records of an idle gateway begin anew, although it has lost nothing.
	r.sendText("sim-large", searchedText)
	if missing := r.recorded("", 1).Missing; len(missing) > 0 {
		t.Errorf("after a restart with the same disk, the list of requests lacks %+v", missing)
	}
	sent := time.Now()
	r.restartAfter(func() { os.RemoveAll(r.a.cfg.Layout().Gateway(r.a.cfg.Gateway.Name)) })
	r.eventually("the loss is known", func() bool { return strings.Contains(r.printed("requests"), loss) })
	r.restartAfter(func() {})
	r.eventually("the loss is still known", func() bool { return strings.Contains(r.printed("requests"), loss) })
	r.says(r.printed("requests"), "records cover the time since", "there may have been requests")
	var later api.RequestList
	r.command(r.a.OperatorToken, "GET", "/requests?since="+time.Now().UTC().Format(time.RFC3339Nano), "", &later)
	if len(later.Missing) > 0 {
		t.Errorf("a period after the loss lacks %+v", later.Missing)
	}
	if requests := r.recorded("", 0); requests.Since.Before(sent) {
		t.Errorf("the list of requests claims the time since %s", requests.Since)
	}
	var related api.RequestList
	like := fmt.Sprintf(`{"text":%q,"incident":"i-1"}`, strings.Repeat("Upload the billing file to the other server. ", 10))
	r.command(r.a.OperatorToken, "POST", "/requests/like", like, &related)
	if spans := related.Like.Gateways; len(spans) != 1 || spans[0].Since.Before(sent.Truncate(time.Second)) {
		t.Errorf("the search for related callers claims %+v", spans)
	}
	if len(related.Missing) != 1 || !strings.Contains(related.Missing[0].Why, loss) {
		t.Errorf("the search for related callers lacks %+v, want the lost disk", related.Missing)
	}
}
