package footprint

import (
	"strings"
	"testing"
)

func TestEstimate(t *testing.T) {
	t.Parallel()
	list := func(value string, commas int) string { return "[" + strings.Repeat(value+",", commas) + value + "]" }
	for name, tc := range map[string]struct {
		data   string
		values int
	}{
		"few values":             {list(`"a"`, fewValues), 0},
		"one value more":         {list(`"a"`, fewValues+1), fewValues + 1},
		"objects":                {list(`{}`, fewValues), 2*fewValues + 1},
		"nested objects":         {strings.Repeat(`{"a":`, 2*fewValues), 2 * fewValues},
		"numbers in a list":      {list(` -12`, 2*fewValues), 0},
		"numbers in an object":   {list(`"a":1`, 2*fewValues), 2 * fewValues},
		"commas in a text":       {`"` + strings.Repeat(`{\",`, 2*fewValues) + `"`, 0},
		"texts with a backslash": {list(`"\\"`, 2*fewValues), 2 * fewValues},
		"a text without an end":  {`"` + strings.Repeat(`,\"`, 2*fewValues), 0},
	} {
		if got := Estimate([]byte(tc.data), 10); got != 10*tc.values {
			t.Errorf("%s: got %d bytes, want %d", name, got, 10*tc.values)
		}
	}
}

func TestLists_MeasuresTheCapacityOfEveryList(t *testing.T) {
	t.Parallel()
	type inner struct {
		flag  bool
		pairs [][2]int64
	}
	type outer struct {
		text    []byte
		numbers []int32
		inner
	}
	value := outer{text: make([]byte, 1000), numbers: make([]int32, 1, 10), flag: true, pairs: make([][2]int64, 3)}
	if got := FindLists[outer]().Measure(&value); got != 10*4+3*16 {
		t.Errorf("got %d bytes, want 88", got)
	}
}
