package keyring

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// expectError checks the kind of an error and a part of its text. If kind is nil, there must be no error.
func expectError(t *testing.T, name string, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want %v with %q", name, err, kind, text)
	}
}

func writePIN(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pin")
	must(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func TestReadPIN(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, file string
		kind       error
		text       string
	}{
		{"longest PIN", writePIN(t, strings.Repeat("1", 255)+"\r\n"), nil, ""},
		{"PIN too long", writePIN(t, strings.Repeat("1", 256)), ErrPIN, "1 to 255 bytes"},
		{"zero byte", writePIN(t, "12\x0034"), ErrPIN, "NUL character"},
		{"folder", t.TempDir(), ErrPIN, "must be a regular file"},
	} {
		_, err := readPIN(tc.file)
		expectError(t, tc.name, err, tc.kind, tc.text)
	}
}

func TestParseTokenURI_Bounds(t *testing.T) {
	t.Parallel()
	const start = "pkcs11:token=a;object=b"
	for _, tc := range []struct {
		name, uri string
		kind      error
		text      string
	}{
		{"longest URI", start + strings.Repeat("b", maxURI-len(start)), nil, ""},
		{"serial number instead of a label", "pkcs11:serial=1;id=%7f", nil, ""},
		{"no scheme", "token=a;object=b", ErrSource, "must start with"},
		{"attribute without a value", start + ";id", ErrSource, "not one of"},
		{"delete character", start + "%7f", ErrSource, "control character"},
		{"PIN file without a scheme", start + "?pin-source=/run/pin", ErrSource, "file:/PATH"},
		{"relative PIN file", start + "?pin-source=file:pin", ErrSource, "file:/PATH"},
	} {
		_, err := parseTokenURI(tc.uri)
		expectError(t, tc.name, err, tc.kind, tc.text)
	}
}

func TestAgent_ExplainsAMissingKey(t *testing.T) {
	t.Parallel()
	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	keys, _ := agentWith(t, other)
	config := Config{Agent: socket(t)}
	serve(t, config.Agent, keys)
	longest := "agent:" + fingerprint + strings.Repeat("x", 100-len(fingerprint))

	_, err = config.Open(longest)
	expectError(t, "only another type of key", err, ErrAway, "has no Ed25519 key")
	_, err = config.Open(longest + "x")
	expectError(t, "fingerprint too long", err, ErrSource, "ssh-add -l")

	for range 11 {
		must(t, keys.Add(agent.AddedKey{PrivateKey: newKey(t)}))
	}
	_, err = config.Open("agent:")
	if err == nil || strings.Count(err.Error(), fingerprint) != 10 {
		t.Errorf("got %v, want ten suggested keys", err)
	}
}

// mislabeling is an agent whose signatures claim another algorithm.
type mislabeling struct{ agent.Agent }

func (m mislabeling) Sign(key ssh.PublicKey, data []byte) (*ssh.Signature, error) {
	signature, err := m.Agent.Sign(key, data)
	if err == nil {
		signature.Format = ssh.KeyAlgoRSA
	}
	return signature, err
}

func TestAgent_RefusesAnotherTypeOfSignature(t *testing.T) {
	t.Parallel()
	keys, prints := agentWith(t, newKey(t))
	config := Config{Agent: socket(t)}
	serve(t, config.Agent, mislabeling{keys})
	_, err := config.Open("agent:" + prints[0])
	expectError(t, "RSA signature", err, ErrKind, "signature of type")
}
