package call

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"strings"

	"andon/order"
)

// HerePath is where a gateway says who it is, without credentials. The query may have a nonce.
const HerePath = "/andon/here"

// MaxNonce limits that nonce, in bytes.
const MaxNonce = 64

// Here is a gateway's answer at HerePath.
type Here struct {
	Gateway   string `json:"gateway"`
	Boot      string `json:"boot"`
	Nonce     string `json:"nonce"`
	Signature []byte `json:"signature"` // Ed25519, by the key in the gateway's heartbeat (order.Probing)
}

func (h *Here) signed() []byte {
	return fmt.Appendf(nil, "andon here v1\n%q\n%q\n%q\n", h.Gateway, h.Boot, h.Nonce)
}

// Sign sets the signature.
func (h *Here) Sign(key ed25519.PrivateKey) { h.Signature = ed25519.Sign(key, h.signed()) }

// SignedBy reports whether the key has signed the answer.
func (h *Here) SignedBy(key order.PublicKey) bool {
	return key.ID() != "" && ed25519.Verify(key.Bytes(), h.signed(), h.Signature)
}

// Foreign is the error of AskHere for an answer that is not that of a gateway which serves probes.
type Foreign struct {
	Status   int
	Location string // of a redirect
}

func (f *Foreign) Error() string {
	if f.Location != "" {
		return fmt.Sprintf("GET %s is redirected to %.100q", HerePath, f.Location)
	}
	return fmt.Sprintf("GET %s returned status %d without a gateway's signature", HerePath, f.Status)
}

// NoBackend reports whether the answer is that of a proxy which reaches nothing.
func (f *Foreign) NoBackend() bool {
	return f.Status >= http.StatusBadGateway && f.Status <= http.StatusGatewayTimeout
}

// AskHere asks who answers at base, with a new nonce. It calls no model. The error is a *Foreign if
// something answered. The caller checks the signature, with the key of the gateway that is named.
func AskHere(ctx context.Context, client *http.Client, base string) (Here, error) {
	nonce := rand.Text()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(base, "/")+HerePath+"?nonce="+nonce, nil)
	if err != nil {
		return Here{}, err
	}
	direct := *client
	direct.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := direct.Do(r)
	if err != nil {
		return Here{}, err
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10)) // what is cut off does not parse
	var h Here
	if resp.StatusCode != http.StatusOK || json.Unmarshal(body, &h) != nil || h.Nonce != nonce {
		return Here{}, &Foreign{Status: resp.StatusCode, Location: resp.Header.Get("Location")}
	}
	return h, nil
}
