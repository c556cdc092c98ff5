package plan

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"testing/fstest"
)

// renamedPlan uses every renamed field.
const renamedPlan = `andon: 1
org: acme
owner: ops
review_by: 2027-06-01
staged_restoration: required
teams: [{name: ops, members: [oncall-1]}]
surfaces: [{name: api, route: gateway, gateways: [gw-1], owner: ops}]
models: [{name: m, surfaces: [api], owner: ops}]
contacts: [{name: desk, channels: [{kind: email, address: desk@globex.example}]}]
dependants: [{name: globex, orgs: [globex], models: [m], criticality: high, contacts: [desk], fallback_first: true}]
triggers: [{name: t, signal: filter.matched, count: 1, window: 1h, playbook: p, containment: true}]
playbooks:
  - name: p
    owner: ops
    containment:
      for: 1h
      corrections: [{kind: stop, params: {level: L1}, scope: {models: [m]}, reason: test}]
`

var toOlderNames = strings.NewReplacer("containment", "stop_gap", "staged_restoration", "way_back", "fallback_first", "hold_down")

// loadTexts loads a plan from the files a.yaml, b.yaml and so on.
func loadTexts(texts ...string) (*Plan, error) {
	folder := fstest.MapFS{}
	for i, text := range texts {
		folder[string(rune('a'+i))+".yaml"] = &fstest.MapFile{Data: []byte(text)}
	}
	return Load(folder)
}

// expectOneFault checks that a plan has one fault, on a line of a file, whose message includes want.
func expectOneFault(t *testing.T, file string, line int, want string, texts ...string) {
	t.Helper()
	_, err := loadTexts(texts...)
	got, _ := errors.AsType[Faults](err)
	if len(got) != 1 || got[0].File != file || got[0].Line != line || !strings.Contains(got.Error(), want) {
		t.Errorf("got %v; want one fault at %s:%d with %q", err, file, line, want)
	}
}

func TestSpelling_SameStoredPlan(t *testing.T) {
	var stored [2][]byte
	for i, text := range []string{renamedPlan, toOlderNames.Replace(renamedPlan)} {
		p, err := loadTexts(text)
		if err != nil {
			t.Fatal(err)
		}
		if stored[i], err = p.Canonical(); err != nil {
			t.Fatal(err)
		}
		if err := valid(t, compiled(t), []byte(text)); err != nil {
			t.Errorf("the schema refuses the plan: %v", err)
		}
	}
	if !bytes.Equal(stored[0], stored[1]) {
		t.Errorf("the stored plans differ:\n%s\n%s", stored[0], stored[1])
	}
	for _, want := range []string{`"way_back":"required"`, `"hold_down":true`, `"stop_gap":true`, `"stop_gap":{`} {
		if !bytes.Contains(stored[0], []byte(want)) {
			t.Errorf("the stored plan lacks %s: %s", want, stored[0])
		}
	}
}

func TestSpelling_BothNames(t *testing.T) {
	for line, edit := range map[int][2]string{
		5:  {"staged_restoration:", "way_back: required\n"},
		10: {"fallback_first:", "hold_down: false, "},
		11: {"containment: true", "stop_gap: true, "},
		15: {"containment:\n", "stop_gap: {for: 1h, corrections: []}\n    "},
	} {
		text := strings.Replace(renamedPlan, edit[0], edit[1]+edit[0], 1)
		expectOneFault(t, "a.yaml", line, "is the older name of", text)
		if valid(t, compiled(t), []byte(text)) == nil {
			t.Errorf("the schema accepts both names in line %d", line)
		}
	}
	expectOneFault(t, "b.yaml", 1, "also set at a.yaml:5:", renamedPlan, "way_back: optional\n")
}

func TestSpelling_FaultsUseTheWrittenName(t *testing.T) {
	for _, value := range []string{"1s", "soon"} {
		text := strings.Replace(renamedPlan, "for: 1h", "for: "+value, 1)
		expectOneFault(t, "a.yaml", 16, "playbooks[0].containment.for", text)
		expectOneFault(t, "a.yaml", 16, "playbooks[0].stop_gap.for", toOlderNames.Replace(text))
	}
	expectOneFault(t, "a.yaml", 10, `"fallback_first"?`, strings.Replace(renamedPlan, "fallback_first", "hold_dwon", 1))
}

func TestSpelling_PlaybookFile(t *testing.T) {
	for _, name := range []string{"containment", "stop_gap"} {
		p, err := LoadPlaybook("p.yaml", []byte("name: p\n"+name+": {for: 1h}\n"))
		if err != nil || p.StopGap == nil {
			t.Errorf("%s: got %+v, %v; want a playbook with a containment", name, p, err)
		}
	}
}
