package control

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/records/evidence"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// keeping is a playbook whose steps begin with a snapshot.
const keeping = `{"name":"keeping","steps":[
 {"name":"keep","evidence":{"what":["orders"]}},
 {"name":"limit","correction":{"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m"},"scope":{"models":["sim-large"]},"reason":"narrow"}}],"exit":["quiet"]}`

// takingWorld returns a world with a clock, an evidence folder, and a plan with these
// playbooks.
func takingWorld(t *testing.T, books ...string) *world {
	t.Helper()
	w := newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), func(c *core.Config) { c.Evidence = true })
	if len(books) > 0 {
		w.applyPlan(w.plan(books...), 0)
	}
	return w
}

// breakDisk makes all writes to the evidence folder fail until mend is called.
func (w *world) breakDisk() (mend func()) {
	w.t.Helper()
	dir := filepath.Join(w.dir, "evidence")
	must(w.t, os.Rename(dir, dir+".away"))
	must(w.t, os.WriteFile(dir, nil, 0o600))
	return func() {
		w.t.Helper()
		must(w.t, os.Remove(dir))
		must(w.t, os.Rename(dir+".away", dir))
	}
}

// entriesOf returns the entries whose type has this prefix, as text.
func (w *world) entriesOf(prefix string) (out []string) {
	w.t.Helper()
	must(w.t, w.log.Read(w.t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
		if strings.HasPrefix(e.Type, prefix) {
			out = append(out, e.Type+" "+string(e.Body))
		}
		return nil
	}))
	return out
}

func TestAnEvidenceStepSettlesItself(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t, keeping)
		w.gate("gw-1", true).snapshots(honest("gw-1", `"p"`))
		w.gate("gw-2", true) // does not answer
		w.open(`{"title":"odd answers"}`)
		var v api.Run
		w.ok(201, "POST", "/runs", `{"playbook":"keeping","incident":"i-1","reason":"r"}`, &v)
		if s := runStep(&v, "limit"); s.State != "waiting" {
			t.Fatalf("the ladder did not wait for the snapshot: %s", jsonText(v))
		}
		p := w.bad(409, "run_state", "POST", "/runs/r-1/done", `{"step":"keep","note":"I looked"}`)
		if !strings.Contains(p.Detail, "takes the snapshot automatically") {
			t.Error(p.Detail)
		}
		w.eventually(func() bool { return w.run("r-1").Steps[1].State == "done" })
		v = w.run("r-1")
		s := runStep(&v, "keep")
		if s.State != "done" || s.Evidence != "e-1" || !s.Auto || s.By != core.System || s.Note != "1 of 2 gateways responded, but the evidence is incomplete (1 missing): andon incidents evidence show e-1" {
			t.Fatalf("%s", jsonText(s))
		}
		x := w.sealed("e-1")
		if x.Run != "r-1" || x.Step != "keep" || x.Incident != "i-1" || !slices.Equal(x.Models, []string{"sim-large"}) || x.Before != 0 || x.Answered != 1 || x.Reason != `step "keep" in run r-1 of playbook keeping` {
			t.Fatalf("%s", jsonText(x))
		}
		d, _ := w.content("e-1")
		if len(d.Corrections) != 0 || len(d.Runs) != 1 || d.Runs[0].ID != "r-1" {
			t.Errorf("it was not taken before the ladder went on: %s", jsonText(d.Corrections))
		}
		if told := jsonText(w.timeline("i-1", "")); !strings.Contains(told, `e-1 was requested: step`) || !strings.Contains(told, "e-1 was saved") || !strings.Contains(told, `r-1: step done \"keep\": e-1: 1 of 2 gateways`) {
			t.Error(told)
		}
		was := jsonText(v)
		w.restart()
		if is := jsonText(w.run("r-1")); is != was {
			t.Errorf("after a restart:\n%s\n%s", is, was)
		}
		if got := w.entriesOf("evidence."); len(got) != 2 {
			t.Errorf("%q", got)
		}
	})
}

// TestAnEvidenceStepThatFails checks that the step stays open, reports the cause and the
// remedy once, and is completed as soon as possible.
func TestAnEvidenceStepThatFails(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t, keeping)
		mend := w.breakDisk()
		w.ok(201, "POST", "/runs", `{"playbook":"keeping","reason":"r"}`, nil)
		w.eventually(func() bool { return w.run("r-1").Steps[0].Held != "" })
		v := w.run("r-1")
		if s := runStep(&v, "keep"); s.State != "ready" || s.Code != "evidence_missing" || !strings.HasPrefix(s.Held, "the evidence snapshot could not be written to disk: ") || strings.Contains(s.Held, filepath.Join(w.dir, "evidence")) {
			t.Fatalf("%s", jsonText(s))
		}
		if runDoing(&v) != "skip keep" || !strings.Contains(v.Pending[0].What, "will be retried") {
			t.Fatalf("%s", jsonText(v.Pending))
		}
		// While the run is paused, the snapshot is sealed, but the step stays open.
		w.ok(200, "POST", "/runs/r-1/pause", `{"reason":"shift changes"}`, nil)
		mend()
		w.sealed("e-1")
		if s := w.run("r-1").Steps[0]; s.State != "ready" {
			t.Fatalf("%s", jsonText(s))
		}
		w.restart()
		w.ok(200, "POST", "/runs/r-1/resume", `{}`, nil)
		w.eventually(func() bool { return w.run("r-1").Steps[1].State == "done" })
		if s := w.run("r-1").Steps[0]; s.Evidence != "e-1" || s.Held != "" {
			t.Fatalf("%s", jsonText(s))
		}
		if got := w.entriesOf("evidence."); len(got) != 3 { // due, failed and sealed
			t.Errorf("it was taken more than once: %q", got)
		}
		if got := w.entriesOf("run.step_held"); len(got) != 1 {
			t.Errorf("it was said more than once: %q", got)
		}
	})
}

// TestAnEvidenceStepIsSkipped checks that an operator can skip the step with a reason; the
// run continues, and no snapshot is taken later.
func TestAnEvidenceStepIsSkipped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t, keeping)
		mend := w.breakDisk()
		w.open(`{"title":"x"}`)
		w.ok(201, "POST", "/runs", `{"playbook":"keeping","incident":"i-1","reason":"r"}`, nil)
		w.eventually(func() bool { return w.run("r-1").Steps[0].Held != "" })
		w.bad(422, "invalid_field", "POST", "/runs/r-1/skip", `{"step":"keep"}`)
		var v api.Run
		w.ok(200, "POST", "/runs/r-1/skip", `{"step":"keep","reason":"lives at stake"}`, &v)
		if runStep(&v, "keep").State != "skipped" || runStep(&v, "limit").State != "done" {
			t.Fatalf("%s", jsonText(v))
		}
		var x api.EvidenceView
		w.ok(200, "GET", "/evidence/e-1", "", &x)
		if x.State != state.EvidenceIsSkipped || x.Reason != "lives at stake" || x.By != "op-1" {
			t.Errorf("%s", jsonText(x))
		}
		mend()
		w.restart()
		w.ok(201, "POST", "/evidence", `{"reason":"another"}`, nil) // by now the first snapshot would have been taken
		if w.ok(200, "GET", "/evidence/e-1", "", &x); x.State != state.EvidenceIsSkipped {
			t.Errorf("%s", jsonText(x))
		}
		if told := jsonText(w.timeline("i-1", "")); !strings.Contains(told, "e-1 was SKIPPED, and playbook run r-1 continues without it: lives at stake") {
			t.Error(told)
		}
		// Without an evidence folder the step says so and waits for an operator.
		none := playWorld(t, keeping)
		none.ok(201, "POST", "/runs", `{"playbook":"keeping","reason":"r"}`, nil)
		none.c.recordOnce(t.Context())
		if v = none.run("r-1"); runStep(&v, "keep").Held != "the control plane has no folder for evidence snapshots" || runDoing(&v) != "skip keep" {
			t.Fatalf("%s", jsonText(v))
		}
		none.ok(200, "POST", "/runs/r-1/skip", `{"step":"keep","reason":"none here"}`, &v)
		if runStep(&v, "limit").State != "done" || len(none.entriesOf("evidence.")) != 0 {
			t.Fatalf("%s", jsonText(v))
		}
	})
}

// TestEvidenceStepsOfManyRuns checks that each run has its own snapshot of the models that
// it names. A model that no gateway serves is reported as missing and delays nothing.
func TestEvidenceStepsOfManyRuns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t)
		w.gate("gw-1", true).snapshots(honest("gw-1", `"p"`))
		for n, model := range []string{"sim-large", "sim-small", "sim-gone"} {
			w.ok(201, "POST", "/runs", fmt.Sprintf(`{"inline":{"name":"x","steps":[{"name":"a","after":["start"],"evidence":{"models":[%q]}},{"name":"b","after":["start"],"evidence":{}}],"exit":["x"]},"vars":{},"reason":"run %d","again":true}`, model, n), nil)
		}
		models := map[string]bool{}
		w.eventually(func() bool { return len(w.entriesOf(entry.TypeEvidenceSealed)) == 6 })
		for n := 1; n <= 6; n++ {
			x := w.sealed(fmt.Sprintf("e-%d", n))
			models[x.Run+x.Step+strings.Join(x.Models, " ")] = true
			if gone := slices.Equal(x.Models, []string{"sim-gone"}); gone != slices.ContainsFunc(x.Missing, func(g api.EvidenceGap) bool { return g.What == "models" }) {
				t.Errorf("%s", jsonText(x))
			}
		}
		if len(models) != 6 || !models["r-3asim-gone"] || !models["r-2b"] {
			t.Errorf("%v", models)
		}
		for n := 1; n <= 3; n++ {
			if v := w.run(fmt.Sprintf("r-%d", n)); runDoing(&v) != "met " {
				t.Errorf("%s", jsonText(v))
			}
		}
	})
}

const endingStop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"incident":"i-1","reason":"drill","expires_at":%q}`

// TestEvidenceBeforeACorrectionEnds checks that evidence is taken automatically shortly
// before corrections expire, once for all of an incident that expire together.
func TestEvidenceBeforeACorrectionEnds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t)
		w.open(`{"title":"x"}`)
		end := w.clock.Now().Add(time.Hour)
		for range 2 {
			w.ok(201, "POST", "/corrections?evidence=skip&evidence_reason=not+here", fmt.Sprintf(endingStop, end.Format(time.RFC3339)), nil)
		}
		w.create(fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u"]},"incident":"i-1","reason":"r","expires_at":%q}`, end.Format(time.RFC3339))) // does not change the model
		w.create(fmt.Sprintf(strings.NewReplacer(`"incident":"i-1",`, "", "L3", "L2").Replace(endingStop), end.Format(time.RFC3339)))                                        // without an incident
		w.clock.advance(time.Hour - evidence.EndLead - time.Second)
		w.c.recordOnce(t.Context())
		if got := w.entriesOf("evidence.due"); len(got) != 0 {
			t.Fatalf("too early: %q", got)
		}
		w.clock.advance(2 * time.Second)
		w.c.recordOnce(t.Context())
		x := w.sealed("e-3")
		if !slices.Equal(x.Corrections, []string{"c-1", "c-2"}) || !x.Ends.Equal(end) || x.Before != 0 || x.Incident != "i-1" || !slices.Equal(x.Models, []string{"sim-large"}) || x.Reason != "before c-1 or c-2 expires at "+end.Format(time.RFC3339) {
			t.Fatalf("%s", jsonText(x))
		}
		if d, _ := w.content("e-3"); len(d.Corrections) != 4 || slices.ContainsFunc(d.Missing, func(g api.EvidenceGap) bool { return g.What == "before_end" }) {
			t.Errorf("%s", jsonText(d.Missing))
		}
		// One correction is extended and gets its own evidence before its new end; the other
		// one expires.
		later := end.Add(time.Hour)
		w.ok(200, "POST", "/corrections/c-1/extend", fmt.Sprintf(`{"reason":"r","expires_at":%q}`, later.Format(time.RFC3339)), nil)
		w.restart()
		w.clock.advance(time.Minute)
		w.c.recordOnce(t.Context())
		if w.get("c-2").State != "expired" || w.get("c-1").State != "active" || len(w.entriesOf("evidence.")) != 4 {
			t.Fatalf("%q", w.entriesOf("evidence."))
		}
		w.clock.advance(59 * time.Minute)
		w.c.recordOnce(t.Context())
		if x = w.sealed("e-4"); !slices.Equal(x.Corrections, []string{"c-1"}) || !x.Ends.Equal(later) {
			t.Fatalf("%s", jsonText(x))
		}
		w.clock.advance(time.Minute)
		for range 3 {
			w.c.recordOnce(t.Context())
		}
		if w.get("c-1").State != "expired" || len(w.entriesOf("evidence.")) != 6 {
			t.Fatalf("%q", w.entriesOf("evidence."))
		}
	})
}

// TestEvidenceThatIsMissed checks that corrections expire without waiting for evidence, and
// that the ledger has what was missed and why.
func TestEvidenceThatIsMissed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t)
		w.open(`{"title":"x"}`)
		until := func(d time.Duration) string {
			return fmt.Sprintf(endingStop, w.clock.Now().Add(d).Format(time.RFC3339))
		}
		w.ok(201, "POST", "/corrections?evidence=skip&evidence_reason=r", until(time.Hour), nil)
		// The control plane was down.
		w.stop()
		w.clock.advance(2 * time.Hour)
		w.start()
		w.eventually(func() bool { return w.get("c-1").State == "expired" && len(w.entriesOf(entry.TypeEvidenceMissed)) == 1 })
		w.eventually(func() bool { // durable entries are applied to the state a moment later
			return core.Read(w.c.Core, func(s *state.State) bool {
				return s.Evidence.Find("e-2") != nil
			})
		})
		var x api.EvidenceView
		w.ok(200, "GET", "/evidence/e-2", "", &x)
		if x.State != state.EvidenceIsMissed || !strings.HasPrefix(x.Reason, "not taken before c-1 expired at 2030-01-01T01:00:00Z, because the control plane was not running") {
			t.Fatalf("%s", jsonText(x))
		}
		if p := w.bad(409, "evidence_missing", "GET", "/evidence/e-2/content", ""); !strings.Contains(p.Detail, "e-2 was not taken before c-1 expired") {
			t.Error(p.Detail)
		}
		// The disk fails.
		mend := w.breakDisk()
		w.ok(201, "POST", "/corrections?evidence=skip&evidence_reason=r", until(time.Hour), nil)
		w.clock.advance(time.Hour - evidence.EndLead/2)
		w.c.recordOnce(t.Context())
		w.eventually(func() bool { return len(w.entriesOf(entry.TypeEvidenceFailed)) == 1 })
		w.clock.advance(evidence.EndLead)
		w.c.recordOnce(t.Context())
		w.ok(200, "GET", "/evidence/e-4", "", &x)
		if x.State != state.EvidenceIsMissed || !strings.Contains(x.Reason, "could not be written to disk: ") || w.get("c-2").State != "expired" {
			t.Fatalf("%s", jsonText(x))
		}
		mend()
		w.restart()
		if told := jsonText(w.timeline("i-1", "")); strings.Count(told, "could NOT be collected") != 2 {
			t.Error(told)
		}
		if got := w.entriesOf("evidence."); len(got) != 6 {
			t.Errorf("%q", got)
		}
	})
}

// TestWhatIsSaidOfEvidenceWaitsWithAnAct checks that approvers see that evidence is
// skipped, by whom and why, and that the ledger has it once they have approved.
func TestWhatIsSaidOfEvidenceWaitsWithAnAct(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t)
		tok := w.rules(house, nil)
		w.open(`{"title":"x"}`)
		for range 2 {
			w.ok(201, "POST", "/corrections?evidence=skip&evidence_reason=r", stopInIncident, nil)
		}
		a := w.asked(tok["com"], "/corrections/c-1/lift?evidence=skip&evidence_reason=the+disk+is+full", `{"reason":"fixed"}`)
		b := w.asked(tok["com"], "/corrections/c-2/lift", `{"reason":"fixed"}`)
		if got := w.act(a.ID); got.Evidence == nil || *got.Evidence != (api.EvidenceWish{Take: "skip", Reason: "the disk is full"}) || w.act(b.ID).Evidence != nil {
			t.Fatalf("%s", jsonText(got))
		}
		w.restart()
		for _, id := range []string{a.ID, b.ID} {
			for _, who := range []string{"ap1", "ap2"} {
				if status, p, _ := w.by(tok[who], "POST", "/approvals/"+id+"/approve", `{"reason":"yes"}`); p != nil {
					t.Fatal(status, p)
				}
			}
		}
		var x api.EvidenceView
		w.ok(200, "GET", "/evidence/e-3", "", &x)
		if x.State != state.EvidenceIsSkipped || x.Reason != "the disk is full" || x.By != w.operatorOf(tok["com"]) || !slices.Equal(x.Corrections, []string{"c-1"}) || w.get("c-1").State != "lifted" {
			t.Fatalf("%s", jsonText(x))
		}
		if x = w.sealed("e-4"); !slices.Equal(x.Corrections, []string{"c-2"}) || x.Before == 0 {
			t.Fatalf("%s", jsonText(x))
		}
		if told := jsonText(w.timeline("i-1", "")); !strings.Contains(told, "e-3 was SKIPPED, and the change was made without it: the disk is full (chosen by com)") {
			t.Error(told)
		}
	})
}
