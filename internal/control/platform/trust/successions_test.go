package trust_test

import (
	"strings"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/trust"
	"andon/internal/control/state"
	"andon/order"
)

// TestSigningKeysAreFoldedStrictly checks that an entry can only name a new key if the
// previous key has signed that.
func TestSigningKeysAreFoldedStrictly(t *testing.T) {
	t.Parallel()
	a, b, thief := must3(order.GenerateSigner()), must3(order.GenerateSigner()), must3(order.GenerateSigner())
	sign := func(n uint64, from, to order.Signer) []byte {
		return must2(order.SignSuccession(order.Succession{N: n, From: from.Public(), To: to.Public(), At: time.Unix(1, 0).UTC()}, from, to))
	}
	s := state.New()
	next := func(kind string, v any) error {
		e := core.Draft{Kind: kind, Body: v}.Entry()
		e.Seq, e.At, e.Actor = s.Size, time.Unix(int64(s.Size), 0), "op-1"
		_, err := s.Fold(e)
		return err
	}
	rotated := func(n uint64, from, to order.Signer) entry.RotatedBody {
		return entry.RotatedBody{Source: "file:x", Succession: sign(n, from, to)}
	}
	must(t, next(entry.TypeKeyChosen, entry.ChosenBody{Key: b.Public(), Source: "file:x", Reason: "r"}))
	for what, body := range map[string]entry.RotatedBody{
		"not what was chosen": rotated(1, a, thief), "another number": rotated(2, a, b), "elsewhere": {Source: "file:y", Succession: sign(1, a, b)},
		"unsigned": {Source: "file:x", Succession: []byte(strings.Replace(string(sign(1, a, b)), `"sig":"`, `"sig":"AA`, 1))},
	} {
		if next(entry.TypeKeyRotated, body) == nil {
			t.Error(what)
		}
	}
	if next(entry.TypeKeyRevoked, entry.DistrustedBody{Key: a.Public().ID(), Reason: "r"}) == nil {
		t.Error("revoked while it signs")
	}
	must(t, next(entry.TypeKeyRotated, rotated(1, a, b)))
	if next(entry.TypeKeyChosen, entry.ChosenBody{Key: a.Public(), Source: "file:x", Reason: "r"}) == nil {
		t.Error("a key returns")
	}
	must(t, next(entry.TypeKeyChosen, entry.ChosenBody{Key: thief.Public(), Source: "file:x", Reason: "r"}))
	if next(entry.TypeKeyRotated, rotated(2, a, thief)) == nil {
		t.Error("named by a key that was withdrawn")
	}
	must(t, next(entry.TypeKeyRevoked, entry.DistrustedBody{Key: a.Public().ID(), Reason: "r"}))
	if next(entry.TypeKeyRevoked, entry.DistrustedBody{Key: a.Public().ID(), Reason: "r"}) == nil {
		t.Error("revoked twice")
	}
	if got := trust.SuccessionsOf(&s.Signing).Successions; len(got) != 0 {
		t.Error("a stolen key leads on")
	}
}
