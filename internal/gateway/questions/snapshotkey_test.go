package questions

import (
	"bytes"
	"testing"

	"andon/internal/gateway/transcript"
	"andon/order"
)

func TestSnapshotKey_NeedsTheCurrentOrAFormerTranscriptKey(t *testing.T) {
	first := bytes.Repeat([]byte{1}, 32)
	second := bytes.Repeat([]byte{2}, 32)
	respond := func(ask order.TranscriptAsk, current []byte, former ...[]byte) *order.Transcript {
		keys, err := transcript.NewKeys(current, former...)
		if err != nil {
			t.Fatal(err)
		}
		answer := new(order.Transcript)
		addSnapshotKey(answer, &ask, keys)
		return answer
	}
	key := respond(order.TranscriptAsk{NewKey: true}, first).Key
	next := respond(order.TranscriptAsk{NewKey: true}, first).Key
	if len(key.Secret) != 32 || bytes.Contains(key.Encrypted, key.Secret) || bytes.Equal(key.Secret, next.Secret) {
		t.Fatalf("got the keys %x and %x", key, next)
	}
	decrypt := order.TranscriptAsk{DecryptKey: key.Encrypted}
	if answer := respond(decrypt, second, first); answer.Key == nil || !bytes.Equal(answer.Key.Secret, key.Secret) {
		t.Errorf("with a former key, got %+v", answer)
	}
	if answer := respond(decrypt, second); answer.Key != nil || len(answer.Gaps) != 1 {
		t.Errorf("with another key, got %+v", answer)
	}
}
