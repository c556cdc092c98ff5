package api_test

import (
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestAsProblem_FieldError(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ body, code, near string }{
		{`{`, "invalid_json", ""},
		{`{"kind":7}`, "invalid_json", ""},
		{`{"reasn":"r"}`, "unknown_field", "reason"},
		{`{"kind":"stpo","scope":{"all":true},"reason":"r"}`, "invalid_field", "stop"},
	} {
		c, err := correction.Parse([]byte(tc.body))
		if err == nil {
			err = c.Validate(time.Now())
		}
		if p := api.AsProblem(err); p.Code != tc.code || p.Near != tc.near {
			t.Errorf("%s: code %q and near %q, want %q and %q", tc.body, p.Code, p.Near, tc.code, tc.near)
		}
	}
}

// TestAnswers_OfEveryRelease gives each fact as a typed member, and in the words of release f3384aa4.
func TestAnswers_OfEveryRelease(t *testing.T) {
	t.Parallel()
	for _, p := range []api.Preview{{Incomplete: true}, {Unknown: []string{"past traffic: this gateway keeps no record"}}} {
		if !p.Partial() {
			t.Errorf("%+v is not partial", p)
		}
	}
	old := api.Coverage{Notes: []string{"calls that were refused already, such as by a filter or a block, are left out"}}
	for _, p := range []api.Preview{{RefusedFirst: true}, {Coverage: old}} {
		if p.LeftOut() == "" {
			t.Errorf("%+v leaves nothing out", p)
		}
	}
	noSuchKey := api.Verified{Warning: "any words"}.Caveat()
	for _, v := range []api.Verified{{Warning: "any words", KeyOfOtherOrg: true}, {Warning: "key k-1 belongs to org acme"}} {
		if v.Caveat() == noSuchKey {
			t.Errorf("%+v is taken for a key that does not exist", v)
		}
	}
}
