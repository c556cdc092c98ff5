package credential

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestLoadFiles_WarnsAWeekBeforeTheExpiry(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for _, tc := range []struct {
		left           time.Duration
		refusal, alarm string
	}{
		{8 * day, "", ""},
		{6 * day, "", "expires on"},
		{-day, "expired on", ""},
	} {
		ca := newCA(t, func() time.Time { return time.Now().Add(tc.left - LeafLife) })
		leaf, key := issueLeaf(t, ca, Identity{Role: RoleControl})
		var alarm error
		_, err := LoadFiles(writeTempFile(t, certPEM(leaf.Raw)), writeTempFile(t, key), func(err error) { alarm = err })
		expectError(t, "refusal with "+tc.left.String()+" left", err, tc.refusal)
		expectError(t, "alarm with "+tc.left.String()+" left", alarm, tc.alarm)
	}
}

func TestFiles_DamagedChainHasNoPin(t *testing.T) {
	t.Parallel()
	leaf, key := issueLeaf(t, newCA(t, nil), Identity{Role: RoleControl})
	chain := append(certPEM(leaf.Raw), certPEM([]byte("damaged"))...)
	files, err := LoadFiles(writeTempFile(t, chain), writeTempFile(t, key), nil)
	mustSucceed(t, err)
	if pin := files.Pin(); pin != "" {
		t.Errorf("got the pin %s", pin)
	}
}

func TestWatch_ReadsOnlyChangedFiles(t *testing.T) {
	t.Parallel()
	file := writeTempFile(t, []byte("one"))
	reads := 0
	var alarm error
	count := func() (int, error) {
		reads++
		return reads, nil
	}
	w, err := watch(count, func(err error) { alarm = err }, "", file)
	mustSucceed(t, err)
	expectValue := func(step string, nextCheck time.Duration, want int) {
		t.Helper()
		w.next.Store(time.Now().Add(nextCheck).UnixNano())
		if got := w.get(); got != want {
			t.Fatalf("%s: the file was read %d times, want %d", step, got, want)
		}
	}
	expectValue("unchanged", -time.Hour, 1)
	mustSucceed(t, os.WriteFile(file, []byte("another"), 0o600))
	expectValue("before the next check", time.Hour, 1)
	expectValue("changed", -time.Hour, 2)
	mustSucceed(t, os.Remove(file))
	expectValue("missing", -time.Hour, 2)
	if !errors.Is(alarm, os.ErrNotExist) {
		t.Errorf("got the alarm %v", alarm)
	}
}
