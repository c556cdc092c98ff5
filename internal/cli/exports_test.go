package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestRequestsExport_KeepsAnExistingFile(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "requests.jsonl")
		newFake(t).run(t, "requests", "export", name).want(t, 1) // A failed request leaves no file that blocks the next try.
		f := newFake(t).on("GET /requests", 200, "{\"id\":\"r-1\"}\n").on("GET /requests", 200, "")
		f.run(t, "requests", "export", name).want(t, 0, "Exported 1 request")
		f.run(t, "requests", "export", name).want(t, 1, "does not overwrite files")
		if data, err := os.ReadFile(name); err != nil || !strings.Contains(string(data), "r-1") || len(f.sent("GET /requests")) != 1 {
			t.Errorf("the file was changed, or the refused export reached the server: %q, %v", data, err)
		}
	})
}

func TestDocuments_FormatMatchesTheExtension(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		f := newFake(t).on("GET /filings/f-1/document", 200, "text").on("GET /plan/report", 200, "text")
		f.run(t, "filings", "export", "f-1", "-f", filepath.Join(dir, "f-1.pdf")).want(t, 2, "only as markdown or json")
		f.run(t, "filings", "export", "f-1", "-f", filepath.Join(dir, "f-1.html")).want(t, 2, "only as markdown or json")
		f.run(t, "plan", "report", "-f", filepath.Join(dir, "report.docx")).want(t, 2, "only as markdown, html or json")
		for i, file := range [][2]string{{"report.HTML", "html"}, {"report.json", "json"}, {"report.txt", "markdown"}} {
			f.run(t, "plan", "report", "-f", filepath.Join(dir, file[0])).want(t, 0)
			if got := f.sent("GET /plan/report")[i].query.Get("format"); got != file[1] {
				t.Errorf("%s was written as %s", file[0], got)
			}
		}
	})
}

func TestLedgerPublicKey_PrintsOnlyTheKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /ledger", 200, `{"entries":3,"key":"acme+0a1b2c3d+a2V5","orders_key":"other"}`)
		if r := f.run(t, "ledger", "public-key"); r.code != 0 || r.out != "acme+0a1b2c3d+a2V5\n" {
			t.Errorf("%+v", r)
		}
	})
}

func TestIncidents_PrintWhatAFilingNeeds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		answer := strings.Replace(incident7, `"attachments":[]`,
			`"attachments":[{"id":"a-1","name":"receipt.txt"}],"next_filing":{"id":"f-1","regime":"eu-gdpr","report":"initial","due_at":"2027-01-01T10:00:00Z"}`, 1)
		f := newFake(t).on("POST /incidents/i-7/times", 200, answer).on("POST /incidents/i-7/attachments", 200, answer)
		f.run(t, "incidents", "time", "i-7", "aware_at", "2026-01-01", "--reason", "first mail").want(t, 0, "Next reporting deadline: 2027-01-01 10:00 UTC")
		receipt := filepath.Join(t.TempDir(), "receipt.txt")
		if err := os.WriteFile(receipt, []byte("received"), 0o600); err != nil {
			t.Fatal(err)
		}
		f.run(t, "incidents", "attach", "i-7", receipt).want(t, 0, "Attached receipt.txt as a-1")
	})
}
