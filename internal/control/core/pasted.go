package core

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// plain replaces secrets of callers' keys in a text by the keys' ids, and remembers which
// keys they belong to.
func (cl *Call) plain(text string) string {
	if cl.KeyOf == nil || !strings.Contains(text, order.KeyPrefix) {
		return text
	}
	return order.ReplaceSecrets(text, func(secret string) string {
		id := cl.KeyOf(secret)
		if id == "" {
			return order.HiddenSecret
		}
		cl.pasted = slicesx.AppendUnique(cl.pasted, id)
		sum := sha256.Sum256([]byte(secret))
		cl.PastedHashes = append(cl.PastedHashes, hex.EncodeToString(sum[:]))
		return id
	})
}

// PlainAddress replaces secrets of callers' keys in the path's values and the query.
func (cl *Call) PlainAddress(rt *Route) {
	u := *cl.R.URL
	if !strings.Contains(u.Path, order.KeyPrefix) && !strings.Contains(u.RawQuery, order.KeyPrefix) {
		return
	}
	for _, part := range strings.Split(rt.Path(), "{")[1:] {
		name, _, _ := strings.Cut(part, "}")
		name = strings.TrimSuffix(name, "...")
		cl.R.SetPathValue(name, cl.plain(cl.R.PathValue(name)))
	}
	if q, err := url.ParseQuery(u.RawQuery); err == nil {
		for _, values := range q {
			for i := range values {
				values[i] = cl.plain(values[i])
			}
		}
		u.RawQuery = q.Encode()
	}
	u.Path, u.RawPath = order.HideSecrets(u.Path), ""
	cl.R.URL = &u
}

// PastedWarnings warns about each secret that was given instead of a key's id.
func (cl *Call) PastedWarnings() (out []api.Warning) {
	for _, id := range cl.pasted {
		out = append(out, api.Warning{Code: "secret_given", Field: "", Detail: fmt.Sprintf("You entered the secret of API key %s, so Andon used the key's ID instead. Andon did not store the secret, but it may be in your shell history. To revoke the key: andon keys revoke %s", id, id)})
	}
	return out
}

// ListEntry checks an entry of a list that is being uploaded, and replaces a key's secret
// by its id.
func (cl *Call) ListEntry(dimension, entry string) (string, error) {
	plain := cl.plain(entry)
	switch {
	case plain == entry:
		return entry, nil
	case dimension != "keys":
		return "", errors.New("the entry contains an API key secret, but this is a list of " + dimension)
	case strings.Contains(plain, order.HiddenSecret):
		return "", errors.New("the entry looks like an API key secret, but matches no key; use the key's ID instead")
	}
	return plain, nil
}
