package credential

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// AnyGateway stands for the gateway's name in the record of a join secret, with which any number of gateways can join.
const AnyGateway = "*"

const ephemeralPrefix = "eph-"

// EphemeralID returns the ID of the credential that a join secret gives to a gateway. The ID depends only on its name
// and key, so a gateway that has to join again keeps its identity.
func EphemeralID(name, keyPrint string) string {
	sum := sha256.Sum256([]byte(name + " " + keyPrint))
	return ephemeralPrefix + hex.EncodeToString(sum[:8])
}

// IsEphemeral reports whether the credential with this ID came from a join secret.
func IsEphemeral(id string) bool { return strings.HasPrefix(id, ephemeralPrefix) }

// PinRequest asks the control plane which certificate identifies it.
type PinRequest struct {
	Nonce string `json:"nonce"` // random text, so that an old response cannot be replayed
}

// PinProof lets a gateway recognize the control plane before it sends the join secret there.
type PinProof struct {
	Pin string `json:"pin"` // fingerprint of the certificate that identifies the control plane
	MAC string `json:"mac"` // HMAC-SHA256 of the fingerprint and the nonce, with the join secret as its key, in hex
}

// ProvePin returns the proof that someone who knows the secret vouches for pin.
func ProvePin(secret, nonce, pin string) PinProof {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("andon join pin\n" + pin + "\n" + nonce))
	return PinProof{Pin: pin, MAC: hex.EncodeToString(mac.Sum(nil))}
}

// Verify reports whether the proof was made with this secret and nonce.
func (p PinProof) Verify(secret, nonce string) bool {
	return len(p.Pin) == 2*sha256.Size && hmac.Equal([]byte(p.MAC), []byte(ProvePin(secret, nonce, p.Pin).MAC))
}
