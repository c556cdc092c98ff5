package credential

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"

	"andon/internal/lib/store"
	"andon/internal/lib/textfile"
	"andon/internal/lib/timex"
)

// Lifetimes of certificates, and how much earlier than now they begin.
const (
	caLife   = 10 * 365 * 24 * time.Hour
	LeafLife = 90 * 24 * time.Hour
	skew     = 24 * time.Hour
)

// CA is an installation's own certificate authority.
type CA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	now  func() time.Time
}

// loadOrCreate reads the authority from a file, or creates one for the installation called name. The file is durable
// and readable only by its owner, and a file that others can read is an error. If two callers create one at once, both
// get the same.
func loadOrCreate(files store.Store, file, name string, now func() time.Time) (*CA, error) {
	ca, err := loadCA(files, file, now)
	if errors.Is(err, store.ErrNotFound) {
		if err = createCA(files, file, name, now); err == nil {
			ca, err = loadCA(files, file, now)
		}
	}
	return ca, err
}

// ended returns an error with the remedy if the authority has expired.
func (ca *CA) ended(file string) error {
	if ca.now().After(ca.cert.NotAfter) {
		return fmt.Errorf("the certificate authority in %s expired on %s; move the file away to get a new authority, and then join every gateway again", file, ca.cert.NotAfter.Format(time.DateOnly))
	}
	return nil
}

func createCA(files store.Store, file, name string, now func() time.Time) error {
	key, err := NewKey()
	if err != nil {
		return fmt.Errorf("cannot create the certificate authority: %w", err)
	}
	at := now()
	t := &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{Organization: []string{"Andon"}, CommonName: name},
		NotBefore: at.Add(-skew), NotAfter: at.Add(caLife), IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	if err != nil {
		return fmt.Errorf("cannot create the certificate authority: %w", err)
	}
	text, err := encodeKey(key)
	if err != nil {
		return fmt.Errorf("cannot create the certificate authority: %w", err)
	}
	if _, err := store.ReadOrCreate(files, file, append(text, certPEM(der)...)); err != nil {
		return fmt.Errorf("cannot create the certificate authority: %w", err)
	}
	return nil
}

func loadCA(files store.Store, file string, now func() time.Time) (*CA, error) {
	data, err := store.ReadPrivate(files, file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificate authority: %w", err)
	}
	data, err = textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificate authority %s: %w", store.Locate(files, file), err)
	}
	key, certs, err := decode(data)
	if err == nil && (key == nil || len(certs) != 1 || !certs[0].IsCA || !key.PublicKey.Equal(certs[0].PublicKey)) {
		err = errors.New("the file must contain one private key and its CA certificate")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificate authority %s: %w", store.Locate(files, file), err)
	}
	return &CA{cert: certs[0], key: key, now: now}, nil
}

// Certificate returns the authority's own certificate.
func (ca *CA) Certificate() *x509.Certificate { return ca.cert }

// PEM returns the authority's certificate for clients.
func (ca *CA) PEM() []byte { return certPEM(ca.cert.Raw) }

// Pool returns a pool with only this authority.
func (ca *CA) Pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(ca.cert)
	return p
}

// seed returns the key material for Derive, a one-way function of the authority's key.
func (ca *CA) seed() ([]byte, error) {
	raw, err := ca.key.Bytes()
	if err != nil {
		return nil, fmt.Errorf("cannot derive a secret from the certificate authority: %w", err)
	}
	seed, err := hkdf.Extract(sha256.New, raw, nil)
	if err != nil {
		return nil, fmt.Errorf("cannot derive a secret from the certificate authority: %w", err)
	}
	return seed, nil
}

func derive(seed []byte, purpose string) (string, error) {
	out, err := hkdf.Expand(sha256.New, seed, "andon "+purpose, 32)
	if err != nil {
		return "", fmt.Errorf("cannot derive a secret from the certificate authority: %w", err)
	}
	return hex.EncodeToString(out), nil
}

// Issue creates a certificate for a public key. It returns the chain in PEM, the leaf first
// and the authority last, so that clients that know the authority's fingerprint find it in the
// chain.
func (ca *CA) Issue(id Identity, public crypto.PublicKey, hosts []string) (chain []byte, leaf *x509.Certificate, err error) {
	at := ca.now()
	t := &x509.Certificate{
		SerialNumber: serial(), Subject: pkix.Name{Organization: []string{"Andon"}, CommonName: id.Role + " " + id.Name},
		NotBefore: at.Add(-skew), NotAfter: at.Add(LeafLife), BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, URIs: []*url.URL{id.uri()},
	}
	if id.Role == RoleGateway && id.ID != "" {
		t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	}
	t.NotAfter = timex.Earlier(t.NotAfter, ca.cert.NotAfter)
	t.NotBefore = timex.Later(t.NotBefore, ca.cert.NotBefore)
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, t, ca.cert, public, ca.key)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot issue the certificate for %s %s: %w", id.Role, id.Name, err)
	}
	if leaf, err = x509.ParseCertificate(der); err != nil {
		return nil, nil, fmt.Errorf("cannot issue the certificate for %s %s: %w", id.Role, id.Name, err)
	}
	return append(certPEM(der), ca.PEM()...), leaf, nil
}

// ReadRequest parses a certificate request in PEM and verifies that its sender has the private
// key. Ignore everything else in it: it is not verified.
func ReadRequest(text string) (*x509.CertificateRequest, error) {
	block, rest := pem.Decode([]byte(text))
	if block == nil || block.Type != "CERTIFICATE REQUEST" || len(bytes.TrimSpace(rest)) > 0 {
		return nil, errors.New("the text must be a single certificate signing request in PEM format")
	}
	r, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, errors.New("the certificate signing request cannot be parsed")
	}
	key, ok := r.PublicKey.(*ecdsa.PublicKey)
	if !ok || key.Curve != elliptic.P256() {
		return nil, errors.New("the certificate signing request must use an ECDSA P-256 key")
	}
	if err := r.CheckSignature(); err != nil {
		return nil, errors.New("the certificate request is not signed by its own key")
	}
	return r, nil
}

// NewRequest returns a certificate request in PEM.
func NewRequest(key *ecdsa.PrivateKey) (string, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return "", fmt.Errorf("cannot create the certificate request: %w", err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})), nil
}

// NewKey returns a new private key.
func NewKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

func serial() *big.Int {
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		panic("credential: " + err.Error()) // crypto/rand never fails
	}
	return n.Add(n, big.NewInt(1))
}
