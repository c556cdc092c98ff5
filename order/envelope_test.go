package order

import (
	"crypto/ed25519"
	"slices"
	"testing"
)

func TestSign_FailsForWhatCannotBeEncoded(t *testing.T) {
	t.Parallel()
	_, err := Sign(Lease{Gateway: notUTF8}, control)
	expectError(t, err, "cannot sign")
}

func TestOpen_LimitsTheSignatures(t *testing.T) {
	t.Parallel()
	for count, want := range map[int]error{0: ErrSignature, maxSignatures: nil, maxSignatures + 1: ErrSignature} {
		signed, err := seal(TypeState, []byte("{}"), nil, slices.Repeat([]Signer{control}, count)...)
		ok(t, err)
		_, err = OpenState(signed, trust)
		expectErrorIs(t, err, want)
	}
}

func TestOpen_TheZeroKeyVerifiesNothing(t *testing.T) {
	t.Parallel()
	e := envelope{Signatures: []signature{{Sig: make([]byte, ed25519.SignatureSize)}}}
	_, err := e.verify([]PublicKey{{}})
	expectErrorIs(t, err, ErrUntrusted)
}

func TestOpen_RequiresTheFieldsOfEachMessage(t *testing.T) {
	t.Parallel()
	errorOf := func(_ any, err error) error { return err }
	openers := map[string]func([]byte) error{
		TypeOrder: func(data []byte) error {
			_, _, err := OpenOrder(data, trust)
			return err
		},
		TypeLease:       func(data []byte) error { return errorOf(OpenLease(data, trust)) },
		TypeRelease:     func(data []byte) error { return errorOf(OpenRelease(data, trust)) },
		TypeProbe:       func(data []byte) error { return errorOf(OpenProbe(data, trust)) },
		TypeSnapshotAsk: func(data []byte) error { return errorOf(OpenSnapshotAsk(data, trust)) },
		TypePlan:        func(data []byte) error { return errorOf(OpenPlan(data, trust.Control)) },
	}
	digest := `"digest":"` + Hash{1}.String() + `"`
	for name, c := range map[string]struct {
		kind, payload string
		want          error
	}{
		"an order":                        {TypeOrder, `{"revision":1}`, nil},
		"an order of revision 0":          {TypeOrder, `{}`, ErrMalformed},
		"a lease":                         {TypeLease, `{"ttl":"1s"}`, nil},
		"a lease without a TTL":           {TypeLease, `{}`, ErrMalformed},
		"a release":                       {TypeRelease, `{"hold":"h-1","gateway":"gw-1"}`, nil},
		"a release without a hold":        {TypeRelease, `{"gateway":"gw-1"}`, ErrMalformed},
		"a release without a gateway":     {TypeRelease, `{"hold":"h-1"}`, ErrMalformed},
		"a probe":                         {TypeProbe, `{"nonce":"n"}`, nil},
		"a probe without a nonce":         {TypeProbe, `{}`, ErrMalformed},
		"a snapshot":                      {TypeSnapshotAsk, `{"gateway":"gw-1","bytes":1}`, nil},
		"a snapshot without a size":       {TypeSnapshotAsk, `{"gateway":"gw-1"}`, ErrMalformed},
		"a snapshot without a gateway":    {TypeSnapshotAsk, `{"bytes":1}`, ErrMalformed},
		"a plan":                          {TypePlan, `{"version":1,` + digest + `}`, nil},
		"a plan of version 0":             {TypePlan, `{"previous":"p",` + digest + `}`, ErrMalformed},
		"a plan without a digest":         {TypePlan, `{"version":1}`, ErrMalformed},
		"a later plan without a previous": {TypePlan, `{"version":2,` + digest + `}`, ErrMalformed},
		"a plan with an unknown field":    {TypePlan, `{"version":1,` + digest + `,"new":1}`, ErrMalformed},
	} {
		t.Run(name, func(t *testing.T) {
			expectErrorIs(t, openers[c.kind](signRaw(c.kind, c.payload, control)), c.want)
			expectErrorIs(t, openers[c.kind](signRaw(c.kind, c.payload, stranger)), ErrSignature)
		})
	}
}
