package upstream

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
)

// A cleaned body has the operator's geography, none of the caller's selectors, and all other members unchanged.
func FuzzCleanBody(f *testing.F) {
	f.Add([]byte(`{"model":"m","workspace":"a","inference_geo":"us","extra_body":{"billing":"b","n":1}}`))
	f.Add([]byte(`{"\u0072egion":null,"messages":[{"team":1}]}`))
	account := &Account{IsShared: true, InferenceGeo: "us"}
	f.Fuzz(func(t *testing.T, body []byte) {
		cleaned, problem := account.CleanBody(&wire.Route{API: anthropic.Messages}, body, true)
		var sent, got map[string]json.RawMessage
		if problem != nil || json.Unmarshal(body, &sent) != nil || sent == nil {
			return
		}
		if err := json.Unmarshal(cleaned, &got); err != nil || string(got["inference_geo"]) != `"us"` {
			t.Fatalf("%s became %s: %v", body, cleaned, err)
		}
		delete(got, "inference_geo")
		for name, value := range sent {
			if name == "extra_body" || name == "extra_headers" {
				continue // They are cleaned in the same way.
			}
			if account.Withholds(name) || strings.EqualFold(name, "inference_geo") {
				value = nil
			}
			if !bytes.Equal(got[name], value) {
				t.Fatalf("%s became %s", body, cleaned)
			}
		}
	})
}

// A provider finds none of the caller's selectors in a cleaned query.
func FuzzCleanQuery(f *testing.F) {
	f.Add("alt=sse&%24userProject=other&billing")
	account := &Account{IsShared: true, Project: "acme"}
	f.Fuzz(func(t *testing.T, query string) {
		cleaned := account.CleanQuery(&wire.Route{}, query)
		parameters, _ := url.ParseQuery(cleaned) // It returns the parameters that it can read.
		for name := range parameters {
			if account.Withholds(name) {
				t.Fatalf("%q became %q", query, cleaned)
			}
		}
	})
}

// A refusal that reports usage is counted, and a cap is one of the refusal's numbers below the refused maximum.
func FuzzRefusal(f *testing.F) {
	f.Add(400, "max_tokens: 64000 > 32000, which is the maximum", int64(64000))
	f.Add(429, "the range is from 1 (inclusive) to 8193 (exclusive)", int64(9000))
	f.Fuzz(func(t *testing.T, status int, text string, refused int64) {
		if RefusedUnused(status, []byte(text+`"usage"`)) || RefusedUnused(http.StatusOK, []byte(text)) {
			t.Fatalf("a model has run, but the response %d %q is not counted", status, text)
		}
		named := FindNamedCap([]byte(text), max(refused, 0))
		isInText := strings.Contains(text, strconv.FormatInt(named, 10)) || strings.Contains(text, strconv.FormatInt(named+1, 10))
		if named != 0 && (named < minCap || named >= refused || !isInText) {
			t.Fatalf("%q refuses %d, and names the cap %d", text, refused, named)
		}
	})
}
