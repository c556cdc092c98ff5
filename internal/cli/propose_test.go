package cli

import (
	"encoding/json/v2"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/testx/bubble"
)

// unquote splits a command like a POSIX shell, for the quoting that QuoteAll uses.
func unquote(t *testing.T, line string) []string {
	t.Helper()
	var args []string
	for len(line) > 0 {
		var arg strings.Builder
		for len(line) > 0 && line[0] != ' ' {
			switch line[0] {
			case '\'':
				end := strings.IndexByte(line[1:], '\'')
				if end < 0 {
					t.Fatal("a quote is not closed")
				}
				arg.WriteString(line[1 : end+1])
				line = line[end+2:]
			case '\\':
				arg.WriteByte(line[1])
				line = line[2:]
			default:
				arg.WriteByte(line[0])
				line = line[1:]
			}
		}
		args = append(args, arg.String())
		line = strings.TrimPrefix(line, " ")
	}
	return args
}

const proposed = `{"threat":{"name":"tool_misuse","title":"Misuse of tools","definition":"Tools are used to do harm.","helps":"names"},"proposals":[%s]}`

const rungText = `{"rank":%d,"title":"Rung %[1]d","toolkit":"shutdown","correction":%s,"why":"W.","leaves_open":"O.","reversible":"at once","speed":"milliseconds"%s}`

func answerWith(corrections ...string) string {
	var list []string
	for i, c := range corrections {
		list = append(list, fmt.Sprintf(rungText, i+1, c, ""))
	}
	return fmt.Sprintf(proposed, strings.Join(list, ","))
}

// The command that is printed for a proposal posts exactly that correction.
func TestAProposalsCommandAppliesIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, text := range []string{
			`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"it's bad; rm -rf $HOME"}`,
			`{"kind":"stop","params":{"level":"L4"},"scope":{"all":true},"reason":"r"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"users":["a,b","c \"d\""],"ips":["192.0.2.0/24"],"countries":["DE"]},"reason":"r","incident":"i-1"}`,
			`{"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["acme"],"models":["sim-large","sim-small"]},"reason":"r"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"attributes":["plan=free"],"when":"stream && org != 'x'"},"reason":"r"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"countries":["DE"],"lists":["banned","worse"],"unknown":"include"},"reason":"r"}`,
			`{"kind":"capability","params":{"disable":["tools"]},"scope":{"keys":["k-1"]},"reason":"r"}`,
			`{"kind":"capability","params":{"disable":["tool:shell","web_search"]},"scope":{"tiers":["free"]},"reason":"r"}`,
			`{"kind":"capability","params":{"clamp":{"output_tokens":500}},"scope":{"models":["sim-large"]},"reason":"r"}`,
			`{"kind":"capability","params":{"pin":"sim-large-1"},"scope":{"models":["sim-large"]},"reason":"r"}`,
			`{"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m","per":"key"},"scope":{"orgs":["acme"]},"reason":"r"}`,
			`{"kind":"capability","params":{"filter":{"direction":"both","detector":"patterns","patterns":["a, \"b\""],"regexps":["[0-9]{3}"],"exact":true,"action":"redact"}},"scope":{"all":true},"reason":"r"}`,
			`{"kind":"capability","params":{"filter":{"direction":"input","detector":"guard","threshold":0.8,"on_error":"pass","action":"block"}},"scope":{"all":true},"reason":"r"}`,
			`{"kind":"use","params":{"use_case":"medical","action":"acknowledge","acknowledge_by":"2100-01-01T00:00:00Z"},"scope":{"all":true},"reason":"r"}`,
			`{"kind":"rate","params":{"metric":"distinct_users","limit":3,"window":"1h","per":"key"},"scope":{"orgs":["acme"]},"reason":"r"}`,
			`{"kind":"rate","params":{"metric":"concurrent","limit":1,"per":"user"},"scope":{"users":["u-1"]},"reason":"r"}`,
			`{"kind":"use","params":{"use_case":"legal/advice"},"scope":{"all":true},"reason":"r"}`,
		} {
			f := accepted(t).on("POST /proposals", 200, answerWith(text))
			r := f.run(t, "corrections", "suggest", "tool_misuse", "--tool", "shell", "-o", "json")
			var l struct {
				Proposals []struct {
					Command string `json:"command"`
				} `json:"proposals"`
			}
			if err := json.Unmarshal([]byte(r.out), &l); err != nil || len(l.Proposals) != 1 {
				t.Fatalf("%v: %s%s", err, r.out, r.err)
			}
			args := unquote(t, l.Proposals[0].Command)
			if args[0] != "andon" || args[1] == "propose" {
				t.Errorf("%s: no command of its own: %s", text, l.Proposals[0].Command)
				continue
			}
			f.run(t, args[1:]...).want(t, 0)
			sent := f.sent("POST /corrections")
			if len(sent) != 1 {
				t.Fatalf("%s posted %d corrections", l.Proposals[0].Command, len(sent))
			}
			body, _ := json.Marshal(sent[0].body)
			got, err := correction.Parse(body)
			if err != nil {
				t.Fatal(err)
			}
			want, _ := correction.Parse([]byte(text))
			if a, b := canonical(got), canonical(want); a != b {
				t.Errorf("%s\nposts %s\nnot   %s", l.Proposals[0].Command, a, b)
			}
		}
	})
}

func canonical(c correction.Correction) string {
	b, _ := json.Marshal(c, json.Deterministic(true))
	return string(b)
}

// A proposal that no command can express is applied by its number.
func TestAProposalIsAppliedByNumber(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		odd := `{"kind":"capability","params":{"disable":["tool:a=b, c"]},"scope":{"users":["u-1"]},"reason":"r"}`
		f := accepted(t).on("POST /proposals", 200, answerWith(odd))
		r := f.run(t, "corrections", "suggest", "tool-misuse", "user=u-1", "--tool", `"a=b, c"`, "--pattern", "x y", "--reason", "it's r")
		r.wantGolden(t, 0)
		if len(f.sent("POST /corrections")) != 0 {
			t.Fatal("a proposal was applied")
		}
		line := regexp.MustCompile(`andon corrections suggest.*`).FindString(r.out)
		f.run(t, unquote(t, line)[1:]...).want(t, 0, "c-1")
		sent := f.sent("POST /corrections")
		if len(sent) != 1 || fmt.Sprint(sent[0].body["params"]) != "map[disable:[tool:a=b, c]]" || sent[0].header.Get("Idempotency-Key") == "" {
			t.Errorf("%+v", sent)
		}
		asks := f.sent("POST /proposals")
		if b := asks[1].body; b["threat"] != "tool_misuse" || fmt.Sprint(b["tools"]) != "[a=b, c]" || b["preview"] != false || b["reason"] != "it's r" {
			t.Errorf("%v", b)
		}
		f.run(t, "corrections", "suggest", "tool_misuse", "user=u-1", "--apply", "2", "--reason", "r").wantGolden(t, 2, "--apply...1 to 1")
		f.run(t, "corrections", "suggest", "tool_misuse", "user=u-1", "--apply", "1").want(t, 2, "--reason is required")
	})
}

// The console's stop page prints this command, so it takes all that can be chosen there.
func TestAProposalIsAppliedWithAFallbackAndAnEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := accepted(t).on("POST /proposals", 200, answerWith(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`))
		ask := func(flags ...string) []string {
			return append([]string{"corrections", "suggest", "unknown", "model=sim-large", "--reason", "r"}, flags...)
		}
		f.run(t, ask("--for", "2h")...).want(t, 2, "--apply")
		f.run(t, ask("--apply", "1", "--for", "soon")...).want(t, 2, "--for")
		f.run(t, ask("--apply", "1", "--fallback", "none", "--for", "2h", "--public-reason", "maintenance")...).want(t, 0, "c-1")
		if sent := f.sent("POST /corrections"); len(sent) != 1 || sent[0].body["fallback"] != "none" || sent[0].body["for"] != "2h" || sent[0].body["public_reason"] != "maintenance" {
			t.Errorf("%+v", sent)
		}
	})
}

func TestProposalsAreShownNarrowestFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		stop := `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`
		block := `{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"r"}`
		body := fmt.Sprintf(proposed, fmt.Sprintf(rungText, 1, block, `,"preview":`+blast)+","+fmt.Sprintf(rungText, 2, stop, `,"wider":true,"preview":{"coverage":{},"unknown":["requests"]}`))
		f := newFake(t).on("POST /proposals", 200, body)
		r := f.run(t, "corrections", "suggest", "tool_misuse", "user=u-1")
		r.wantGolden(t, 0)
		if strings.Contains(r.out, "\x1b") {
			t.Error("colours without a terminal")
		}
	})
}

func TestThreatsAreListed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /proposals/threats", 200, `{"threats":[{"name":"overload","title":"Overload","definition":"Too much.","helps":"the key"}]}`)
		f.run(t, "corrections", "suggest").wantGolden(t, 0)
		f.run(t, "corrections", "suggest", "-o", "json").want(t, 0, `"name":"overload"`)
		f.run(t, "corrections", "suggest", "org=acme").wantGolden(t, 2)
		f.run(t, "corrections", "suggest", "overload", "acme").want(t, 2, `cannot tell what "acme" refers to`)
		f.run(t, "corrections", "suggest", "overload").wantGolden(t, 2)
		f.run(t, "corrections", "suggest", "leaking-dta").want(t, 2, `"leaking-dta" is not a known threat`)
		f.run(t, "corrections", "suggest", "overload", "--all", "--except", "org=acme").wantGolden(t, 2)
		f.on("POST /proposals", 422, `{"detail":"is not a threat","status":422,"code":"invalid_field","field":"threat","allowed":["overload"]}`)
		f.run(t, "corrections", "suggest", "boredom", "--all").want(t, 2, "threat", "overload")
	})
}
