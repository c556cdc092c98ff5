package issuers

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"andon/internal/gateway/settings"
	"andon/internal/lib/bounded"
	"andon/internal/lib/credential"
	"andon/internal/lib/durable"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
	"andon/internal/lib/textfile"
)

const (
	fetchTimeout     = 5 * time.Second
	maxDocumentBytes = 1 << 20
	maxKeys          = 256
)

// source says where the keys of an issuer come from.
type source struct{ Issuer, URL, File, CA string }

func newSource(i *settings.Issuer) source {
	return source{Issuer: i.Issuer, URL: i.JWKSURL, File: i.JWKSFile, CA: i.CA}
}

var errNoKeys = errors.New("the key set has no public key for signatures; RSA keys need 2048 to 8192 bits")

// CheckFiles reads the files that an issuer's settings name. It returns the first setting whose file is unusable.
func CheckFiles(i *settings.Issuer) (setting string, err error) {
	if i.CA != "" {
		if _, err := credential.ReadPool(i.CA); err != nil {
			return "ca", err
		}
	}
	if i.JWKSFile == "" {
		return "", nil
	}
	document, err := readKeysFile(i.JWKSFile)
	if err != nil {
		return "jwks_file", fmt.Errorf("cannot read the file: %w", err)
	}
	keys, err := parseKeys(document)
	if err == nil && len(keys) == 0 {
		err = errNoKeys
	}
	return "jwks_file", err
}

func readKeysFile(name string) ([]byte, error) {
	document, err := bounded.ReadFile(name, maxDocumentBytes)
	if err != nil {
		return nil, err
	}
	return textfile.Decode(document)
}

// parseKeys returns the usable keys of a JSON Web Key Set. It skips the others, because issuers also publish keys for
// encryption, and may add new types.
func parseKeys(document []byte) (keys []jose.JSONWebKey, err error) {
	var set struct {
		Keys []jsontext.Value `json:"keys"`
	}
	if json.Unmarshal(document, &set) != nil || set.Keys == nil {
		return nil, errors.New(`the document is no JSON Web Key Set, which is an object with the list "keys"`)
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("the key set has more than %d keys", maxKeys)
	}
	for _, encoded := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(encoded) == nil && isUsable(key) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func isUsable(key jose.JSONWebKey) bool {
	if key.Use != "" && key.Use != "sig" {
		return false
	}
	switch public := key.Key.(type) {
	case *rsa.PublicKey:
		return public.N.BitLen() >= 2048 && public.N.BitLen() <= 8192
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return true
	}
	return false
}

// fetch returns the issuer's current key set.
func (s source) fetch(ctx context.Context, network netx.Network) ([]byte, error) {
	if s.File != "" {
		return readKeysFile(s.File)
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	client, err := s.newClient(network)
	if err != nil {
		return nil, err
	}
	address := s.URL
	if address == "" {
		address, err = discoverKeys(oidc.ClientContext(ctx, client), s.Issuer)
		if err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responds with status %d", address, response.StatusCode)
	}
	return io.ReadAll(response.Body)
}

// discoverKeys returns the address of the keys from the issuer's OpenID configuration.
func discoverKeys(ctx context.Context, issuer string) (string, error) {
	var configuration struct {
		Keys string `json:"jwks_uri"`
	}
	provider, err := oidc.NewProvider(ctx, issuer)
	if err == nil {
		err = provider.Claims(&configuration)
	}
	if err != nil {
		return "", fmt.Errorf("cannot read its OpenID configuration: %w", err)
	}
	address, err := url.Parse(configuration.Keys)
	if err != nil || !netproxy.IsSecure(address) {
		return "", fmt.Errorf("its OpenID configuration has the jwks_uri %q, which is not an https:// URL", configuration.Keys)
	}
	return configuration.Keys, nil
}

// newClient returns a client for one fetch. It reads the CA's file each time, so that the file can be replaced.
func (s source) newClient(network netx.Network) (*http.Client, error) {
	transport := &http.Transport{DialContext: network.DialContext, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if s.CA != "" {
		pool, err := credential.ReadPool(s.CA)
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	// A redirect could lead to an address without HTTPS.
	refuseRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: limitedTransport{transport}, CheckRedirect: refuseRedirect}, nil
}

// limitedTransport makes reading a response fail after maxDocumentBytes.
type limitedTransport struct{ http.RoundTripper }

func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxDocumentBytes)
	}
	return response, err
}

// findStoredFile returns the file with the last fetched key set. Its name depends on the addresses, so that one
// issuer's keys are never read as another's.
func (s source) findStoredFile(data string) string {
	sum := sha256.Sum256([]byte(s.Issuer + "\n" + s.URL))
	return filepath.Join(data, fmt.Sprintf("issuer-%x.json", sum[:16]))
}

// load returns the key set that is available without the network.
func (s source) load(data string) ([]byte, error) {
	if s.File != "" {
		return readKeysFile(s.File)
	}
	return os.ReadFile(s.findStoredFile(data))
}

func (s source) save(data string, document []byte) error {
	if s.File != "" {
		return nil
	}
	return durable.WriteFile(s.findStoredFile(data), document, 0o600)
}

// oneLine replaces each run of white space and control characters with one space.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }), " ")
}
