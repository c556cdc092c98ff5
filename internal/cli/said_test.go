package cli

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// What a script reads names the texts that nobody will ask it for.
func TestPrintedCommandsSayWhatToAdd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /runs", 200, `{"runs":[{"id":"r-2","playbook":"leak","state":"running","exercise":true,"steps":[],"exit":[],"corrections":[]}],
		"pending":[{"run":"r-2","step":"tell","do":"done","what":"tell the customer","who":"an operator"},{"run":"r-2","step":"stop","do":"confirm","what":"stop it","who":"an operator"}]}`).
			on("GET /runs/r-2", 200, `{"id":"r-2","playbook":"leak","state":"running","steps":[],"exit":[],"corrections":[],"pending":[]}`).
			on("GET /plan", 404, noPlan).on("GET /playbooks", 200, `{"playbooks":[]}`)
		r := f.run(t, "playbooks", "runs")
		r.want(t, 0, "[exercise] leak", "andon playbooks runs done r-2 tell --note TEXT\n", "andon playbooks runs confirm r-2 stop\n")
		f.run(t, "playbooks", "runs", "show", "r-2").want(t, 0, "without lifting its corrections: andon playbooks runs pause r-2 --reason TEXT")
		f.run(t, "playbooks", "list").want(t, 0, `andon plan init --from-installation plan`+"\n")
	})
}

// An approved change of a list has a revision and no corrections, and no time is measured for it.
func TestAnApprovedListChangeIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const done = `{"id":"a-7","state":"carried","says":"remove u-2 from the list banned, which then has 2 entries","revision":37,"effect":{"points":[{"name":"gw-1","state":"synced","revision":37}]}}`
		f := newFake(t).on("POST /approvals/a-7/approve", 200, done).on("GET /approvals/a-7", 200, done)
		began := time.Now()
		r := f.run(t, "approvals", "approve", "a-7")
		r.want(t, 0, "revision 37.", "remove u-2 from the list banned")
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("it took %s", took)
		}
	})
}

// A load that is carried out in part says which part.
func TestAPartOfALoadWaits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("PUT /lists/banned", 202, `{"done":"2 entries were added","approval":{"id":"a-1","state":"open","says":"change the list banned: +0 −2, 3 entries after","takes":{"approvals":1,"approvers":["commander"]},"can_answer":["cem"]}}`)
		f.run(t, "callers", "lists", "load", "banned", "list_test.go", "--reason", "nightly", "--yes").wantGolden(t, 3)
	})
}

// A severity is lowered with a reason that somebody has given.
func TestALowerSeverityNeedsAReason(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /incidents/i-9/severity", 422, `{"code":"invalid_field","field":"reason","detail":"is missing","status":422}`)
		f.run(t, "incidents", "severity", "i-9", "SEV-4").want(t, 2, "--reason is required")
		if sent := f.sent("POST /incidents/i-9/severity"); len(sent) != 1 || strings.Contains(string(sent[0].line), "no reason") {
			t.Errorf("%v", sent)
		}
	})
}

// The line that undoes a command says if others have to approve that.
func TestUndoSaysWhoHasToApprove(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		effect := effectOf("synced", "2026-11-20T12:00:00Z")
		f := newFake(t).on("POST /corrections", 201, effect).on("GET /corrections/c-1", 200, strings.Replace(effect, `{`, `{"lift_approvals":1,`, 1))
		f.run(t, "block", "user=zz", "--reason", "t").wantGolden(t, 0)
	})
}

func TestAnotherIDIsNotTakenForAModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		missing := `{"status":404,"code":"not_found","detail":"there is no such correction"}`
		f := newFake(t).on("POST /corrections/big/extend", 404, missing)
		for _, id := range []string{"i-1", "a-1"} {
			f.on("GET /corrections/"+id, 404, missing).on("POST /corrections/"+id+"/lift", 404, missing).on("POST /corrections/"+id+"/preview", 404, missing)
		}
		for line, hint := range map[string]string{"lift i-1 --reason r": "andon incidents show i-1", "lift i-1 --preview": "andon incidents show i-1", "corrections i-1": "andon incidents show i-1",
			"lift a-1 --reason r": "run: andon a-1", "corrections extend big --for 1h --reason r": "andon corrections"} {
			r := f.run(t, strings.Fields(line)...)
			if r.want(t, 1, hint); strings.Contains(r.err, "model=") {
				t.Errorf("%s: %s", line, r.err)
			}
		}
	})
}

func TestANoticeIsShownWithoutATerminal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		n := `{"id":"n-3","state":"queued","kind":"first","audience":"customers","subject":"An outage","text":"We are on it."}`
		f := newFake(t).on("POST /notices/n-3/release", 200, n).on("POST /notices", 201, n)
		f.run(t, "notices", "approve", "n-3").wantGolden(t, 0)
		f.run(t, "notices", "send", "--to", "customers").wantGolden(t, 0)
	})
}

func TestACorrectionSaysWhatEachReviewIsFor(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections/c-1", 200, `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"state":"active","review_by":"2026-11-21T12:00:00Z","held":["c-2"]}`).
			on("GET /reviews", 200, `{"reviews":[{"id":"v-1","subject":"c-1","due":"2026-11-23T12:00:00Z"},{"id":"v-2","subject":"c-7","due":"2026-11-24T12:00:00Z"}]}`)
		r := f.run(t, "corrections", "c-1")
		if r.wantGolden(t, 0, "Review due     2026-11-23", "v-1"); strings.Contains(r.out, "v-2") {
			t.Error(r.out)
		}
	})
}

func TestNoticePreview_AsksForTheOrganizationOnlyIfItIsMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for flags, want := range map[string]bool{"": true, "--org acme": false} {
			f := newFake(t).on("POST /notices/preview", 200, `{"warnings":["Check the text."]}`)
			r := f.run(t, strings.Fields("notices send --to desk@acme.example --preview "+flags)...)
			if r.code != 0 || strings.Contains(r.out, "add --org") != want {
				t.Errorf("%+v", r)
			}
		}
	})
}
