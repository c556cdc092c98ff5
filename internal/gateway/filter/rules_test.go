package filter

import (
	"slices"
	"strconv"
	"testing"

	"andon/correction"
	"andon/internal/gateway/blocked"
	"andon/internal/wire"
	"andon/internal/wire/toolcall"
)

func TestNew_ChecksTheThreshold(t *testing.T) {
	t.Parallel()
	for threshold, valid := range map[float64]bool{-0.1: false, 0: true, 1: true, 1.1: false} {
		if _, err := New([]Rule{{Classifier: new(asked), Threshold: threshold}}); (err == nil) != valid {
			t.Errorf("%v: got %v", threshold, err)
		}
	}
	w, rt := target(t, "/v1/chat/completions")
	g := guard(t, Rule{Classifier: new(asked), Threshold: 0.9})
	if _, hit, _ := g.Plain(t.Context(), w, rt, []byte(`{"a":"forbidden"}`)); findCause(hit) != Score {
		t.Errorf("a score at the threshold: got %+v", hit)
	}
}

func TestInput_IsRefusedWhileAFingerprintIsMissing(t *testing.T) {
	t.Parallel()
	w, rt := target(t, "/v1/chat/completions")
	g := guard(t, Rule{ID: "patterns", Set: literals(t, "forbidden")}, Rule{ID: "fingerprint", Prompt: new(blocked.Prompt)})
	for text, want := range map[string]Hit{
		"hello":     {ID: "fingerprint", Cause: Unreadable},
		"forbidden": {ID: "patterns", Cause: Pattern},
	} {
		_, hit, _ := g.Input(t.Context(), w, rt, []byte(`{"messages":[{"role":"user","content":"`+text+`"}]}`))
		if hit == nil || hit.ID != want.ID || hit.Cause != want.Cause {
			t.Errorf("%s: got %+v, want %+v", text, hit, want)
		}
	}
	if _, hit, _ := g.Plain(t.Context(), w, rt, []byte(`{}`)); hit != nil {
		t.Errorf("an answer: got %+v", hit)
	}
	if g.passed != nil {
		t.Error("messages that have passed would be left out of the comparison")
	}
}

func TestGuard_DeniesToolsExceptThoseThatAreKept(t *testing.T) {
	t.Parallel()
	const function, search = correction.FunctionTools, correction.WebSearch
	const allowed, undecided, denied = "allowed", "undecided", "denied"
	keep := func(names ...string) Rule { return Rule{Tools: wire.AllTools, Keep: names} }
	call := func(tool correction.Features, kind string) wire.Piece {
		return wire.Piece{Kind: wire.PieceTool, Tool: tool, Text: []byte(kind)}
	}
	named := func(name string) wire.Piece {
		return wire.Piece{Kind: wire.PieceToolName, Tool: function, Text: []byte(name)}
	}
	for name, tc := range map[string]struct {
		rules []Rule
		piece wire.Piece
		soFar []byte
		want  string
	}{
		"a kept tool of the provider": {[]Rule{keep("web_search")}, call(search, "web_search_call"), nil, allowed},
		"another of its tools":        {[]Rule{keep("web_search")}, call(correction.MCP, "web_search"), nil, denied},
		"a tool of any kind":          {[]Rule{keep("web_search")}, call(wire.ToolKinds, "web_search"), nil, denied},
		"a kept type without a kind":  {[]Rule{keep("draw")}, call(correction.Tools, "draw"), nil, allowed},
		"another type without a kind": {[]Rule{keep("draw")}, call(correction.Tools, "paint"), nil, denied},
		"a function, before its name": {[]Rule{keep("read")}, call(function, "function"), nil, allowed},
		"when nothing is kept":        {[]Rule{keep()}, call(function, "function"), nil, denied},
		"a kept function":             {[]Rule{keep("read")}, named("read"), nil, allowed},
		"a whole name that is less":   {[]Rule{keep("read")}, named("re"), nil, denied},
		"the beginning of a kept one": {[]Rule{keep("read"), keep("re")}, named("re"), []byte("re"), undecided},
		"the beginning of a denied":   {[]Rule{{ToolNames: []string{"read", "write"}}}, named("re"), []byte("re"), undecided},
		"an empty name so far":        {[]Rule{{ToolNames: []string{"read"}}}, named(""), []byte{}, allowed},
		"a name that goes on":         {[]Rule{{ToolNames: []string{"read"}}}, named("er"), []byte("reader"), allowed},
		"a dated type":                {[]Rule{{ToolNames: []string{"bash_20250124"}}}, named("bash"), nil, denied},
		"whose name is kept":          {[]Rule{{ToolNames: []string{"bash_20250124"}, Keep: []string{"bash"}}}, named("bash"), nil, allowed},
	} {
		got := allowed
		if rule, partly := guard(t, tc.rules...).denied(&tc.piece, tc.soFar); rule >= 0 {
			got = denied
		} else if partly {
			got = undecided
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}

	g := guard(t, Rule{Tools: function}, Rule{Tools: search, Keep: []string{"other"}}, keep("re"), keep("read"))
	if rule := g.unkept(function, []byte("re")); rule != 3 {
		t.Errorf("a name that has ended early is denied by rule %d, want 3", rule)
	}
	for name, want := range map[string]correction.Features{"web_search_20250305": search, "computer_use_preview": correction.ComputerUse, "read": 0} {
		if got := KindOf(name); got != want {
			t.Errorf("the kind of %s: got %v, want %v", name, got, want)
		}
	}
}

func TestCalls_TooManyMayBeAnyTool(t *testing.T) {
	t.Parallel()
	denying := guard(t, Rule{ToolNames: []string{"search"}})
	calls := new(Calls)
	for i := range mostCalls + 1 {
		if denying.Denies(calls) {
			t.Fatalf("denied after %d calls", i)
		}
		calls = calls.With([]wire.Piece{{Kind: wire.PieceToolName, Text: []byte(strconv.Itoa(i))}})
	}
	if !denying.Denies(calls) || calls.With(nameTool("more")) != calls {
		t.Errorf("too many calls: got %+v", calls)
	}
	if guard(t, Rule{Set: literals(t, "forbidden")}).Denies(calls) {
		t.Error("a guard without rules about tools denies them")
	}
}

func TestHit_Decidable(t *testing.T) {
	t.Parallel()
	for hit, want := range map[*Hit]bool{
		{Cause: Pattern, buffered: true}: true,
		{Cause: TooMuch}:                 true,
		{Cause: TooMuch, buffered: true}: false,
		{Cause: Unreadable}:              false,
	} {
		if got := hit.Decidable(); got != want {
			t.Errorf("%+v: got %t", hit, got)
		}
	}
}

func TestExcept_AllowsOneCallUnderOneRule(t *testing.T) {
	t.Parallel()
	g := guard(t, Rule{ID: "c-1", Set: literals(t, "forbidden"), BufferCalls: true})
	call := toolcall.Call{ID: "call-1", Name: "run", Arguments: []byte(`{"a":"forbidden"}`)}
	for name, tc := range map[string]struct {
		change func(allowed *Hit)
		passes bool
	}{
		"that call":       {func(*Hit) {}, true},
		"another rule":    {func(h *Hit) { h.ID = "c-2" }, false},
		"another call":    {func(h *Hit) { h.Call.ID = "call-2" }, false},
		"other arguments": {func(h *Hit) { h.Call.Arguments = []byte(`{"b":"forbidden"}`) }, false},
		"only the text":   {func(h *Hit) { h.Call = nil }, false},
	} {
		hit := &Hit{ID: "c-1", Call: new(call)}
		tc.change(hit)
		var allowed Allowed
		allowed.Add(hit)
		rest := g.Except(allowed)
		if passes := rest.matchCall(&call) == nil; passes != tc.passes || (rest.sets == nil) != allowed.Text {
			t.Errorf("%s: the call passes: %t; patterns for text: %v", name, passes, rest.sets)
		}
	}
	if g.Except(Allowed{}) != g || guard(t, Rule{Set: literals(t, "forbidden")}).Except(Allowed{Text: true}) != nil {
		t.Error("a guard must stay if nothing is allowed, and go if everything is")
	}
}

func TestStream_SkipsOnlyThePartsThatARuleNames(t *testing.T) {
	t.Parallel()
	calls := []wire.PieceKind{wire.PieceToolArguments, wire.PieceToolName}
	for name, tc := range map[string]struct {
		rule   Rule
		inputs bool
		want   []wire.PieceKind
	}{
		"nothing":                   {Rule{Action: Hold}, false, nil},
		"text":                      {Rule{SkipText: true}, false, []wire.PieceKind{wire.PieceText}},
		"reasoning":                 {Rule{SkipReasoning: true}, false, []wire.PieceKind{wire.PieceReasoning}},
		"calls":                     {Rule{SkipCalls: true}, false, calls},
		"in a request":              {Rule{SkipText: true, SkipCalls: true}, true, nil},
		"buffered calls":            {Rule{BufferCalls: true}, false, nil},
		"that wait for a person":    {Rule{BufferCalls: true, Action: Hold}, false, calls},
		"of which some parts count": {Rule{BufferCalls: true, Arguments: []string{"sql"}}, false, calls},
	} {
		s := Stream{g: &Guard{rules: []Rule{tc.rule}}, inputs: tc.inputs}
		var got []wire.PieceKind
		for _, kind := range []wire.PieceKind{wire.PieceText, wire.PieceReasoning, wire.PieceToolArguments, wire.PieceToolName} {
			if s.skipsPiece(0, kind) {
				got = append(got, kind)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: skips %v, want %v", name, got, tc.want)
		}
	}
}

func TestCompile_ChoosesTheDetector(t *testing.T) {
	t.Parallel()
	classifier := new(asked)
	declared := map[string]Scorer{"toxicity": classifier, "secrets": classifier}
	type result struct{ patterns, classifier, failed bool }
	for name, tc := range map[string]struct {
		filter      correction.Filter
		classifiers map[string]Scorer
		want        result
	}{
		"patterns":              {correction.Filter{Detector: correction.DetectorPatterns, Patterns: []string{"a"}}, declared, result{patterns: true}},
		"a built-in detector":   {correction.Filter{Detector: "secrets"}, nil, result{patterns: true}},
		"one that is replaced":  {correction.Filter{Detector: "secrets"}, declared, result{classifier: true}},
		"a classifier":          {correction.Filter{Detector: "toxicity"}, declared, result{classifier: true}},
		"an unknown classifier": {correction.Filter{Detector: "toxicity"}, nil, result{failed: true}},
	} {
		r, err := Compile("c-1", &tc.filter, tc.classifiers)
		if got := (result{r.Set != nil, r.Classifier != nil, err != nil}); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

func TestSays_LeavesOutEmptyAndRepeatedTexts(t *testing.T) {
	t.Parallel()
	for _, p := range []wire.Piece{{Kind: wire.PieceText}, {Kind: wire.PieceText, Text: []byte("a"), Spelled: true}} {
		if says(&p) {
			t.Errorf("%+v counts as a text", p)
		}
	}
}
