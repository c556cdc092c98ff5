package entry

import (
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"andon/ledger"
	"andon/order"
)

// Erased data must stay erased, even if the ledger is restored from a backup older than the
// erasure. So each entry that erases something is also kept, signed, in a file outside of
// the data folder and by the gateways, and is written again if the ledger lacks it. It has
// commitments and digests, and no content.

// Erases reports whether entries of a type erase something.
func Erases(kind string) bool {
	return kind == ledger.TypeErased || kind == TypeRetentionErased || kind == TypeDetached
}

// ErasureOf returns an entry that erases something in its canonical form, which is hashed.
func ErasureOf(e ledger.Entry) order.Erasure {
	b := jsontext.Value(slices.Clone(e.Body))
	b.Canonicalize() // cannot fail: the ledger only stores JSON
	return order.Erasure{Type: e.Type, Body: b}
}
