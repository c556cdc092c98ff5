package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// TestLiftSaysWhich lifts by who made a correction and by whom it reaches, and takes no one
// else's along.
func TestLiftSaysWhich(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		inForce := `{"corrections":[
		{"id":"c-1","kind":"access","params":{"mode":"block"},"scope":{"users":["mallory"]},"state":"active","created_by":"op-1","reason":"a test","effect":{"points":[]}},
		{"id":"c-2","kind":"access","params":{"mode":"block"},"scope":{"users":["mallory","u-2"]},"state":"active","created_by":"op-2","reason":"spam","effect":{"points":[]}},
		{"id":"c-3","kind":"stop","params":{"level":"L3"},"scope":{"models":["big"]},"state":"active","created_by":"op-2","reason":"doses","effect":{"points":[]}}]}`
		for _, tc := range []struct {
			args   string
			lifted string
			says   string
		}{
			{"--mine", "c-1", "a test"},
			{"--all --yes", "c-1 c-2 c-3", "doses"},
			{"user=mallory", "c-1", "c-2 stays active...wider"},
			{"user=mallory,u-2", "c-1 c-2", "spam"},
			{"model=big", "c-3", "doses"},
		} {
			bubble.Case(t, tc.args, func(t *testing.T) {
				f := newFake(t).on("GET /whoami", 200, `{"id":"op-1","name":"anna"}`).on("GET /corrections", 200, inForce)
				for _, id := range []string{"c-1", "c-2", "c-3"} {
					f.on("POST /corrections/"+id+"/lift", 200, strings.Replace(effectOf("synced", "2026-11-20T12:00:01Z"), "c-1", id, 1)).on("GET /corrections/"+id, 200, strings.Replace(effectOf("synced", "2026-11-20T12:00:01Z"), "c-1", id, 1))
				}
				f.run(t, append([]string{"lift", "--reason", "over"}, strings.Fields(tc.args)...)...).want(t, 0, tc.says)
				var lifted []string
				for _, id := range []string{"c-1", "c-2", "c-3"} {
					for _, x := range f.sent("POST /corrections/" + id + "/lift") { // several are one command
						lifted = append(lifted, id)
						if also, ok := x.body["also"].([]any); ok {
							for _, id := range also {
								lifted = append(lifted, id.(string))
							}
						}
					}
				}
				if got := strings.Join(lifted, " "); got != tc.lifted {
					t.Errorf("lifted %q, want %q", got, tc.lifted)
				}
			})
		}
		f := newFake(t).on("GET /whoami", 200, `{"id":"op-9"}`).on("GET /corrections", 200, inForce)
		f.run(t, "lift", "--mine", "--reason", "over").wantGolden(t, 0)
		f.run(t, "lift", "user=nobody", "--reason", "over").wantGolden(t, 2)
		f.run(t, "lift", "--all", "--reason", "over").want(t, 2, "--yes")
		f.run(t, "lift", "c-1", "user=mallory", "--reason", "over").wantGolden(t, 2)
	})
}

func TestAValueWithoutItsNameGetsTheLikeliestCondition(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections", 200, `{"corrections":[{"id":"c-3","kind":"stop","scope":{"models":["sim-large"]}}]}`).
			on("POST /corrections/sim-large/lift", 404, `{"code":"not_found","status":404,"detail":"there is no correction"}`)
		f.run(t, "block", "k-4", "--reason", "r").wantGolden(t, 2)
		f.run(t, "block", "key", "k-4", "--reason", "r").wantGolden(t, 2)
		f.run(t, "corrections", "except", "c-3", "key", "k-4", "--reason", "r").wantGolden(t, 2)
		f.run(t, "lift", "sim-large", "--reason", "r").wantGolden(t, 1)
	})
}

func TestABlockSaysWhatIsProvisionalAndAllThatItsUndoTakes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := strings.Replace(effectOf("synced", "2026-11-20T12:00:01Z"), "{", `{"lifted_by":["commander"],"lift_approvals":1,
		"ratification":{"state":"pending","approvals":1,"approvers":["approver"],"by":[],"until":"2026-11-20T13:00:00Z","then":"stay","provisional":true},`, 1)
		f := newFake(t).on("POST /corrections", 201, v).on("GET /corrections/c-1", 200, v)
		f.run(t, "block", "key=k-4", "--reason", "r").wantGolden(t, 0, "may change once Andon has measured")
	})
}

func TestAppealsSayWhoIsStillRestricted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /appeals", 200, `{"appeals":[{"id":"ap-1","status":"overturned","corrections":["c-1"],"remedies":[{"do":"lift"}]}]}`)
		f.run(t, "callers", "appeals", "list").wantGolden(t, 0)
	})
}

func TestALiftOfAListedUserSaysWhatToDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for entry, want := range map[string]string{`"listed":true`: "lists remove banned u-11 --stay-off", `"note":"by pseudonym"`: "explain user=u-11"} {
			f := newFake(t).on("GET /whoami", 200, `{"id":"op-1"}`).on("GET /corrections", 200, `{"corrections":[{"id":"c-1","kind":"access","scope":{"lists":["banned"]}}]}`).
				on("GET /lists/banned", 200, `{"dimension":"users"}`).on("POST /lists/banned/has", 200, `{"entries":[{"entry":"u-11",`+entry+`}]}`)
			f.run(t, "lift", "user=u-11", "--reason", "r").want(t, 2, want)
		}
	})
}

func TestLiftFindsAUserAsGatewaysDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		block := func(id, scope string) string {
			return `{"id":"` + id + `","kind":"access","params":{"mode":"block"},"scope":` + scope + `,"state":"active","created_by":"op-1"}`
		}
		const bob, other = `"~369aaaaaaaaaaaaa"`, `"~111bbbbbbbbbbbbb"`
		list := block("c-7", `{"lists":["banned"]}`)
		for _, tc := range []struct {
			users   string
			reaches bool // explain shows it
			code    int
			says    string
		}{
			{`"Bob"`, true, 0, "still refused by correction c-7"},
			{`"ｂｏｂ","BOB"`, true, 0, "still refused by correction c-7"},
			{bob, true, 0, "still refused by correction c-7"},
			{other, false, 2, "no active correction matches"},
			{`"Bob","eve"`, true, 2, "except c-1 user=bob --from-scope"},
			{`"Bob",` + other, true, 2, "except c-1 user=bob --from-scope"},
			{bob + "," + other, true, 2, "except c-1 user=bob --from-scope"},
		} {
			one, shown := block("c-1", `{"users":[`+tc.users+`]}`), list
			if tc.reaches {
				shown += "," + one
			}
			done := effectOf("synced", "2026-11-20T12:00:01Z")
			f := newFake(t).on("GET /whoami", 200, `{"id":"op-1"}`).on("GET /corrections", 200, `{"corrections":[`+one+`]}`).
				on("GET /explain", 200, `{"models":[{"model":"m","outcome":"refused","refuse":["c-7"]}],"corrections":[`+shown+`]}`).
				on("POST /corrections/c-1/lift", 200, done).on("GET /corrections/c-1", 200, done)
			r := f.run(t, "lift", "user=bob", "--reason", "r")
			r.want(t, tc.code, tc.says)
			if lifted := len(f.sent("POST /corrections/c-1/lift")) > 0; lifted != (tc.code == 0) || tc.reaches && strings.Contains(r.err, "no active correction") {
				t.Errorf("%s: lifted %v: %s", tc.users, lifted, r.err)
			}
		}
	})
}

func TestHintsAboutUsersCanBeRun(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections/user=bob", 404, `{"code":"not_found","status":404,"detail":"there is no correction"}`).on("GET /explain", 200, `{}`)
		f.run(t, "corrections", "user=bob").wantGolden(t, 1)
		f.run(t, "explain", "user=Müller, Hans").wantGolden(t, 0)
		if got := f.sent("GET /explain")[0].query.Get("user"); got != "Müller, Hans" {
			t.Errorf("asked for %q", got)
		}
	})
}
