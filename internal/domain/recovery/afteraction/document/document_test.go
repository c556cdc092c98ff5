package document_test

import (
	"reflect"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction/document"
)

const hostile = "<script>x</script>\n# [a](javascript:b) ![c](https://example.com/d) `e` *f*\x1b[2J\u202e &lt;"

// fill sets every text of a value, and gives every list one element.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(hostile)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field)
			}
		}
	}
}

func TestDocument_NoTextIsMarkup(t *testing.T) {
	var v api.AfterAction
	fill(reflect.ValueOf(&v).Elem())
	v.Plan.YAML = "a: \"```<script>\"\n" // Andon writes it, from plain names
	page, err := document.NewExport(&v).HTML()
	if err != nil {
		t.Fatal(err)
	}
	markdown, code, _ := strings.Cut(string(document.NewExport(&v).Markdown()), "````yaml\n")
	_, rest, closed := strings.Cut(code, "\n````\n")
	if markdown += rest; !closed || strings.Count(markdown, `\<script\>`) < 20 {
		t.Fatal(markdown)
	}
	for _, markup := range []string{"<script>", "\n# [", "[a](", "https://", " `e`", "*f*", " &lt;", "\x1b", "\u202e"} {
		if strings.Contains(markdown, markup) {
			t.Errorf("Markdown has %q", markup)
		}
	}
	for _, markup := range []string{"<script", " &lt;<", "\x1b", "\u202e"} {
		if strings.Contains(string(page), markup) {
			t.Errorf("HTML has %q", markup)
		}
	}
}

func TestDocument_ALineStartsNoList(t *testing.T) {
	for text, want := range map[string]string{"- a": `\- a`, "12. a": `12\. a`, "1) a": `1\) a`, "c-1 ended.": "c-1 ended.", "see www.example.com": `see www\.example.com`} {
		var v api.AfterAction
		v.Summary = []api.Sentence{{Text: text}}
		if got := string(document.NewExport(&v).Markdown()); !strings.Contains(got, "\n- "+want+"\n") {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func TestDocument_ADisclosureHasASubjectOfItsOwn(t *testing.T) {
	for _, decision := range []string{"public", "limited"} {
		v := api.AfterAction{Disclosure: &api.Disclosure{Decision: decision, Text: "A key was blocked."}}
		v.ID, v.Title = "i-1", "acme leaked a key"
		if got := document.Publish(&v); !strings.Contains(got, "--subject") || strings.Count(got, "was blocked") != 1 || strings.Contains(got, "acme") {
			t.Error(got)
		}
	}
}

func TestDocument_Diff(t *testing.T) {
	if got := string(document.Diff(&api.PlanPatch{File: "f.yaml", YAML: "a\nb\n"})); got != "--- /dev/null\n+++ b/f.yaml\n@@ -0,0 +1,2 @@\n+a\n+b\n" {
		t.Error(got)
	}
}

func TestDocument_AnAnswerIsToldFromTheProposal(t *testing.T) {
	var v api.AfterAction
	v.Plan.Says, v.Findings.Plan = "Add a file.", "nothing changes"
	var lines []api.Sentence
	for _, section := range document.Sections(&v) {
		if section.Name == "plan" {
			lines = section.Lines
		}
	}
	if len(lines) != 2 || !strings.HasPrefix(lines[0].Text, "Andon") || !strings.Contains(lines[1].Text, "operator") {
		t.Error(lines)
	}
}

func TestDocument_HidesOnlyWholeUserIDs(t *testing.T) {
	var v api.AfterAction
	v.Summary = []api.Sentence{{Text: "c-1 blocked 1, eve and eve@example.com, whatever eve-2 did."}}
	export := document.NewExport(&v)
	export.HideUsers([]string{"eve@example.com", "eve", "1"})
	want := strings.ReplaceAll("c-1 blocked X, X and X, whatever eve-2 did.", "X", document.HiddenUser)
	if got := string(export.Markdown()); !strings.Contains(got, want) {
		t.Error(got)
	}
}

func TestDocument_MentionsAPlanOnlyIfThereIsOne(t *testing.T) {
	for filled, hasPlan := range map[string]bool{"ledger": true, "no": false} {
		var v api.AfterAction
		v.Items = []api.AfterActionItem{{Name: "threat", Filled: filled}}
		v.Drafted = []api.DraftedCause{{Cause: "no_trigger"}, {Cause: "no_playbook"}, {Cause: "unread"}}
		v.Plan.Says = "This is about the plan."
		var short strings.Builder
		for _, section := range document.Sections(&v) {
			for _, line := range section.Lines {
				if !section.Detail {
					short.WriteString(line.Text)
				}
			}
		}
		for word, want := range map[string]bool{"plan": hasPlan, "trigger": hasPlan, "playbook": hasPlan, "not read in time": true} {
			if strings.Contains(short.String(), word) != want {
				t.Errorf("with a plan: %t, want %q: %t, in %s", hasPlan, word, want, &short)
			}
		}
	}
}

func TestDocument_OnlyAnExportShowsTheDefaultLabel(t *testing.T) {
	for label, isShown := range map[incident.TLP]bool{incident.DefaultTLP: false, "RED": true} {
		v := api.AfterAction{TLP: label}
		if got := document.Head(&v)[0]; strings.Contains(got, "TLP") != isShown {
			t.Errorf("%s: the screen shows %q", label, got)
		}
		if got := document.NewExport(&v).Head[0]; !strings.Contains(got, "TLP:"+string(label)) {
			t.Errorf("%s: the export shows %q", label, got)
		}
	}
}
