package credential

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/lib/store"
)

// The files of the authorities.
const (
	currentFile = "ca"
	nextFile    = "ca.next"
	seedFile    = "ca.seed"
	publicFile  = "ca.crt"
)

// freshFor is how long a prepared authority can still be announced.
const freshFor = 30 * 24 * time.Hour

// Authorities are an installation's own certificate authorities: the current one and, during a
// rotation, the next one too. The ledger decides which of them are trusted, see Trust; the
// files hold the keys, which must not be in the ledger:
//
//	ca        key and certificate of the current authority
//	ca.next   those of the next one, created before it is announced
//	ca.seed   the seed that secrets are derived from, saved before the first key is replaced
//	ca.crt    the trusted certificates, for clients
//
// Each file is replaced atomically, after the ledger entry. After a crash, Trust
// brings the files to the state that the ledger says.
type Authorities struct {
	local store.Store // gets a copy of ca.crt
	name  string
	now   func() time.Time

	mu    sync.Mutex  // held while files are changed
	files store.Store // guarded by mu
	owed  bool        // the current authority is still in ca.next, since moving it has failed
	set   atomic.Pointer[authorities]
}

// authorities is immutable after it was stored in Authorities.set.
type authorities struct {
	current *CA
	next    *CA            // nil: none was prepared
	both    bool           // next is trusted as well
	pool    *x509.CertPool // the trusted authorities
}

func (s *authorities) ready() *authorities {
	s.pool = s.current.Pool()
	if s.both {
		s.pool.AddCert(s.next.cert)
	}
	return s
}

func (s *authorities) pem() []byte {
	if s.both {
		return append(s.next.PEM(), s.current.PEM()...)
	}
	return s.current.PEM()
}

// OpenAuthorities reads the authorities from files, which may be read-only, or creates the first one. It keeps a
// copy of ca.crt in local. Until Trust is called, the authorities in ca.crt are trusted.
func OpenAuthorities(files, local store.Store, name string, now func() time.Time) (*Authorities, error) {
	a := &Authorities{files: files, local: local, name: name, now: now}
	current, err := loadOrCreate(files, currentFile, name, now)
	if err == nil {
		err = a.loadOthers(current)
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

// Reload reads the authorities again, because another control plane may have changed them, and uses files from
// now on. If they cannot be read, the same authorities stay trusted.
func (a *Authorities) Reload(files store.Store) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.files = files
	current, err := loadCA(files, currentFile, a.now)
	if err != nil {
		return err
	}
	return a.loadOthers(current)
}

// loadOthers reads the files beside that of the current authority, and trusts what they say.
func (a *Authorities) loadOthers(current *CA) (err error) {
	s := &authorities{current: current}
	s.next, err = loadCA(a.files, nextFile, a.now)
	if errors.Is(err, store.ErrNotFound) || isSameCA(s.next, current) { // A crash in promote leaves the key in both files.
		s.next, err = nil, current.ended(a.locateCurrent())
	}
	if err != nil {
		return err
	}
	public, err := a.files.Read(publicFile)
	if store.IsUnavailable(err) {
		return fmt.Errorf("cannot read the trusted certificate authorities: %w", err)
	}
	s.both, a.owed = s.next != nil && bytes.Contains(public, s.next.PEM()), false
	if was := a.set.Load(); was == nil || !isSameCA(was.current, current) || !isSameCA(was.next, s.next) || was.both != s.both {
		a.set.Store(s.ready())
	}
	return a.publishCertificates(s)
}

func isSameCA(a, b *CA) bool { return a == b || a != nil && b != nil && a.cert.Equal(b.cert) }

func (a *Authorities) locateCurrent() string { return store.Locate(a.files, currentFile) }

// publishCertificates writes the trusted certificates for clients.
func (a *Authorities) publishCertificates(s *authorities) error {
	if err := store.WriteIfChanged(a.files, publicFile, s.pem()); err != nil && !errors.Is(err, store.ErrReadOnly) {
		return err
	}
	return store.WriteIfChanged(a.local, publicFile, s.pem())
}

// Current returns the current authority. It issues the listeners' certificates until it is
// withdrawn.
func (a *Authorities) Current() *CA { return a.set.Load().current }

// Next returns the authority that is also trusted and will replace the current one; nil: there
// is none.
func (a *Authorities) Next() *CA {
	if s := a.set.Load(); s.both {
		return s.next
	}
	return nil
}

// Prepared returns the next authority, announced or not; nil: there is none.
func (a *Authorities) Prepared() *CA { return a.set.Load().next }

// Certificate returns the current authority's certificate.
func (a *Authorities) Certificate() *x509.Certificate { return a.Current().cert }

// Pool returns the trusted authorities. The pointer changes only when they change.
func (a *Authorities) Pool() *x509.CertPool { return a.set.Load().pool }

// PEM returns the trusted certificates for clients.
func (a *Authorities) PEM() []byte { return a.set.Load().pem() }

// Derive returns a secret of the installation for a purpose, 32 bytes in hex. It does not
// change when the authority is replaced.
func (a *Authorities) Derive(purpose string) (string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	seed, err := a.seed()
	if err != nil {
		return "", err
	}
	return derive(seed, purpose)
}

func (a *Authorities) seed() ([]byte, error) {
	seed, err := store.ReadPrivate(a.files, seedFile)
	if errors.Is(err, store.ErrNotFound) {
		return a.Current().seed()
	}
	if err == nil && len(seed) != 32 {
		err = fmt.Errorf("the file %s.seed is damaged: it has %d bytes instead of 32", a.locateCurrent(), len(seed))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot derive a secret from the certificate authority: %w", err)
	}
	return seed, nil
}

// Prepare creates the authority that can come next, or returns the one that was created less
// than 30 days ago. It is not trusted before it is announced in the ledger.
func (a *Authorities) Prepare() (*CA, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.set.Load()
	switch {
	case s.both:
		return nil, errors.New("cannot create another certificate authority while a rotation is in progress")
	case s.next != nil && a.now().Before(s.next.cert.NotBefore.Add(skew+freshFor)):
		return s.next, nil
	}
	if a.owed { // ca.next still holds the current key, which would be overwritten
		if err := a.promote(s.current); err != nil {
			return nil, err
		}
	}
	// Save the seed, so that derived secrets stay the same when the key is replaced.
	seed, err := a.seed()
	if err == nil {
		err = a.files.Write(seedFile, seed)
	}
	if err != nil {
		return nil, err
	}
	if err := a.files.Remove(nextFile); err != nil {
		return nil, fmt.Errorf("cannot prepare the certificate authority: %w", err)
	}
	next, err := loadOrCreate(a.files, nextFile, a.name, a.now)
	if err != nil {
		return nil, err
	}
	a.set.Store((&authorities{current: s.current, next: next}).ready())
	return next, nil
}

// Trust makes the authorities trusted that the ledger names by their fingerprints. current
// is "" if the ledger names none: then the one in the file stays. next is "" if there is none.
// If a key is missing, Trust returns an error and trusts those that it has.
func (a *Authorities) Trust(current, next string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	was := a.set.Load()
	s := &authorities{current: was.current, next: was.next}
	var errs []error
	if current != "" && Fingerprint(s.current.cert) != current {
		if s.next == nil || Fingerprint(s.next.cert) != current {
			errs = append(errs, fmt.Errorf("the audit log names %s as the current certificate authority, but %s contains %s", current, a.locateCurrent(), Fingerprint(s.current.cert)))
		} else {
			if err := a.promote(s.next); err != nil { // it is current in memory; the next call of Prepare or the next start tries again
				errs = append(errs, err)
			}
			s.current, s.next = s.next, nil
		}
	}
	switch {
	case next == "" && was.both && s.next != nil: // the rotation was cancelled
		if err := a.files.Remove(nextFile); err != nil {
			errs = append(errs, fmt.Errorf("cannot remove the certificate authority: %w", err))
		}
		s.next = nil
	case next != "" && (s.next == nil || Fingerprint(s.next.cert) != next):
		errs = append(errs, fmt.Errorf("the audit log names %s as the next certificate authority, but its key is not in %s.next", next, a.locateCurrent()))
	default:
		s.both = next != ""
	}
	if err := a.publishCertificates(s); err != nil {
		errs = append(errs, err)
	}
	if s.current != was.current || s.next != was.next || s.both != was.both {
		a.set.Store(s.ready())
	}
	return errors.Join(errs...)
}

// promote moves the next authority into the file of the current one, which deletes the old key.
func (a *Authorities) promote(next *CA) error {
	key, err := encodeKey(next.key)
	if err == nil {
		err = a.files.Write(currentFile, append(key, next.PEM()...))
	}
	if err == nil {
		err = a.files.Remove(nextFile)
	}
	if a.owed = err != nil; a.owed {
		return fmt.Errorf("cannot activate the new certificate authority: %w", err)
	}
	return nil
}

// Holder returns the gateway that a client certificate names, and the fingerprint of the
// authority that issued it. It returns an error if that authority is not trusted or the
// certificate is not valid now.
func (a *Authorities) Holder(cert *x509.Certificate) (id Identity, authority string, err error) {
	chains, err := cert.Verify(x509.VerifyOptions{Roots: a.Pool(), CurrentTime: a.now(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	if err != nil {
		return Identity{}, "", fmt.Errorf("cannot verify the certificate: %w", clocked(err))
	}
	id, err = Of(cert)
	if err == nil && (id.Role != RoleGateway || id.ID == "") {
		err = errors.New("the certificate does not belong to a gateway")
	}
	return id, Fingerprint(chains[0][len(chains[0])-1]), err
}

// Issued returns a source of listener certificates that the current authority issues.
func (a *Authorities) Issued(id Identity, hosts []string) (*Issued, error) {
	s := &Issued{ca: a.Current, id: id, hosts: hosts}
	_, err := s.Certificate()
	return s, err
}

// With returns a function for a pool of the trusted authorities and those that more returns.
// It follows changes of both.
func (a *Authorities) With(more func() *x509.CertPool) func() *x509.CertPool {
	type both struct{ ours, more, all *x509.CertPool }
	var last atomic.Pointer[both]
	return func() *x509.CertPool {
		s, m := a.set.Load(), more()
		if l := last.Load(); l != nil && l.ours == s.pool && l.more == m {
			return l.all
		}
		all := m.Clone()
		all.AddCert(s.current.cert)
		if s.both {
			all.AddCert(s.next.cert)
		}
		last.Store(&both{s.pool, m, all})
		return all
	}
}
