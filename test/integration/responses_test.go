package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
)

func TestLeak_FailsPagesAndEndsWithTheSuggestedCommand(t *testing.T) {
	for name, c := range map[string]struct{ stop, model, responder, remedy string }{
		"a snapshot":     {stopSnapshot, "gpt-x", badSnapshot, "stop gpt-x --fallback none"},
		"another model":  {"stop flash --level L2", "legacy-chat", "flash", "stop legacy-chat --level L2"},
		"one customer":   {"stop flash --org acme", "legacy-chat", "flash", "stop legacy-chat --org acme"},
		"with exception": {"stop flash --except org=globex,initech", "legacy-chat", "flash", "stop legacy-chat --except org=globex,initech"},
		"the fallback":   {"stop flash --fallback legacy-chat", "flash", "flash", "stop legacy-chat --fallback none"},
	} {
		t.Run(name, func(t *testing.T) {
			runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
				w.CreateKey("initech")
				w.change(c.stop)
				w.expectServed("acme", c.model, promptPlain, "")
				time.Sleep(reportTime)
				w.expectVerdict(api.VerdictVerified)

				w.expectServed("acme", c.model, promptHuge, c.responder)
				time.Sleep(reportTime)
				doubt := w.expectVerdict(api.VerdictFailed, api.DoubtStoppedModelServed)
				w.expectPages(1, 1)
				if status := w.run("status"); !strings.Contains(status, "Callers still get the model that c-1 stops") {
					w.t.Errorf("the status lacks the leak: %s", status)
				}

				w.follow(doubt.Action, c.remedy)
				w.expectServed("acme", c.model, promptHuge, "")
				time.Sleep(reportTime)
				w.expectVerdict(api.VerdictVerified)
				w.expectPages(0, 1)
			})
		})
	}
}

// leak stops flash, and lets acme get it once.
func (w *aliasWorld) leak() {
	w.t.Helper()
	w.change("stop flash")
	w.expectServed("acme", "legacy-chat", promptHuge, "flash")
	time.Sleep(reportTime)
	w.expectVerdict(api.VerdictFailed, api.DoubtStoppedModelServed)
}

func TestLeak_OutlastsRestartsAndEndsAnHourAfterTheLastResponse(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.leak()
		time.Sleep(5 * time.Minute)
		w.expectServed("acme", "legacy-chat", promptHuge, "flash") // The ledger does not get this one at once.
		time.Sleep(reportTime)
		w.RestartControl()
		if a := w.getCorrection("c-1").Assessment; !a.HasFailed() {
			w.t.Fatalf("right after the restart, the assessment is %+v", a)
		}
		time.Sleep(time.Minute)
		w.RollOut(aliasConfig) // The records are gone.
		time.Sleep(57 * time.Minute)
		w.expectVerdict(api.VerdictFailed, api.DoubtStoppedModelServed)
		w.expectPages(1, 1)
		time.Sleep(3 * time.Minute)
		w.expectVerdict(api.VerdictVerified)
		w.expectPages(0, 1)
	})
}

func TestLeak_EndsOnlyWithACorrectionForAllItsCallers(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.leak()
		for _, command := range []string{"stop legacy-chat --org acme", "stop legacy-chat --except org=globex", "stop legacy-chat --shadow", "stop spare"} {
			w.change(command)
			w.expectVerdict(api.VerdictFailed, api.DoubtStoppedModelServed)
		}
		w.change("stop legacy-chat")
		w.expectVerdict(api.VerdictVerified)

		// The same record does not count twice.
		for _, id := range []string{"c-2", "c-3", "c-6"} {
			w.change("lift " + id)
		}
		w.RestartControl()
		time.Sleep(2 * reportTime)
		w.expectVerdict(api.VerdictVerified)
		w.expectPages(0, 1)
	})
}

func TestLeak_PageEndsWithTheStop(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.leak()
		w.change("lift c-1")
		w.expectPages(0, 1)
	})
}

func TestLeak_IsFoundAmongExemptCallers(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.change("stop flash --except org=globex --except ip=192.0.2.1,org=initech")
		w.expectServed("acme", "legacy-chat", promptHuge, "flash")
		for range 600 {
			w.expectServed("globex", "legacy-chat", promptPlain, "flash")
		}
		time.Sleep(reportTime)
		doubts := w.getCorrection("c-1").Assessment.Doubts
		doubt := slicesx.Find(doubts, func(d api.Doubt) bool { return d.Code == api.DoubtStoppedModelServed })
		if !strings.Contains(doubt.Text, "also applies to callers that this stop does not restrict") {
			w.t.Fatalf("the doubts are %+v", doubts)
		}
		w.follow(doubt.Action, "stop legacy-chat --except org=globex")
		w.expectVerdict(api.VerdictVerified)
	})
}

// expectNoLeak checks that c-1 has never failed.
func (w *aliasWorld) expectNoLeak() {
	w.t.Helper()
	time.Sleep(2 * reportTime)
	if a := w.getCorrection("c-1").Assessment; a.HasFailed() {
		w.t.Errorf("the assessment is %+v", a)
	}
	w.expectPages(0, 0)
}

func TestLeak_IgnoresResponsesThatTheStopAllows(t *testing.T) {
	for name, c := range map[string]struct{ config, command string }{
		"an exempt customer":      {aliasConfig, "stop flash --except org=acme"},
		"an exempt API key":       {aliasConfig, "stop flash --except key=k-1"},
		"an exempt address":       {aliasConfig, "stop flash --except ip=0.0.0.0/0"},
		"another customer's stop": {aliasConfig, "stop flash --org globex"},
		"other requests":          {aliasConfig, "stop flash --when messages>50"},
		"another version":         {aliasConfig, "stop flash --version flash-2026-12-01"},
		"shadow mode":             {aliasConfig, "stop flash --shadow"},
		"a stop of new sessions":  {aliasConfig, "stop flash --level L1"},
		"a failover":              {aliasConfig, "failover flash --to spare --yes"},
		"observe mode":            {aliasConfig + "  mode: observe\n", "stop flash"},
	} {
		t.Run(name, func(t *testing.T) {
			runAliasWorld(t, c.config, func(w *aliasWorld) {
				w.RunCommand(append(strings.Fields(c.command), "--reason", "test")...) // It fails if no gateway enforces it.
				time.Sleep(5 * time.Second)
				w.expectServed("acme", "legacy-chat", promptPlain, "flash")
				w.expectNoLeak()
			})
		})
	}
}

func TestLeak_IgnoresEarlierAndDrainingRequests(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.expectServed("acme", "legacy-chat", promptPlain, "flash")
		running := w.begin("acme", "legacy-chat", promptSlow)
		w.change("stop flash --level L2 --drain 1m")
		if got := readResponder(running); got != "flash" {
			w.t.Fatalf("the stream is from %q", got)
		}
		w.expectServed("acme", "legacy-chat", promptSlow, "")
		w.expectNoLeak()
	})
}

func TestLeak_IgnoresCallersWhomAStageHasReturned(t *testing.T) {
	stages := filepath.Join(t.TempDir(), "stages.yaml")
	if err := os.WriteFile(stages, []byte(returnGlobexFirst), 0o600); err != nil {
		t.Fatal(err)
	}
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.change("stop flash")
		w.change("restore c-1 --file " + stages)
		w.expectServed("globex", "legacy-chat", promptPlain, "flash")
		w.expectNoLeak()
		w.expectServed("acme", "legacy-chat", promptHuge, "flash")
		time.Sleep(reportTime)
		w.expectVerdict(api.VerdictFailed, api.DoubtStoppedModelServed)
	})
}

const returnGlobexFirst = `
unwatched: 1h
steps:
  - {who: {orgs: [globex]}, soak: 1h}
  - {share: 1}
`

func TestUnnamedResponses_MakeTheStopOfAnUnconfiguredVersionDoubtful(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.expectServed("acme", "gpt-x", promptUnnamed, badSnapshot)
		time.Sleep(reportTime)
		w.change(stopSnapshot)
		w.expectVerdict(api.VerdictDoubtful, api.DoubtEndpointGap)
		w.RestartControl()
		for range 40 {
			if w.getCorrection("c-1").Assessment.IsVerified() {
				w.t.Fatal("the restart has ended the doubt")
			}
			time.Sleep(time.Second)
		}
		doubt := w.expectVerdict(api.VerdictDoubtful, api.DoubtEndpointGap)
		w.follow(doubt.Action, "stop gpt-x --fallback none")
		w.expectVerdict(api.VerdictVerified)
	})
}

func TestUnnamedResponses_CountWhenAStopFollowsALiftedOne(t *testing.T) {
	for name, c := range map[string]struct {
		pause         time.Duration // between the two stops
		isDuringPause bool
	}{
		"during the first stop": {time.Minute, false},
		"during a short pause":  {time.Minute, true},
		"late in a long pause":  {20 * time.Minute, true},
	} {
		t.Run(name, func(t *testing.T) {
			runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
				getUnnamedResponse := func() {
					w.expectServed("acme", "gpt-x", promptUnnamed, badSnapshot)
					time.Sleep(reportTime)
				}
				w.change("stop flash")
				if !c.isDuringPause {
					getUnnamedResponse()
				}
				w.change("lift c-1")
				time.Sleep(c.pause)
				if c.isDuringPause {
					getUnnamedResponse()
				}
				w.change(stopSnapshot)
				doubts := w.getCorrection("c-2").Assessment.Doubts
				if len(doubts) != 1 || doubts[0].Code != api.DoubtEndpointGap {
					w.t.Errorf("the doubts are %+v, want one about the unnamed response", doubts)
				}
			})
		})
	}
}

func TestUnnamedResponses_LeaveOtherStopsVerified(t *testing.T) {
	versioned := strings.Replace(aliasConfig, "gpt-x,", "gpt-x, version: "+goodSnapshot+", versions: [{version: "+badSnapshot+"}],", 1)
	for name, c := range map[string]struct{ config, model, command string }{
		"another model's responses": {aliasConfig, "spare", stopSnapshot},
		"a whole model":             {aliasConfig, "gpt-x", "stop gpt-x"},
		"a configured version":      {versioned, "gpt-x", stopSnapshot},
	} {
		t.Run(name, func(t *testing.T) {
			runAliasWorld(t, c.config, func(w *aliasWorld) {
				readResponder(w.begin("acme", c.model, promptUnnamed))
				w.change(c.command)
				time.Sleep(reportTime)
				w.expectVerdict(api.VerdictVerified)
			})
		})
	}
}

// findAdvice returns the warning that c-1 keeps withholding responses. Its code is empty if there is none.
func (w *aliasWorld) findAdvice() api.Warning {
	w.t.Helper()
	return slicesx.Find(w.getCorrection("c-1").Warnings, func(v api.Warning) bool { return v.Code == api.WarningResponsesWithheld })
}

func TestWithheld_AdvisesAfterSeveralResponses(t *testing.T) {
	versioned := strings.Replace(aliasConfig, "gpt-x,", "gpt-x, version: gpt-x-2026-11-01, versions: [{version: "+goodSnapshot+"}],", 1)
	for name, c := range map[string]struct{ config, stop, model, prompt, before, remedy, after string }{
		"a pin":         {versioned, stopSnapshot, "gpt-x", promptPlain, "", "pin gpt-x " + goodSnapshot, goodSnapshot},
		"no other one":  {aliasConfig, stopSnapshot, "gpt-x", promptSlow, "", "stop gpt-x --fallback none", ""},
		"with fallback": {aliasConfig, "stop flash --fallback spare", "legacy-chat", promptPlain, "spare", "stop legacy-chat --fallback spare", "spare"},
	} {
		t.Run(name, func(t *testing.T) {
			runAliasWorld(t, c.config, func(w *aliasWorld) {
				w.moveAlias("gpt-x-2026-11-01", badSnapshot)
				w.change(c.stop)
				for range 10 { // These are refused before they are sent.
					readResponder(w.begin("acme", badSnapshot, promptPlain))
					readResponder(w.begin("acme", "flash", promptPlain))
				}
				for range 4 {
					w.expectServed("acme", c.model, c.prompt, c.before)
				}
				time.Sleep(reportTime)
				if advice := w.findAdvice(); advice.Code != "" {
					w.t.Fatalf("four responses have caused advice: %+v", advice)
				}

				w.expectServed("acme", c.model, c.prompt, c.before)
				time.Sleep(reportTime)
				w.expectVerdict(api.VerdictVerified)
				for _, command := range []string{"status", "corrections show c-1"} {
					if output := w.run(strings.Fields(command)...); !strings.Contains(output, "withh") || !strings.Contains(output, "andon "+c.remedy) {
						w.t.Errorf("andon %s lacks the advice: %s", command, output)
					}
				}

				w.follow(w.findAdvice().Action, c.remedy)
				w.expectServed("acme", c.model, promptPlain, c.after)
				if advice := w.findAdvice(); advice.Code != "" {
					w.t.Errorf("the advice remains: %+v", advice)
				}
			})
		})
	}
}

func TestWithheld_AdviceEndsWhenTheAliasMovesBack(t *testing.T) {
	runAliasWorld(t, aliasConfig, func(w *aliasWorld) {
		w.expectServed("acme", goodSnapshot, promptPlain, goodSnapshot)
		w.change(stopSnapshot)
		for range 5 {
			w.expectServed("acme", "gpt-x", promptPlain, "")
		}
		time.Sleep(reportTime)
		if got := w.findAdvice().Action.Command(); !strings.HasPrefix(got, "andon pin gpt-x "+goodSnapshot) {
			w.t.Errorf("the advice is %q", got)
		}
		w.moveAlias("gpt-x", goodSnapshot)
		time.Sleep(10 * time.Minute)
		if advice := w.findAdvice(); advice.Code != "" {
			w.t.Errorf("the advice remains: %+v", advice)
		}
	})
}

func TestWithheld_SuggestsNoPinToAStoppedEntry(t *testing.T) {
	runAliasWorld(t, aliasConfig+"    - {name: "+badSnapshot+", upstream: hosted}\n", func(w *aliasWorld) {
		w.change("stop " + badSnapshot + " --fallback none")
		for range 5 {
			w.expectServed("acme", "gpt-x", promptPlain, "")
		}
		time.Sleep(reportTime)
		w.follow(w.findAdvice().Action, "stop gpt-x --fallback none")
	})
}

func TestStop_CoversListedSnapshotsAndFineTunes(t *testing.T) {
	const tuned = "ft:" + badSnapshot + ":acme:support:1"
	for name, c := range map[string]struct {
		listed, stop string
		isCovered    bool
	}{
		"a snapshot":                 {goodSnapshot, "stop gpt-x --fallback none", true},
		"the stopped snapshot":       {badSnapshot, "stop gpt-x --org acme --fallback none", true},
		"a fine-tune":                {tuned, "stop gpt-x --fallback none", true},
		"a fine-tune of the version": {tuned, stopSnapshot + " --fallback none", true},
		"another snapshot":           {goodSnapshot, stopSnapshot, false},
		"the fallback":               {goodSnapshot, "stop gpt-x --fallback " + goodSnapshot, false},
		"a similar name":             {"gpt-x-mini-2026-12-01", "stop gpt-x", false},
		"a failover":                 {goodSnapshot, "failover gpt-x --to spare --yes", false},
	} {
		t.Run(name, func(t *testing.T) {
			runAliasWorld(t, aliasConfig+`    - {name: "`+c.listed+`", upstream: hosted}`+"\n", func(w *aliasWorld) {
				w.change(c.stop)
				w.expectVerdict(api.VerdictVerified)
				want := c.listed
				if c.isCovered {
					want = ""
				}
				w.expectServed("acme", c.listed, promptPlain, want)
			})
		})
	}
}
