package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

func numbered(from, to int) string {
	var b strings.Builder
	for i := from; i <= to; i++ {
		fmt.Fprintf(&b, "u-%d\n", i)
	}
	return b.String()
}

// on returns which of these entries are on the list.
func (w *world) on(list string, entries ...string) string {
	w.t.Helper()
	var a api.ListAnswer
	w.ok(200, "POST", "/lists/"+list+"/has", `{"entries":["`+strings.Join(entries, `","`)+`"]}`, &a)
	var out []string
	for _, e := range a.Entries {
		if e.Listed {
			out = append(out, e.Entry)
		}
	}
	return strings.Join(out, " ")
}

const blockBanned = `{"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"]},"reason":"r"}`

// The answer to an upload says what changed, and removing most of a list needs a
// confirmation.
func TestALoadThatDropsMostOfAListIsConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		v := w.load(201, "banned?dimension=users&reason=r", numbered(1, 100))
		if l := v.Load; l.Added != 100 || l.Removed != 0 || l.First != "u-1" || l.Last != "u-100" {
			t.Errorf("%+v", l)
		}
		// Without a correction that names the list, no confirmation is needed.
		if l := w.load(200, "banned?reason=r", numbered(91, 105)).Load; l.Added != 5 || l.Removed != 90 {
			t.Errorf("%+v", l)
		}
		w.load(200, "banned?reason=r", numbered(1, 100))
		w.create(blockBanned)
		page := "502\nnginx\nu-100\n"
		p := w.bad(409, "list_shrinks", "PUT", "/lists/banned?reason=r", page)
		if p.Field != "confirm" || !strings.Contains(p.Detail, " 100 ") || !strings.Contains(p.Detail, " 99 ") {
			t.Errorf("%+v", p)
		}
		if got := w.on("banned", "u-1", "u-100", "nginx"); got != "u-1 u-100" {
			t.Errorf("on the list: %s", got)
		}
		if v = w.load(200, "banned?reason=r&confirm=true", "u-100\nu-101\n"); v.Load.Added != 1 || v.Load.Removed != 99 || v.Entries != 2 {
			t.Errorf("%+v", v.Load)
		}
		w.bad(422, "invalid_field", "PUT", "/lists/banned?reason=r", "<!DOCTYPE html><p>502</p>")
		// For a list of exceptions it is the other way round: new entries have to wait, since
		// they would be excepted.
		w.load(201, "clinics?dimension=orgs&reason=r", "a\nb\nc\n")
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"except":{"lists":["clinics"]},"reason":"r"}`)
		w.bad(409, "list_shrinks", "PUT", "/lists/clinics?reason=r", "x\n")
		if got := w.on("clinics", "a", "x"); got != "a" {
			t.Errorf("on the list: %s", got)
		}
	})
}

// Entries that an upload adds apply at once. Approvers see how many entries the rest of the
// upload would remove.
func TestWhatALoadAddsWaitsForNobody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
		w.create(blockBanned)
		status, p, data := w.by(tok["com"], "PUT", "/lists/banned?reason=r", numbered(3, 12))
		if status != 202 || !strings.Contains(string(data), "load the list banned from a file: +0 −2; used by c-1") || !strings.Contains(string(data), `"done":"2 entries were added"`) {
			t.Fatalf("%d %v %s", status, p, data)
		}
		if got := w.on("banned", "u-1", "u-3", "u-12"); got != "u-1 u-3 u-12" {
			t.Errorf("on the list: %s", got)
		}
		w.approve(tok["ap1"], "a-1")
		if got := w.on("banned", "u-1", "u-3", "u-12"); got != "u-3 u-12" {
			t.Errorf("on the list once it was agreed to: %s", got)
		}
		// Whoever may not ask for the removals is told what was done all the same.
		status, p, _ = w.by(tok["res"], "PUT", "/lists/banned?reason=r", numbered(4, 13))
		if status != 403 || !strings.HasPrefix(p.Detail, "The list was only partly updated: 1 entry was added. To lift or loosen") || w.on("banned", "u-3", "u-13") != "u-3 u-13" {
			t.Errorf("%d %v", status, p)
		}
		// An upload that only adds entries needs no approval.
		if status, p, data = w.by(tok["com"], "PUT", "/lists/banned?reason=r", numbered(3, 14)); status != 200 {
			t.Errorf("%d %v %s", status, p, data)
		}
	})
}

// A change that waits for approval removes the same entries from whatever the list has become.
func TestAWaitingChangeFollowsTheList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
		w.create(blockBanned)
		if status, p, _ := w.by(tok["com"], "PUT", "/lists/banned?reason=r", numbered(3, 10)); status != 202 {
			t.Fatal(status, p)
		}
		w.ok(200, "POST", "/lists/banned/add", `{"entries":["u-20","u-21"],"reason":"r"}`, nil)
		w.restart()
		if c := w.act("a-1").Changes; len(c) != 2 || c[0].Subject != "list banned" || c[0].Now != "12 entries" || c[0].Then != "10 entries" {
			t.Errorf("%+v", c)
		}
		w.approve(tok["ap1"], "a-1")
		if got := w.on("banned", "u-1", "u-2", "u-3", "u-20"); got != "u-3 u-20" {
			t.Errorf("on the list: %s; %s", got, jsonText(w.act("a-1")))
		}
		w.ok(200, "POST", "/lists/banned/add", `{"entries":["u-30"],"reason":"r"}`, nil)
		w.c.recordOnce(t.Context())
		if got := w.kept(); !slices.Equal(got, files(w.state.Lists["banned"].Digest)) {
			t.Errorf("old contents are kept: %v", got)
		}
	})
}

// An approval does not undo what a later command has confirmed, even if that changed nothing.
func TestALaterCommandEndsTheRequestThatWouldUndoIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		type call struct{ method, path, body string }
		load := func(from, to int) call { return call{"PUT", "/lists/banned?reason=r", numbered(from, to)} }
		edit := func(verb, entry string) call {
			return call{"POST", "/lists/banned/" + verb, `{"entries":["` + entry + `"],"reason":"r"}`}
		}
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
		w.create(blockBanned)
		w.load(201, "clinics?dimension=users&reason=r", numbered(1, 10))
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"except":{"lists":["clinics"]},"reason":"r"}`)
		for i, c := range []struct {
			name         string
			waits, later call
			status       int
			state        string
		}{
			{"the former file again", load(3, 10), load(1, 10), 200, "failed"},
			{"a corrected file", load(3, 10), load(1, 11), 200, "failed"},
			{"a dropped entry is added", load(3, 11), edit("add", "u-2"), 200, "failed"},
			{"a removed entry is added", edit("remove", "u-2"), edit("add", "u-2"), 200, "failed"},
			{"an entry is not to be spared", call{"PUT", "/lists/clinics?reason=r", numbered(1, 11)}, call{"POST", "/lists/clinics/remove", `{"entries":["u-11"],"reason":"r"}`}, 200, "failed"},
			{"another entry is added", load(3, 11), edit("add", "u-5"), 200, "open"},
			{"the same file again", load(3, 11), load(3, 11), 409, "open"},
			{"a file that is refused", load(3, 11), load(1, 2), 409, "open"},
			{"a file during an appeal", edit("remove", "u-2"), load(1, 12), 200, "open"},
		} {
			id := fmt.Sprintf("a-%d", i+1)
			if status, p, _ := w.by(tok["com"], c.waits.method, c.waits.path, c.waits.body); status != 202 {
				t.Fatal(c.name, status, p)
			}
			status, _, data := w.by(tok["com"], c.later.method, c.later.path, c.later.body)
			if got := w.act(id).State; status != c.status || got != c.state || got == "failed" && !strings.Contains(string(data), id) {
				t.Fatalf("%s: %s is %s; %d %s", c.name, id, got, status, data)
			}
			if c.state == "open" {
				if status, p, _ := w.by(tok["com"], "POST", "/approvals/"+id+"/withdraw", `{"reason":"r"}`); status != 200 {
					t.Fatal(c.name, status, p)
				}
			}
		}
	})
}

// Entries that were removed by hand and are in the next upload are named, and can be kept
// off the list.
func TestALoadNamesWhoWasRemovedByHand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
		w.ok(200, "POST", "/lists/banned/remove", `{"entries":["u-2"],"reason":"appeal"}`, nil)
		w.restart()
		if v := w.load(200, "banned?reason=r&keep_removed=true", numbered(1, 11)); v.Entries != 10 || len(v.Warnings) != 1 || v.Warnings[0].Code != "list_back" || w.on("banned", "u-2") != "" {
			t.Errorf("%s", jsonText(v))
		}
		v := w.load(200, "banned?reason=r", numbered(1, 12))
		if len(v.Warnings) != 1 || v.Warnings[0].Code != "list_back" || !strings.Contains(v.Warnings[0].Detail, "u-2 (on 2") || !strings.Contains(v.Warnings[0].Detail, "are back") || w.on("banned", "u-2") == "" {
			t.Errorf("%s", jsonText(v.Warnings))
		}
		// They are named once. After that they are on the list like others.
		if v = w.load(200, "banned?reason=r", numbered(1, 13)); len(v.Warnings) != 0 {
			t.Errorf("%s", jsonText(v.Warnings))
		}
		// keep_removed takes one off that has come back, and says so.
		if v = w.load(200, "banned?reason=r&keep_removed=true", numbered(1, 13)); len(v.Warnings) != 1 || !wordstest.Match(v.Warnings[0].Detail, "...u-2...this load removes...") || w.on("banned", "u-2") != "" {
			t.Errorf("%s", jsonText(v.Warnings))
		}
		// An entry that is added by hand again is no longer kept off the list.
		w.ok(200, "POST", "/lists/banned/remove", `{"entries":["u-3"],"reason":"appeal"}`, nil)
		w.ok(200, "POST", "/lists/banned/add", `{"entries":["u-3"],"reason":"again"}`, nil)
		if v = w.load(200, "banned?reason=r&keep_removed=true", numbered(3, 14)); w.on("banned", "u-3") == "" {
			t.Errorf("%s", jsonText(v))
		}
	})
}

func TestATableIsReadByItsHeader(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		v := w.load(201, "a?dimension=users&reason=r&format=auto", "user_id,email,note\nu-1,a@x,\nU-2,b@x,spam\n")
		if v.Load.Column != "user_id" || v.Load.First != "u-1" || v.Load.Last != "U-2" || w.on("a", "u-1", "u-2", "user_id", "a@x") != "u-1 u-2" {
			t.Errorf("%s", jsonText(v))
		}
		if p := w.bad(422, "invalid_field", "PUT", "/lists/b?dimension=users&reason=r&format=auto", "bob,spam\neve,spam\n"); !strings.Contains(p.Detail, "Line 1") {
			t.Errorf("%+v", p)
		}
		if v = w.load(201, "b?dimension=users&reason=r&column=1", "bob,spam\neve,spam\n"); w.on("b", "bob", "eve", "spam") != "bob eve" {
			t.Errorf("%s", jsonText(v))
		}
		// Without a format, a text is read as in earlier releases, with a warning.
		if v = w.load(201, "c?dimension=users&reason=r", "bob,spam\n#17\n"); len(v.Warnings) != 2 || v.Warnings[0].Code != "list_table" || v.Warnings[1].Code != "list_comments" || w.on("c", "bob,spam") == "" {
			t.Errorf("%s", jsonText(v))
		}
		w.bad(400, "invalid_query", "PUT", "/lists/d?dimension=users&reason=r&format=csv", "a\n")
		w.bad(422, "invalid_field", "POST", "/lists/a/has", `{"entries":[]}`)
		w.bad(404, "not_found", "POST", "/lists/none/has", `{"entries":["a"]}`)
	})
}

// TestAnEntryStaysOffAList checks an accepted appeal: the next upload still has the user.
func TestAnEntryStaysOffAList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.load(201, "banned?reason=r&dimension=users", numbered(1, 11))
		var v api.List
		w.ok(200, "POST", "/lists/banned/remove", `{"entries":["u-2","u-99"],"reason":"appeal accepted","stay_off":true}`, &v)
		w.stop()
		w.start() // it is in the ledger
		if v := w.load(200, "banned?reason=r", numbered(1, 100)); v.Entries != 98 || w.on("banned", "u-2") != "" || w.on("banned", "u-99") != "" || w.on("banned", "u-3") == "" || len(v.Warnings) != 1 {
			t.Errorf("%+v", v)
		}
		w.ok(200, "POST", "/lists/banned/add", `{"entries":["u-2"],"reason":"again"}`, &v)
		if w.load(200, "banned?reason=r", numbered(1, 50)); w.on("banned", "u-2") == "" {
			t.Error("what was added by hand is left out")
		}
		w.bad(422, "invalid_field", "POST", "/lists/banned/add", `{"entries":["u-5"],"reason":"r","stay_off":true}`)
	})
}
