package credential

import (
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func issueGrant(t *testing.T, ca *CA, key *ecdsa.PrivateKey, gateway, id string) Grant {
	t.Helper()
	chain, _, err := ca.Issue(Identity{RoleGateway, gateway, id}, key.Public(), nil)
	mustSucceed(t, err)
	return Grant{Gateway: gateway, Credential: id, Certificate: string(chain), CA: string(ca.PEM())}
}

func TestOpenKey_NeverReplacesAFileThatItCannotUse(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		content []byte
		mode    os.FileMode
		want    string
	}{
		{"empty", nil, 0o600, "contains no private key"},
		{"damaged", encodeBlock("PRIVATE KEY", []byte("damaged")), 0o600, "of type ECDSA"},
		{"readable by others", nil, 0o644, "chmod 600"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, keyFile)
		mustSucceed(t, errors.Join(os.WriteFile(file, tc.content, 0o600), os.Chmod(file, tc.mode)))
		_, err := OpenKey(dir)
		expectError(t, tc.name, err, tc.want)
	}
}

func TestOpenJoined_TellsAMissingCredentialFromADamagedOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := OpenJoined(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("before joining: got %v", err)
	}
	for content, want := range map[string]string{"{": "is damaged", "{}": "certificate is not valid"} {
		mustSucceed(t, os.WriteFile(filepath.Join(dir, joinedFile), []byte(content), 0o600))
		_, err := OpenJoined(dir)
		expectError(t, content, err, want)
	}
}

func TestKeep_RefusesAnInconsistentGrant(t *testing.T) {
	t.Parallel()
	ca := newCA(t, nil)
	key, _ := generateKey(t)
	for _, tc := range []struct {
		name   string
		change func(*Grant)
		want   string
	}{
		{"no authority", func(g *Grant) { g.CA = "" }, "the CA certificate is not valid"},
		{"another authority", func(g *Grant) { g.CA = string(newCA(t, nil).PEM()) }, "not issued by"},
		{"damaged list", func(g *Grant) { g.Authorities = "damaged" }, "authorities is not valid"},
		{"gateway in the list", func(g *Grant) { g.Authorities = g.Certificate }, "not a CA"},
		{"certificate without an identity", func(g *Grant) { g.Certificate = g.CA }, ErrIdentity.Error()},
	} {
		grant := issueGrant(t, ca, key, "gw-1", "cr-1")
		tc.change(&grant)
		_, err := Keep(t.TempDir(), grant, key, Token{}, nil)
		expectError(t, tc.name, err, tc.want)
	}
	_, err := Keep(t.TempDir(), issueGrant(t, ca, key, "gw-1", "cr-1"), key, Token{}, []*x509.Certificate{{Raw: []byte("damaged")}})
	expectError(t, "damaged chain", err, "certificate of the control plane is not valid")
}

// An authority of Andon that identified the control plane at joining must not stay trusted after its withdrawal.
func TestKeep_TrustsAnAuthorityOnlyWhileItIsListed(t *testing.T) {
	t.Parallel()
	issuer := newCA(t, nil)
	listed := newCA(t, nil)
	key, _ := generateKey(t)
	for name, vouching := range map[string]*CA{"the issuer": issuer, "a listed authority": listed} {
		grant := issueGrant(t, issuer, key, "gw-1", "cr-1")
		grant.Authorities = string(listed.PEM())
		joined, err := Keep(t.TempDir(), grant, key, Token{}, []*x509.Certificate{vouching.cert})
		mustSucceed(t, err)
		mustSucceed(t, joined.Learn(string(newCA(t, nil).PEM())))
		server, _ := issueLeaf(t, vouching, Identity{Role: RoleControl}, "control.example")
		if _, err := joined.Trusted().verify([]*x509.Certificate{server}, "control.example"); !errors.Is(err, ErrAuthority) {
			t.Errorf("%s: got %v after its withdrawal", name, err)
		}
	}
}

func TestJoined_RenewedKeepsTheIdentityAndTheAuthorities(t *testing.T) {
	t.Parallel()
	ca := newCA(t, nil)
	key, _ := generateKey(t)
	grant := issueGrant(t, ca, key, "gw-1", "cr-1")
	joined, err := Keep(t.TempDir(), grant, key, Token{}, nil)
	mustSucceed(t, err)
	mustSucceed(t, joined.Learn(grant.CA+string(newCA(t, nil).PEM())))
	withOneAuthority := grant
	withOneAuthority.Authorities = grant.CA
	for _, tc := range []struct {
		name        string
		grant       Grant
		want        string
		authorities int
	}{
		{"another gateway", issueGrant(t, ca, key, "gw-2", "cr-1"), "another gateway or credential", 2},
		{"another credential", issueGrant(t, ca, key, "gw-1", "cr-2"), "another gateway or credential", 2},
		{"no authority", Grant{Gateway: "gw-1", Credential: "cr-1"}, "CA certificate is not valid", 2},
		{"no list of authorities", grant, "", 2},
		{"a new list", withOneAuthority, "", 1},
	} {
		expectError(t, tc.name, joined.Renewed(tc.grant), tc.want)
		if got := len(joined.Knows()); got != tc.authorities {
			t.Errorf("%s: the gateway trusts %d authorities, want %d", tc.name, got, tc.authorities)
		}
	}
}

func TestJoined_LearnWritesOnlyChanges(t *testing.T) {
	t.Parallel()
	ca := newCA(t, nil)
	key, _ := generateKey(t)
	dir := t.TempDir()
	joined, err := Keep(dir, issueGrant(t, ca, key, "gw-1", "cr-1"), key, Token{}, nil)
	mustSucceed(t, err)
	one := string(ca.PEM())
	two := one + string(newCA(t, nil).PEM())
	mustSucceed(t, joined.Discard())
	for i, step := range []struct {
		authorities string
		written     bool
	}{{one, false}, {two, true}, {two, false}, {one, true}} {
		mustSucceed(t, joined.Learn(step.authorities))
		if written := joined.Discard() == nil; written != step.written {
			t.Errorf("step %d: the file was written: %t", i, written)
		}
	}
}
