package credential

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestNameValid(t *testing.T) {
	t.Parallel()
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	for r := range rune(256) {
		if got := NameValid("gw" + string(r)); got != strings.ContainsRune(allowed, r) {
			t.Errorf("a name with %q: got %t", r, got)
		}
	}
	for length, want := range map[int]bool{0: false, 1: true, MaxName: true, MaxName + 1: false} {
		if got := NameValid(strings.Repeat("g", length)); got != want {
			t.Errorf("a name of %d bytes: got %t", length, got)
		}
	}
}

func TestOf(t *testing.T) {
	t.Parallel()
	for uris, want := range map[string]Identity{ // An empty identity stands for a refusal.
		"andon://control":                   {Role: RoleControl},
		"andon://gateway/gw-1/cr-1":         {RoleGateway, "gw-1", "cr-1"},
		"andon://gateway/gw-1/":             {RoleGateway, "gw-1", ""},
		"spiffe://acme/a andon://control":   {Role: RoleControl},
		"andon://control andon://control":   {},
		"andon://control?role=gateway":      {},
		"andon://control/gw-1/cr-1":         {},
		"andon://gateway":                   {},
		"andon://gateway/gw.1/cr-1":         {},
		"andon://gateway/gw-1/cr.1":         {},
		"andon://operator/gw-1/cr-1":        {},
		"https://gateway.example/gw-1/cr-1": {},
	} {
		var cert x509.Certificate
		for text := range strings.FieldsSeq(uris) {
			uri, err := url.Parse(text)
			mustSucceed(t, err)
			cert.URIs = append(cert.URIs, uri)
		}
		got, err := Of(&cert)
		if got != want || errors.Is(err, ErrIdentity) != (want == Identity{}) {
			t.Errorf("%s: got %+v and %v, want %+v", uris, got, err, want)
		}
	}
}

// issueCustom returns a certificate for clients and servers, which Issue would not create.
func issueCustom(t *testing.T, ca *CA, uris ...*url.URL) *x509.Certificate {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: serial(),
		NotBefore:    ca.cert.NotBefore,
		NotAfter:     ca.cert.NotAfter,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		DNSNames:     []string{"control.example"},
		URIs:         uris,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.cert, ca.key.Public(), ca.key)
	mustSucceed(t, err)
	cert, err := x509.ParseCertificate(der)
	mustSucceed(t, err)
	return cert
}

func TestHolder_NeedsAGatewayWithACredential(t *testing.T) {
	t.Parallel()
	a, _ := openFaultyAuthorities(t)
	for _, id := range []Identity{{Role: RoleControl}, {RoleGateway, "gw-1", ""}} {
		_, _, err := a.Holder(issueCustom(t, a.Current(), id.uri()))
		expectError(t, id.uri().String(), err, "does not belong to a gateway")
	}
	if _, _, err := a.Holder(issueCustom(t, a.Current())); !errors.Is(err, ErrIdentity) {
		t.Errorf("without an identity: got %v", err)
	}
}

func TestTrusted_Verify(t *testing.T) {
	t.Parallel()
	own := newCA(t, nil)
	other := newCA(t, nil)
	old := newCA(t, func() time.Time { return time.Now().Add(-2 * LeafLife) })
	foreign, _ := issueLeaf(t, other, Identity{Role: RoleControl})
	expired, _ := issueLeaf(t, old, Identity{Role: RoleControl})
	byHost := issueCustom(t, own)
	for _, tc := range []struct {
		name      string
		trusted   Trusted
		presented []*x509.Certificate
		host      string
		want      string
		replaced  bool // the error suggests that the authority was replaced
	}{
		{"no certificate", Trusted{CA: own.Pool()}, nil, "", "no certificate", false},
		{"own authority without a role", Trusted{CA: own.Pool()}, []*x509.Certificate{byHost}, "control.example", "does not identify", false},
		{"other authority by host", Trusted{Others: own.Pool()}, []*x509.Certificate{byHost}, "control.example", "", false},
		{"other authority for another host", Trusted{Others: own.Pool()}, []*x509.Certificate{byHost}, "else.example", "else.example", false},
		{"pin by host", Trusted{Pin: Fingerprint(own.cert)}, []*x509.Certificate{byHost, own.cert}, "control.example", "", false},
		{"unknown authority of Andon", Trusted{CA: own.Pool()}, []*x509.Certificate{foreign}, "", "unknown authority", true},
		{"unknown other authority", Trusted{CA: other.Pool()}, []*x509.Certificate{byHost}, "", "unknown authority", false},
		{"expired", Trusted{CA: old.Pool()}, []*x509.Certificate{expired}, "", "clock is wrong", false},
	} {
		_, err := tc.trusted.verify(tc.presented, tc.host)
		expectError(t, tc.name, err, tc.want)
		if errors.Is(err, ErrAuthority) != tc.replaced {
			t.Errorf("%s: got %v", tc.name, err)
		}
	}
}

func TestPinProof_Verify(t *testing.T) {
	t.Parallel()
	pin := strings.Repeat("ab", 32)
	proof := ProvePin("secret", "nonce", pin)
	for _, tc := range []struct {
		name          string
		proof         PinProof
		secret, nonce string
		want          bool
	}{
		{"valid", proof, "secret", "nonce", true},
		{"another secret", proof, "other", "nonce", false},
		{"another nonce", proof, "secret", "other", false},
		{"another pin", PinProof{Pin: strings.Repeat("cd", 32), MAC: proof.MAC}, "secret", "nonce", false},
		{"empty pin", ProvePin("secret", "nonce", ""), "secret", "nonce", false},
	} {
		if got := tc.proof.Verify(tc.secret, tc.nonce); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}

func TestParseToken_SaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	pin := strings.Repeat("ab", 32)
	encode := func(control, pin string) string {
		text, err := NewToken(control, pin, "gw-1").Text()
		mustSucceed(t, err)
		return text
	}
	good := encode("https://control:7070", pin)
	longest := good + strings.Repeat(" ", maxToken-len(good))
	for _, tc := range []struct{ name, text, want string }{
		{"longest text", longest, ""},
		{"text too long", longest + " ", "must begin with"},
		{"no prefix", strings.TrimPrefix(good, tokenPrefix), "must begin with"},
		{"cut short", good[:len(good)-8], "incomplete"},
		{"trailing text", good + "!", "incomplete"},
		{"unreadable URL", encode("https://control:port", pin), "not valid"},
		{"no host", encode("https://", pin), "not valid"},
		{"query", encode("https://control?a", pin), "not valid"},
		{"fragment", encode("https://control#a", pin), "not valid"},
		{"pin with trailing text", encode("https://control", pin+"x"), "not valid"},
	} {
		_, err := ParseToken(tc.text)
		expectError(t, tc.name, err, tc.want)
	}
}
