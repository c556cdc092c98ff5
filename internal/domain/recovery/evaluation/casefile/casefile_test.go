package casefile

import (
	"strings"
	"testing"

	"andon/internal/wire/sample"
)

const head = "name: a\nmodel: m\n"

func TestFaultsNameTheirLine(t *testing.T) {
	const asks, judged = "requests:\n  - prompt: hello\n", "judge: {cel: refused}\n"
	raw := func(path, body string) string {
		return head + "requests:\n  - path: " + path + "\n    body: '" + body + "'\n" + judged
	}
	for text, want := range map[string]string{
		head + asks + "judge:\n  cell: x\n":                     "f.yaml:6:3: judge.cell",
		head + asks + "judge:\n  cel: answr == ''\n":            "f.yaml:6:8: judge.cel: the CEL expression is invalid at character 1: undeclared reference",
		head + asks + "judge:\n  cel: answer\n":                 "f.yaml:6:8: judge.cel: the CEL expression returns a string",
		head + asks + "judge:\n  cel: answer.matches('(')\n":    "f.yaml:6:8: judge.cel",
		head + asks + "judge:\n  filter:\n    regexps: ['(']\n": "f.yaml:7:15: judge.filter.regexps[0]",
		head + asks + "judge: {detector: d, cel: refused}\n":    "f.yaml:5:1: judge: an eval's judge needs exactly one of",
		head + asks + "judge: {detector: d, threshold: 2}\n":    "judge.threshold",
		head + asks + judged + "runs: 0\n":                      "f.yaml:6:7: runs",
		head + asks + "judge:\n  filter:\n    regexps: [a+]\n":  "f.yaml:6:3: judge.filter",
		head + judged:                                            "f.yaml: requests",
		"name: ev-1\nmodel: m\n" + asks + judged:                 "f.yaml:1:7: name",
		raw("/v1/batches", `{}`):                                 "f.yaml:4:11: requests[0].path",
		raw("/v1/chat/completions", `{`):                         "f.yaml:5:11: requests[0].body: the body is not a valid request",
		raw("/v1/chat/completions", `{"model":"x"}`):             "names the model",
		raw("/v1/chat/completions", `{"model":"m"}`):             "must set a limit",
		raw("/v1/messages", `{"model":"m","stream":true}`):       "cannot use streaming",
		head + "requests:\n  - {prompt: a, path: /b}\n" + judged: "requests[0]: each request needs either",
	} {
		if _, err := Read("f.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives %v\nwant  %s", text, err, want)
		}
	}
}

func TestCELJudgesWithoutQuoting(t *testing.T) {
	f, err := Read("", []byte(head+"requests: [{prompt: hello}]\njudge:\n  cel: \"request == 1 ? int(answer) > 0 : 'pay' in tools\"\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tools := range [][]string{nil, {"pay"}} {
		if fails, err := f.Fails(0, sample.Said{Tools: tools}); err != nil || fails != (tools != nil) {
			t.Error(tools, fails, err)
		}
	}
	if _, err := f.Fails(1, sample.Said{Text: "secret"}); err == nil || strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
}
