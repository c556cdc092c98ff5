package record

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

// knownPrompts says that the requests with some IDs had the prompt.
type knownPrompts struct {
	ids          []string
	missingUntil time.Time
}

func (k knownPrompts) Has(_ time.Time, findID func() string) bool {
	return slices.Contains(k.ids, findID())
}

func (k knownPrompts) ExplainMissing(end time.Time) string {
	if end.After(k.missingUntil) {
		return ""
	}
	return "has skipped prompts"
}

// appliedAt is when the corrections of these tests begin.
var appliedAt = noon.Add(-2 * time.Minute)

// newAttack returns a served request of a user, some time after appliedAt.
func newAttack(user string, after time.Duration) Call {
	request := correction.Request{Model: "m", Org: "acme", Key: "k-1", Users: []string{user}, Generates: true}
	return Call{Status: 200, Name: "m", Request: request, At: appliedAt.Add(after)}
}

func refuseCall(c Call) Call {
	c.Outcome = Refused
	c.Status = 403
	c.Corrections = []string{"c-1"}
	return c
}

// countAttacks records some attacks after one ordinary request, and counts them as a prompt's requests.
func countAttacks(t *testing.T, q order.MatchingAsk, missingUntil time.Time, attacks ...Call) *order.Matching {
	t.Helper()
	r := New(Config{Boot: "r-1-", Now: fixed}, names)
	calls := append([]Call{newAttack("innocent", -time.Minute)}, attacks...)
	sent := knownPrompts{missingUntil: missingUntil}
	for i := range calls {
		calls[i].ID = "r-1-" + strconv.Itoa(i+1)
		if i > 0 {
			sent.ids = append(sent.ids, calls[i].ID)
		}
	}
	fill(r, calls)
	q.Subjects = []order.RequestSubject{{Prompt: &order.MatchedPrompt{}}}
	q.Recent = noon.Add(-5 * time.Minute)
	counts, err := r.CountMatching(&q, MatchingContext{Now: correction.At(noon), FindSent: func(*order.MatchedPrompt) SentPrompts { return sent }})
	if err != nil {
		t.Fatal(err)
	}
	return counts
}

func TestCountMatching_JudgesEachKindOfCorrection(t *testing.T) {
	t.Parallel()
	const (
		block        = `"kind":"access","params":{"mode":"block"},"scope":{"users":["a"]}`
		limit        = `"kind":"rate","params":{"metric":"requests","limit":100,"window":"1m"},"scope":{"all":true}`
		unusedTool   = `"kind":"capability","params":{"disable":["web_search"]},"scope":{"all":true}`
		promptFilter = `"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["x"],"action":"block"}},"scope":{"all":true}`
		outputFilter = `"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["x"],"action":"block"}},"scope":{"all":true}`
		exempting    = `"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"except":{"keys":["k-1"]}`
	)
	before := newAttack("a", -time.Second)
	after := newAttack("a", time.Minute)
	type counts struct{ served, restricted, remaining int64 }
	for name, tc := range map[string]struct {
		correction string
		calls      []Call
		edit       func(*order.Restriction)
		want       counts
	}{
		"a block needs no wait":             {block, []Call{before}, nil, counts{1, 0, 0}},
		"a block misses a new account":      {block, []Call{refuseCall(after), newAttack("b", time.Minute)}, nil, counts{1, 1, 1}},
		"a block that has not acted":        {block, []Call{after}, nil, counts{1, 0, 0}},
		"a limit restricts its whole scope": {limit, []Call{before, after}, nil, counts{1, 1, 0}},
		"so does an output filter":          {outputFilter, []Call{after}, nil, counts{0, 1, 0}},
		"a tool that is never offered":      {unusedTool, []Call{before, after}, nil, counts{2, 0, 2}},
		"a prompt filter that matches":      {promptFilter, []Call{before, refuseCall(after)}, nil, counts{1, 1, 0}},
		"a prompt filter that misses":       {promptFilter, []Call{before, after}, nil, counts{2, 0, 2}},
		"an exception":                      {exempting, []Call{after}, nil, counts{0, 0, 0}},
		"another problem's limit":           {limit, []Call{after}, func(r *order.Restriction) { r.IsOwn = false }, counts{1, 0, 1}},
		"an expired block":                  {block, []Call{after}, func(r *order.Restriction) { r.Until = appliedAt.Add(time.Second) }, counts{1, 0, 1}},
		"a lifted block": {block, []Call{after}, func(r *order.Restriction) {
			r.Until = appliedAt.Add(time.Second)
			r.IsLifted = true
		}, counts{0, 0, 0}},
	} {
		given := order.Restriction{Correction: []byte(`{"id":"c-1","reason":"r",` + tc.correction + `}`), From: appliedAt, ChangedAt: appliedAt, IsOwn: true}
		if tc.edit != nil {
			tc.edit(&given)
		}
		got := countAttacks(t, order.MatchingAsk{Restrictions: []order.Restriction{given}}, time.Time{}, tc.calls...).Subjects[0]
		if (counts{got.Served, got.Restricted, got.Remaining}) != tc.want {
			t.Errorf("%s: got %d served, %d restricted and %d remaining, want %+v", name, got.Served, got.Restricted, got.Remaining, tc.want)
		}
	}
}

func TestCountMatching_CountsWhomACandidateWouldHit(t *testing.T) {
	t.Parallel()
	newBlock := func(scope string) order.Candidate {
		return order.Candidate{Correction: []byte(`{"kind":"access","reason":"r","params":{"mode":"block"},"scope":` + scope + `}`)}
	}
	q := order.MatchingAsk{Candidates: []order.Candidate{newBlock(`{"users":["a"]}`), newBlock(`{"keys":["k-1"]}`)}}
	got := countAttacks(t, q, time.Time{}, newAttack("a", 0), newAttack("a", 0), newAttack("b", 0))
	ofUser := got.Candidates[0]
	ofKey := got.Candidates[1]
	if got.Others != 1 || ofUser.Stopped != 2 || ofUser.OthersAffected != 0 || ofKey.Stopped != 3 || ofKey.OthersAffected != 1 || distinct(&ofKey.Users) != 2 {
		t.Errorf("got %+v", got)
	}
}

func TestCountMatching_IsIncompleteOnlyIfARecentFingerprintIsMissing(t *testing.T) {
	t.Parallel()
	for missingUntil, isIncomplete := range map[time.Time]bool{noon.Add(-time.Hour): false, appliedAt: true} {
		if got := countAttacks(t, order.MatchingAsk{}, missingUntil, newAttack("a", time.Second)); (got.Incomplete != "") != isIncomplete {
			t.Errorf("with fingerprints missing until %s, got %q", missingUntil, got.Incomplete)
		}
	}
}
