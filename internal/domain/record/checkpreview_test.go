package record

import (
	"testing"
	"time"

	"andon/correction"
)

func TestPreview_ReplaysChecksAsHooksDecideThem(t *testing.T) {
	t.Parallel()
	r := New(Config{Boot: "r-1-", Now: fixed}, names)
	fill(r, []Call{
		{At: noon.Add(-2 * time.Second), ID: "r-1-1", Status: 200, Name: "large", Hook: "codex",
			Request: correction.Request{Model: "large", Org: "acme", Generates: true}},
		{At: noon.Add(-time.Second), ID: "r-1-2", Status: 200, Name: "unknown", Hook: "gemini-cli",
			Request: correction.Request{Org: "acme", Generates: true}},
	})
	const (
		block      = `"kind":"access","params":{"mode":"block"},"scope":`
		allowlist  = `"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["globex"]}`
		everything = `{"all":true}`
	)
	for _, tc := range []struct {
		fields            string
		isPrecheck        bool
		affected, reached int64
	}{
		{block + `{"models":["large"]}`, false, 1, 1},
		{block + `{"models":["large"],"unknown":"include"}`, false, 2, 2},
		{block + everything + `,"returned":[{"stage":"s","scope":{"all":true},"proven":true}]`, false, 0, 2},
		{allowlist, false, 2, 2},
		{allowlist, true, 0, 2},
		{`"kind":"capability","params":{"instruct":{"add":"Be brief."}},"scope":` + everything, false, 0, 2},
		{`"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":` + everything, false, 0, 2},
	} {
		c, err := correction.Parse([]byte(`{"reason":"r",` + tc.fields + `}`))
		if err != nil {
			t.Fatal(err)
		}
		got, err := r.PreviewBeside(c, Beside{HooksPrecheck: tc.isPrecheck}, nil, correction.At(noon))
		if err != nil || got.Requests != tc.affected || got.Reached != tc.reached {
			t.Errorf("%s: got %+v (%v), want %d affected of %d reached", tc.fields, got, err, tc.affected, tc.reached)
		}
	}
}
