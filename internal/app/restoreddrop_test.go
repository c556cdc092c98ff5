package app

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// waiting returns the ids of recovered corrections that no operator has reviewed.
func (f *fleet) waiting() (ids []string) {
	f.t.Helper()
	var l struct {
		Recovered []struct {
			ID string `json:"id"`
		} `json:"recovered"`
	}
	f.do("GET", "/recovered", "", &l)
	for _, i := range l.Recovered {
		ids = append(ids, i.ID)
	}
	return ids
}

// TestADropLeavesWhatTheBackupHad checks that dropping recovered corrections leaves the
// backup's state: a smaller share, and a list without its newest entries.
func TestADropLeavesWhatTheBackupHad(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		var keys []string
		for i := range 16 {
			var k struct {
				Secret string `json:"secret"`
			}
			f.do("POST", "/keys", fmt.Sprintf(`{"org":"globex","user":"z%d"}`, i), &k)
			keys = append(keys, k.Secret)
		}
		refused := func() (out []int) {
			for i, key := range keys {
				if f.call("gw-1", key, "sim-small") != 200 {
					out = append(out, i)
				}
			}
			return out
		}
		f.do("PUT", "/lists/ban?dimension=users&reason=r", "somebody\n", nil)
		f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["ban"]},"reason":"r"}`)
		id := f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"share":0.3,"reason":"r"}`)
		f.settled()
		few := refused()
		copied := f.backup()
		f.do("POST", "/corrections/"+id+"/share", `{"share":0.7,"reason":"more"}`, nil)
		f.do("POST", "/lists/ban/add", `{"entries":["user-1"],"reason":"r"}`, nil)
		f.settled()
		testx.WaitFor(t, "the list is in effect", func() bool { return f.call("gw-1", f.key, "sim-small") == 403 })
		more := refused()
		if len(more) <= len(few) {
			t.Fatal("nothing is tested:", few, more)
		}
		f.stopControl()
		f.restore(copied)
		f.startControl()
		f.newKey()
		f.settled()
		testx.WaitFor(t, "the share and the list are recovered", func() bool { return len(f.waiting()) == 2 })
		f.settled()
		if got := refused(); !slices.Equal(got, more) {
			t.Errorf("%v are refused, and %v were before the loss", got, more)
		}
		for _, one := range f.waiting() {
			if one != "list:ban" && !strings.HasPrefix(one, id+"-r") {
				t.Errorf("%s is recovered, not another form of %s beside it", one, id)
			}
			f.do("POST", "/recovered/"+one+"/drop", `{"reason":"r"}`, nil)
			if status, text := f.api("POST", "/recovered/"+one+"/drop", `{"reason":"r"}`, nil); status != 404 {
				t.Errorf("%s is dropped again: %d %s", one, status, text)
			}
		}
		if left := f.waiting(); len(left) > 0 {
			t.Errorf("%v still waits", left)
		}
		testx.WaitFor(t, "the list is what it was", func() bool { return f.call("gw-1", f.key, "sim-small") == 200 })
		if got := refused(); !slices.Equal(got, few) {
			t.Errorf("%v are refused, and %v were by the backup", got, few)
		}
	})
}

// TestWhatARestoreUndoesIsNamed checks that a restore undoes what loosened corrections after
// the backup, and lists each such change with the command that repeats it.
func TestWhatARestoreUndoesIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.do("POST", "/keys", `{"org":"globex","user":"user-9","attributes":["device=d-1"]}`, nil)
		stop := f.correct(stopLarge)
		use := f.correct(`{"kind":"use","params":{"use_case":"legal/advice","action":"acknowledge","acknowledge_by":"2099-01-01T00:00:00Z"},"scope":{"all":true},"reason":"r"}`)
		block := f.correct(`{"kind":"access","params":{"mode":"block","linked":["device"]},"scope":{"users":["user-9","user-8"]},"reason":"r"}`)
		const takeOut = `{"except":{"users":["user-8"]},"from_scope":true,"reason":"a mistake"}`
		f.settled()
		copied := f.backup()
		f.do("POST", "/corrections/"+block+"/except", takeOut, nil)
		f.do("POST", "/corrections/"+stop+"/lift", `{"reason":"over"}`, nil)
		f.do("POST", "/corrections/"+use+"/acknowledge", `{"org":"acme","reason":"a letter"}`, nil)
		f.do("POST", "/corrections/"+block+"/unlink", `{"link":"device=d-1","reason":"a library"}`, nil)
		f.settled()
		f.stopControl()
		f.restore(copied)
		f.startControl()
		f.newKey()
		f.settled()
		testx.WaitFor(t, "the lift is known to be undone", func() bool { return slices.Equal(f.waiting(), []string{stop}) })
		code, text := f.andon("status", "--all")
		for _, want := range []string{
			stop + " is active again because a backup was restored", "andon backups drop " + stop,
			"andon corrections acknowledgements create " + use + " --org acme", "andon corrections links delete " + block + " device=d-1", "andon corrections except " + block + " 'user=~",
		} {
			if code != 0 || !strings.Contains(text, want) {
				t.Errorf("status does not say %q: %d %s", want, code, text)
			}
		}
		f.do("POST", "/recovered/"+stop+"/drop", `{"reason":"over"}`, nil)
		f.do("POST", "/corrections/"+use+"/acknowledge", `{"org":"acme","reason":"a letter"}`, nil)
		f.do("POST", "/corrections/"+block+"/unlink", `{"link":"device=d-1","reason":"a library"}`, nil)
		if _, text := f.andon("corrections", "except", block, "user=user-8", "--from-scope", "--reason", "r"); !strings.Contains(text, block) {
			t.Error(text)
		}
		if _, text := f.andon("backups", "adopt"); !strings.Contains(text, "No changes recovered") {
			t.Errorf("done again, and it still says: %s", text)
		}
	})
}
