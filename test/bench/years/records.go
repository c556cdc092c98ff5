package years

import (
	"context"
	"fmt"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
	"andon/ledger"
	"andon/recovery/stage"
)

// WriteRecords adds finished responses to a ledger that has no corrections, incidents or records of these kinds. Each
// response has an approval request, a notice, an evidence snapshot, a restoration and a postmortem. Four happen
// each day, and the last one an hour before end.
func WriteRecords(ctx context.Context, log ledger.Log, responses int, end time.Time) error {
	w := &writer{log: log, size: log.Size()}
	for n := 1; n <= responses; n++ {
		w.at = end.UTC().Add(-time.Hour - time.Duration(responses-n)*6*time.Hour)
		w.writeResponse(ctx, n)
	}
	w.flush(ctx)
	if w.err != nil {
		return fmt.Errorf("write finished records: %w", w.err)
	}
	return nil
}

// WriteEvidenceFiles stores the files of the evidence snapshots that WriteRecords names.
func WriteEvidenceFiles(folder string, responses int) error {
	files, err := blob.Open(store.Dir(folder), blob.Bounds{One: evidenceSize})
	if err != nil {
		return err
	}
	for n := 1; n <= responses; n++ {
		if _, err := files.Put(makeEvidence(n)); err != nil {
			return err
		}
	}
	return nil
}

const evidenceSize = 4096

func makeEvidence(n int) []byte { return fmt.Appendf(nil, "%*d", evidenceSize, n) }

func (w *writer) writeResponse(ctx context.Context, n int) {
	put := func(kind string, body any) { w.put(ctx, Commander, kind, body) }
	putEvent := func(e interface{ Type() string }) { put(e.Type(), e) }
	makeID := func(prefix string) string { return fmt.Sprint(prefix, "-", n) }
	id := makeID("i")
	corrections := []string{makeID("c")}
	paragraph := strings.Repeat("Some responses of the model were wrong. ", 10)

	putEvent(&incident.Opened{Incident: id, Title: "wrong responses", Severity: incident.Severities[3]})
	put("correction.created", object{"correction": correction.Correction{
		ID: corrections[0], Kind: correction.Access, Params: correction.Params{Mode: "block"},
		Scope: correction.Scope{Orgs: []string{"acme"}}, Reason: "wrong responses", Incident: id,
	}})
	put("evidence.sealed", object{
		"id": makeID("e"), "incident": id, "reason": "before the block", "size": evidenceSize, "points_asked": 2, "points_answered": 2,
		"sha256": blob.Digest(makeEvidence(n)),
	})

	putEvent(&notice.Written{
		ID: makeID("n"), Incident: id, Thread: id, Kind: notice.Last, Audience: notice.Staff,
		Subject: "Wrong responses", Text: paragraph, Corrections: corrections,
	})
	putEvent(&notice.Settled{Totals: map[string]notice.Totals{makeID("n"): {}}, Over: []string{id}})

	put("approval.asked", object{
		"id": makeID("a"), "act": "loosen", "do": "lift", "subject": corrections[0], "says": "lift " + corrections[0],
		"what": object{"id": corrections[0], "reason": "fixed"}, "reason": "fixed", "until": w.at.Add(24 * time.Hour),
		"takes": object{"rules": []string{"default"}, "approvals": 1, "approvers": []string{"approver"}, "within": "24h", "then": "lapse"},
	})
	w.put(ctx, approver, "approval.given", object{"id": makeID("a"), "reason": "agreed"})
	put("approval.carried", object{"id": makeID("a")})

	stages := &stage.Stages{Steps: []stage.Stage{{Share: new(1.0), Samples: new(int64(1))}}}
	put(recovery.TypeRequested, recovery.Event{ID: makeID("rs"), Corrections: corrections, Incident: id, Stages: stages})
	put(recovery.TypeDone, recovery.Event{ID: makeID("rs"), Corrections: corrections, Cause: recovery.Overtaken})
	put("correction.lifted", object{"id": corrections[0], "reason": "fixed"})
	put("effect.measured", object{"revision": 2 * n, "corrections": corrections, "time_to_effect_ms": 3})

	review := afteraction.Ref{Review: id}
	putEvent(&afteraction.Answered{Ref: review, Surprised: paragraph, WentWell: paragraph})
	putEvent(&afteraction.Completed{Ref: review})
	putEvent(&incident.On[incident.Closed]{Incident: id, Step: incident.Closed{Reason: incident.CloseFalsePositive, Text: "done"}})
}
