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
