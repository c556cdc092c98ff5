package operators

import (
	"encoding/base64"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/people"
)

func TestPeopleFile_ReadRefusesDamage(t *testing.T) {
	t.Parallel()
	key := `"key":"` + base64.StdEncoding.EncodeToString(make([]byte, 32)) + `"`
	hash := people.Hash(goodPassword, quickHash, newSalt())
	for content, valid := range map[string]bool{
		`{` + key + `,"passwords":{"v":"` + hash + `"}}`: true,
		`{` + key + `,"passwords":{"v":"damaged"}}`:      false,
		`{` + key + `,"other":1}`:                        false,
		`{"key":"AAAA"}`:                                 false,
	} {
		if err := new(PeopleFile).Read([]byte(content)); (err == nil) != valid {
			t.Errorf("%s: got the error %v", content, err)
		}
	}
}

func TestOpenLogins_NeverOverwritesAFileThatItCannotKeep(t *testing.T) {
	t.Parallel()
	for failing, want := range map[string]string{"Read": "cannot read the password file", "Write": "cannot move the damaged password file"} {
		f := newFixture(t)
		must(t, f.files.Write(peopleFileName, []byte("damaged")))
		f.failingFile = failing
		if err := f.OpenLogins(nil); !errors.Is(err, errDisk) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestOpenLogins_ForgetsWhatHasEnded(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	f.addPasswordUser("cem")
	f.startSession("bea")
	f.startSession("cem")
	for range 2 {
		f.TokenValid(f.addToken(f.admin, "viewer").Token)
	}
	must(t, f.send(f.admin, "DELETE /tokens/t-2", nil).err)
	must(t, f.send(f.admin, "DELETE /operators/cem", nil).err)
	must(t, f.Logins.Close(f.now))
	must(t, f.OpenLogins(nil))
	data := f.Logins.file.data
	if got, want := slices.Sorted(maps.Keys(data.Seen)), []string{"op-1", "op-2", "s-1", "t-1"}; !slices.Equal(got, want) {
		t.Errorf("the file has times of use for %q, want %q", got, want)
	}
	if len(data.Passwords) != 1 {
		t.Errorf("the file has %d hashes, want 1", len(data.Passwords))
	}
	f.failingFile = "Write" // Without a change, nothing is written.
	must(t, errors.Join(f.OpenLogins(nil), f.Logins.Close(f.now)))
}

func TestPeopleFile_TimesOfUseWithAClockThatIsSetBack(t *testing.T) {
	t.Parallel()
	now := time.Now().UTC().Round(0)
	file, err := openPeopleFile(nil, now, nil)
	must(t, err)
	file.touch("s-1", now)
	earlier := now.Add(-time.Hour)
	file.touch("s-1", earlier)
	if !file.seen("s-1").Equal(now) || !file.due(earlier, seenPace) {
		t.Error("the time of use went back, or is not saved until the clock catches up")
	}
}
