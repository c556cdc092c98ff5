package golden

import (
	"os"
	"path/filepath"
	"testing"
)

// fakeTest records whether a test would have failed.
type fakeTest struct {
	testing.TB
	failed bool
}

func (f *fakeTest) Error(...any)          { f.failed = true }
func (f *fakeTest) Errorf(string, ...any) { f.failed = true }
func (f *fakeTest) Failed() bool          { return f.failed }

// useTempDir makes the package use a temporary folder, and sets the flag, until the test ends.
func useTempDir(t *testing.T, updating bool) {
	dir, was := packageDir, *update
	t.Cleanup(func() { packageDir, *update = dir, was })
	packageDir, *update = t.TempDir(), updating
}

func TestFile_ComparesOrUpdates(t *testing.T) {
	for _, tc := range []struct {
		name, before, after              string
		update, failedBefore, wantFailed bool
	}{
		{name: "equal", before: "new", after: "new"},
		{name: "different", before: "old", after: "old", wantFailed: true},
		{name: "missing", wantFailed: true},
		{name: "updated", before: "old", after: "new", update: true},
		{name: "created", after: "new", update: true},
		{name: "not updated by a failed test", before: "old", after: "old", update: true, failedBefore: true, wantFailed: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			useTempDir(t, tc.update)
			file := filepath.Join(packageDir, "out.txt")
			if tc.before != "" {
				if err := os.WriteFile(file, []byte(tc.before), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			fake := &fakeTest{TB: t, failed: tc.failedBefore}
			File(fake, "out.txt", "new")
			after, _ := os.ReadFile(file) // A missing file counts as empty.
			if fake.failed != tc.wantFailed || string(after) != tc.after {
				t.Errorf("failed = %v and the file has %q, want %v and %q", fake.failed, after, tc.wantFailed, tc.after)
			}
		})
	}
}

func TestRecord_WritesOneTranscriptPerTest(t *testing.T) {
	useTempDir(t, true)
	t.Run("two: texts", func(t *testing.T) {
		Record(t, "first", "a\n")
		Record(t, "second", "b")
	})
	got, err := os.ReadFile(filepath.Join(packageDir, "testdata/golden/TestRecord_WritesOneTranscriptPerTest.two__texts.txt"))
	if want := "-- first --\na\n-- second --\nb\n"; err != nil || string(got) != want {
		t.Errorf("the transcript is %q (%v), want %q", got, err, want)
	}
}
