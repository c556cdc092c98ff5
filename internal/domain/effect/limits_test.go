package effect

import "testing"

func TestDescribeLimits(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]Limits{
		"":              {},
		toSmall:         {Fallback: "small"},
		except + onAcme: {Exceptions: "org acme"},
		forHalf:         {CurrentScope: "model big, 50% of callers"},
		inShadow:        {Mode: "Shadow mode, which only counts requests"},
	} {
		checkEqual(t, fields, DescribeLimits(parsed(t, "c-1", stop+onBig+fields)), want)
	}
}
