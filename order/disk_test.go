package order

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"andon/internal/lib/durable"
)

func writeFile(t testing.TB, dir, name string, data []byte) {
	t.Helper()
	path := filepath.Join(dir, name)
	ok(t, os.MkdirAll(filepath.Dir(path), 0o700))
	ok(t, os.WriteFile(path, data, 0o600))
}

// blockFile puts a folder in the place of a file, which then cannot be read, replaced or removed.
func blockFile(t testing.TB, dir, name string) {
	t.Helper()
	ok(t, os.RemoveAll(filepath.Join(dir, name)))
	writeFile(t, dir, filepath.Join(name, "obstacle"), nil)
}

func listFiles(t testing.TB, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	ok(t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// writeTail stores signed orders without checking them.
func writeTail(t testing.TB, dir string, orders ...[]byte) {
	t.Helper()
	w := Write{dir: dir, isTailClean: true, orders: orders}
	ok(t, w.appendTail())
}

func TestOpenFollower_FailsWithoutAFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, dir, emergencyDir, nil)
	_, err := OpenFollower(dir, trust)
	expectError(t, err, "cannot create the folder")
}

func TestOpenFollower_ReadsWhatIsLeftOnDisk(t *testing.T) {
	t.Parallel()
	c := chain{t: t}
	first := c.put("c-1")
	older := sign(t, c.state, control)
	second := c.put("c-2")
	newer := sign(t, c.state, control)
	junk := []byte("junk")
	urgent := emergencyStop(t)
	for name, row := range map[string]struct {
		files    map[string][]byte
		blocked  string
		tail     [][]byte
		revision uint64
		lost     bool
		damage   string
	}{
		"the state is newer":       {files: map[string][]byte{stateFile: newer, copyFile: older}, revision: 2},
		"the copy is newer":        {files: map[string][]byte{stateFile: older, copyFile: newer}, revision: 2},
		"the tail repeats a state": {files: map[string][]byte{stateFile: older}, tail: [][]byte{first, second}, revision: 2},
		"the tail has junk":        {tail: [][]byte{first, junk, second}, revision: 1, lost: true, damage: "update 2 of 3"},
		"the tail is unreadable":   {blocked: tailFile, lost: true, damage: "tail.log is damaged"},
		"the state is unreadable":  {files: map[string][]byte{copyFile: newer}, blocked: stateFile, revision: 2, damage: "directory"},
		"the state cannot be set aside": {
			files: map[string][]byte{stateFile: junk}, blocked: stateFile + brokenSuffix, lost: true, damage: "cannot rename",
		},
		"the state cannot be repaired": {
			files:   map[string][]byte{copyFile: newer, stateFile + brokenSuffix: junk},
			blocked: stateFile, revision: 2, damage: "cannot rewrite",
		},
		"the rotations cannot be repaired": {
			files:   map[string][]byte{linksFile: list(succeed(t, 1, control, stranger, State{})), linksCopy + brokenSuffix: junk},
			blocked: linksCopy, damage: "cannot rewrite the file of signing key rotations",
		},
		"an emergency order was partly written": {
			files: map[string][]byte{emergencyDir + "/a.tmp": junk, emergencyDir + "/b" + durable.Suffix: junk},
		},
		"an emergency order has another name": {
			files: map[string][]byte{emergencyDir + "/e-1": sign(t, urgent, emergency)}, lost: true, damage: "different emergency order",
		},
		"an emergency order is forged": {
			files: map[string][]byte{emergencyDir + "/" + urgent.ID: sign(t, urgent, stranger)}, lost: true, damage: "not trusted",
		},
		"an emergency order is unreadable": {blocked: emergencyDir + "/e-1", lost: true, damage: "directory"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for name, data := range row.files {
				writeFile(t, dir, name, data)
			}
			if row.blocked != "" {
				blockFile(t, dir, row.blocked)
			}
			if row.tail != nil {
				writeTail(t, dir, row.tail...)
			}
			f := reopen(t, dir)
			expectEqual(t, "revision", f.State().Revision, row.revision)
			expectEqual(t, "lost", f.Lost(), row.lost)
			expectError(t, f.Damage(), row.damage)
		})
	}
}

func TestPersist_CutsOffAnInterruptedWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := chain{t: t}
	f := reopen(t, dir)
	offer(t, f, c.put("c-1"), Applied)
	persist(t, f)
	tail, err := os.ReadFile(f.path(tailFile))
	ok(t, err)
	writeFile(t, dir, tailFile, append(tail, "torn"...))
	f.clean = false

	offer(t, f, c.put("c-2"), Applied)
	persist(t, f)
	f = reopen(t, dir)
	same(t, f, c.state)
	ok(t, f.Damage())
}

func TestPersist_StartsANewTailAfterAnUnreadableOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := chain{t: t}
	blockFile(t, dir, tailFile)
	f := reopen(t, dir)
	offer(t, f, c.put("c-1"), Applied)
	persist(t, f)
	same(t, reopen(t, dir), c.state)
}

func TestPersist_FailsUntilEveryFileIsWritten(t *testing.T) {
	t.Parallel()
	c := chain{t: t}
	c.put("c-1")
	rotation := list(succeed(t, 1, control, stranger, c.state))
	resynced := sign(t, c.state, stranger)
	c.put("c-2")
	later := c.by(stranger)
	for _, name := range []string{linksFile, linksCopy, stateFile, copyFile, tailFile} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			f := reopen(t, dir)
			_, err := f.Follow(rotation)
			ok(t, err)
			ok(t, f.Resync(resynced))
			offer(t, f, later, Applied)

			blockFile(t, dir, name)
			expectError(t, f.Persist(), "cannot store policy revision 2")
			if slices.Contains(listFiles(t, dir), stateFile) && (name == linksFile || name == linksCopy) {
				t.Error("a state was stored that could not be verified after a restart")
			}

			ok(t, os.RemoveAll(f.path(name)))
			persist(t, f)
			same(t, reopen(t, dir), c.state)
		})
	}
}

func TestPersist_ReportsFailuresWithEmergencyOrders(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f := reopen(t, dir)
	e := emergencyStop(t)
	blockFile(t, dir, filepath.Join(emergencyDir, e.ID))
	_, err := f.OfferEmergency(sign(t, e, emergency), t0)
	expectErrorIs(t, err, ErrNotKept)
	expectError(t, f.Persist(), "cannot store emergency order")

	c := chain{t: t}
	offer(t, f, c.next(Order{Adopted: []string{e.ID, e.ContentID()}}), Applied)
	expectError(t, f.Persist(), "cannot delete the stored emergency order")
}

func TestLatest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	signAt := func(hours time.Duration) []byte { return sign(t, Order{IssuedAt: t0.Add(hours * time.Hour)}, stranger) }
	expectEqual(t, "an empty folder", Latest(dir), time.Time{})
	writeFile(t, dir, stateFile, signAt(1))
	writeFile(t, dir, copyFile, signAt(0))
	expectEqual(t, "the newer state", Latest(dir), t0.Add(time.Hour))

	cutEnvelope := bytes.TrimSuffix(signAt(9), []byte("}"))
	cutPayload := signRaw(TypeOrder, `{"issued_at":"2030-01-01T00:00:00Z"`, control)
	writeTail(t, dir, signAt(2), cutEnvelope, cutPayload)
	expectEqual(t, "the last complete order", Latest(dir), t0.Add(2*time.Hour))
}
