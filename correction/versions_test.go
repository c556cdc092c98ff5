package correction

import (
	"strings"
	"testing"
)

func TestDates_AllWaysToWriteOne(t *testing.T) {
	t.Parallel()
	const (
		wholeDay = "2026-10-01 20261001 261001 10-01 1001"
		month    = "2026-10 202610 2610 10-2026"
	)
	for date, want := range map[string]string{
		"2026-10-01": wholeDay,
		"261001":     wholeDay,
		"201001":     "2020-10-01 20201001 201001 10-01 1001",
		"2026-10":    month,
		"202610":     month,
		"2610":       month,
		"10-2026":    month,
		"10-01":      "10-01 1001",
		"001":        "001",
	} {
		checkEqual(t, date, strings.Join(dates(date), " "), want)
	}
}

func TestKnownVersions_Means(t *testing.T) {
	t.Parallel()
	known := KnownVersions{Current: []string{"big-2026-11-01"}, All: []string{"big-2026-11-01", "big-2025-11-01", "big-0301", "big-old"}}
	for version, want := range map[string]string{
		"":             "",
		"big-old":      "big-old",
		"big-latest":   "big-2026-11-01 (current)",
		"big@20251101": "big-2025-11-01",
		"big-1101":     "big-2026-11-01 (current), big-2025-11-01",
		"big-20260301": "big-0301",
		"big-0401":     "big-0401",
		"best-0401":    "big-0401, best-0401",
		"0401":         "0401",
		"big-new":      "big-new",
	} {
		var got []string
		for _, m := range known.Means(ModelName{Model: "big", Version: version}) {
			if m.Current {
				m.Version += " (current)"
			}
			got = append(got, m.Version)
		}
		checkEqual(t, version, strings.Join(got, ", "), want)
	}
	tuned := ModelName{Model: "big", Version: "ft:big:x-latest", Tuned: true}
	checkEqual(t, "a fine-tune", known.Means(tuned), []ModelName{tuned})
	checkEqual(t, "the model's own name", OwnVersion("big", "big@0401"), "big@0401")
}

func TestFindModel(t *testing.T) {
	t.Parallel()
	listed := func(name string) (bool, bool) { return name == "big" || name == "big-med", name == "big-med" }
	for name, want := range map[string]ModelName{
		"openai/big":        {Model: "big"},
		"big@1001":          {Model: "big", Version: "big@1001"},
		"ft:big:acme:x":     {Model: "big", Version: "ft:big:acme:x", Tuned: true},
		"ft:big-1001:acme:": {Model: "big", Version: "ft:big-1001:acme:", Tuned: true},
		"ft:small:acme:x":   {},
		"big-med-1001":      {},
		"big_1001":          {},
	} {
		got, ok := FindModel(name, listed)
		checkEqual(t, name, got, want)
		checkEqual(t, name+", found", ok, want.Model != "")
	}
}

func TestFormerly_AnyDigitsWereAVersion(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"big-4-5":           true,
		"big@4-5":           true,
		"big-1234567890":    true,
		"ft:big-4-5:acme:x": true,
		"big-12345678901":   false,
		"big-45":            false,
		"big_4-5":           false,
		"big--45":           false,
		"big-45-":           false,
		"big-4-x":           false,
		"big-1001":          false,
		"-4-5":              false,
	} {
		checkEqual(t, name, formerly(name, "big"), want)
	}
	scope := Scope{Versions: []string{"big-4-5", "big-4-5", "big-1001"}}
	checkEqual(t, "the models of a scope", scope.withFormer([]string{"big"}), []string{"big", "big-4-5"})
}

func TestNameModels_ExceptionsAndFallbacks(t *testing.T) {
	t.Parallel()
	find := func(name string) []ModelName {
		return map[string][]ModelName{
			"best":      {{Model: "big"}},
			"none":      {{Model: "big"}},
			"old":       {{Model: "big", Version: "big-1"}},
			"older":     {{Model: "big", Version: "big-1"}},
			"either":    {{Model: "big", Version: "big-1"}, {Model: "big", Version: "big-2"}},
			"best-0401": {{Model: "big", Version: "big-0401"}, {Model: "big", Version: "best-0401"}},
			"big":       {{Model: "big"}},
			"pinned":    {{Model: "pinned", Version: "pinned-1"}},
		}[name]
	}
	for fields, want := range map[string]string{
		onAll + `,"fallback":"best"`:                   onAll + `,"fallback":"big"`,
		onAll + `,"fallback":"none"`:                   onAll + `,"fallback":"none"`,
		onAll + `,"fallback":"old"`:                    onAll + `,"fallback":"old"`,
		onAll + `,"fallback":"gone"`:                   onAll + `,"fallback":"gone"`,
		onAll + exceptFor + `{"models":["either"]}`:    onAll + exceptFor + `{"models":["either"]}`,
		onAll + exceptFor + `{"models":["best-0401"]}`: onAll + exceptFor + `{"models":["big"],"versions":["big-0401","best-0401"]}`,
		`{"models":["big","old"]}`:                     onBig,
		`{"models":["old","older"]}`:                   `{"models":["big"],"versions":["big-1"]}`,
		`{"models":["pinned"]}`:                        `{"models":["pinned"],"versions":["pinned-1"]}`,
	} {
		c := parseFields(t, stopOn+fields)
		c.NameModels(find, noAliases)
		checkEqual(t, fields, c, parseFields(t, stopOn+want))
	}
}

func TestFormerName_AtVersion(t *testing.T) {
	t.Parallel()
	var none *FormerName
	checkEqual(t, "none", none.AtVersion("big-1"), none)
	checkEqual(t, "a name", (&FormerName{"v3", "v3-2", "v3-latest"}).AtVersion("big-1"), &FormerName{Model: "v3", Version: "big-1"})
}
