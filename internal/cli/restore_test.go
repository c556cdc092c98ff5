package cli

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

func TestRestoreSaysWhichStateAndWhereItStands(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const back = `{"to_revision":3,"to_entry":9,"lift":[{"id":"c-1","says":"stop L3 of model sim-large, except org globex"}],"reinstate":[],"change":[],"ended_since":[],"left":[],"revision":7,"done":true}`
		f := newFake(t).on("POST /restore", 200, back).on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00Z"))
		f.run(t, "restore", "--before", "c-1", "--revision", "3", "--preview").wantGolden(t, 2)
		f.run(t, "restore", "--preview").wantGolden(t, 2)
		f.run(t, "restore", "--before", "c-1", "--reason", "r").wantGolden(t, 0, "in 3.2 ms")
		f.run(t, "restore", "--before", "c-1", "--reason", "r", "-o", "json").want(t, 0, `"time_to_effect_ms":3.2`, `"undo":"andon corrections revert --revision 6`, `"done":true`)

		late := newFake(t).on("POST /restore", 200, back).on("GET /corrections/c-1", 200, effectOf("sent", ""))
		late.run(t, "restore", "--before", "c-1", "--reason", "r", "--wait", "20ms", "-o", "json").want(t, 4, `"pending":["gw-1 (sent)"]`)
		unknown := newFake(t).on("POST /restore", 200, back)
		unknown.run(t, "restore", "--before", "c-1", "--reason", "r", "-o", "json").want(t, 4, `"exit":4`)
	})
}

func TestRevert_MatchesRestoreBefore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const reverted = `{"to_revision":3,"lift":[{"id":"c-1","says":"stop L3 of model sim-large"}],"revision":7,"done":true}`
		run := func(line string) []any {
			f := newFake(t).on("POST /restore", 200, reverted).on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00Z"))
			r := f.run(t, strings.Fields(line)...)
			r.want(t, 0, "c-1")
			sent := f.sent("POST /restore")
			if len(sent) != 1 {
				t.Fatalf("andon %s sent %v, want one request", line, sent)
			}
			return []any{sent[0].query, sent[0].body, r.out, r.err}
		}
		for revert, restore := range map[string]string{
			"c-1": "--before c-1", "--before c-1": "--before c-1", "--revision 3": "--revision 3", "--at 11:00": "--at 11:00",
		} {
			for _, flags := range []string{" --reason r", " --reason r -o json", " --preview -o json"} {
				if got, want := run("corrections revert "+revert+flags), run("restore "+restore+flags); !reflect.DeepEqual(got, want) {
					t.Errorf("revert %s did %v, but restore did %v", revert+flags, got, want)
				}
			}
		}
	})
}

func TestRevert_NeedsExactlyOnePointInTime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		for _, point := range []string{"", "c-1 c-2", "c-1 --before c-2", "--before c-1 --revision 3"} {
			f.run(t, strings.Fields("corrections revert --reason r "+point)...).wantGolden(t, 2)
		}
		if len(f.seen) > 0 {
			t.Errorf("an invalid command sent %v", f.seen)
		}
	})
}

func TestAWordTooMany(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "concern", "status", "cr_x").wantGolden(t, 2, "andon signals concerns status --receipt")
		f.run(t, "signals", "concerns", "stattus").wantGolden(t, 2, "andon signals concerns status")
	})
}

// Each command for several items has the same effect on all of them.
func TestAdoptKeepsOppositeCasesApart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /recovered", 200, `{"restored_at":"`+noon.Format(time.RFC3339)+`","roles_lost":[{"name":"bea","had":["commander"],"has":[]}],"recovered":[
		{"kind":"correction","id":"c-1","ended":true},{"kind":"correction","id":"c-7"},{"kind":"revoked key","id":"k-3"},{"kind":"application","id":"app:a","adopt_only":true}]}`)
		f.run(t, "adopt").wantGolden(t, 0, "andon backups drop c-1\n", "andon backups drop c-7\n", "andon backups drop k-3\n", "andon backups adopt c-1\n", "andon operators roles bea --role commander")
	})
}
