package wires

import (
	"iter"
	"strings"

	"andon/internal/wire/route"
)

// UploadParam is the query parameter with a credential of Andon's in the URL for the further
// parts of an upload.
const UploadParam = "andon_upload"

// credentials are the query parameters with credentials: Gemini's and Azure's keys, the tokens
// of Google's APIs, and Andon's own.
var credentials = [...]string{"key", "api-key", "access_token", "oauth_token", UploadParam}

func isCredential(name string) bool {
	for _, c := range credentials {
		if name == c {
			return true
		}
	}
	return false
}

// Credentials returns the credentials in a query, with the names of their parameters. They are
// the caller's: remove them before you forward the request, and do not log them.
func Credentials(rawQuery string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		route.Params(rawQuery, func(name, value string) bool {
			return value == "" || !isCredential(name) || yield(name, value)
		})
	}
}

// WithoutKey returns the query without its credentials, and otherwise unchanged. A parameter
// of any name is also removed if it contains secret, unless secret is empty.
func WithoutKey(rawQuery, secret string) string {
	found := false
	route.Params(rawQuery, func(name, value string) bool {
		found = isCredential(name) || secret != "" && (strings.Contains(value, secret) || strings.Contains(name, secret))
		return !found
	})
	if !found {
		return rawQuery
	}
	var keep []string
	for pair := range strings.SplitSeq(rawQuery, "&") {
		is := false
		route.Params(pair, func(name, value string) bool {
			is = isCredential(name) || secret != "" && (strings.Contains(value, secret) || strings.Contains(name, secret))
			return !is
		})
		if !is {
			keep = append(keep, pair)
		}
	}
	return strings.Join(keep, "&")
}
