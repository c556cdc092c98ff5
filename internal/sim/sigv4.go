package sim

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The simulator's dummy credentials.
const (
	// AWSSecret is the secret access key of every access key ID. A request that has a SigV4 signature
	// is refused unless it was signed with this secret.
	AWSSecret = "simulated"

	// ExpiredToken is refused as an AWS session token, and as an access token for Vertex AI.
	ExpiredToken = "expired"
)

const (
	sigV4        = "AWS4-HMAC-SHA256"
	sigV4Time    = "20060102T150405Z"
	maxClockSkew = 5 * time.Minute
)

// sigV4Header matches the scope, the names of the signed headers and the signature.
var sigV4Header = regexp.MustCompile(`^` + sigV4 + ` Credential=[^/]+/(\d{8}/[^/]+/[^/]+/aws4_request), ?SignedHeaders=([^,]+), ?Signature=([0-9a-f]{64})$`)

// hasSignature reports whether a request claims to be signed with SigV4.
func hasSignature(r *http.Request) bool {
	return slices.ContainsFunc(r.Header["Authorization"], func(v string) bool { return strings.HasPrefix(v, sigV4) })
}

// acceptSignature verifies the request's signature. If AWS would reject it, it sends AWS's error and
// returns false.
func (c *call) acceptSignature() bool {
	exception, message := findSignatureProblem(c.r, c.body, c.at)
	if exception == "" {
		return true
	}
	h := c.w.Header()
	h.Set("Date", c.at.UTC().Format(http.TimeFormat)) // clients correct their clocks by it
	h.Set("X-Amzn-Errortype", exception)
	c.ended(endComplete)
	c.send(http.StatusForbidden, typeJSON, bedrock.appendError(nil, http.StatusForbidden, message, c.seq))
	return false
}

// findSignatureProblem returns the exception and the message for an invalid signature, and nothing for
// a valid one. It computes the signature from the request as it arrived, and shares no code with the
// library that a gateway signs with.
func findSignatureProblem(r *http.Request, body []byte, now time.Time) (exception, message string) {
	stamp := r.Header.Get("X-Amz-Date")
	signedAt, err := time.Parse(sigV4Time, stamp)
	match := sigV4Header.FindStringSubmatch(strings.Join(r.Header["Authorization"], ","))
	if err != nil || match == nil {
		return "IncompleteSignatureException", "The request needs an X-Amz-Date header, and exactly one Authorization header with a credential, signed headers and a signature."
	}
	if r.Header.Get("X-Amz-Security-Token") == ExpiredToken {
		return "ExpiredTokenException", "The security token included in the request is expired"
	}
	const invalid = "InvalidSignatureException"
	switch age, current := now.Sub(signedAt), now.UTC().Format(sigV4Time); {
	case age > maxClockSkew:
		return invalid, "Signature expired: " + stamp + " is more than 5 minutes before " + current + "."
	case age < -maxClockSkew:
		return invalid, "Signature not yet current: " + stamp + " is more than 5 minutes after " + current + "."
	}
	scope, names, signature := match[1], match[2], match[3]
	toSign := fmt.Sprintf("%s\n%s\n%s\n%x", sigV4, stamp, scope, sha256.Sum256(canonicalizeRequest(r, names, body)))
	sum := []byte("AWS4" + AWSSecret)
	for _, part := range append(strings.Split(scope, "/"), toSign) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	if fmt.Sprintf("%x", sum) != signature || scope[:8] != stamp[:8] {
		return invalid, "The request signature we calculated does not match the signature you provided. Sign the exact path, headers and body that you send, with the secret access key \"" + AWSSecret + "\"."
	}
	return "", ""
}

// canonicalizeRequest returns SigV4's canonical form of a request. names lists the signed headers.
func canonicalizeRequest(r *http.Request, names string, body []byte) []byte {
	escape := func(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }
	// The path is escaped a second time, so it matters how the client escaped it.
	escapedPath := strings.ReplaceAll(escape(path.Clean(r.URL.EscapedPath())), "%2F", "/")
	query := r.URL.Query()
	for _, values := range query {
		slices.Sort(values)
	}
	b := add(nil, r.Method, "\n", escapedPath, "\n", strings.ReplaceAll(query.Encode(), "+", "%20"), "\n")
	for name := range strings.SplitSeq(names, ";") {
		value := strings.Join(r.Header.Values(name), ",")
		if name == "host" || name == ":authority" {
			value = r.Host
		}
		b = add(b, name, ":", strings.Join(strings.Fields(value), " "), "\n")
	}
	return fmt.Appendf(b, "\n%s\n%x", names, sha256.Sum256(body))
}
