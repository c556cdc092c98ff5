package app

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/cli"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/plan"
	"andon/recovery/stage"
)

// restoresWithApproval starts a restoration under the example plan, whose rules ask for a commander's approval.
func (in *installation) restoresWithApproval(commander, body string) {
	in.t.Helper()
	in.command(commander, "POST", "/approvals/"+in.post("/restorations", body).Approval.ID+"/approve", because, nil)
}

func TestOnlyItsSourceShowsThatSignalsWouldCome(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.refuses("POST", "/signals/beats/report.customer", "", "signal_senders")
		tokens := in.team(func(p *plan.Plan) { p.SignalSenders = map[string][]string{"report.customer": {"desk"}} }, map[string]string{"desk": "responder"})
		in.post("/corrections?hold_down=override", stopOfLarge)
		in.restoresWithApproval(tokens["lead-1"], `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h","pass":"signals['report.customer'] <= 5","breach":"signals['report.customer'] >= 6"}]}`)

		// The signals of other operators are counted, but do not show that the count is complete.
		in.refuses("POST", "/signals/beats/report.customer", "", "forbidden")
		in.post("/signals", `{"type":"report.customer","source":"desk","title":"wrong again"}`)
		in.eventually("the signal is counted", func() bool {
			v := in.restorationWhen("rs-1", gateSays("<= 5", stage.Unknown, "not sent a signal or a heartbeat"))
			return gateSays("<= 5", stage.Unknown, "at least 1")(&v)
		})
		in.command(tokens["desk"], "POST", "/signals/beats/report.customer", "", nil)
		in.restorationWhen("rs-1", gateSays("<= 5", stage.Yes, "= 1"))
	})
}

// refusesEntries makes every command fail as on a full disk, while the result is true.
func (in *installation) refusesEntries() *atomic.Bool {
	c, full := in.a.control, new(atomic.Bool)
	c.BetweenCommands(func(*state.State) {
		canSign := c.Hooks.CanSign
		c.Hooks.CanSign = func(s *state.State, entries []ledger.Entry) error {
			if full.Load() {
				return ledger.ErrFull
			}
			return canSign(s, entries)
		}
	})
	return full
}

func TestAStageClosesIfItsBreachCannotBeWritten(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		answers := func(model string, want int) func() bool {
			return func() bool { status, _, _ := in.chat(in.d.CallerKey, model); return status == want }
		}
		in.post("/corrections", stopOfLarge)
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","unwatched":"24h","steps":[{"share":1,"soak":"1h","breach":"served >= 3"}]}`)
		in.restorationWhen("rs-1", inState("running", 1))
		in.eventually("the stage is open", answers("sim-large", 200))

		full := in.refusesEntries()
		full.Store(true)
		in.eventually("the gateway closes the stage", answers("sim-large", 503))
		in.expect("another model", 200, in.d.CallerKey, "sim-small")
		full.Store(false)
		if v := in.restorationWhen("rs-1", inState("tightened", 0)); v.Cause != "breach" {
			t.Errorf("%+v", v)
		}

		// What a full disk has refused may have been an operator's tightening.
		in.post("/restorations/rs-1/resume", `{"reason":"again","steps":[{"share":1,"soak":"1h"}]}`)
		in.eventually("the stage is open again", answers("sim-large", 200))
		full.Store(true)
		in.eventually("the gateway closes it without a breach", func() bool {
			in.a.control.Unwritten.Store(true)
			return answers("sim-large", 503)()
		})
		full.Store(false)
		in.eventually("it opens once the disk has room", answers("sim-large", 200))
	})
}

func TestARatificationThatLapsesEndsNoRestoration(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(func(p *plan.Plan) {
			for i := range p.Authority {
				r := &p.Authority[i]
				if r.ShareOver = 0; r.Then == authority.Stay {
					r.Then = authority.Lapse
				}
			}
		}, map[string]string{})["lead-1"]
		for _, org := range []string{"globex", "initech"} {
			in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["`+org+`"]},"reason":"misuse"}`)
		}
		in.restoresWithApproval(lead, `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":0.5,"soak":"1h"},{"share":1}]}`)
		get := func(id string) (v api.Correction) {
			in.command(lead, "GET", "/corrections/"+id, "", &v)
			return v
		}
		if then := get("c-1").Ratification.Then; then != authority.Stay {
			t.Errorf("operators are told that it will %s", then)
		}
		var spared struct {
			Approval api.PendingAct `json:"approval"`
		}
		in.command(in.a.OperatorToken, "POST", "/corrections/c-1/share", `{"share":0.1,"reason":"fewer"}`, &spared)
		in.says(spared.Approval.Says, "skips the checks of a staged restoration: rs-1")

		due := entry.Ratification{Rules: []string{"a-broad-cut-is-ratified"}, Approvals: 1, Approvers: []authority.Role{authority.Commander}, Until: time.Now().Add(-time.Minute), Then: authority.Lapse}
		in.writes(core.Draft{Kind: entry.TypeRuled, Body: entry.RuledBody{ID: "c-1", Ratification: due}}, core.Draft{Kind: entry.TypeRuled, Body: entry.RuledBody{ID: "c-2", Ratification: due}})
		in.eventually("the one that is not being restored lapses", func() bool { return get("c-2").State == "lifted" })
		if v := get("c-1"); v.State != "active" || v.Ratification.State != "overdue" {
			t.Errorf("it is %s, and its ratification %s", v.State, v.Ratification.State)
		}
		in.post("/restorations/rs-1/abort", because)
		if v := get("c-1"); v.State != "active" || v.Ratification.Then != authority.Stay {
			t.Errorf("after the abort it is %s, and will %s", v.State, v.Ratification.Then)
		}
	})
}

func TestCallersAndOperatorsAreToldWhomAStageLeavesOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"misuse"}`)
		v := in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"who":{"orgs":["acme"]},"soak":"1h","cap":{"metric":"requests","limit":1,"window":"1h"}},{"share":1}]}`)
		in.says(strings.Join(v.Warnings, "\n"), "c-2 (Organization initech blocked)")
		_, waiting := in.expect("a caller of a later stage", 503, in.key(`{"org":"globex"}`), "sim-large")
		in.expect("within the cap", 200, in.d.CallerKey, "sim-large")
		_, capped := in.expect("beyond the cap", 429, in.d.CallerKey, "sim-large")
		in.says(waiting, "restored for some requests, but not for this one")
		in.says(capped, "while access is being restored in stages")
	})
}

func TestAnErrorInStagesNamesItsFlagOrFile(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		file := filepath.Join(t.TempDir(), "stages.yaml")
		if err := os.WriteFile(file, []byte("steps: [{share: 1, breach: finds >}]"), 0o600); err != nil {
			t.Fatal(err)
		}
		env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": in.a.OperatorToken}
		check := func(command ...string) {
			for want, flags := range map[string][]string{
				"--pass": {"--pass", "finds >"}, "--breach": {"--breach", "fnids > 1"}, "--stages": {"--stages", "50%,10%"}, "--soak": {"--soak", "900h"},
				"stage 2 adds no callers to those of stage 1": {"--stages", "50%,10%"},
				"--samples": {"--samples", "-1"}, "--unwatched": {"--unwatched", "1s"}, file + ": steps[0].breach": {"--file", file, "--pass", "probes"},
			} {
				var out bytes.Buffer
				code := cli.Main(bounded(t), cli.Env{Network: bubble.Network(t), Args: append(command, flags...), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
					Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
				if code == 0 || !strings.Contains(out.String(), want) {
					t.Errorf("%q %q: exit code %d, want %q in: %s", command, flags, code, want, &out)
				}
			}
		}
		check("restore", "c-1", "--reason", "fixed")
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		check("restorations", "resume", "rs-1", "--reason", "fixed")
	})
}

func TestARestorationThatWaitsSaysWhatTheApprovalOpens(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(func(*plan.Plan) {}, map[string]string{})["lead-1"]
		in.post("/corrections?hold_down=override", stopOfLarge)
		in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"misuse"}`)
		env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": in.a.OperatorToken}
		waits := func(want string, args ...string) (v api.Restoration) { // with a warning about the block
			t.Helper()
			var out bytes.Buffer
			code := cli.Main(bounded(t), cli.Env{Network: bubble.Network(t), Args: append(args, "--reason", "fixed"), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
				Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
			if code != 3 || !strings.Contains(out.String(), "does not lift c-2") || !strings.Contains(out.String(), want) {
				t.Errorf("%q: exit code %d, want 3, a warning and %q in: %s", args, code, want, &out)
			}
			in.command(lead, "GET", "/restorations/rs-1", "", &v)
			return v
		}
		approve := func(v api.Restoration, share string) {
			t.Helper()
			if !strings.Contains(v.Next.Says, "stage 1 opens for "+share) {
				t.Errorf("stage 1 will open for %s: %+v", share, v.Next)
			}
			in.command(lead, "POST", "/approvals/"+v.Approval.ID+"/approve", because, nil)
			if v = in.restorationWhen("rs-1", inState("running", 1)); !strings.HasPrefix(v.Steps[0].Whom, share) {
				t.Errorf("it is open for %s, want %s", v.Steps[0].Whom, share)
			}
		}
		approve(waits("Eligible approvers", "restore", "c-1", "--stages", "10%,100%", "--soak", "1h"), "10%")
		waits(`"approval"`, "restorations", "advance", "rs-1", "-o", "json")
		in.post("/restorations/rs-1/tighten", because)
		in.restorationWhen("rs-1", func(v *api.Restoration) bool { return v.Approval == nil })
		approve(waits("has not been applied yet", "restorations", "resume", "rs-1", "--stages", "20%,100%", "--soak", "1h"), "20%")
		// Other stages also replace the one that is open, whether it runs or is paused.
		approve(waits("has not been applied yet", "restorations", "resume", "rs-1", "--stages", "30%,100%", "--soak", "1h"), "30%")
		in.post("/restorations/rs-1/pause", because)
		approve(waits("has not been applied yet", "restorations", "resume", "rs-1", "--stages", "100%", "--soak", "1h"), "all callers")
	})
}

func TestAResumeAfterATighteningStillNamesTheBreach(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(func(*plan.Plan) {}, map[string]string{})["lead-1"]
		in.post("/corrections?hold_down=override", stopOfLarge)
		approve := func(v api.Restoration) {
			in.command(lead, "POST", "/approvals/"+v.Approval.ID+"/approve", because, nil)
		}
		approve(in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":0.01,"soak":"1h"},{"share":1,"soak":"1h","breach":"served >= 1"}]}`))
		in.restorationWhen("rs-1", inState("running", 1))
		approve(in.post("/restorations/rs-1/advance", because))
		key := 0
		in.restorationWhen("rs-1", func(v *api.Restoration) bool {
			key++
			in.chat(in.key(fmt.Sprintf(`{"org":"acme","user":"user-%d"}`, key)), "sim-large")
			return v.Cause == "breach"
		})
		in.post("/restorations/rs-1/tighten", `{"step":0,"reason":"to be safe"}`)
		v := in.post("/restorations/rs-1/resume", because)
		in.says(v.Approval.Says, "breached its limits", "served requests reach 1", "to be safe")
		approve(v)
		in.post("/restorations/rs-1/tighten", because)
		if says := in.post("/restorations/rs-1/resume", because).Approval.Says; strings.Contains(says, "breached its limits") {
			t.Errorf("an approver has seen the breach: %s", says)
		}
	})
}
