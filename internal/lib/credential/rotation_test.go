package credential

import (
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
)

var errOffline = errors.New("the store is offline")

// faultyFiles are the files and the clock of authorities.
type faultyFiles struct {
	memory  store.Memory
	failing string // a method and a file, such as "Write ca.seed"
	now     time.Time
}

func (f *faultyFiles) remote() store.Store {
	return storetest.Remote{Store: &f.memory, Before: func(method, name string) error {
		if strings.TrimSuffix(method, "Range")+" "+name == f.failing {
			return errOffline
		}
		return nil
	}}
}

func openFaultyAuthorities(t *testing.T) (*Authorities, *faultyFiles) {
	t.Helper()
	files := &faultyFiles{now: time.Now()}
	a, err := OpenAuthorities(files.remote(), new(store.Memory), "acme", func() time.Time { return files.now })
	mustSucceed(t, err)
	return a, files
}

// announceNext starts a rotation, and returns the fingerprint of the new authority.
func announceNext(t *testing.T, a *Authorities) string {
	t.Helper()
	next, err := a.Prepare()
	mustSucceed(t, err)
	mustSucceed(t, a.Trust("", Fingerprint(next.cert)))
	return Fingerprint(next.cert)
}

func TestAuthorities_ReloadKeepsTheTrustIfAFileCannotBeRead(t *testing.T) {
	t.Parallel()
	for _, file := range []string{currentFile, nextFile, publicFile} {
		a, files := openFaultyAuthorities(t)
		announceNext(t, a)
		pool := a.Pool()
		files.failing = "Read " + file
		if err := a.Reload(files.remote()); !errors.Is(err, errOffline) || a.Pool() != pool {
			t.Errorf("without %s: got %v, or the trusted authorities have changed", file, err)
		}
	}
}

func TestAuthorities_ReloadFollowsEachChange(t *testing.T) {
	t.Parallel()
	leader, files := openFaultyAuthorities(t)
	standby, err := OpenAuthorities(files.remote(), new(store.Memory), "acme", time.Now)
	mustSucceed(t, err)
	expectSame := func(step string) {
		t.Helper()
		mustSucceed(t, standby.Reload(files.remote()))
		if string(standby.PEM()) != string(leader.PEM()) || (standby.Prepared() == nil) != (leader.Prepared() == nil) {
			t.Fatalf("%s: the standby has other authorities than the leader", step)
		}
		pool := standby.Pool()
		mustSucceed(t, standby.Reload(files.remote()))
		if standby.Pool() != pool {
			t.Fatalf("%s: the pool was replaced although nothing has changed", step)
		}
	}
	expectSame("at first")
	_, err = leader.Prepare()
	mustSucceed(t, err)
	expectSame("prepared")
	announceNext(t, leader)
	expectSame("announced")
	mustSucceed(t, leader.Trust("", ""))
	expectSame("canceled")
	mustSucceed(t, leader.Trust(announceNext(t, leader), ""))
	expectSame("replaced")
}

func TestAuthorities_PrepareReportsFailures(t *testing.T) {
	t.Parallel()
	for _, failing := range []string{"Read " + seedFile, "Write " + seedFile, "Remove " + nextFile, "Write " + nextFile} {
		a, files := openFaultyAuthorities(t)
		files.failing = failing
		if _, err := a.Prepare(); !errors.Is(err, errOffline) || a.Prepared() != nil {
			t.Errorf("%s: got %v, or an authority was prepared", failing, err)
		}
	}
}

func TestAuthorities_PrepareReplacesOnlyAnOldUnannouncedAuthority(t *testing.T) {
	t.Parallel()
	a, files := openFaultyAuthorities(t)
	first, err := a.Prepare()
	mustSucceed(t, err)
	files.now = files.now.Add(freshFor - time.Minute)
	if again, err := a.Prepare(); err != nil || again != first {
		t.Errorf("a recent authority was replaced, or there was an error: %v", err)
	}
	files.now = files.now.Add(time.Minute)
	if announceNext(t, a) == Fingerprint(first.cert) {
		t.Error("an old authority was announced")
	}
	_, err = a.Prepare()
	expectError(t, "during a rotation", err, "a rotation is in progress")
}

func TestAuthorities_DeriveRefusesADamagedSeed(t *testing.T) {
	t.Parallel()
	a, files := openFaultyAuthorities(t)
	mustSucceed(t, files.memory.Write(seedFile, []byte("short")))
	_, err := a.Derive("pseudonyms")
	expectError(t, "short seed", err, "is damaged")
	files.failing = "Read " + seedFile
	_, err = a.Derive("pseudonyms")
	expectError(t, "unreadable seed", err, errOffline.Error())
}

func TestAuthorities_TrustIgnoresAnAuthorityThatTheLedgerDoesNotName(t *testing.T) {
	t.Parallel()
	a, _ := openFaultyAuthorities(t)
	first := a.Current()
	_, err := a.Prepare()
	mustSucceed(t, err)
	expectError(t, "current", a.Trust("another", ""), "as the current certificate authority")
	expectError(t, "next", a.Trust("", "another"), "as the next certificate authority")
	if a.Current() != first || a.Next() != nil {
		t.Error("the prepared authority is trusted")
	}
}

func TestAuthorities_CancelingEndsTheTrustEvenIfFilesCannotBeChanged(t *testing.T) {
	t.Parallel()
	for _, failing := range []string{"Remove " + nextFile, "Write " + publicFile} {
		a, files := openFaultyAuthorities(t)
		announceNext(t, a)
		files.failing = failing
		if err := a.Trust("", ""); !errors.Is(err, errOffline) || a.Next() != nil {
			t.Errorf("%s: got %v, or the canceled authority is still trusted", failing, err)
		}
	}
}

func TestAuthorities_WithFollowsBothPools(t *testing.T) {
	t.Parallel()
	a, _ := openFaultyAuthorities(t)
	company := newCA(t, nil)
	more := company.Pool()
	combined := a.With(func() *x509.CertPool { return more })
	expectTrusted := func(step string, trusted ...*CA) {
		t.Helper()
		want := x509.NewCertPool()
		for _, ca := range trusted {
			want.AddCert(ca.cert)
		}
		got := combined()
		if !got.Equal(want) || combined() != got {
			t.Errorf("%s: the pool has other authorities, or is built for each handshake", step)
		}
	}
	expectTrusted("at first", a.Current(), company)
	announceNext(t, a)
	expectTrusted("during a rotation", a.Current(), a.Next(), company)
	more = x509.NewCertPool()
	expectTrusted("without the company's authority", a.Current(), a.Next())
}

func TestAuthorities_ListenerGetsACertificateOfTheNewAuthority(t *testing.T) {
	t.Parallel()
	a, _ := openFaultyAuthorities(t)
	listener, err := a.Issued(Identity{Role: RoleControl}, nil)
	mustSucceed(t, err)
	mustSucceed(t, a.Trust(announceNext(t, a), ""))
	certificate, err := listener.Certificate()
	mustSucceed(t, err)
	mustSucceed(t, certificate.Leaf.CheckSignatureFrom(a.Certificate()))
}
