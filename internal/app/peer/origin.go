package peer

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// originHeader describes the connection on which a standby received a request. A signature follows the description.
const originHeader = "Andon-Forwarded"

// signOrigin adds the origin of the request in to the request out.
func (rt *Router) signOrigin(site Site, in, out *http.Request) {
	origin := url.Values{"site": {string(site)}, "for": {in.RemoteAddr}, "host": {in.Host}, "tls": {strconv.FormatBool(in.TLS != nil)}}
	if in.TLS != nil && len(in.TLS.VerifiedChains) > 0 {
		origin.Set("certificate", base64.RawURLEncoding.EncodeToString(in.TLS.PeerCertificates[0].Raw))
	}
	text := origin.Encode()
	out.Header.Set(originHeader, text+" "+rt.computeSignature(text, out))
}

func (rt *Router) computeSignature(origin string, r *http.Request) string {
	mac := hmac.New(sha256.New, rt.key)
	fmt.Fprintf(mac, "%q %q %q", origin, r.Method, r.URL.RequestURI())
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// restoreOrigin returns a forwarded request as the standby received it. ok is false unless a node has signed it.
func (rt *Router) restoreOrigin(r *http.Request) (site Site, original *http.Request, ok bool) {
	text, signature, _ := strings.Cut(r.Header.Get(originHeader), " ")
	if !hmac.Equal([]byte(signature), []byte(rt.computeSignature(text, r))) {
		return "", nil, false
	}
	origin, err := url.ParseQuery(text)
	r = r.Clone(r.Context())
	r.Header.Del(originHeader)
	r.RemoteAddr, r.Host, r.TLS = origin.Get("for"), origin.Get("host"), nil
	if origin.Get("tls") == "true" {
		r.TLS = &tls.ConnectionState{HandshakeComplete: true}
		if der, _ := base64.RawURLEncoding.DecodeString(origin.Get("certificate")); len(der) > 0 {
			r.TLS.PeerCertificates, err = x509.ParseCertificates(der)
			r.TLS.VerifiedChains = [][]*x509.Certificate{r.TLS.PeerCertificates}
		}
	}
	return Site(origin.Get("site")), r, err == nil
}
