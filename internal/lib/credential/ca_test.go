package credential

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"slices"
	"testing"
	"time"

	"andon/internal/lib/store"
)

// issueLeaf returns a certificate for a new key, and that key in PEM.
func issueLeaf(t testing.TB, ca *CA, id Identity, hosts ...string) (*x509.Certificate, []byte) {
	t.Helper()
	key, text := generateKey(t)
	_, leaf, err := ca.Issue(id, key.Public(), hosts)
	mustSucceed(t, err)
	return leaf, text
}

func TestOpenAuthorities_NeedsOneKeyWithItsCertificate(t *testing.T) {
	t.Parallel()
	ca := newCA(t, nil)
	key, err := encodeKey(ca.key)
	mustSucceed(t, err)
	leaf, leafKey := issueLeaf(t, ca, Identity{Role: RoleControl})
	const incomplete = "must contain one private key and its CA certificate"
	for _, tc := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"complete", slices.Concat(key, ca.PEM()), ""},
		{"no certificate", key, incomplete},
		{"two certificates", slices.Concat(key, ca.PEM(), ca.PEM()), incomplete},
		{"another key", slices.Concat(leafKey, ca.PEM()), incomplete},
		{"not an authority", slices.Concat(leafKey, certPEM(leaf.Raw)), incomplete},
		{"damaged certificate", slices.Concat(key, certPEM([]byte("damaged"))), "cannot be parsed"},
	} {
		dir := t.TempDir()
		mustSucceed(t, store.Dir(dir).Write(currentFile, tc.content))
		_, err := openCA(dir, time.Now)
		expectError(t, tc.name, err, tc.want)
	}
}

func TestExpiredAuthorityIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := openCA(dir, time.Now)
	mustSucceed(t, err)
	_, err = openCA(dir, func() time.Time { return time.Now().Add(caLife + time.Hour) })
	expectError(t, "an expired authority", err, "expired on")
}

func TestIssue_OnlyACredentialAuthenticatesAClient(t *testing.T) {
	t.Parallel()
	ca := newCA(t, nil)
	for id, want := range map[Identity]bool{
		{RoleGateway, "gw-1", "cr-1"}: true,
		{RoleGateway, "gw-1", ""}:     false,
		{RoleControl, "", ""}:         false,
		{RoleControl, "", "cr-1"}:     false,
	} {
		leaf, _ := issueLeaf(t, ca, id)
		if got := slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageClientAuth); got != want {
			t.Errorf("%+v: got %t", id, got)
		}
	}
}

func TestIssue_ReportsAnUnusableKey(t *testing.T) {
	t.Parallel()
	_, _, err := newCA(t, nil).Issue(Identity{Role: RoleControl}, "not a key", nil)
	expectError(t, "a text as the key", err, "unsupported public key")
}

func TestReadRequest(t *testing.T) {
	t.Parallel()
	const kind = "CERTIFICATE REQUEST"
	signWith := func(key crypto.Signer, err error) []byte {
		der, signErr := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
		mustSucceed(t, errors.Join(err, signErr))
		return der
	}
	good := signWith(NewKey())
	changed := slices.Clone(good)
	changed[len(changed)-1] ^= 1
	for _, tc := range []struct {
		name string
		text []byte
		want string
	}{
		{"valid", encodeBlock(kind, good), ""},
		{"empty", nil, "single certificate signing request"},
		{"another block", encodeBlock("CERTIFICATE", good), "single certificate signing request"},
		{"trailing text", append(encodeBlock(kind, good), 'x'), "single certificate signing request"},
		{"damaged", encodeBlock(kind, good[:20]), "cannot be parsed"},
		{"another curve", encodeBlock(kind, signWith(ecdsa.GenerateKey(elliptic.P224(), rand.Reader))), "P-256"},
		{"another algorithm", encodeBlock(kind, signWith(ed25519.NewKeyFromSeed(make([]byte, 32)), nil)), "P-256"},
		{"wrong signature", encodeBlock(kind, changed), "not signed by its own key"},
	} {
		_, err := ReadRequest(string(tc.text))
		expectError(t, tc.name, err, tc.want)
	}
}
