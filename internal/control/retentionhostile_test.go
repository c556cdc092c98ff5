package control

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// TestAHoldOfPromptsHoldsTheEvidence checks that a hold on prompts also keeps the document
// that contains them.
func TestAHoldOfPromptsHoldsTheEvidence(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 10d")
		w.ok(201, "POST", "/evidence", `{"reason":"one"}`, nil)
		w.ok(201, "POST", "/retention/holds", `{"of":"prompts","reason":"court"}`, nil)
		w.later(12 * aDay)
		w.erasesNothing()
		if w.disk("prompt of acme") == nil {
			t.Error("prompts that are held are gone")
		}
		w.ok(200, "POST", "/retention/holds/lh-1/release", `{"reason":"settled"}`, nil)
		w.later(25 * time.Hour)
		w.erases("evidence", 1)
	})
}

// TestNobodyTakesTheRoomForHolds checks that an operator who places the maximum number of
// holds does not prevent others from placing one.
func TestNobodyTakesTheRoomForHolds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 10d")
		res, other := w.joins("res", "responder"), w.joins("other", "approver")
		n, refused := 0, (*api.Problem)(nil)
		for ; n <= retention.MaxRetentionHolds && refused == nil; n++ {
			_, refused, _ = w.by(res, "POST", "/retention/holds", `{"of":"evidence","reason":"r"}`)
		}
		if refused == nil || refused.Code != "too_many_holds" || n > retention.MaxRetentionHolds/2 {
			t.Fatalf("%d holds: %v", n, refused)
		}
		w.good(other, "POST", "/retention/holds", `{"of":"everything","reason":"court"}`, nil)
	})
}

// TestAHoldIsOfWhatIsHere checks that records of requests cannot be held, since gateways
// keep them and do not support holds.
func TestAHoldIsOfWhatIsHere(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 10d")
		if p := w.bad(422, "invalid_field", "POST", "/retention/holds", `{"of":"requests","reason":"court"}`); !strings.Contains(p.Detail, "gateway.record.keep") {
			t.Error(p.Detail)
		}
	})
}

// TestOneDocumentKeepsNoOther checks that an unreadable document is reported and does not
// prevent the erasure of others.
func TestOneDocumentKeepsNoOther(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 40d", "prompts 10d", "incidents 10d")
		w.filled()
		w.closes("i-1")
		w.ok(201, "POST", "/evidence", `{"reason":"two"}`, nil)
		var e api.EvidenceView
		w.ok(200, "GET", "/evidence/e-2", "", &e)
		// A sealed document in an unknown format.
		odd := []byte(`{"missing":[]}`)
		digest, err := w.c.evidence.Evidence.Store.Put(odd)
		must(t, err)
		_, err = w.c.Execute(t.Context(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			b := s.Evidence.Find("e-2").Body()
			b.ID = s.Evidence.Next()
			return []core.Draft{{Kind: entry.TypeEvidenceSealed, Body: entry.EvidenceSealedBody{EvidenceBody: b, SHA256: digest, Size: int64(len(odd))}}}, nil
		})
		must(t, err)
		w.later(12 * aDay)
		must(t, w.c.retention.Retain(t.Context(), &retention.Keeper{Lost: map[string]bool{}}))
		w.erases("prompts", 2)
		w.erases("incidents", 2)
		if !strings.Contains(w.logs.String(), "e-3") {
			t.Error("nobody is told of the document that cannot be read")
		}
	})
}

// TestAFullDiskKeepsNothingElse checks that, if a document without its prompts cannot be
// written, the prompts are kept for now and everything else is erased.
func TestAFullDiskKeepsNothingElse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 40d", "prompts 10d", "incidents 10d")
		w.filled()
		w.closes("i-1")
		w.later(9 * aDay)
		// Each folder for documents is replaced by a file, so that no document can be written.
		entries, err := os.ReadDir(filepath.Join(w.dir, "evidence"))
		must(t, err)
		there := map[string]bool{}
		for _, e := range entries {
			there[e.Name()] = true
		}
		for i := range 256 {
			if name := fmt.Sprintf("%02x", i); !there[name] {
				must(t, os.WriteFile(filepath.Join(w.dir, "evidence", name), nil, 0o600))
			}
		}
		w.later(3 * aDay)
		w.erases("incidents", 2)
	})
}

// TestAHoldOfAConcernIsTheDesks checks that operators who may not see a hold do not learn
// about it from the ledger or the event stream.
func TestAHoldOfAConcernIsTheDesks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "concerns 10d")
		if _, p := w.anyone("POST", "/concerns", `{"topic":"misuse","text":"I saw it","contact":"room 4"}`, &api.ConcernReceipt{}); p != nil {
			t.Fatal(p)
		}
		w.open(`{"title":"x"}`) // from now on, access to entries is restricted
		w.ok(201, "POST", "/retention/holds", `{"of":"k-1","reason":"the zebra complaint"}`, nil)
		w.ok(200, "POST", "/retention/holds/lh-1/release", `{"reason":"zebra settled"}`, nil)
		w.joins("vie", "viewer")
		vie := w.operatorNamed("vie")
		must(t, w.log.Read(context.Background(), 0, w.state.Size, func(e ledger.Entry) error {
			if _, told := casework.VisibleTo(w.state, vie, e); told && strings.Contains(string(e.Body), "zebra") {
				t.Errorf("%s: %s", e.Type, e.Body)
			}
			return nil
		}))
	})
}

func (w *world) operatorNamed(name string) *state.Operator {
	w.t.Helper()
	for _, op := range w.state.Operators {
		if op.Name == name {
			return op
		}
	}
	w.t.Fatalf("there is no operator %s", name)
	return nil
}

// TestASplitKeepsWhatItTook checks that entries on the timelines of two incidents are kept
// until both are closed.
func TestASplitKeepsWhatItTook(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 10d", "incidents 10d")
		w.filled()
		w.ok(201, "POST", "/incidents/i-1/split", `{"title":"the tool","entries":[`+w.numbers("i-1")+`],"reason":"another matter"}`, nil)
		w.closes("i-1")
		w.later(12 * aDay)
		w.erasesNothing()
		if told := jsonText(w.retention("?state=held").Items); !strings.Contains(told, "incident i-2 is open") {
			t.Error(told)
		}
		w.closes("i-2")
		w.later(9 * aDay)
		w.erasesNothing()
		w.later(2 * aDay)
		w.erases("incidents", 2)
		w.erases("evidence", 1)
		w.sound()
	})
}

// numbers returns the numbers of the entries on an incident's timeline.
func (w *world) numbers(id string) string {
	w.t.Helper()
	var page api.TimelinePage
	w.ok(200, "GET", "/incidents/"+id+"/timeline", "", &page)
	var out []string
	for _, e := range page.Entries {
		out = append(out, fmt.Sprint(e.Seq))
	}
	return strings.Join(out, ",")
}

// TestWhatIsHeldNamesNoIncidentOfOthers checks that the list does not reveal that an
// incident was merged into one that the reader may not see.
func TestWhatIsHeldNamesNoIncidentOfOthers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "evidence 10d", "incidents 10d")
		w.filled()
		w.ok(201, "POST", "/incidents", `{"title":"for the few","marking":{"tlp":"RED","need_to_know":{"roles":["auditor"]}}}`, nil)
		w.ok(200, "POST", "/incidents/i-1/merge", `{"into":"i-2","reason":"r"}`, nil)
		w.later(12 * aDay)
		held := func(token string) string {
			var v api.Retention
			w.good(token, "GET", "/retention?state=held", "", &v)
			return jsonText(v.Items)
		}
		if told := held(w.token); !strings.Contains(told, "incident i-2 is open") {
			t.Error(told)
		}
		if told := held(w.joins("com", "commander")); strings.Contains(told, "i-2") || !strings.Contains(told, "another incident is open") {
			t.Error(told)
		}
	})
}
