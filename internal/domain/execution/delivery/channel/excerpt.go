package channel

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"andon/internal/lib/words"
)

const (
	maxExcerpt  = 240  // bytes of a receiver's text that are shown
	maxSearched = 1024 // bytes of that text that are searched for secrets; the rest is dropped
	secretPiece = 12   // so many bytes of a secret are recognized, even if the rest is cut off or escaped
)

// Excerpt returns the beginning of a receiver's text as one line. Receivers often repeat a part of the request, so
// the hidden texts and their pieces are replaced. The result has no curly quotes, which mark it as a quotation.
func Excerpt(text string, hidden []string) string {
	text = flatten(text)
	text = text[:min(len(text), maxSearched)]
	covered := make([]bool, len(text))
	for _, secret := range hidden {
		secret = flatten(secret)
		n := min(len(secret), secretPiece)
		for i := 0; n > 0 && i+n <= len(text); i++ {
			if strings.Contains(secret, text[i:i+n]) {
				copy(covered[i:], slices.Repeat([]bool{true}, n))
			}
		}
	}
	var out strings.Builder
	for i := range len(text) {
		if !covered[i] {
			out.WriteByte(text[i])
		} else if i == 0 || !covered[i-1] {
			out.WriteString("[redacted]")
		}
	}
	return words.Clip(strings.ToValidUTF8(out.String(), ""), maxExcerpt)
}

func isWebPage(body []byte) bool {
	return strings.HasPrefix(http.DetectContentType(body), "text/html")
}

// readableText returns the body of a response, or only the text if the body is an HTML page.
func readableText(body []byte) string {
	if !isWebPage(body) {
		return string(body)
	}
	var parts []string
	tokens, inCode := html.NewTokenizer(bytes.NewReader(body)), false
	for tokens.Next() != html.ErrorToken {
		token := tokens.Token()
		if text := strings.TrimSpace(token.Data); token.Type == html.TextToken && !inCode && text != "" {
			parts = append(parts, text)
		}
		// The tokenizer returns the content of these elements as one text, with any markup in it.
		inCode = token.Type == html.StartTagToken && slices.Contains([]string{"style", "script", "noscript", "iframe"}, token.Data)
	}
	return strings.Join(slices.Compact(parts), " ") // The title is often repeated as the heading.
}

var straightQuotes = strings.NewReplacer("“", `"`, "”", `"`)

// flatten replaces line breaks and characters that a terminal would act on by spaces.
func flatten(text string) string {
	fields := strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool { return r <= ' ' || words.Misleads(r) })
	return straightQuotes.Replace(strings.Join(fields, " "))
}

// hiddenTexts adds a message's own texts to some secrets. A channel's last error is also shown beside other notices,
// to operators who may not read this one.
func (m *Message) hiddenTexts(secrets ...string) []string {
	return append(secrets, m.Subject, m.Text, m.AckURL)
}

// secretsOf returns the parts of a request's address and headers that can be secrets.
func secretsOf(req *http.Request) []string {
	const shortest = 6 // a shorter text, such as "/" or "v2", is part of ordinary words
	u := req.URL
	password, _ := u.User.Password()
	basic := base64.StdEncoding.EncodeToString([]byte(u.User.Username() + ":" + password))
	secrets := []string{u.Path, u.EscapedPath(), u.Path[strings.LastIndex(u.Path, "/")+1:], u.RawQuery,
		u.User.Username(), password, basic, req.Header.Get("Webhook-Signature")}
	for _, values := range u.Query() {
		secrets = append(secrets, values...)
	}
	return slices.DeleteFunc(secrets, func(s string) bool { return len(s) < shortest })
}
