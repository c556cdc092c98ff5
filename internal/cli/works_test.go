package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

const someWorks = `{"points":2,"answered":1,"revision":7,"total":3,"states":{"running":3},"stops":{"cancelled":1,"failing":1,"caller_credential":1},"works":[
	{"id":"batch_1","kind":"batch","gateway":"gw-1","models":["sim-large"],"org":"acme","created":"2026-11-20T11:59:00Z","state":"cancelled","correction":"c-1","stop":"cancelled"},
	{"id":"batch_2","kind":"batch","gateway":"gw-1","models":["a","b"],"any_model":true,"created":"2026-11-20T11:00:00Z","state":"running","correction":"c-1","stop":"failing","attempts":3,"error":"the provider answered 500"}]}`

func TestWorksAreListed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /works", 200, someWorks)
		f.run(t, "callers", "jobs", "--model", "sim-large", "--state", "running").wantGolden(t, 0, "batch_1", "omits 1 more job.", "acme")
		if r := f.run(t, "callers", "jobs", "-o", "json"); r.code != 0 || !strings.Contains(r.out, `"stops":{`) {
			t.Errorf("%+v", r)
		}
		newFake(t).on("GET /works", 200, `{"points":1,"answered":1,"works":[]}`).run(t, "callers", "jobs").wantGolden(t, 0)
		newFake(t).on("GET /works", 200, `{"points":1,"answered":1,"works":[]}`).run(t, "callers", "jobs", "--model", "sim-larg").wantGolden(t, 0)
		newFake(t).on("GET /works", 200, `{"points":0,"answered":0,"works":[]}`).run(t, "callers", "jobs").wantGolden(t, 0)
	})
}

// A stop prints which background jobs at providers were cancelled, once every gateway has reported.
// With -o json, use andon callers jobs.
func TestStopTellsOfWorks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := accepted(t).
			on("GET /works", 200, `{"points":1,"answered":1,"revision":6,"total":0}`). // not judged yet
			on("GET /works", 200, `{"points":1,"answered":1,"revision":7,"total":4,"stops":{"pending":1,"cancelled":3}}`).
			on("GET /works", 200, `{"points":1,"answered":1,"revision":7,"total":4,"stops":{"failing":1,"cancelled":2,"ended":1}}`)
		f.run(t, "stop", "sim-large", "--reason", "r").wantGolden(t, 0, "andon callers jobs --correction c-1")
		if n := len(f.sent("GET /works")); n != 3 {
			t.Errorf("asked %d times", n)
		}
		for _, args := range [][]string{{"stop", "x", "--level", "L1"}, {"stop", "x", "--shadow"}, {"block", "org=acme"}, {"stop", "x", "-o", "json"}} {
			f := accepted(t).on("GET /works", 200, someWorks)
			f.run(t, append(args, "--reason", "r")...).want(t, 0)
			if n := len(f.sent("GET /works")); n != 0 {
				t.Errorf("%v asked for works", args)
			}
		}
	})
}
