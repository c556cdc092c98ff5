package control

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// listCommitments returns the hashes of the personal data in the audit log entries of a type.
func (w *world) listCommitments(kind string) (all []string) {
	w.t.Helper()
	must(w.t, w.c.Cfg.Log.Read(w.t.Context(), 0, w.c.Cfg.Log.Size(), func(e ledger.Entry) error {
		if e.Type == kind {
			all = append(all, commitmentField.FindStringSubmatch(string(e.Body))[1])
		}
		return nil
	}))
	return all
}

var commitmentField = regexp.MustCompile(`"commitment":"([0-9a-f]{64})"`)

func TestLegalHold_PreventsEveryDeletion(t *testing.T) {
	t.Parallel()
	for _, subject := range []string{"i-1", "incidents", "everything"} {
		t.Run(subject, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := withEvidence(t)
				const user, reason = "~3f9a0c1d5e7b2468", `{"reason":"r"}`
				w.open(breachIncident)
				w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["` + user + `"]},"incident":"i-1","reason":"r"}`)
				w.ok(200, "POST", "/incidents/i-1/attachments?name=log.txt", "a transcript", nil, "Content-Type", "text/plain")
				w.step("i-1/notes", `{"text":"the caller is known by name","personal":true}`)
				w.ok(200, "POST", "/incidents/i-1/regimes/eu-nis2", `{"answer":"yes","reason":"r"}`, nil)
				w.ok(200, "POST", "/filings/f-1/fields", `{"name":"malicious","text":"an earlier text"}`, nil)
				w.ok(200, "POST", "/filings/f-1/fields", `{"name":"malicious","text":"the current text"}`, nil)
				deletions := [][3]string{
					{"DELETE", "/incidents/i-1/attachments/a-1?reason=r&confirm=true", ""},
					{"POST", "/users/erase", `{"user":"` + user + `","reason":"r"}`},
				}
				for _, commitment := range slices.Concat(w.listCommitments("incident.note"), w.listCommitments(filing.TypeWritten)) {
					deletions = append(deletions, [3]string{"POST", "/personal/" + commitment + "/erase", reason})
				}
				if len(deletions) != 5 {
					t.Fatalf("expected a note and two texts: %q", deletions)
				}
				w.ok(201, "POST", "/retention/holds", `{"of":"`+subject+`","reason":"claim"}`, nil)
				w.restart()
				w.prove(w.token)
				for _, d := range deletions {
					if p := w.bad(409, "legal_hold", d[0], d[1], d[2]); !strings.Contains(p.Detail, "lh-1") {
						t.Errorf("%s: %s", d[1], p.Detail)
					}
				}
				if keepsSignals := w.c.signals.Oldest().IsZero(); keepsSignals != (subject == "everything") {
					t.Errorf("signals from before %s are deleted", w.c.signals.Oldest())
				}
				if subject == "i-1" { // It protects no other incident or user.
					w.open(`{"title":"Another"}`)
					other := w.attachReceipt("i-2")
					w.ok(200, "DELETE", "/incidents/i-2/attachments/"+other+"?reason=r", "", nil)
					w.ok(200, "POST", "/users/erase", `{"user":"~0000000000000001","reason":"r"}`, nil)
				}
				w.ok(200, "POST", "/retention/holds/lh-1/release", reason, nil)
				for _, d := range deletions {
					w.ok(200, d[0], d[1], d[2], nil)
				}
			})
		})
	}
}

// attachReceipt attaches a file to an incident, and returns its ID.
func (w *world) attachReceipt(incident string) string {
	w.t.Helper()
	var v api.Incident
	w.ok(200, "POST", "/incidents/"+incident+"/attachments?name=receipt.txt", "received", &v, "Content-Type", "text/plain")
	return v.Attachments[len(v.Attachments)-1].ID
}

func TestLegalHold_StopsAnErasureThatWaitsForApproval(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		tokens := w.rules(nil, nil)
		w.open(`{"title":"Odd answers"}`)
		w.step("i-1/notes", `{"text":"the caller is known by name","personal":true}`)
		note := w.listCommitments("incident.note")[0]
		w.prove(tokens["aud"])
		request := w.asked(tokens["aud"], "/personal/"+note+"/erase", `{"reason":"r"}`)
		w.ok(201, "POST", "/retention/holds", `{"of":"i-1","reason":"claim"}`, nil)
		_, _, answer := w.by(tokens["ap1"], "POST", "/approvals/"+request.ID+"/approve", `{"reason":"r"}`)
		if _, err := w.c.Cfg.Log.Personal(t.Context(), note); err != nil || !strings.Contains(string(answer), "Legal hold lh-1") {
			t.Errorf("the note: %v; the approver was told: %s", err, answer)
		}
	})
}

func TestReceipt_IsDeletedOnlyWhenConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withEvidence(t)
		w.open(breachIncident)
		w.ok(200, "POST", "/incidents/i-1/regimes/eu-nis2", `{"answer":"yes","reason":"r"}`, nil)
		w.ok(200, "POST", "/filings/f-2/finalize", "", nil)
		receipt := w.attachReceipt("i-1")
		w.ok(200, "POST", "/filings/f-2/sent", `{"attachment":"`+receipt+`"}`, nil)
		w.prove(w.token)
		path := "/incidents/i-1/attachments/" + receipt + "?reason=r"
		if p := w.bad(409, "receipt_in_use", "DELETE", path, ""); !strings.Contains(p.Detail, "f-2") {
			t.Error(p.Detail)
		}
		if got := w.expectFiling("f-2", "sent").DescribeReceipt(); got != receipt {
			t.Errorf("before the deletion: %s", got)
		}
		w.ok(200, "DELETE", path+"&confirm=true", "", nil)
		if got := w.expectFiling("f-2", "sent").DescribeReceipt(); !strings.HasPrefix(got, receipt+" (deleted on ") {
			t.Errorf("after the deletion: %s", got)
		}
	})
}
