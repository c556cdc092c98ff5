package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

const (
	takesOne = `"takes":{"rules":["built-in"],"roles":["commander","administrator"],"approvals":0}`
	openD1   = `{"id":"d-1","incident":"i-3","tlp":"RED","restricted":true,"question":"does the stop stay, although the week-end is near and three customers have asked for the model more than once since?","state":"open",
	"opened_at":"2026-11-20T11:50:00Z","opened_by":"op-1","entry":9,"deadline":"2026-11-20T12:20:00Z","default":1,"known":"it leaks","missing":"since when","cost_of_waiting":"three orgs are without answers",
	"options":[{"n":1,"title":"do nothing","seen":{"at":"2026-11-20T11:58:00Z","narrowness":0,` + takesOne + `}},
	{"n":2,"title":"limit","why":"the leak is slow","leaves_open":"a slow leak","apply":[{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1m"},"scope":{"all":true},"reason":"r"}],
	 "seen":{"at":"2026-11-20T11:58:00Z","narrowness":6,"each":[{"says":"limit requests: everything","class":"rate.requests","narrowness":6,"reversible":"at once","fallback":"none: it refuses or changes the request",
	 "speed":{"p50_ms":3.2,"p99_ms":41,"count":17},"reach":{"basis":"recorded traffic","share_of_traffic":0.4,"users":1204,"live_streams":3,"served_per_minute":41.5,"dependants":["acme (high)"]},"terms":["the terms of acme (msa) ask for 24h of notice"]}],
	 "takes":{"rules":["on call"],"roles":["responder","commander","administrator"],"approvals":0,"ratify":1},"served_per_minute":41.5}},
	{"n":3,"title":"lift it","lift":["c-1"],"seen":{"at":"2026-11-20T11:58:00Z","narrowness":0,"each":[{"says":"lift c-1 (stop L3: model sim-large)","class":"stop.L3","narrowness":12,"reversible":"it can be applied anew","fallback":"sim-large: sim-small",
	 "reach":{"basis":"nothing: no gateway answered","unknown":["requests","users"]}}],"takes":{"rules":["loosen a stop"],"roles":["commander"],"approvals":2,"approvers":["approver"],"within":"1h"}}}],
	"now":[{"id":"c-1","says":"stop L3: model sim-large","state":"active"}],"outcomes":[{"n":1},{"n":2,"adds":["limit requests: everything"],"under":["c-1"]},{"n":3,"ends":["c-1"]}],"others":[{"id":"r-1","question":"What follows?"}],
	"criteria":[],"dissents":[{"at":"2026-11-20T11:59:00Z","by":"op-2","text":"too late already","prefer":2,"entry":12}]}`
	madeD1 = `{"id":"d-1","question":"q","state":"decided","opened_at":"2026-11-20T11:50:00Z","opened_by":"op-1","entry":9,"deadline":"2026-11-20T12:20:00Z","default":1,
	"options":[{"n":1,"title":"do nothing","seen":{"at":"2026-11-20T11:58:00Z","narrowness":0,` + takesOne + `}},{"n":2,"title":"limit","apply":[],"seen":{"at":"2026-11-20T11:58:00Z","narrowness":6,` + takesOne + `}}],
	"decided":{"option":2,"by":"op-1","at":"2026-11-20T11:59:30Z","entry":14,"rationale":"it suffices","why_not_broader":"others need it","known":"it leaks","takes":{"rules":["on call"],"roles":["commander"],"approvals":0},
	 "applied":[{"id":"c-1","says":"limit requests: everything","state":"active"}],"review_by":"2026-11-20T16:00:00Z","compared_in":9},
	"outcomes":[{"n":2,"under":["c-9"]}],
	"criteria":[{"text":"no leak for a day"},{"text":"fixed","met_at":"2026-11-20T11:59:50Z","by":"op-2","evidence":"probe 17"}],"dissents":[],"notes":["why not narrower is not said: option 1"]}`
)

func TestADecisionAtThreeInTheMorning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /decisions/d-1", 200, openD1)
		r := f.run(t, "incidents", "decisions", "show", "d-1")
		r.wantGolden(t, 0, "  - lifts c-1", "2    limit", "6 of 15", "40.0%", "1,204", "  42  ", "3.2 ms/41 ms", "1 to confirm")
		for _, line := range strings.Split(colorCode.ReplaceAllString(r.out, ""), "\n") {
			if len([]rune(line)) > 120 {
				t.Errorf("%d wide: %q", len([]rune(line)), line)
			}
		}
		f.run(t, "incidents", "decisions", "show", "d-1", "-o", "json").want(t, 0, `"id":"d-1"`)
		late := newFake(t).on("GET /decisions/d-1", 200, strings.Replace(openD1, `"known"`, `"default_manual":"it is a stop L3","overdue":"it is a stop L3: that needs an operator","known"`, 1))
		late.run(t, "incidents", "decisions", "show", "d-1").wantGolden(t, 0, "d-1  OVERDUE")
		made := newFake(t).on("GET /decisions/d-1", 200, madeD1)
		r = made.run(t, "incidents", "decisions", "show", "d-1")
		r.wantGolden(t, 0, "d-1  DECIDED", "2 <  limit")
		if strings.Contains(r.out, "decide:") {
			t.Error("it is decided already")
		}
		made.run(t, "incidents", "decisions", "criteria", "d-1").want(t, 0, "[x] 2  fixed")
	})
}

// TestWhatComesFromElsewhereSteersNothing checks that texts of other users cannot manipulate the
// terminal.
func TestWhatComesFromElsewhereSteersNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /decisions/d-1", 200, strings.Replace(strings.Replace(openD1, `"it leaks"`, `"\u001b[2Jgone\u202e `+strings.Repeat("w", 500)+`"`, 1), `"limit"`, `"li\u0007mit"`, 1))
		r := f.run(t, "incidents", "decisions", "show", "d-1")
		if r.code != 0 || strings.ContainsAny(r.out, "\x1b\a\u202e") {
			t.Errorf("%d %q", r.code, r.out)
		}
		for _, line := range strings.Split(colorCode.ReplaceAllString(r.out, ""), "\n") {
			if len([]rune(line)) > 120 {
				t.Errorf("%d wide", len([]rune(line)))
			}
		}
	})
}

func TestDecisionVerbsSendWhatIsMeant(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "options.json")
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(os.WriteFile(file, []byte(`[{"title":"lift it","lift":["c-1"]}]`), 0o600))
		whole := filepath.Join(t.TempDir(), "whole.json")
		must(os.WriteFile(whole, []byte(`{"within":"4h","known":"k","options":[{"title":"x"}]}`), 0o600))
		lift := []any{map[string]any{"title": "lift it", "lift": []any{"c-1"}}}
		for _, tc := range []struct {
			args []string
			line string
			body map[string]any
			says string
		}{
			{[]string{"incidents", "decisions", "create", "--threat", "tool_misuse", "--model", "sim-large", "--incident", "i-3"}, "POST /decisions",
				map[string]any{"within": "1h", "incident": "i-3", "case": map[string]any{"threat": "tool_misuse", "scope": map[string]any{"models": []any{"sim-large"}}}}, "d-1  OPEN"},
			{[]string{"incidents", "decisions", "create", "--threat", "account_misuse", "key=k-2", "is n=3 enough?"}, "POST /decisions",
				map[string]any{"question": "is n=3 enough?", "within": "1h", "case": map[string]any{"threat": "account_misuse", "scope": map[string]any{"keys": []any{"k-2"}}}}, "d-1  OPEN"},
			{[]string{"incidents", "decisions", "create", "--threat", "harmful-answers", "--var", "pattern=x=y"}, "POST /decisions",
				map[string]any{"case": map[string]any{"threat": "harmful-answers", "scope": map[string]any{}}, "vars": map[string]any{"pattern": "x=y"}, "within": "1h"}, "d-1  OPEN"},
			{[]string{"incidents", "decisions", "create", "now?", "--options", file, "--within", "30m", "--default", "lift it", "--known", "k", "--missing", "m", "--cost-of-waiting", "w"}, "POST /decisions",
				map[string]any{"question": "now?", "within": "30m", "default": "lift it", "known": "k", "missing": "m", "cost_of_waiting": "w", "options": lift}, "d-1  OPEN"},
			{[]string{"incidents", "decisions", "create", "now?", "--options", whole}, "POST /decisions", map[string]any{"question": "now?", "within": "4h", "known": "k", "options": []any{map[string]any{"title": "x"}}}, "d-1  OPEN"},
			{[]string{"incidents", "decisions", "compare", "d-1"}, "POST /decisions/d-1/compare", map[string]any{}, "d-1  OPEN"},
			{[]string{"incidents", "decisions", "dissent", "d-1", "no", "--prefer", "2"}, "POST /decisions/d-1/dissent", map[string]any{"text": "no", "prefer": 2.0}, "audit log entry 12"},
			{[]string{"incidents", "decisions", "criteria", "d-1", "2", "--evidence", "e"}, "POST /decisions/d-1/criteria", map[string]any{"criterion": 2.0, "evidence": "e"}, "undo: andon incidents decisions criteria d-1 2 --unmet"},
			{[]string{"incidents", "decisions", "criteria", "d-1", "2", "--evidence", "e", "--unmet"}, "POST /decisions/d-1/criteria", map[string]any{"criterion": 2.0, "evidence": "e", "unmet": true}, "d-1"},
		} {
			f := newFake(t).on(tc.line, 200, openD1)
			f.run(t, tc.args...).want(t, 0, tc.says)
			sent := f.sent(tc.line)
			if len(sent) != 1 {
				t.Fatalf("%v sent %v", tc.args, f.seen)
			}
			if diff := cmp.Diff(tc.body, sent[0].body); diff != "" {
				t.Errorf("%v: %s", tc.args, diff)
			}
		}
		// The command waits until the corrections are enforced, and prints how to undo them.
		f := newFake(t).on("POST /decisions/d-1/decide", 200, madeD1).on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00.0032Z"))
		f.run(t, "incidents", "decisions", "do", "d-1", "2", "--reason", "r", "--not-narrower", "n", "--not-broader", "b", "--criterion", "one, or two", "--criterion", "three", "--review", "4h").
			wantGolden(t, 0, "d-1  DECIDED", "c-1  active")
		want := map[string]any{"option": 2.0, "rationale": "r", "why_not_narrower": "n", "why_not_broader": "b", "criteria": []any{"one, or two", "three"}, "review_in": "4h"}
		if diff := cmp.Diff(want, f.sent("POST /decisions/d-1/decide")[0].body); diff != "" {
			t.Error(diff)
		}
	})
}

func TestDecisionVerbsThatAreNotUnderstood(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /decisions/d-1/decide", 409, `{"title":"A step before this one is missing","status":409,"code":"out_of_order","detail":"d-1 was decided by op-2"}`).
			on("POST /decisions/d-2/decide", 202, `{"approval":{"id":"a-1","act":"decide","do":"decide","says":"decide d-2: lift it","reason":"r","asked_by":"op-1","asked_at":"2026-11-20T12:00:00Z","until":"2026-11-20T13:00:00Z","state":"open","takes":{"rules":["loosen"],"roles":["commander"],"approvals":2,"approvers":["approver"],"within":"1h","then":"lapse"},"answers":[],"counted":0,"can_answer":["ap1"]}}`)
		for _, tc := range []struct {
			args []string
			code int
			says string
		}{
			{[]string{"incidents", "decisions", "create"}, 2, "needs options...--threat...--options"},
			{[]string{"incidents", "decisions", "create", "--threat", "x", "--var", "a"}, 2, "NAME=VALUE"},
			{[]string{"incidents", "decisions", "create", "--model", "m", "--options", "-"}, 2, ""},
			{[]string{"incidents", "decisions", "create", "--options", "/nowhere"}, 1, "Cannot open the options file"},
			{[]string{"incidents", "decisions", "do", "d-1"}, 2, "option is required"},
			{[]string{"incidents", "decisions", "do", "d-1", "0", "--reason", "r"}, 2, "is not the number"},
			{[]string{"incidents", "decisions", "do", "d-1", "1"}, 2, "--reason is required"},
			{[]string{"incidents", "decisions", "do", "d-1", "1", "--reason", "r", "--review", "soon"}, 2, "--review"},
			{[]string{"incidents", "decisions", "do", "d-1", "1", "--reason", "r"}, 1, "was decided by op-2"},
			{[]string{"incidents", "decisions", "do", "d-2", "2", "--reason", "r"}, 3, "decide d-2: lift it"},
			{[]string{"incidents", "decisions", "criteria", "d-1", "1"}, 2, "--evidence is required"},
			{[]string{"incidents", "decisions", "dissent", "d-1"}, 2, "TEXT is required"},
		} {
			f.run(t, tc.args...).want(t, tc.code, tc.says)
		}
		if len(f.sent("POST /decisions/d-1/decide")) != 1 {
			t.Error("something was sent that was not understood")
		}
	})
}

func TestTheListOfDecisions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /decisions", 200, `{"decisions":[{"id":"d-2","incident":"i-3","question":"`+strings.Repeat("long ", 30)+`","state":"open","opened_at":"2026-11-20T11:50:00Z","opened_by":"op-1","deadline":"2026-11-20T11:20:00Z","overdue":true,"options":3,"default":"stop"},
		{"id":"d-1","question":"q","state":"defaulted","opened_at":"2026-11-20T11:50:00Z","opened_by":"op-1","deadline":"2026-11-20T11:20:00Z","options":3,"default":"limit","chosen":"limit","by":"control","at":"2026-11-20T11:20:01Z"}],
		"choices":[{"id":"r-1.4","run":"r-1","step":"ask","question":"go on?","options":["yes","no"],"default":"no","due":"2026-11-20T12:10:00Z"},{"id":"r-2","run":"r-2","question":"what follows the stop-gap of p","options":["extend","lapse"],"due":"2026-11-20T11:10:00Z","late":true}]}`)
		r := f.run(t, "incidents", "decisions", "list")
		r.wantGolden(t, 0, "d-2  OVERDUE", "d-1  defaulted", "limit (control)", `andon incidents decisions do r-1.4`, "andon incidents decisions do r-2", "OVERDUE")
		if !strings.Contains(r.out, strings.Repeat("long ", 30)) {
			t.Errorf("what is piped is cut:\n%s", r.out)
		}
		r = runWith(t, term.Env{Args: []string{"incidents", "decisions", "list", "--server", f.URL, "--token", token}, Terminal: true})
		for _, line := range strings.Split(colorCode.ReplaceAllString(r.out, ""), "\n") {
			if len([]rune(line)) > 120 {
				t.Errorf("%d wide: %q", len([]rune(line)), line)
			}
		}
		newFake(t).on("GET /decisions", 200, `{"decisions":[],"choices":[]}`).run(t, "incidents", "decisions", "list", "--state", "open").wantGolden(t, 0)
	})
}

// TestWhatARunAsks checks that a decision of a run shows the steps after each option, and can be made
// by its id.
func TestWhatARunAsks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		open := `{"id":"r-1.4","run":"r-1","step":"ask","question":"contained?","state":"open","opened_at":"2026-11-20T11:50:00Z","opened_by":"op-1","deadline":"2026-11-20T12:10:00Z","default":2,
		"options":[{"n":1,"title":"yes","seen":{}},{"n":2,"title":"no","seen":{},"then":["stop L3: model sim-large\u001b[2J"]}],"criteria":[],"dissents":[]}`
		made := strings.Replace(open, `"state":"open"`, `"state":"decided","decided":{"option":2,"by":"op-1","at":"2026-11-20T11:59:00Z","rationale":"still going"}`, 1)
		gap := `{"id":"r-2","run":"r-2","question":"What follows the stop-gap of leak?","state":"open","opened_at":"2026-11-20T11:50:00Z","opened_by":"op-1","deadline":"2026-11-20T12:10:00Z","default":0,
		"options":[{"n":1,"title":"extend","seen":{}},{"n":2,"title":"lapse","seen":{}}],"criteria":[],"dissents":[]}`
		f := newFake(t).on("GET /decisions/r-1.4", 200, open).on("POST /decisions/r-1.4/decide", 200, made).on("POST /decisions/r-2/decide", 200, gap)
		r := f.run(t, "incidents", "decisions", "show", "r-1.4")
		r.wantGolden(t, 0, " 1  yes", `andon incidents decisions do r-1.4`)
		if strings.ContainsRune(r.out, 0x1b) || strings.Contains(r.out, "Nobody") {
			t.Error(r.out)
		}
		f.run(t, "incidents", "decisions", "do", "r-1.4", "2", "--reason", "still going").wantGolden(t, 0, "r-1.4  DECIDED", " 2< no")
		if b := f.sent("POST /decisions/r-1.4/decide")[0].body; b["option"] != 2.0 || b["rationale"] != "still going" {
			t.Error(b)
		}
		f.run(t, "incidents", "decisions", "do", "r-2", "1", "--reason", "a fix is near").wantGolden(t, 0, "r-2  OPEN")
	})
}

func TestASettledDecisionLeavesOutWhatIsInForceToday(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		later := strings.Replace(madeD1, `"outcomes"`, `"now":[{"id":"c-77","says":"block: org acme","state":"active"}],"outcomes"`, 1)
		r := newFake(t).on("GET /decisions/d-1", 200, later).run(t, "incidents", "decisions", "show", "d-1")
		if r.wantGolden(t, 0); strings.Contains(r.out, "c-77") || strings.Contains(r.out, "No related corrections") {
			t.Error(r.out)
		}
	})
}
