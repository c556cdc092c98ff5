package transcripts

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// A snapshot's transcripts are encrypted with a key of their own, which a gateway creates and encrypts with its
// transcript key. Only that key crosses the bus again, because a question must fit into one message.

// SnapshotKey encrypts and decrypts the transcripts of one evidence snapshot. Store only Gateway and Encrypted.
type SnapshotKey struct {
	cipher.AEAD // chooses its own nonces

	Gateway   string // that has supplied it
	Encrypted []byte
}

// CreateSnapshotKey gets a new key from a gateway, preferably from one that has recorded the transcript.
func (c *Service) CreateSnapshotKey(ctx context.Context, all *Collected) (*SnapshotKey, error) {
	return c.CreateKeyAt(ctx, all.gateways)
}

// CreateKeyAt gets a new key for a snapshot, preferably from one of the gateways that have supplied its text.
func (c *Service) CreateKeyAt(ctx context.Context, gateways []string) (*SnapshotKey, error) {
	key, gaps := c.askForKey(ctx, order.TranscriptAsk{NewKey: true}, gateways)
	if key != nil {
		return key, nil
	}
	return nil, errors.New("no gateway could encrypt it (" + describeKeyGaps(gaps) + ")")
}

// DecryptSnapshotKey has a stored key decrypted, preferably by the gateway that has created it. The caller must have
// called Authorize.
func (c *Service) DecryptSnapshotKey(ctx context.Context, creator string, encrypted []byte) (*SnapshotKey, error) {
	key, gaps := c.askForKey(ctx, order.TranscriptAsk{DecryptKey: encrypted}, []string{creator})
	if key != nil {
		return key, nil
	}
	return nil, api.NewProblem("unavailable", "The snapshot's transcripts are encrypted, and no gateway could decrypt them ("+describeKeyGaps(gaps)+"). "+
		"Connect a gateway that has the key which "+creator+" had when the snapshot was taken, in gateway.record.transcripts.key or former_keys.")
}

// askForKey asks one gateway after another until one returns a key, the preferred ones first. Otherwise, it returns
// why each has not.
func (c *Service) askForKey(ctx context.Context, ask order.TranscriptAsk, preferred []string) (*SnapshotKey, []api.MissingRecord) {
	recording, gaps := c.listGateways(time.Time{})
	gaps = slicesx.Filter(gaps, func(gap api.MissingRecord) bool { return gap.Kind != api.GapLostDisk }) // Keys are settings.
	isPreferred := func(gateway string) bool { return slices.Contains(preferred, gateway) }
	others := slices.DeleteFunc(slices.Clone(recording), isPreferred)
	for _, gateway := range slices.Concat(slicesx.Filter(recording, isPreferred), others) {
		key, why := c.askGatewayForKey(ctx, gateway, ask)
		if key != nil {
			return key, nil
		}
		gaps = append(gaps, api.MissingRecord{Gateway: gateway, Why: why})
	}
	sortGaps(gaps)
	return nil, gaps
}

func (c *Service) askGatewayForKey(ctx context.Context, gateway string, ask order.TranscriptAsk) (key *SnapshotKey, why string) {
	answer, gap := c.askGateway(ctx, gateway, ask)
	if answer == nil {
		return nil, gap.Why
	}
	if answer.Key == nil && len(answer.Gaps) > 0 {
		return nil, listGaps(gateway, answer)[0].Why
	}
	const invalid = "the gateway returned no valid key"
	if answer.Key == nil || len(answer.Key.Encrypted) == 0 {
		return nil, invalid
	}
	block, err := aes.NewCipher(answer.Key.Secret)
	if err != nil {
		return nil, invalid
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, invalid
	}
	return &SnapshotKey{AEAD: aead, Gateway: gateway, Encrypted: answer.Key.Encrypted}, ""
}

func describeKeyGaps(gaps []api.MissingRecord) string {
	if len(gaps) == 0 {
		return "no gateway is connected"
	}
	reasons := slicesx.Map(gaps, func(gap api.MissingRecord) string { return words.Join(": ", gap.Gateway, gap.Why) })
	return strings.Join(words.FewItems(reasons, 3), "; ")
}
