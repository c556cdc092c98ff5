package cli

import (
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
		f.run(t, "corrections", "revert", "--before", "c-1", "--revision", "3", "--preview").wantGolden(t, 2)
		f.run(t, "restore", "--preview").wantGolden(t, 2)
		f.run(t, "corrections", "revert", "--before", "c-1", "--reason", "r").wantGolden(t, 0, "in 3.2 ms")
		f.run(t, "corrections", "revert", "--before", "c-1", "--reason", "r", "-o", "json").want(t, 0, `"time_to_effect_ms":3.2`, `"undo":"andon corrections revert --revision 6`, `"done":true`)

		late := newFake(t).on("POST /restore", 200, back).on("GET /corrections/c-1", 200, effectOf("sent", ""))
		late.run(t, "corrections", "revert", "--before", "c-1", "--reason", "r", "--wait", "20ms", "-o", "json").want(t, 4, `"pending":["gw-1 (sent)"]`)
		unknown := newFake(t).on("POST /restore", 200, back)
		unknown.run(t, "corrections", "revert", "--before", "c-1", "--reason", "r", "-o", "json").want(t, 4, `"exit":4`)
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
		f.run(t, "signals", "concerns", "status", "cr_x").wantGolden(t, 2, "andon signals concerns status --receipt")
		f.run(t, "signals", "concerns", "stattus").wantGolden(t, 2, "andon signals concerns status")
	})
}

// Each command for several items has the same effect on all of them.
func TestAdoptKeepsOppositeCasesApart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /recovered", 200, `{"restored_at":"`+noon.Format(time.RFC3339)+`","roles_lost":[{"name":"bea","had":["commander"],"has":[]}],"recovered":[
		{"kind":"correction","id":"c-1","ended":true},{"kind":"correction","id":"c-7"},{"kind":"revoked key","id":"k-3"},{"kind":"application","id":"app:a","adopt_only":true}]}`)
		f.run(t, "backups", "adopt").wantGolden(t, 0, "andon backups drop c-1\n", "andon backups drop c-7\n", "andon backups drop k-3\n", "andon backups adopt c-1\n", "andon operators roles bea --role commander")
	})
}
