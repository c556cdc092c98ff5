package credential

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectError checks that an error contains a text, or that there is no error if the text is empty.
func expectError(t testing.TB, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got the error %v, want %q", name, err, want)
	}
}

func generateKey(t testing.TB) (*ecdsa.PrivateKey, []byte) {
	t.Helper()
	key, err := NewKey()
	mustSucceed(t, err)
	text, err := encodeKey(key)
	mustSucceed(t, err)
	return key, text
}

func writeTempFile(t testing.TB, data []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	mustSucceed(t, os.WriteFile(file, data, 0o600))
	return file
}

func encodeBlock(kind string, data []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data})
}

func TestReadCertificates_RefusesEverythingElse(t *testing.T) {
	t.Parallel()
	certificate := newCA(t, nil).PEM()
	_, key := generateKey(t)
	edwardsKey, err := x509.MarshalPKCS8PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	mustSucceed(t, err)
	for _, tc := range []struct {
		name  string
		extra []byte
		want  string
	}{
		{"a second certificate", certificate, ""},
		{"a key", key, "must contain only certificates"},
		{"two keys", slices.Concat(key, key), "only one private key"},
		{"another type of key", encodeBlock("PRIVATE KEY", edwardsKey), "of type ECDSA"},
		{"a damaged key", encodeBlock("PRIVATE KEY", []byte("damaged")), "of type ECDSA"},
		{"a damaged certificate", encodeBlock("CERTIFICATE", []byte("damaged")), "cannot be parsed"},
		{"another block", encodeBlock("X509 CRL", nil), "unexpected"},
	} {
		_, err := ReadCertificates(slices.Concat(certificate, tc.extra))
		expectError(t, tc.name, err, tc.want)
	}
}

func TestFilesOfCertificates(t *testing.T) {
	t.Parallel()
	last := newCA(t, nil)
	chain := slices.Concat(newCA(t, nil).PEM(), last.PEM())
	largest := slices.Concat(chain, bytes.Repeat([]byte("\n"), maxFile-len(chain)))
	for _, tc := range []struct{ name, file, want string }{
		{"largest file", writeTempFile(t, largest), ""},
		{"file too large", writeTempFile(t, append(largest, '\n')), "at most 1 MiB"},
		{"folder", t.TempDir(), "not a regular file"},
		{"missing file", filepath.Join(t.TempDir(), "missing"), "cannot read the certificates: "},
		{"empty file", writeTempFile(t, nil), "no certificate"},
	} {
		_, err := WatchPool(tc.file, nil)
		expectError(t, "pool, "+tc.name, err, tc.want)
		pin, err := PinOf(tc.file)
		expectError(t, "pin, "+tc.name, err, tc.want)
		if err == nil && pin != Fingerprint(last.cert) {
			t.Errorf("%s: the pin is not that of the last certificate", tc.name)
		}
	}
}
