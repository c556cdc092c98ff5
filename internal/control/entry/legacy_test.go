package entry

import (
	"slices"
	"testing"

	"andon/api"
)

func readBody[T any](t *testing.T, body string) T {
	t.Helper()
	b, err := api.Read[T]([]byte(body))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestChangedBody_FactsOfEveryRelease(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		body, reason          string
		shortened, unratified bool
	}{
		{`{"id":"c-1","reason":"why"}`, "why", false, false},
		{`{"id":"c-1","reason":"why","shortened":true}`, "why", true, false},
		{`{"id":"c-1","reason":"to an earlier end: why"}`, "why", true, false},
		{`{"id":"c-1","reason":"any words","unratified":true}`, "any words", false, true},
		{`{"id":"c-1","reason":"not ratified in time: 0 of 1"}`, "not ratified in time: 0 of 1", false, true},
	} {
		b := readBody[ChangedBody](t, tc.body)
		if reason, shortened := b.Shortening(); reason != tc.reason || shortened != tc.shortened || b.IsUnratified() != tc.unratified {
			t.Errorf("%s: reason %q, shortened %t, unratified %t", tc.body, reason, shortened, b.IsUnratified())
		}
	}
}

func TestBreakGlassBody_SubjectsOfEveryRelease(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		`{"do":"lift","subject":"c-1","says":"any words","subjects":["c-1","c-2"]}`,
		`{"do":"lift","subject":"c-1","says":"lift c-1 (stop of a) and c-2 (stop of b)"}`,
	} {
		b := readBody[BreakGlassBody](t, body)
		if got := b.Asked().Subjects; !slices.Equal(got, []string{"c-1", "c-2"}) {
			t.Errorf("%s: subjects %q", body, got)
		}
	}
}
