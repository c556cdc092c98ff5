package wires

import (
	"fmt"
	"testing"

	"andon/internal/wire"
)

func TestFacts_DoNotPointIntoTheBody(t *testing.T) {
	for _, c := range bodies {
		w, rt := known(c.target)
		body := []byte(c.body)
		var e wire.Envelope
		if err := w.Read(rt, body, &e); err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("%+v", e.Facts)
		clear(body)
		if got := fmt.Sprintf("%+v", e.Facts); got != want {
			t.Errorf("%s: without the body, the facts are %q, want %q", c.body, got, want)
		}
	}
}

func TestFacts_HasProviderKey(t *testing.T) {
	targets := []string{"/v1/chat/completions", "/v1/responses", "/v1/embeddings", "/v1/images/generations", "/v1/messages",
		"/v1beta/models/m:generateContent", "/v1beta/interactions", "/api/chat", "/model/m/converse"}
	members := map[string]bool{`"api_key": "k"`: true, `"api_key": ""`: false, `"api_key":null`: false, `"other":{"api_key":"k"}`: false}
	for _, target := range targets {
		for member, want := range members {
			w, rt := known(target)
			var e wire.Envelope
			err := w.Read(rt, []byte(`{"model":"m",`+member+`}`), &e)
			if err != nil || e.HasProviderKey != want {
				t.Errorf("%s with %s: got %v and the error %v, want %v", target, member, e.HasProviderKey, err, want)
			}
		}
	}
}
