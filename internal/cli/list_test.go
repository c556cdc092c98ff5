package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func listAnswer(points string) string {
	return `{"name":"banned","dimension":"users","entries":2,"bytes":97,"digest":"ab00000000000000000000000000000000000000000000000000000000000000","revision":7,"since":"2026-11-20T11:00:00Z","by":"op-1","action":"loaded","reason":"report\u001b[31m","source_sha256":"cd","entry":9,"corrections":["c-1"],"points":[` + points + `]}`
}

const (
	gwHeld    = `{"name":"gw-1","state":"held","digest":"ab00000000000000000000000000000000000000000000000000000000000000"}`
	gwLoading = `{"name":"gw-1","state":"loading","percent":40}`
	gwOld     = `{"name":"gw-1","state":"old","percent":40,"digest":"aa00000000000000000000000000000000000000000000000000000000000000","error":"no answer"}`
	gwStale   = `{"name":"gw-2","state":"unknown","stale":true}`
)

func listFile(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "banned.txt")
	if err := os.WriteFile(name, []byte("alice\nbob\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestListLoadWaitsForEveryGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("PUT /lists/banned", 201, listAnswer(gwLoading+","+gwStale)).
			on("GET /lists/banned", 200, listAnswer(gwLoading+","+gwStale)).on("GET /lists/banned", 200, listAnswer(gwHeld+","+gwStale))
		f.run(t, "callers", "lists", "load", "banned", listFile(t), "--dimension", "users", "--reason", "report").
			wantGolden(t, 0)
		sent := f.sent("PUT /lists/banned")
		if len(sent) != 1 || sent[0].header.Get("Content-Type") != "text/plain; charset=utf-8" || sent[0].header.Get("Content-Length") != "10" {
			t.Errorf("%+v", sent)
		}
		f.run(t, "callers", "lists", "load", "banned", listFile(t), "--reason", "report", "-o", "json").want(t, 0, `"digest":"ab00000000000000000000000000000000000000000000000000000000000000"`, `"state":"held"`)
		r := runWith(t, term.Env{Args: []string{"callers", "lists", "load", "banned", "-", "--reason", "r", "--server", f.URL, "--token", token}, Stdin: strings.NewReader("alice\n")})
		r.wantGolden(t, 0)
	})
}

func TestListLoadThatIsNotHeldInTime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("PUT /lists/banned", 200, listAnswer(gwOld)).on("GET /lists/banned", 200, listAnswer(gwOld))
		args := []string{"callers", "lists", "load", "banned", listFile(t), "--reason", "report", "--wait"}
		f.run(t, append(args, "50ms")...).wantGolden(t, 4)
		f.run(t, append(args, "0")...).wantGolden(t, 0)
		f.run(t, append(args, "50ms", "-o", "json")...).want(t, 4, `"pending":["gw-1 still uses`)
		f = newFake(t).on("PUT /lists/banned", 200, listAnswer(""))
		f.run(t, append(args, "50ms")...).wantGolden(t, 4)
		f = newFake(t).on("PUT /lists/banned", 200, listAnswer(gwOld)).on("GET /lists/banned", 200, strings.Replace(listAnswer(gwOld), `"ab0`, `"ff0`, 1))
		f.run(t, append(args, "5s")...).wantGolden(t, 1)
	})
}

func TestListErrors(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("PUT /lists/banned", 422, `{"status":422,"code":"invalid_field","field":"body","detail":"line 3: it is not valid UTF-8"}`).
			on("DELETE /lists/banned", 409, `{"status":409,"code":"list_in_use","detail":"1 corrections name banned (c-1); lift them first"}`)
		f.run(t, "callers", "lists", "load", "banned", listFile(t), "--reason", "r").want(t, 2, "line 3")
		f.run(t, "callers", "lists", "load", "banned").wantGolden(t, 2)
		f.run(t, "callers", "lists", "load", "banned", "/does/not/exist", "--reason", "r").wantGolden(t, 2)
		f.run(t, "callers", "lists", "load", "banned", t.TempDir(), "--reason", "r").wantGolden(t, 2)
		f.run(t, "callers", "lists", "delete", "banned", "--reason", "r").wantGolden(t, 1)
		f.run(t, "callers", "lists", "add", "banned", "--reason", "r").wantGolden(t, 2)
		f.run(t, "callers", "lists", "remove", "banned", "-x9Qk", "--reason", "r").want(t, 2, "-x9Qk", "after --")
		f.run(t, "callers", "lists", "lod").want(t, 2, "andon callers lists load")
		if got := f.sent("PUT /lists/banned"); len(got) != 1 {
			t.Errorf("sent %d", len(got))
		}
	})
}

func TestListLoadSaysWhatItTookAndChanged(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		loaded := strings.Replace(listAnswer(gwHeld), `"points"`, `"load":{"added":5,"removed":998,"column":"user_id","first":"u-1","last":"u-7"},"warnings":[{"code":"list_back","detail":"u-2 is back"}],"points"`, 1)
		shrinks := `{"status":409,"code":"list_shrinks","detail":"banned has 1000 entries, and the new text lacks 998 of them","hint":"andon callers lists load --yes"}`
		f := newFake(t).on("PUT /lists/banned", 409, shrinks).on("PUT /lists/banned", 200, loaded).on("GET /lists/banned", 200, listAnswer(gwHeld))
		args := []string{"callers", "lists", "load", "banned", listFile(t), "--reason", "r"}
		f.run(t, args...).wantGolden(t, 1, "--yes")
		f.run(t, append(args, "--yes", "--column", "user_id", "--keep-removed")...).wantGolden(t, 0, "Added 5 and removed 998, for a total of 2")
		sent := f.sent("PUT /lists/banned")
		if first, second := sent[0].query, sent[1].query; first.Get("confirm") != "" || first.Get("format") != "auto" || second.Get("confirm") != "true" || second.Get("column") != "user_id" || second.Get("keep_removed") != "true" {
			t.Errorf("%v %v", first, second)
		}
		f.run(t, append(args, "--lines", "--column", "2")...).wantGolden(t, 2)
	})
}

func TestListHas(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /lists/banned/has", 200, `{"name":"banned","entries":[{"entry":"u-5","listed":true}]}`).
			on("POST /lists/banned/has", 200, `{"name":"banned","entries":[{"entry":"u-5","listed":true},{"entry":"u-6","listed":false}]}`)
		f.run(t, "callers", "lists", "has", "banned", "u-5").wantGolden(t, 0)
		f.run(t, "callers", "lists", "has", "banned", "u-5", "u-6").wantGolden(t, 1)
		f.run(t, "callers", "lists", "has", "banned").wantGolden(t, 2)
	})
}

func TestListShowAndEdit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		added := strings.Replace(listAnswer(gwHeld), `"action":"loaded"`, `"action":"added","changed":1`, 1)
		f := newFake(t).on("GET /lists", 200, `{"revision":7,"lists":[`+listAnswer(gwHeld+","+gwStale)+`]}`).on("GET /lists/banned", 200, listAnswer(gwOld)).
			on("POST /lists/banned/add", 200, added).on("POST /lists/banned/remove", 200, strings.Replace(added, "added", "removed", 1)).on("DELETE /lists/banned", 204, "")
		f.run(t, "callers", "lists", "list").wantGolden(t, 0)
		f.run(t, "callers", "lists", "list", "-o", "json").want(t, 0, `[{`, `"name":"banned"`)
		r := f.run(t, "callers", "lists", "show", "banned")
		r.wantGolden(t, 0)
		if strings.Contains(r.out, "\x1b") {
			t.Error("a reason can steer the terminal")
		}
		f.run(t, "callers", "lists", "show", "banned", "-o", "json").want(t, 0, `"state":"old"`)
		f.run(t, "callers", "lists", "show", "other").wantGolden(t, 1)
		f.run(t, "callers", "lists", "add", "banned", "carol", "dave", "--reason", "r").wantGolden(t, 0)
		if got := f.sent("POST /lists/banned/add")[0].body; len(got["entries"].([]any)) != 2 || got["reason"] != "r" {
			t.Errorf("sent %v", got)
		}
		f.run(t, "callers", "lists", "remove", "banned", "carol", "--reason", "r").wantGolden(t, 0)
		f.run(t, "callers", "lists", "delete", "banned", "--reason", "r").wantGolden(t, 0)
		newFake(t).on("GET /lists", 200, `{"lists":[]}`).run(t, "callers", "lists", "list").wantGolden(t, 0)
	})
}

func TestCorrectionsReachLists(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 201, `{"id":"c-1"}`).on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:01Z"))
		f.run(t, "block", "--list", "banned", "--except", "list=clinics", "--reason", "r").want(t, 0, "Blocked", "banned", "clinics")
		f.run(t, "block", "list=banned", "--except", "list=clinics", "--reason", "r").want(t, 0, "banned", "clinics")
		for _, r := range f.sent("POST /corrections") {
			scope, except := r.body["scope"].(map[string]any), r.body["except"].(map[string]any)
			if scope["lists"].([]any)[0] != "banned" || except["lists"].([]any)[0] != "clinics" {
				t.Errorf("sent %v", r.body)
			}
		}
	})
}

func TestListEditWarnsOfAFileName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, verb := range []string{"add", "remove"} {
			f := newFake(t).on("POST /lists/banned/"+verb, 200, listAnswer(gwHeld))
			for entry, warns := range map[string]bool{listFile(t): true, "u-1": false, t.TempDir(): false} {
				r := f.run(t, "callers", "lists", verb, "banned", entry, "--reason", "r")
				if r.want(t, 0); strings.Contains(fmt.Sprint(r), "andon callers lists load banned") != warns {
					t.Errorf("%s %s: %v", verb, entry, r)
				}
			}
		}
	})
}
