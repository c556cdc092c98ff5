package control

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/blob"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

// TestStraysOfEvidenceAreSwept checks that the sweep removes documents without an entry,
// which a crash has left, once they are a day old, and never one that an entry names or will name.
func TestStraysOfEvidenceAreSwept(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t)
		var v api.EvidenceView
		w.ok(201, "POST", "/evidence", `{"reason":"as it stands"}`, &v)
		w.eventually(func() bool {
			w.ok(200, "GET", "/evidence/"+v.ID, "", &v)
			return v.State == state.EvidenceIsSealed
		})
		dir := filepath.Join(w.dir, "evidence")
		at := func(digest string) string { return filepath.Join(dir, digest[:2], digest) }
		var strays []string
		for _, text := range []string{"left long ago", "left just now", "stored again"} { // documents that were written without their entries
			digest, err := w.c.evidence.Evidence.Store.Put([]byte(text))
			must(t, err)
			strays = append(strays, digest)
		}
		old := time.Now().Add(-25 * time.Hour)
		for _, digest := range []string{strays[0], strays[2], v.SHA256} {
			must(t, os.Chtimes(at(digest), old, old))
		}
		foreign := filepath.Join(dir, "notes.txt")
		must(t, os.WriteFile(foreign, []byte("x"), 0o600))
		must(t, os.Chtimes(foreign, old, old))
		used := w.c.evidence.Evidence.Store.Used()
		w.restart()
		_, err := w.c.evidence.Evidence.Store.Put([]byte("stored again"))
		must(t, err)
		w.c.evidence.SweepEvidence(t.Context())
		if _, err := os.Stat(at(strays[0])); !os.IsNotExist(err) {
			t.Error("the stray is still there:", err)
		}
		for _, name := range []string{at(strays[1]), at(strays[2]), at(v.SHA256), foreign} {
			if _, err := os.Stat(name); err != nil {
				t.Error(err)
			}
		}
		if now := w.c.evidence.Evidence.Store.Used(); now != used-int64(len("left long ago"))+1 { // the other file counts from now on
			t.Errorf("%d bytes used, after %d", now, used)
		}
		if w.text(200, "/evidence/"+v.ID+"/content"); blob.Digest([]byte(w.text(200, "/evidence/"+v.ID+"/content"))) != v.SHA256 {
			t.Error("the document that is named is another")
		}
		if !wordstest.Contains(w.logs.String(), "deleted orphaned evidence") {
			t.Error("it was done without a word")
		}
	})
}
