package trust_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"andon/order"
)

// vault holds signing keys.
type vault struct {
	keys  map[string]order.Signer
	asked int // number of signatures by keys outside the process
}

func newVault(t testing.TB, names ...string) *vault {
	v := &vault{keys: map[string]order.Signer{}}
	for _, n := range names {
		s, err := order.GenerateSigner()
		must(t, err)
		v.keys[n] = s
	}
	return v
}

// open returns keys whose names begin with "agent:" as keys outside the process.
func (v *vault) open(source string, _ bool) (order.Signer, error) {
	k, ok := v.keys[source]
	if !ok {
		return order.Signer{}, errors.New("there is no key at " + source)
	}
	if !strings.HasPrefix(source, "agent:") {
		return k, nil
	}
	// As an agent does, it signs any message with the key itself.
	return order.RemoteSigner(k.Public(), func(message []byte) ([]byte, error) {
		v.asked++
		return rawSign(k, message), nil
	}), nil
}

// rawSign signs any message with a key whose secret is known.
func rawSign(s order.Signer, message []byte) []byte {
	_, seed, _ := strings.Cut(s.Secret(), ":")
	raw, err := base64.StdEncoding.DecodeString(seed)
	if err != nil {
		panic(err)
	}
	return ed25519.Sign(ed25519.NewKeyFromSeed(raw), message)
}

func must2(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

func must3(s order.Signer, err error) order.Signer {
	if err != nil {
		panic(err)
	}
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
