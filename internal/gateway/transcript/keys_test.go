package transcript

import (
	"bytes"
	"errors"
	"testing"
	"time"
)

func makeKey(b byte) []byte { return bytes.Repeat([]byte{b}, keySize) }

func TestKeys_FormerKeysOnlyDecrypt(t *testing.T) {
	old, _ := NewKeys(makeKey(1))
	changed, _ := NewKeys(makeKey(2), makeKey(3), makeKey(1))
	content, err := changed.Decrypt(old.Encrypt([]byte("text"), "label"), "label")
	if err != nil || string(content) != "text" {
		t.Errorf("a former key gave %q, %v", content, err)
	}
	encrypted := changed.Encrypt([]byte("text"), "label")
	if _, err := old.Decrypt(encrypted, "label"); !errors.Is(err, ErrWrongKey) {
		t.Errorf("a former key was used to encrypt: %v", err)
	}
	if _, err := changed.Decrypt(encrypted, "other"); !errors.Is(err, ErrWrongKey) {
		t.Errorf("another label was accepted: %v", err)
	}
	if _, err := NewKeys(makeKey(1), []byte("short")); err == nil {
		t.Error("a short former key was accepted")
	}
}

func TestStore_ReadsWithFormerKeys(t *testing.T) {
	r := newRig(t)
	r.record(Origin{Session: "s"}, ask("one"))
	r.isDiskFull.Store(true)
	r.record(Origin{Session: "lost"}, ask("one"))
	r.cfg.FormerKeys = [][]byte{r.cfg.Key}
	r.cfg.Key = makeKey(2)
	r.restart()
	r.record(Origin{Session: "s"}, ask("two"))
	wantTexts(t, r.read("s"), "one", "two")
	wantGap(t, r.Gaps(time.Time{}), "disk was full")
}
