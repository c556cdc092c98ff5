package credential

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"andon/internal/lib/durable"
	"andon/order"
)

// Files in the folder of a gateway that has joined. Both have mode 0600.
const (
	joinedFile = "credential.json"
	keyFile    = "credential.key"
)

// Grant is what the control plane sends to a gateway that joins.
type Grant struct {
	Gateway     string `json:"gateway"`
	Credential  string `json:"credential"`            // id
	Certificate string `json:"certificate"`           // PEM, with that of the authority
	CA          string `json:"ca"`                    // PEM: the authority that issued it
	Authorities string `json:"authorities,omitempty"` // PEM: all authorities that may identify the control plane; missing: only CA
	Control     string `json:"control"`               // https://host:port
	Bus         string `json:"bus"`                   // tls://host:port; "": the control plane uses external NATS servers

	Nodes []order.Node `json:"nodes,omitempty"` // all control planes at that time, if they share a database

	Trust          []string `json:"trust"`                     // public keys whose orders are obeyed
	EmergencyTrust []string `json:"emergency_trust,omitempty"` // public keys whose emergency orders are obeyed
	Lease          string   `json:"lease"`
	PseudonymKey   string   `json:"pseudonym_key,omitempty"` // a secret that all gateways share
	Pseudonyms     []byte   `json:"pseudonyms,omitempty"`    // the installation's key of pseudonyms; gateways that know it do not use PseudonymKey
}

// Joined is what a gateway stores after it has joined. From then on it uses this instead of
// the join token.
type Joined struct {
	dir    string
	kept   kept
	key    *ecdsa.PrivateKey
	latest atomic.Pointer[taken]
}

// taken is the part of the stored data that TLS handshakes need. It is immutable.
type taken struct {
	own      *tls.Certificate
	believed Trusted
	known    map[string]bool // fingerprints of the trusted authorities
	issuer   string          // fingerprint of the authority that issued own
}

type kept struct {
	Grant
	Token     string `json:"token_sha256"`      // of the token that it joined with
	JoinChain string `json:"vouched,omitempty"` // PEM: the certificate that identified the control plane at joining, if it was not an authority's
}

// OpenKey reads the gateway's private key, or creates it. It has to be on disk before the
// gateway sends its join request, so that the gateway can repeat the request if the response
// is lost.
func OpenKey(dir string) (*ecdsa.PrivateKey, error) {
	name := filepath.Join(dir, keyFile)
	data, err := readPrivate(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("cannot create the gateway's data folder: %w", err)
		}
		key, err := NewKey()
		if err != nil {
			return nil, fmt.Errorf("cannot create the gateway's private key: %w", err)
		}
		text, err := encodeKey(key)
		if err != nil {
			return nil, fmt.Errorf("cannot create the gateway's private key: %w", err)
		}
		return key, durable.WriteFile(name, text, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the gateway's private key: %w", err)
	}
	key, _, err := decode(data)
	if err == nil && key == nil {
		err = errors.New("the file contains no private key")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the gateway's private key %s: %w", name, err)
	}
	return key, nil
}

// OpenJoined reads what a gateway has stored in its folder. The error wraps fs.ErrNotExist if
// the gateway has not joined.
func OpenJoined(dir string) (*Joined, error) {
	name := filepath.Join(dir, joinedFile)
	data, err := readPrivate(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the gateway's credential: %w", err)
	}
	var k kept
	if err := json.Unmarshal(data, &k); err != nil {
		return nil, fmt.Errorf("the gateway's credential file %s is damaged; move it away and join again with a new token", name)
	}
	j := &Joined{dir: dir, kept: k}
	if j.key, err = OpenKey(dir); err == nil {
		err = j.take()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the gateway's credential %s: %w; move it away and join again with a new token", name, err)
	}
	return j, nil
}

// InMemory is the folder of a credential that is not stored.
const InMemory = ""

// Keep stores a grant durably in a folder. chain is the certificate chain that the control plane presented. If only
// the disk fails, it returns a usable result with the error.
func Keep(dir string, g Grant, key *ecdsa.PrivateKey, token Token, chain []*x509.Certificate) (*Joined, error) {
	j := &Joined{dir: dir, kept: kept{Grant: g, Token: token.Hash()}, key: key}
	if n := len(chain); n > 0 {
		j.kept.JoinChain = string(certPEM(chain[n-1].Raw))
	}
	if err := j.take(); err != nil {
		return nil, fmt.Errorf("cannot store the gateway's credential: %w", err)
	}
	return j, j.write()
}

// take validates the stored data and prepares it for TLS handshakes.
func (j *Joined) take() error {
	certs, err := ReadCertificates([]byte(j.kept.Certificate))
	if err != nil {
		return fmt.Errorf("the gateway's certificate is not valid: %w", err)
	}
	cas, err := ReadCertificates([]byte(j.kept.CA))
	if err != nil {
		return fmt.Errorf("the CA certificate is not valid: %w", err)
	}
	all := cas[:1]
	if j.kept.Authorities != "" {
		if all, err = ReadCertificates([]byte(j.kept.Authorities)); err != nil {
			return fmt.Errorf("the list of trusted certificate authorities is not valid: %w", err)
		}
	}
	t := &taken{believed: Trusted{CA: x509.NewCertPool()}, known: map[string]bool{}, issuer: Fingerprint(cas[0])}
	for _, c := range all {
		if !c.IsCA {
			return errors.New("the list of trusted certificate authorities contains a certificate that is not a CA")
		}
		t.believed.CA.AddCert(c)
		t.known[Fingerprint(c)] = true
	}
	if t.believed.Others, err = x509.SystemCertPool(); err != nil {
		t.believed.Others = x509.NewCertPool()
	}
	if j.kept.JoinChain != "" {
		vouch, err := ReadCertificates([]byte(j.kept.JoinChain))
		if err != nil {
			return fmt.Errorf("the saved certificate of the control plane is not valid: %w", err)
		}
		if t.known[Fingerprint(vouch[0])] || t.issuer == Fingerprint(vouch[0]) {
			j.kept.JoinChain = "" // an authority is trusted only as long as the control plane lists it
		} else {
			t.believed.Others.AddCert(vouch[0])
		}
	}
	id, err := Of(certs[0])
	switch {
	case err != nil:
		return err
	case id != Identity{RoleGateway, j.kept.Gateway, j.kept.Credential}:
		return fmt.Errorf("the certificate belongs to %s %s (%s) instead of gateway %s (%s)", id.Role, id.Name, id.ID, j.kept.Gateway, j.kept.Credential)
	case !j.key.PublicKey.Equal(certs[0].PublicKey):
		return errors.New("the certificate is for another key than the gateway's private key")
	}
	if err := certs[0].CheckSignatureFrom(cas[0]); err != nil {
		return errors.New("the gateway's certificate was not issued by the certificate authority that came with it")
	}
	t.own = &tls.Certificate{Certificate: [][]byte{certs[0].Raw, cas[0].Raw}, PrivateKey: j.key, Leaf: certs[0]}
	j.latest.Store(t)
	return nil
}

func (j *Joined) write() error {
	if j.dir == InMemory {
		return nil
	}
	data, err := json.Marshal(j.kept, jsontext.WithIndent("  "))
	if err != nil {
		return fmt.Errorf("cannot write the gateway's credential: %w", err)
	}
	return durable.WriteFile(filepath.Join(j.dir, joinedFile), append(data, '\n'), 0o600)
}

// Grant returns the grant of the last renewal or change, or else that of joining.
func (j *Joined) Grant() Grant { return j.kept.Grant }

// By reports whether the gateway joined with this token.
func (j *Joined) By(t Token) bool { return j.kept.Token == t.Hash() }

// Certificate returns the gateway's own certificate, for use as a client and for its callers.
func (j *Joined) Certificate() (*tls.Certificate, error) { return j.latest.Load().own, nil }

// Trusted returns which certificates the gateway accepts as its control plane's.
func (j *Joined) Trusted() Trusted { return j.latest.Load().believed }

// Client returns a TLS configuration for connections to the control plane or its bus. It uses
// the current certificates for each handshake.
func (j *Joined) Client() *tls.Config { return ClientOf(j.Trusted, j.Certificate, nil) }

// Issuer returns the fingerprint of the authority that issued the gateway's certificate.
func (j *Joined) Issuer() string { return j.latest.Load().issuer }

// Knows returns the fingerprints of the trusted authorities.
func (j *Joined) Knows() []string { return slices.Sorted(maps.Keys(j.latest.Load().known)) }

// Learn replaces the trusted authorities by these, in PEM. Pass only authorities that a
// trusted control plane has sent. The change is on disk when Learn returns. Learn and Renewed
// must not be called concurrently.
func (j *Joined) Learn(authorities string) error {
	g := j.kept.Grant
	if g.Authorities == authorities || g.Authorities == "" && g.CA == authorities {
		return nil
	}
	g.Authorities = authorities
	return j.change(g)
}

// Renewed stores a new certificate for the same key. Another authority may have issued it, if
// that authority was already trusted.
func (j *Joined) Renewed(g Grant) error {
	before := j.kept
	if g.Gateway != before.Gateway || g.Credential != before.Credential {
		return errors.New("cannot save the renewed certificate, because it belongs to another gateway or credential")
	}
	if g.CA != before.CA {
		cas, err := ReadCertificates([]byte(g.CA))
		if err != nil {
			return fmt.Errorf("cannot save the renewed certificate, because its CA certificate is not valid: %w", err)
		}
		if !j.latest.Load().known[Fingerprint(cas[0])] {
			return errors.New("cannot save the renewed certificate, because its certificate authority is not trusted by this gateway")
		}
	}
	if g.Authorities == "" && before.Authorities != "" {
		g.Authorities = before.Authorities
	}
	return j.change(g)
}

// change replaces the stored grant.
func (j *Joined) change(g Grant) error {
	before := j.kept
	j.kept.Grant = g
	if err := j.take(); err != nil {
		j.kept = before
		return fmt.Errorf("cannot store the gateway's credential: %w", err)
	}
	return j.write()
}

// Discard deletes the stored credential, so that the next process has to join again. j remains usable.
func (j *Joined) Discard() error {
	if j.dir == InMemory {
		return nil
	}
	return os.Remove(filepath.Join(j.dir, joinedFile))
}

// Key returns the gateway's private key.
func (j *Joined) Key() *ecdsa.PrivateKey { return j.key }
