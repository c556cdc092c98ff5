package questions

import (
	"crypto/rand"

	"andon/internal/gateway/transcript"
	"andon/order"
)

const (
	snapshotKeySize = 32

	// snapshotKeyLabel keeps a question from decrypting the keys of the gateway's own files. Snapshots depend on it.
	snapshotKeyLabel = "andon snapshot key"
)

// addSnapshotKey creates the key for the transcripts of an evidence snapshot, or decrypts one.
func addSnapshotKey(answer *order.Transcript, ask *order.TranscriptAsk, keys *transcript.Keys) {
	if ask.NewKey {
		secret := make([]byte, snapshotKeySize)
		rand.Read(secret)
		answer.Key = &order.SnapshotKey{Secret: secret, Encrypted: keys.Encrypt(secret, snapshotKeyLabel)}
		return
	}
	secret, err := keys.Decrypt(ask.DecryptKey, snapshotKeyLabel)
	if err != nil {
		answer.Gaps = []string{"the gateway has another transcript key"}
		return
	}
	answer.Key = &order.SnapshotKey{Secret: secret, Encrypted: ask.DecryptKey}
}
