package casefile

import (
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/wire/sample"
)

type options = api.EvaluationDataset

func readDataset(name, text string, o options) (*File, error) {
	o.Model = "m"
	source, err := FromDataset(name, []byte(text), o)
	if err != nil {
		return nil, err
	}
	return Read(name, source)
}

func TestDataset_JudgesTheLastRow(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, text string
		options    options
		good, bad  string
	}{
		{"a.jsonl", `{"input":"a","target":"Lima"}` + "\n\n" + `{"input":[{"role":"user","content":"q"}],"target":5}`, options{}, " 5\n", "Lima"},
		{"a.jsonl", `{"id":1,"input":"q","ideal":["a.b","c"]}`, options{}, "c", "axb"},
		{"a.json", `[{"question":"q","answer":"Lima"}]`, options{Match: "icontains"}, "It is lima.", "Quito"},
		{"a.txt", `{"vars":{"prompt":"q"},"assert":[{"type":"contains","value":"a"},{"type":"not-regex","value":"b+"}]}`, options{}, "a", "ab"},
		{"a.csv", "prompt,__expected1,__expected2\nq,\"contains-all: a, b\",not-icontains: C", options{}, "ba", "abc"},
		{"a.csv", "sep=;\rMy tests\rQuestion;Expected Output\r\"x,\ry,\rz\";1\r;\rq;a, b\r", options{}, "a, b", "a"},
		{"a.csv", "input,Target\n" + `q,"[""a"", ""b""]"`, options{Match: "not-contains"}, "c", "b"},
		{"a.csv", "input,expected\n" + `q,"[""a"", ""b""]"`, options{Match: "not-contains-any"}, "c", "b"},
		{"a.csv", "input,ideal\nq,[a]", options{}, "[a]", "a"},
		{"a.jsonl", `{"input":"q","target":"[1]"}`, options{}, "[1]", "1"},
		{"a.jsonl", `{"item":{"input":"q","assert":[{"type":"equals","value":"a","weight":2}]}}`, options{}, "a", "b"},
		{"a.csv", "answer, question\na, q", options{Match: "contains"}, "a", "b"},
		{"a.tsv", "prompt\trubric\nq\tis polite", options{FailIf: "answer == 'no'", Ignore: []string{"rubric"}}, "yes", "no"},
		{"a.csv", "input,target\n" + strings.Repeat("q,a\n", 30) + "q,b", options{Rows: "12-31"}, "b", "a"},
	} {
		f, err := readDataset(tc.name, tc.text, tc.options)
		if err != nil || !IsDataset(tc.name, []byte(tc.text)) {
			t.Errorf("%q: %v", tc.text, err)
			continue
		}
		last := len(f.Requests) - 1
		goodFails, _ := f.Fails(last, sample.Said{Text: tc.good})
		badFails, _ := f.Fails(last, sample.Said{Text: tc.bad})
		if goodFails || !badFails || f.Requests[last].Prompt != "q" {
			t.Errorf("%q: %+v, judged by %s", tc.text, f.Requests, f.Judge.CEL)
		}
	}
}

func TestDataset_KeepsTextsAndConversations(t *testing.T) {
	t.Parallel()
	const text = `"a \"b\" \\n \\ \n\t#: é 😀 \u00a0\u2028\u007f\u0007\udb40\udc01 ${x} 'c'"`
	f, err := readDataset("2026 My Set.jsonl", `{"input":`+text+`,"target":`+text+"}\n"+`{"system":"s","input":"q","target":"a"}`, options{})
	if err != nil {
		t.Fatal(err)
	}
	want := textOf([]byte(text))
	if fails, _ := f.Fails(0, sample.Said{Text: want}); fails || f.Requests[0].Prompt != want || f.Name != "my-set" {
		t.Errorf("%s: %q, judged by %s", f.Name, f.Requests[0].Prompt, f.Judge.CEL)
	}
	if body := f.Requests[1].Body; !strings.Contains(body, `[{"role":"system","content":"s"},{"role":"user","content":"q"}]`) {
		t.Error(body)
	}
	if IsDataset("a.yaml", []byte(Example)) || IsDataset("a.json", []byte(`{"name":"a","requests":[]}`)) {
		t.Error("a case file was taken for a dataset")
	}
}

func TestDataset_DropsNothingSilently(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{"input":"q"}`: "--fail-if",
		`{"input":"q","target":"a","choices":["a"]}`:                           "--ignore " + strconv.Quote("choices"),
		`{"input":"q","answer":"a","ground_truth":"b"}`:                        "--ignore",
		`{"input":"q","expected":["a","b"]}`:                                   "single nonempty string",
		`{"input":"q","ideal":["a",""]}`:                                       "single nonempty string",
		`{"input":"q","__expected":"llm-rubric: is polite"}`:                   `"llm-rubric"`,
		`{"input":"q","__expected":"is-json"}`:                                 `"is-json"`,
		`{"input":"q","__expected":"not-contains: {{name}}"}`:                  "template",
		`{"input":"q","assert":[{"type":"equals","value":"a","transform":1}]}`: "assert",
		`{"messages":[{"role":"assistant","content":"a"}],"target":"a"}`:       "assistant",
		`{"input":[{"role":"human","content":"q"}],"target":"a"}`:              "roles",
		`{"input":[{"role":"user"}],"target":"a"}`:                             "content",
		`{"question":"","target":"a"}`:                                         "is empty",
		`{"target":"a"}`:                                                       "no prompt",
		`{"input":"q",`:                                                        "valid JSON",
		`7`:                                                                    "valid JSON",
	} {
		_, err := readDataset("a.jsonl", `{"input":"q","target":"a"}`+"\n\n"+text, options{})
		if err == nil || !strings.HasPrefix(err.Error(), "a.jsonl: line 3: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	for text, want := range map[string]string{
		"a,b\n1,2": "line 1: the header", "input,target\nq,a,b": "line 2: ", "input,target\nq,a\n\"q,a": "line 3: ", "input,target": "no rows",
		"input,target\n" + strings.Repeat("q,a\n", 21): "--rows", strings.Repeat("a", MaxSize+1): "too large",
	} {
		if _, err := readDataset("a.csv", text, options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50q: %v, want %s", text, err, want)
		}
	}
}
