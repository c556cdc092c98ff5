package integration

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// unpricedConfig is what andon config init writes: an alias without versions or prices.
const unpricedConfig = `
control: {url: "` + apptest.ControlURL + `"}
gateway:
  upstreams: [{name: hosted, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models: [{name: sim-large, upstream: hosted}]
`

func TestMistakes_ChangeNothingWithoutConsent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		key := in.CreateKey("acme")
		in.CreateKey("globex")
		runCommand(t, in, strings.Fields("limit --requests 100/1m --per key --all --reason fairness")...)
		for command, texts := range map[string][]string{
			"block org=acmee":                         {"matches nobody", "andon block --org acme --reason test"},
			"block key=k-99":                          {"no API key"},
			"block user=k-1":                          {"andon block --key k-1 --reason test"},
			"block key=k-1 org=globex":                {`belongs to the organization "acme"`},
			"block country=DE":                        {"gateway.geoip"},
			"block org=acme --except org=acme":        {"covers the whole scope"},
			"block org=acmee --for 1h":                {`did you mean "acme"`},
			"allow-only org=acmee":                    {"refuses every caller"},
			"limit --spend 50/1d --per key --all":     {"needs a model's price"},
			"limit --requests 500/1m --per key --all": {"--instead-of c-1"},
		} {
			args := strings.Fields(command + " --reason test")
			output, code := in.RunCommand(args...)
			expectTexts(t, output, append(texts, "Nothing has changed", "--yes")...)
			if code != 1 {
				t.Errorf("andon %s has exited with %d", command, code)
			}
			expectTexts(t, runCommand(t, in, append(args, "--preview")...), texts[0][:min(len(texts[0]), 11)])
		}
		active := require(ops.Do(t.Context(), in.Operator, ops.Call(ops.ListCorrections))).Corrections
		if len(active) != 1 || chatAs(t, in, key, "u-1", "hello") != http.StatusOK {
			t.Errorf("there are %d corrections, or a caller is refused", len(active))
		}
		expectTexts(t, runCommand(t, in, strings.Fields("incidents create Abuse --key k-99")...), "There is no API key", "next: andon keys")
	})
}

func TestMistakes_LeaveEmergenciesEasy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		in.CreateKey("acme")
		for _, command := range []string{
			"block user=not-seen-yet",
			"stop --session not-seen-yet",
			"stop sim-large --version not-seen-yet",
			"block org=initech --yes",
			"block org=globex,acme",
			"block org=acmee --shadow",
			"limit --requests 10/1m --per key --all --for 1h",
			"limit --requests 500/1m --per key --all",
			"stop sim-large",
		} {
			runCommand(t, in, strings.Fields(command+" --reason test")...)
		}
	})
}

func TestMistakes_AProxyMayNameAnybody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig + "  identity: {mode: header, trusted_proxies: [10.0.0.0/8]}\n"})
		in.CreateKey("acme")
		runCommand(t, in, strings.Fields("block org=initech --reason test")...)
		runCommand(t, in, strings.Fields("block key=their-key --reason test")...)
	})
}

func TestLimit_ReplacementKeepsTheCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		key := in.CreateKey("acme")
		countServed := func() (served int) {
			for range 10 {
				if chatAs(t, in, key, "u-1", "hello") == http.StatusOK {
					served++
				}
			}
			return served
		}
		runCommand(t, in, strings.Fields("limit --requests 3/1d --per key --all --reason test")...)
		before := countServed()
		runCommand(t, in, strings.Fields("limit --requests 5/1d --per key --all --instead-of c-1 --reason test")...)
		if after := countServed(); before != 3 || after != 2 {
			t.Errorf("the limits have served %d and then %d requests, want 3 and 2", before, after)
		}
	})
}

func TestNotes_AtMostThreeFollowACorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		in.CreateKey("acme")
		output := runCommand(t, in, strings.Fields("block org=acme,org-1,org-2,org-3,org-4,org-5 --reason test")...)
		expectTexts(t, output, "org-3", "2 more notes: andon corrections show c-1")
		if got := strings.Count(output, "warning:"); got != api.MaxShownNotes {
			t.Errorf("the output has %d notes:\n%s", got, output)
		}
		expectTexts(t, runCommand(t, in, "corrections", "show", "c-1"), `organization "org-5"`)
	})
}

func TestAffected_CountsOnlyTheIncidentsOwnCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		key := in.CreateKey("acme")
		requests := map[string]int{"1": 3, "2": 34}
		for _, n := range []string{"1", "2"} {
			runCommand(t, in, "incidents", "create", "Abuse", "--model", "sim-large")
			runCommand(t, in, "block", "user=u-"+n, "--incident", "i-"+n, "--reason", "abuse")
			runCommand(t, in, "block", "user=u-"+n, "org=acme", "--incident", "i-"+n, "--reason", "the same requests again")
			for range requests[n] {
				chatAs(t, in, key, "u-"+n, "hello")
			}
		}
		time.Sleep(5 * time.Second)
		for n, want := range requests {
			expectTexts(t, runCommand(t, in, "incidents", "show", "i-"+n), fmt.Sprintf("corrections refused %d requests", want))
		}
	})
}

func TestAuditLog_AnEntryStaysAsItWasWritten(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		in.CreateKey("acme")
		readEntry := func() string {
			_, rest, _ := strings.Cut(runCommand(t, in, "ledger", "log"), "blocked")
			entry, _, _ := strings.Cut(rest, "\n")
			return entry
		}
		file := filepath.Join(t.TempDir(), "abusers.txt")
		must(t, os.WriteFile(file, []byte("u-1\nu-2\n"), 0o600))
		runCommand(t, in, "callers", "lists", "load", "abusers", file, "--dimension", "users", "--reason", "abuse")
		runCommand(t, in, strings.Fields("block list=abusers --reason abuse")...)
		before := readEntry()
		runCommand(t, in, strings.Fields("callers lists add abusers u-3 --reason abuse")...)
		if after := readEntry(); before == "" || after != before {
			t.Errorf("the entry was %q, and is now %q", before, after)
		}
	})
}

func TestRestoration_CanStageByTheUserIDsOfAnApplication(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: unpricedConfig})
		key := in.CreateKey("acme")
		countServed := func() (served int) {
			for i := range 200 {
				if chatAs(t, in, key, fmt.Sprint("user-", i), "hello") == http.StatusOK {
					served++
				}
				time.Sleep(100 * time.Millisecond)
			}
			return served
		}
		countServed()
		runCommand(t, in, strings.Fields("stop sim-large --reason test")...)
		time.Sleep(10 * time.Second)
		expectTexts(t, runCommand(t, in, strings.Fields("restore c-1 --stages 0.0001%,100% --preview")...), "share their API keys", "--by claimed_user")
		expectTexts(t, runCommand(t, in, strings.Fields("restore c-1 --by claimed_user --preview")...), "next: andon restore c-1 --by claimed_user --reason")
		runCommand(t, in, strings.Fields("restore c-1 --by claimed_user --stages 50%,100% --reason fixed")...)
		time.Sleep(10 * time.Second)
		if served := countServed(); served < 60 || served > 140 {
			t.Errorf("a stage of 50%% has served %d of 200 users", served)
		}
	})
}
