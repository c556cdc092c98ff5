package stage

import (
	"slices"
	"strconv"
	"testing"

	"andon/internal/lib/golden"
)

func TestCompile_AcceptsAndListsWhatIsRead(t *testing.T) {
	for text, want := range map[string][]string{
		"signals.abuse == 0 && eval.faces":    {"signals['abuse']", "eval['faces']"},
		"signals['Report/a!~'] == 0":          {"signals['Report/a!~']"},
		"before.error_rate < 0.5":             {BeforeErrorRate},
		"under(finds, served, 0.000000001)":   {Finds, Served},
		"errors > 1 || errors < 0":            {Errors},
		"error_rate + 2.0 > before.p95_ms":    {ErrorRate, BeforeP95},
		"error_rate == 1.0 && 1 > error_rate": {ErrorRate, ErrorRate},
	} {
		gate, err := Compile(text, Pass)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if !slices.Equal(gate.Reads(), want) {
			t.Errorf("%s reads %q, want %q", text, gate.Reads(), want)
		}
	}
}

func TestCompile_ExplainsRefusals(t *testing.T) {
	for _, text := range []string{
		"finds >",
		"finds == 'none'",
		"served",
		"temperature > 1",
		"fnds == 0",
		"signals == 0",
		"eval",
		"finds['x'] == 0",
		"signals[''] == 0",
		"signals[1] == 0",
		"signals.a['b'] == 0",
		"signals.a.b == 0",
		"before.p99_ms > 1.0",
		"signals['a b'] == 0",
		"signals['é'] == 0",
		`signals["a'b"] == 0`,
		"eval['Faces!']",
		"has(signals.a)",
		"'a' in signals",
		"finds.int() == 0",
		"size(signals) == 0",
		"under(finds, served)",
		"under(finds, served, 0.0)",
		"under(finds, served, 1.0)",
		"under(finds, served, error_rate)",
		"under(fnds, served, 0.5)",
		"error_rate <= 1",
		"1 < error_rate",
	} {
		_, err := Compile(text, Pass)
		if err == nil {
			t.Errorf("%s is accepted", text)
			continue
		}
		golden.Record(t, text, err.Error())
	}
}

func TestEvaluate_ReadsOneTerm(t *testing.T) {
	const silent = "gw-2 is silent"
	facts := Facts{
		Served:              {Value: int64(100)},
		Errors:              {Value: int64(60)},
		Finds:               {Least: 5, Why: silent},
		Cut:                 {Why: silent},
		Probes:              {Value: false, Why: "a probe failed"},
		P95:                 {Value: 1234.4},
		ErrorRate:           {Value: 0.12345},
		Key(Signals, "a.b"): {Least: 2, Why: silent},
	}
	for _, tc := range []struct {
		role Role
		want Reading
	}{
		{Pass, Reading{"under(errors, served, 0.9)", "errors = 60, served = 100", 160, Yes, ""}},
		{Pass, Reading{"under(errors, served, 0.5)", "errors = 60, served = 100", 160, No, ""}},
		{Pass, Reading{"probes", "probes = false", 0, No, "a probe failed"}},
		{Pass, Reading{"refused == 0", "refused = unknown", 160, Unknown, "refused has no data"}},
		{Pass, Reading{"finds < cut", "finds = at least 5, cut = unknown", 160, Unknown, silent}},
		{Pass, Reading{"p95_ms > error_rate", "p95_ms = 1234, error_rate = 0.123", 160, Yes, ""}},
		{Pass, Reading{"error_rate / 0.0 > 1.0", "error_rate = 0.123", 160, Unknown, "the gate expression divides by zero"}},
		{Breach, Reading{"finds > 4", "finds = at least 5", 160, Yes, ""}},
		{Breach, Reading{"signals['a.b'] >= 2", "signals['a.b'] = at least 2", 0, Yes, ""}},
		{Breach, Reading{"cut >= 0", "cut = unknown", 160, Unknown, silent}},
		{Breach, Reading{"errors > 60", "errors = 60", 160, No, ""}},
		// A lower bound proves nothing if the other side can grow too, or if the count is subtracted.
		{Breach, Reading{"finds > signals['a.b']", "finds = at least 5, signals['a.b'] = at least 2", 160, Unknown, silent}},
		{Breach, Reading{"10 - finds > 1", "finds = at least 5", 160, Unknown, silent}},
	} {
		gate, err := Compile(tc.want.Text, tc.role)
		if err != nil {
			t.Fatal(err)
		}
		if got := gate.Evaluate(facts, 160); !slices.Equal(got, []Reading{tc.want}) {
			t.Errorf("got  %+v\nwant %+v", got, tc.want)
		}
	}
}

func TestReading_StringPrefersTheReason(t *testing.T) {
	for want, reading := range map[string]Reading{
		"true":                            {Text: "true"},
		"probes succeed (measured: no)":   {Text: "probes", Is: "probes = false"},
		"probes succeed (a probe failed)": {Text: "probes", Is: "probes = false", Why: "a probe failed"},
	} {
		if got := reading.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestKeys_ListsEachKeyOfOneMapOnce(t *testing.T) {
	names := []string{Signals, Key(Signals, "a"), Key(Eval, "b"), Key(Signals, "a"), Finds}
	if got := Keys(Signals, names); !slices.Equal(got, []string{"a"}) {
		t.Errorf("got %q", got)
	}
}

func TestUnder_IsUnknownForAnImpossibleRate(t *testing.T) {
	for _, rate := range []float64{-1, 0, 1, 2} {
		t.Run(strconv.FormatFloat(rate, 'g', -1, 64), func(t *testing.T) {
			if got := Under(0, 1000, rate); got != Unknown {
				t.Errorf("got %s", got)
			}
			if got := Enough(0, rate); got != 0 {
				t.Errorf("%d requests are said to be enough", got)
			}
		})
	}
}
