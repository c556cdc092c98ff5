package credential

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/lib/keyfile"
)

// Source supplies a listener's certificate. Certificate is called for each handshake.
type Source interface {
	Certificate() (*tls.Certificate, error)
}

// Server returns a TLS configuration for a listener. If clients is not nil, it returns the
// authorities of client certificates, for each handshake. auth says whether clients need one.
func Server(from Source, auth tls.ClientAuthType, clients func() *x509.CertPool) *tls.Config {
	c := &tls.Config{
		MinVersion:     tls.VersionTLS13,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return from.Certificate() },
		ClientAuth:     auth,
	}
	if clients == nil {
		return c
	}
	c.ClientCAs = clients()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		now := clients()
		if now == c.ClientCAs {
			return nil, nil
		}
		other := c.Clone()
		other.ClientCAs, other.GetConfigForClient = now, nil
		return other, nil
	}
	return c
}

// Older changes a configuration to accept TLS 1.2 too, only with forward secrecy and
// authenticated ciphers. It is for callers, whose libraries may be old.
func Older(c *tls.Config) *tls.Config {
	c.MinVersion = tls.VersionTLS12
	c.CipherSuites = []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
		tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	}
	return c
}

// look is the shortest time between two checks of the same files.
const look = time.Second

// stamp is the modification times and sizes of files, to notice changes.
type stamp [2]struct {
	modified time.Time
	size     int64
}

func stampOf(files ...string) (s stamp, err error) {
	for i, f := range files {
		if f == "" {
			continue
		}
		st, err := os.Stat(f)
		if err != nil {
			return s, err
		}
		s[i].modified, s[i].size = st.ModTime(), st.Size()
	}
	return s, nil
}

// watched is a value that is read from files, and again when they change. If reading fails,
// the old value stays in use.
type watched[T any] struct {
	read  func() (T, error)
	files []string
	alarm func(error)

	value atomic.Pointer[T]
	next  atomic.Int64 // when to check the files again, Unix ns

	mu    sync.Mutex
	stamp stamp
	said  string // the last error that alarm got
}

func watch[T any](read func() (T, error), alarm func(error), files ...string) (*watched[T], error) {
	w := &watched[T]{read: read, files: files, alarm: alarm}
	w.stamp, _ = stampOf(files...) // before reading, so that a change during the read is noticed later
	v, err := read()
	if err != nil {
		return nil, err
	}
	w.value.Store(&v)
	w.next.Store(time.Now().Add(look).UnixNano())
	return w, nil
}

func (w *watched[T]) get() T {
	now := time.Now().UnixNano()
	if next := w.next.Load(); now >= next && w.next.CompareAndSwap(next, now+int64(look)) {
		w.refresh()
	}
	return *w.value.Load()
}

func (w *watched[T]) refresh() {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, err := stampOf(w.files...)
	if err == nil && s == w.stamp {
		return
	}
	var v T
	if err == nil {
		v, err = w.read()
	}
	if err != nil {
		if w.said != err.Error() { // once, not for every handshake
			w.said = err.Error()
			w.alarm(fmt.Errorf("cannot reload a changed TLS file, so the previous version stays in use: %w", err))
		}
		return
	}
	w.stamp, w.said = s, ""
	w.value.Store(&v)
}

// Files is a certificate chain and its key in two PEM files, from any authority. alarm is
// called if changed files cannot be used, and if the certificate ends within 7 days.
type Files struct {
	now atomic.Pointer[watched[*tls.Certificate]]
}

// ReadKeyPair is tls.LoadX509KeyPair for files that may have a byte-order mark.
func ReadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := keyfile.Read(certFile)
	key, keyErr := keyfile.Read(keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// LoadFiles reads the files, and returns an error if they cannot be used.
func LoadFiles(cert, key string, alarm func(error)) (*Files, error) {
	read := func() (*tls.Certificate, error) {
		if _, err := readPrivate(key); err != nil {
			return nil, fmt.Errorf("cannot read the private key of the TLS certificate: %w", err)
		}
		c, err := ReadKeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("cannot read the certificate %s with its key %s: %w", cert, key, err)
		}
		if now := time.Now(); now.After(c.Leaf.NotAfter) {
			return nil, fmt.Errorf("the TLS certificate %s expired on %s; replace it", cert, c.Leaf.NotAfter.Format(time.DateTime))
		} else if c.Leaf.NotAfter.Sub(now) < 7*24*time.Hour {
			alarm(fmt.Errorf("the TLS certificate %s expires on %s; replace it before then", cert, c.Leaf.NotAfter.Format(time.DateTime)))
		}
		return &c, nil
	}
	w, err := watch(read, alarm, cert, key)
	if err != nil {
		return nil, err
	}
	f := &Files{}
	f.now.Store(w)
	return f, nil
}

// Become makes f use the files of o from now on.
func (f *Files) Become(o *Files) { f.now.Store(o.now.Load()) }

// Certificate returns the certificate in the files, or the last valid one.
func (f *Files) Certificate() (*tls.Certificate, error) { return f.now.Load().get(), nil }

// Pin returns the fingerprint of the last certificate of the chain, which join tokens contain.
func (f *Files) Pin() string {
	chain := f.now.Load().get().Certificate
	c, err := x509.ParseCertificate(chain[len(chain)-1])
	if err != nil {
		return "" // ReadKeyPair has only checked the leaf
	}
	return Fingerprint(c)
}

// Ends returns when the certificate in use expires.
func (f *Files) Ends() time.Time { return f.now.Load().get().Leaf.NotAfter }

// WatchPool returns a function for the trusted certificates in a file, which it reads again
// when it changes.
func WatchPool(file string, alarm func(error)) (func() *x509.CertPool, error) {
	w, err := watch(func() (*x509.CertPool, error) { return ReadPool(file) }, alarm, file)
	if err != nil {
		return nil, err
	}
	return w.get, nil
}

// Issued is a certificate that the authority in the same process issues. It is replaced by a
// new one after a third of its life.
type Issued struct {
	ca    func() *CA // the authority that issues now
	id    Identity
	hosts []string

	mu    sync.Mutex
	cert  *tls.Certificate
	by    *CA // the authority that issued cert
	renew time.Time
}

// NewIssued issues the first certificate.
func NewIssued(ca *CA, id Identity, hosts []string) (*Issued, error) {
	s := &Issued{ca: func() *CA { return ca }, id: id, hosts: hosts}
	_, err := s.Certificate()
	return s, err
}

// Certificate returns a certificate that is still valid for at least two thirds of its life.
func (s *Issued) Certificate() (*tls.Certificate, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ca := s.ca()
	now := ca.now()
	if s.cert != nil && s.by == ca && now.Before(s.renew) && now.After(s.cert.Leaf.NotBefore) {
		return s.cert, nil
	}
	key, err := NewKey()
	if err != nil {
		return nil, fmt.Errorf("cannot issue the certificate: %w", err)
	}
	_, leaf, err := ca.Issue(s.id, key.Public(), s.hosts)
	if err != nil {
		return nil, err
	}
	s.cert = &tls.Certificate{Certificate: [][]byte{leaf.Raw, ca.cert.Raw}, PrivateKey: key, Leaf: leaf}
	s.renew, s.by = RenewAt(leaf), ca
	return s.cert, nil
}

// RenewAt returns when a certificate of the installation should be renewed.
func RenewAt(leaf *x509.Certificate) time.Time {
	return leaf.NotBefore.Add(skew + leaf.NotAfter.Sub(leaf.NotBefore.Add(skew))/3)
}
